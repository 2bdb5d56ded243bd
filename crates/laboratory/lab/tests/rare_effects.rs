//! Effects of attacks that chance seldom brings about. A script arranges each, so no test waits for a lucky seed.

use synod_lab::Verdict;
use synod_lab::script::{Performance, Script};
use synod_sim::Rule;

pub(crate) fn play(text: &str) -> Performance {
    Script::parse(text).unwrap().play().unwrap()
}

/// The transcript in one line, so that a search does not depend on where lines are broken.
pub(crate) fn transcript(performance: &Performance) -> String {
    let words: Vec<&str> = performance.lines().flat_map(str::split_whitespace).collect();
    words.join(" ")
}

/// Plays a script that ends with `judge`, checks that all rules have held, and returns the transcript.
fn withstood(text: &str) -> String {
    let performance = play(text);
    let transcript = transcript(&performance);
    assert!(performance.ending.is_checked && performance.ending.broken.is_empty(), "{transcript}");
    transcript
}

fn assert_breaks(text: &str, rule: Rule) {
    let performance = play(text);
    assert_eq!(performance.ending.verdict(), Some(Verdict::Violated));
    assert!(performance.ending.broken.contains(&rule), "{}", transcript(&performance));
}

#[test]
fn a_batch_that_only_one_replica_was_offered_is_undone() {
    let text = "\
cluster speculative-pbft, liars = r0, attack = split-offers
choose splits = 1
choose side = 1
c0 put x = 1
wait 3000 ms
judge
";
    let transcript = withstood(text);
    assert!(transcript.contains("[learn decision, execute, undo"), "{transcript}");
}

#[test]
fn answers_when_prepared_are_believed_and_kept_although_the_liar_hides_the_batch() {
    let text = "\
cluster speculative-pbft, liars = r0, attack = answer-and-hide
choose kind of answers = 2
hold Commit
c0 put x = 1
run
drop Commit
wait 200 ms
release
wait 3000 ms
judge
";
    let transcript = withstood(text);
    assert!(transcript.contains("c0.1.1 is prepared by a strong quorum at 1"), "{transcript}");
    assert!(transcript.contains("r0 to all VIEW-CHANGE to view 1, nothing prepared"), "{transcript}");
}

/// Only the liar has prepared the batch, so it can begin its view both with the batch and without it.
#[test]
fn a_view_that_begins_twice_decides_once() {
    let text = "\
cluster pbft, liars = r1, attack = two-new-views
hold Prepare >r0
hold Prepare >r2
hold Prepare >r3
c0 put x = 1
run
drop Prepare
release
hold Progress
choose always which view = 3
choose which view = 1
wait 1000 ms
release
wait 1000 ms
judge
";
    let transcript = withstood(text);
    let begins = "NEW-VIEW 1: VIEW-CHANGEs of r1, r2 and r3, so propose";
    assert!(transcript.contains(&format!("r1 to r0 {begins} A as number 1")), "{transcript}");
    assert!(transcript.contains(&format!("r1 to r2 {begins} nothing again")), "{transcript}");
}

#[test]
fn a_replica_that_is_sent_a_wrong_state_asks_another_peer() {
    let text = "\
cluster pbft, checkpoint interval = 1, window = 2, pipeline = 1, liars = r0, attack = poison-state
hold r3
c0 put x = 1
run
drop r3
release
hold Chunk r1>r3
hold Chunk r2>r3
wait 500 ms
release
wait 500 ms
judge
";
    let transcript = withstood(text);
    assert!(transcript.contains("state at 1 from r0: refused"), "{transcript}");
    assert!(transcript.contains("r3 installs state"), "{transcript}");
}

/// r0 and r2 have chosen a value that r1 has not heard of. r1 leads next, and r2 reports a no-op in its place.
#[test]
fn votes_that_were_never_cast_break_paxos_also_behind_a_guard() {
    for protocol in ["paxos", "guarded-paxos"] {
        let text = format!(
            "\
cluster {protocol}, clients = 2, liars = r2, attack = invent-votes
hold r1
hold Chosen r0>r2
c0 put x = 1
run
crash r0
drop r1
drop Chosen
release
c1 put x = 2
wait 500 ms
judge
"
        );
        assert_breaks(&text, Rule::Agreement);
    }
}
