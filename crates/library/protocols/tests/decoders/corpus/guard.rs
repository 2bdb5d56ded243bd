//! The corpora of guarded Paxos.

use super::{Forger, honest};
use crate::check::guard::samples::{self, no_op, promised, promises};
use crate::check::guard::{message, record};
use crate::check::paxos::samples::{accepted, chosen};
use crate::check::samples::{batch, signed};
use crate::harness::{Decoder, Files};
use synod_kernel::{Encode, Signed};
use synod_protocols::guard::{Promised, Proposed, Voted};
use synod_protocols::paxos::{Accepted, Ballot, Hint};

pub(crate) const MESSAGE: Decoder = Decoder { target: "guard_message", check: message, written: messages, rounds: 500 };
pub(crate) const RECORD: Decoder = Decoder { target: "guard_record", check: record, written: records, rounds: 500 };

/// How a message begins: a hint, and which.
const MANDATE: [u8; 2] = [1, 2];
const ACCEPT: [u8; 2] = [1, 4];
const CHOSEN: [u8; 2] = [1, 6];
const LEARNED: [u8; 2] = [1, 7];
const PLAIN: [u8; 2] = [1, 8];
/// How a record begins that is evidence, and of what.
const TWO_VOTES: [u8; 3] = [1, 2, 2];
const HIDDEN: [u8; 3] = [1, 2, 3];
const UNFOUNDED: [u8; 3] = [1, 2, 4];

fn messages() -> Files {
    let signed_last = ["promise", "accepted", "prepare", "mandate", "accept", "echo", "chosen", "evidence"];
    let mut files = honest(samples::messages(), &signed_last);
    files.extend(bad_mandates());
    let (vote, other) = (Voted(accepted(5, 129)), Proposed(no_op()));
    let plain = |hint: Hint| Forger::starting_with(&PLAIN).put(&hint);
    let (ballot, seq, value) = (Ballot::new(5), accepted(5, 129).seq, batch());
    let learned = Hint::Learned { chosen: chosen(&[0, 1, 3]), value: value.clone(), more: false };
    files.extend([
        ("malformed-message".to_owned(), vec![2]),
        ("malformed-vow".to_owned(), vec![0, 3]),
        ("malformed-hint".to_owned(), vec![1, 11]),
        Forger::starting_with(&ACCEPT).put(&signed(1, other)).put(&value).named("malformed-other-proposal"),
        Forger::starting_with(&CHOSEN).certificate(&vote, &[0, 1]).named("malformed-two-votes"),
        Forger::starting_with(&LEARNED)
            .certificate(&Voted(no_op()), &[0, 1, 3])
            .put(&value)
            .raw(&[0])
            .named("malformed-other-value"),
        plain(Hint::Prepare(ballot)).named("malformed-unsigned-prepare"),
        plain(Hint::Accept { ballot, seq, value }).named("malformed-unsigned-accept"),
        plain(Hint::Chosen(chosen(&[0, 1, 3]))).named("malformed-unsigned-chosen"),
        plain(learned).named("malformed-unsigned-learned"),
    ]);
    files
}

fn bad_mandates() -> Files {
    let mandate = |ballot: u64, promises: &[Signed<Promised>]| {
        Forger::starting_with(&MANDATE).put(&Ballot::new(ballot)).list(promises).signed_by(1)
    };
    let [first, second, third] = <[_; 3]>::try_from(promises()).expect("three");
    let many = Forger::starting_with(&MANDATE).put(&Ballot::new(5)).raw(&5_u32.to_le_bytes());
    vec![
        mandate(5, &[first.clone(), second.clone()]).named("malformed-two-promises"),
        mandate(5, &[second.clone(), first.clone(), third.clone()]).named("malformed-unordered-promises"),
        mandate(5, &[first.clone(), second.clone(), second.clone()]).named("malformed-repeated-promise"),
        mandate(9, &[first, second, third]).named("malformed-promises-for-another-ballot"),
        many.named("malformed-many-promises"),
    ]
}

fn records() -> Files {
    let signed_last = ["accepted", "two-proposals", "two-votes", "hidden-vote", "unfounded-proposal"];
    let mut files = honest(samples::records(), &signed_last);
    let pair = |tags: &[u8], first: &dyn Encode, second: &dyn Encode| {
        Forger::starting_with(tags).raw(&first.to_bytes()).raw(&second.to_bytes())
    };
    let vote = |signer, ballot, seq| signed(signer, Voted(accepted(ballot, seq)));
    let (told, mandate) = (promised(2, &[accepted(4, 129)]), signed(1, samples::mandate()));
    let in_another_ballot = Accepted { ballot: Ballot::new(9), ..no_op() };
    let proposal = |signer, accepted| signed(signer, Proposed(accepted));
    files.extend([
        ("malformed-record".to_owned(), vec![2]),
        ("malformed-fact".to_owned(), vec![1, 3]),
        ("malformed-evidence".to_owned(), vec![1, 2, 5]),
        pair(&TWO_VOTES, &vote(2, 5, 129), &vote(2, 5, 129)).named("malformed-the-same-twice"),
        pair(&TWO_VOTES, &vote(2, 5, 129), &signed(3, Voted(no_op()))).named("malformed-two-culprits"),
        pair(&HIDDEN, &vote(2, 4, 129), &told).named("malformed-told-vote"),
        pair(&HIDDEN, &vote(2, 5, 130), &told).named("malformed-later-vote"),
        pair(&HIDDEN, &vote(2, 4, 128), &told).named("malformed-settled-vote"),
        pair(&HIDDEN, &vote(3, 4, 130), &told).named("malformed-vote-of-another"),
        pair(&UNFOUNDED, &proposal(1, accepted(5, 129)), &mandate).named("malformed-founded-proposal"),
        pair(&UNFOUNDED, &proposal(0, no_op()), &mandate).named("malformed-proposal-of-another"),
        pair(&UNFOUNDED, &proposal(1, in_another_ballot), &mandate).named("malformed-proposal-in-another-ballot"),
    ]);
    files
}
