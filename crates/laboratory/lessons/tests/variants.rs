//! Each lie of an acceptor or a leader, against variants of Byzantine Paxos in which messages prove more and more.
//!
//! All variants have four servers and quorums of three, so they differ only in their proofs. Where a lie breaks one
//! variant and not the next, it shows what the proof is for. The expected verdicts are in the list of attacks.

use crate::support::{STATES_MAX, STATES_QUICK, search};
use synod_lessons::models::announcement::{Announcements, Shows};
use synod_lessons::models::paxos::lies::AcceptorLie;
use synod_lessons::models::paxos::{Paxos, Promises, Proposals, Torn, Votes};
use synod_lessons::{Finding, Search, Size, Verdict, attacks, models::Who};

const FOUR: Size = Size::new(4, 1);
const LIAR: Who = Who::Server(4);

/// What messages prove. A to D in the list of attacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Variant {
    Plain,
    Promises,
    Reasons,
    Echoes,
}

impl Variant {
    const ALL: [Self; 4] = [Self::Plain, Self::Promises, Self::Reasons, Self::Echoes];

    fn paxos(self, leaders: &[u8]) -> Paxos {
        let plain = Paxos::for_crashes(FOUR, leaders);
        let (promises, proposals, votes) = match self {
            Self::Plain => return plain,
            Self::Promises => (Promises::Proposed, Proposals::Believed, Votes::AtOnce),
            Self::Reasons => (Promises::Proposed, Proposals::Announced, Votes::AtOnce),
            Self::Echoes => (Promises::Certified, Proposals::Justified, Votes::Echoed),
        };
        Paxos { promises, proposals, votes, ..plain }
    }
}

type Attack = fn(Variant, &mut Search<'_>) -> Finding;

/// By their names in the list of attacks.
const LIES: [(&str, Attack); 12] = [
    ("1b, type 1: refuses to promise", |variant, search| acceptor(variant, &[1, 2], AcceptorLie::Refuses, search)),
    ("1b, type 2: hides its value", |variant, search| acceptor(variant, &[1, 2], AcceptorLie::Forgets, search)),
    ("1b, type 3: reports another value", |variant, search| {
        acceptor(variant, &[1, 2], AcceptorLie::Misreports, search)
    }),
    ("the same, and no leader guesses", |variant, search| {
        search.lying(&Paxos { torn: Torn::Refuses, ..variant.paxos(&[1, 2]) }, LIAR, &AcceptorLie::Misreports)
    }),
    ("1b, type 4: promises a lower ballot", |variant, search| {
        acceptor(variant, &[1, 2, 1], AcceptorLie::PromisesAgain, search)
    }),
    ("1b, type 5: the same, with a value", |variant, search| {
        acceptor(variant, &[1, 2, 1], AcceptorLie::Invents, search)
    }),
    ("2b, type 1: refuses to vote", |variant, search| acceptor(variant, &[2, 1], AcceptorLie::Refuses, search)),
    ("2b, type 2: votes in a lower ballot", |variant, search| {
        acceptor(variant, &[1, 2], AcceptorLie::VotesAgain, search)
    }),
    ("1a: the highest ballot, then nothing", |variant, search| {
        search.lying(&Paxos { wanted: Some(1), ..variant.paxos(&[1, 4]) }, LIAR, &AcceptorLie::Refuses)
    }),
    ("2a: not the reported value", |variant, search| {
        search.faulty(&Paxos { wanted: None, ..variant.paxos(&[1, 4]) }, LIAR)
    }),
    ("2a: two values in one ballot", |variant, search| search.faulty(&variant.paxos(&[4, 1]), LIAR)),
    ("commit: a value without votes", |variant, search| {
        // Where acceptors compare proposals, they can compare the votes as well.
        let shows = if variant == Variant::Echoes { Shows::Votes } else { Shows::Nothing };
        search.faulty(&Announcements { size: FOUR, shows }, Who::Server(1))
    }),
];

/// An acceptor lies, and the last leader has to get a value chosen.
fn acceptor(variant: Variant, leaders: &[u8], lie: AcceptorLie, search: &mut Search<'_>) -> Finding {
    search.lying(&variant.paxos(leaders), LIAR, &lie)
}

/// Compares every verdict with the list, and returns how many searches came to an end.
fn seen(states_max: usize) -> usize {
    let (list, mut seen) = (attacks(), 0);
    for (name, attack) in LIES {
        let expected = list.lines().find_map(|line| line.trim_start().strip_prefix(name)).expect("every lie is listed");
        let expected: Vec<&str> = expected.split_whitespace().collect();
        assert_eq!(expected.len(), Variant::ALL.len(), "{name}");
        for (variant, expected) in Variant::ALL.into_iter().zip(expected) {
            let found = search(states_max, |search| attack(variant, search)).verdict;
            let is_expected = found.to_string() == expected || found == Verdict::Open;
            assert!(is_expected, "{name}, {variant:?}: {found}, and not {expected}");
            seen += usize::from(found != Verdict::Open);
        }
    }
    seen
}

#[test]
fn lies_do_to_each_variant_what_the_list_says() {
    let seen = seen(STATES_QUICK);
    assert!(seen >= 28, "only {seen} searches came to an end");
}

#[test]
#[ignore = "takes minutes in a debug build"]
fn lies_do_to_each_variant_what_the_list_says_in_all_states() {
    let cases = LIES.len() * Variant::ALL.len();
    let open = attacks().matches("safe*").count();
    assert_eq!(seen(STATES_MAX), cases - open);
}
