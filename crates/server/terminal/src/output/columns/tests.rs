//! Wrapping of long lines.

use super::{fitted, hanging};

#[test]
fn long_lines_are_broken_between_words_and_short_ones_stay() {
    let text = "short, and  laid out\n  a line that is far too long for this\n\nlast";
    assert_eq!(fitted(text, 20), "short, and  laid out\n  a line that is far\n    too long for\n    this\n\nlast");
}

#[test]
fn a_word_that_fits_nowhere_has_a_line_of_its_own() {
    assert_eq!(
        fitted("see crates/laboratory/lab/scripts/pbft/normal_case.txt now\n", 20),
        "see\ncrates/laboratory/lab/scripts/pbft/normal_case.txt\nnow\n"
    );
}

#[test]
fn what_comes_after_a_name_stands_below_itself() {
    assert_eq!(hanging("name  ", "is what it is called", 16), "name  is what it\n      is called\n");
    assert_eq!(hanging("name  ", "", 16), "name\n");
}
