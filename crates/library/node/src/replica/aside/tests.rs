//! Files that were put aside stay there.
#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn a_later_damage_removes_nothing_that_was_put_aside() {
    let data = tempfile::tempdir().unwrap();
    for (name, content) in [("checkpoint-1", "base"), ("checkpoint-2", "first"), ("checkpoint-2", "second")] {
        fs::write(data.path().join(name), content).unwrap();
        put_aside(data.path(), "checkpoint-").unwrap();
    }
    let aside = |name| fs::read_to_string(data.path().join(DAMAGED_FOLDER).join(name)).unwrap();
    assert_eq!(["checkpoint-1", "checkpoint-2", "checkpoint-2.1"].map(aside), ["base", "first", "second"]);
}
