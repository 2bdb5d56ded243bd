//! Shared lines and short names.

use super::{Location, Narrator, batches, letter, unsigned};
use synod_kernel::{ClientId, ReplicaId};

const R1: Location = Location::Replica(ReplicaId::new(1));
const R2: Location = Location::Replica(ReplicaId::new(2));

fn told(said: &[(u64, Location, &str)]) -> Vec<String> {
    let mut narrator = Narrator::new(&[ClientId::new([0xab; 32])]);
    said.iter().for_each(|&(at, location, what)| narrator.say(at, location, what));
    narrator.take()
}

#[test]
fn those_who_do_the_same_at_the_same_time_share_a_line() {
    let lines = told(&[(1, R2, "votes"), (1, R1, "votes"), (2, R2, "votes")]);
    assert_eq!(lines, ["r1 r2       votes", "r2          votes"]);
}

#[test]
fn what_somebody_does_stays_in_its_order() {
    let lines = told(&[(1, R1, "prepares"), (1, R2, "commits"), (1, R2, "prepares"), (1, R1, "commits")]);
    assert_eq!(lines, ["r1          prepares", "r1 r2       commits", "r2          prepares"]);
}

#[test]
fn digests_and_clients_have_names() {
    let lines = told(&[(1, R1, "8b80a141 of abababab.1.1"), (2, R1, "2a6fcf08, not 8b80a141 or 8b80a1411")]);
    assert_eq!(lines, ["r1          A of c0.1.1", "r1          B, not A or 8b80a1411"]);
    assert_eq!([0, 25, 26, 53].map(letter), ["A", "Z", "A1", "B2"]);
}

#[test]
fn nobody_names_itself() {
    assert_eq!(
        unsigned("Vote { seq: 1 }@1, Vote@12 and @{1, 2}", ReplicaId::new(1)),
        "Vote { seq: 1 }, Vote@12 and @{1, 2}"
    );
}

#[test]
fn long_lines_are_broken_between_words() {
    let lines = told(&[(1, R1, &"word ".repeat(60))]);
    assert!(lines.len() > 2 && lines.iter().all(|line| line.len() <= 80 && line.ends_with("word")), "{lines:#?}");
}

#[test]
fn a_checker_calls_a_batch_by_its_name() {
    let sentence = "at 1 replica 2 executed Batch(B of 2), and replica 0 had executed Batch(A of 1)";
    assert_eq!(batches(sentence), "at 1 replica 2 executed B, and replica 0 had executed A");
    assert_eq!(batches("Batch(odd"), "Batch(odd");
}
