//! What a person is told while an input is read.
#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn progress_names_what_was_read_and_the_size_of_a_file() {
    let file = tempfile::NamedTempFile::new().unwrap();
    file.as_file().set_len(8 << 10).unwrap();
    for (path, end) in [(file.path(), ": 2 KiB of 8 KiB so far"), (Path::new("-"), "standard input: 2 KiB so far")] {
        let mut input = Counted::new(path, file.as_file());
        input.read_exact(&mut [0; 1024]).unwrap();
        input.read_exact(&mut [0; 1024]).unwrap();
        assert!(input.count.to_string().ends_with(end), "{}", input.count);
    }
}
