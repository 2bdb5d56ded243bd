//! The file of the first state stays while it may be the last copy.

use super::*;

#[test]
fn only_a_later_stable_checkpoint_supersedes_the_first_state() {
    let file = FirstStateFile { path: PathBuf::new(), seq: Seq::new(100) };
    assert_eq!([0, 100, 101].map(|stable| file.is_superseded_by(Seq::new(stable))), [false, false, true]);
}
