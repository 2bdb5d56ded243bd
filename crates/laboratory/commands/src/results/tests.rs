//! What becomes of the file that a result is pointed at.
#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn a_result_takes_the_place_of_an_earlier_one_and_of_no_other_file() {
    let folder = tempfile::tempdir().unwrap();
    let [result, kept, thesis] = ["result", "kept", "thesis"].map(|name| folder.path().join(name));
    let is_earlier = |text: &str| text.starts_with("run");
    write(&result, "run 1", is_earlier).unwrap();
    fs::hard_link(&result, &kept).unwrap();
    write(&result, "run 2", is_earlier).unwrap();
    fs::write(&thesis, "chapter 1").unwrap();
    assert!(write(&thesis, "run 3", is_earlier).is_err());
    let texts = [result, kept, thesis].map(|path| fs::read_to_string(path).unwrap());
    assert_eq!(texts, ["run 2", "run 1", "chapter 1"]);
}
