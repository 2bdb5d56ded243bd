//! Runs the fuzz target for whole clusters as a test: on the committed inputs, and on damaged copies of each.

use std::fs;
use std::path::Path;
use synod_testkit::chooser::{Chooser, Seeded};

/// How often each input is damaged.
const ROUNDS: usize = 2;

#[test]
fn clusters_keep_their_rules_whatever_bytes_decide() {
    let corpus = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../fuzz/corpus/lab_world");
    let mut files: Vec<_> = fs::read_dir(corpus).unwrap().map(|entry| entry.unwrap().path()).collect();
    files.sort();
    assert!(!files.is_empty());
    let choose = &mut Seeded::new(5);
    for file in files {
        let mut input = fs::read(file).unwrap();
        synod_lab::fuzz::run(&input);
        for _ in 0..ROUNDS {
            for _ in 0..input.len().div_ceil(16) {
                let at = choose.choose("where", input.len());
                input[at] = u8::try_from(choose.choose("what", 256)).unwrap();
            }
            synod_lab::fuzz::run(&input);
        }
    }
}
