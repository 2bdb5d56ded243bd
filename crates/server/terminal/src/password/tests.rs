//! A password is read whole, or not at all.
#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn a_password_that_is_too_long_is_refused_and_not_cut_off() {
    let longest = "x".repeat(LINE_BYTES_MAX);
    for end in ["", "\n", "\r\n"] {
        assert_eq!(first_line(format!("{longest}{end}").as_bytes()).unwrap().unwrap(), longest);
        assert!(first_line(format!("{longest}y{end}").as_bytes()).unwrap().is_err());
    }
}
