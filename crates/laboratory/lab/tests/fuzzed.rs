//! Runs the fuzz target for whole clusters as a test: on the committed inputs, and on damaged copies of each.

use synod_testkit::chooser::{Chooser, Seeded};
use synod_testkit::corpus;

/// How often each input is damaged.
const ROUNDS: usize = 2;

#[test]
fn clusters_keep_their_rules_whatever_bytes_decide() {
    let inputs = corpus::read("lab_world");
    assert!(!inputs.is_empty());
    let choose = &mut Seeded::new(5);
    for mut input in inputs.into_values() {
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
