//! Who has the terminal, and how long a line may be.
#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn a_process_in_the_background_does_not_read_from_the_terminal() {
    assert!(is_in_foreground("7 (a b) c) S 1 700 600 34816 700 4194304"));
    assert!(!is_in_foreground("7 (synod) S 1 700 600 34816 600 4194304"));
    assert!(is_in_foreground(""), "other systems have no such file");
}

#[test]
fn a_line_without_end_is_not_read_to_its_end() {
    assert_eq!(read_line(&b"get a\nget b\n"[..]).unwrap(), b"get a\n");
    assert_eq!(read_line(&b""[..]).unwrap(), b"");
    assert!(read_line(io::BufReader::new(io::repeat(b'a'))).unwrap_err().to_string().contains("4 MiB"));
}
