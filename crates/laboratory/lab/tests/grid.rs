//! The stored results of all attacks on Paxos by a single replica, with three, four and five replicas, are still right.
//!
//! Each result has a run that shows it, which is replayed in every build. The search for worse results runs only on
//! request: `cargo test --release -p synod-lab grid -- --ignored`, with `SYNOD_REWRITE=1` to store what it
//! finds.

use std::fs;
use std::path::PathBuf;
use synod_lab::Verdict;
use synod_lab::demonstration::Run;
use synod_lab::grid::{self, Cell, PROTOCOLS, SEEDS, WRITTEN};

#[test]
fn lies_do_to_paxos_what_is_written_down_and_nothing_worse() {
    for (protocol, written) in PROTOCOLS.into_iter().zip(WRITTEN) {
        for Cell { demonstration, verdict, run } in grid::cells(protocol, written).unwrap() {
            let (attack, size) = (demonstration.attack, demonstration.membership.size());
            let what = format!("{protocol}, {attack}, {size} replicas");
            let found = demonstration.check(run);
            if verdict >= Verdict::Stuck {
                assert_eq!(found, verdict, "{what}, {run:?}");
                continue;
            }
            assert!(found <= verdict, "{what}, {run:?}: {found}");
            for first in demonstration.membership.replicas() {
                let found = demonstration.check(Run::Calm(first));
                assert!(found <= verdict, "{what}, r{first} lies: {found}");
            }
        }
    }
}

#[test]
#[ignore = "goes through a thousand runs for each attack"]
fn nothing_worse_is_found_in_a_thousand_runs() {
    let found = PROTOCOLS.map(|protocol| {
        let mut text = String::new();
        for demonstration in grid::demonstrations(protocol) {
            let line = grid::line(&demonstration, &demonstration.worst(0..SEEDS, SEEDS, |_| {}));
            eprint!("{protocol}: {line}");
            text += &line;
        }
        text
    });
    if std::env::var_os("SYNOD_REWRITE").is_none() {
        assert_eq!(found, WRITTEN, "write it anew with SYNOD_REWRITE=1");
        return;
    }
    let here = PathBuf::from(env!("CARGO_MANIFEST_DIR"));
    for (protocol, text) in PROTOCOLS.into_iter().zip(&found) {
        fs::write(here.join(format!("grid/{protocol}.txt")), text).unwrap();
    }
}
