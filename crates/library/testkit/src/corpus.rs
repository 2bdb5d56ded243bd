//! The committed inputs of the fuzz targets, which the tests in a clone of the repository read, too.
//!
//! Each target has the file `fuzz/corpus/TARGET.txt`. A line of it is one input: its label, a space, and its bytes in
//! hexadecimal. The labels of a file differ, and may serve as names of files.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// The inputs of one target by their labels.
pub type Corpus = BTreeMap<String, Vec<u8>>;

/// All inputs of a target.
///
/// # Panics
///
/// If the target has no corpus, or a line of it is no input.
#[must_use]
pub fn read(target: &str) -> Corpus {
    let text = fs::read_to_string(path(target)).expect("every target has a corpus");
    let mut corpus = Corpus::new();
    for line in text.lines() {
        // An empty input has only its label.
        let (label, digits) = line.split_once(' ').unwrap_or((line, ""));
        let input = hex::decode(digits).unwrap_or_else(|error| panic!("{target}/{label}: {error}"));
        let earlier = corpus.insert(label.to_owned(), input);
        assert!(earlier.is_none(), "{target}/{label}: two inputs have this label");
    }
    corpus
}

/// The input of a target that has this label.
///
/// # Panics
///
/// If there is none.
#[must_use]
pub fn input(target: &str, label: &str) -> Vec<u8> {
    read(target).remove(label).unwrap_or_else(|| panic!("{target}/{label}: no input has this label"))
}

/// Adds inputs to the corpus of a target, in the place of those with the same labels. All others stay.
///
/// # Panics
///
/// If the corpus cannot be read or written.
pub fn add(target: &str, inputs: Vec<(String, Vec<u8>)>) {
    let mut corpus = if path(target).exists() { read(target) } else { Corpus::new() };
    corpus.extend(inputs);
    let mut text = String::new();
    for (label, input) in corpus {
        let line = format!("{label} {}", hex::encode(input));
        text.push_str(line.trim_end());
        text.push('\n');
    }
    fs::write(path(target), text).expect("a writable corpus");
}

fn path(target: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../../fuzz/corpus/{target}.txt"))
}
