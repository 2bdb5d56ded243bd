//! The removal of first states touches nothing else in an operator's folder.
#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn only_first_states_and_their_unfinished_files_are_removed() {
    let folder = tempfile::tempdir().unwrap();
    let state = path_in(folder.path(), &Digest::ZERO);
    let removed = [Partial::path_for(&state), state];
    let others = ["first-copy.state", "first-00000000.state.old", "first.state"].map(|name| folder.path().join(name));
    for path in removed.iter().chain(&others) {
        fs::write(path, "data").unwrap();
    }
    remove_all(folder.path()).unwrap();
    assert_eq!(removed.map(|path| path.exists()), [false; 2]);
    assert_eq!(others.map(|path| path.exists()), [true; 3]);
}
