//! The corpora of Paxos.

use super::{Forger, honest};
use crate::check::paxos::samples::{self, accepted, chosen, progress, promise};
use crate::check::paxos::{message, record};
use crate::check::samples::{batch, range};
use crate::harness::{Decoder, Files, flipped, patched};
use synod_kernel::{Batch, Seq};
use synod_protocols::paxos::{Accepted, Ballot, Hint};

pub(crate) const MESSAGE: Decoder = Decoder { target: "paxos_message", check: message, written: messages, rounds: 500 };
pub(crate) const RECORD: Decoder = Decoder { target: "paxos_record", check: record, written: records, rounds: 500 };

/// How a message begins: a vow or hint, and which.
const PROMISE: [u8; 2] = [0, 1];
const CHOSEN: [u8; 2] = [1, 3];
const CHUNK: [u8; 2] = [1, 10];

fn messages() -> Files {
    let mut files = honest(samples::messages(), &["accept", "value"]);
    files.extend(bad_promises());
    files.extend(bad_choices());
    let hint = |hint: Hint| Forger::starting_with(&[1]).put(&hint);
    let at_checkpoint = hint(Hint::Progress(progress(131, 128))).0.into_bytes();
    files.extend([
        ("malformed-message".to_owned(), vec![2]),
        ("malformed-vow".to_owned(), vec![0, 3]),
        ("malformed-hint".to_owned(), vec![1, 11]),
        ("malformed-truth".to_owned(), patched(&at_checkpoint, 2 + 1 + 8, &[2])),
        hint(Hint::Progress(progress(127, 128))).named("malformed-behind-its-checkpoint"),
        hint(Hint::Progress(progress(1 << 63, 128))).named("malformed-further-than-anybody"),
        Forger::starting_with(&CHUNK)
            .put(&Seq::new(128))
            .put(&range())
            .raw(&[1])
            .raw(&((8_u32 << 20) + 1).to_le_bytes())
            .named("malformed-long-chunk"),
    ]);
    files
}

fn bad_promises() -> Files {
    let telling = |accepted: &[Accepted]| Forger::starting_with(&PROMISE).put(&promise(accepted));
    let counting = |count: u32| {
        let start = Forger::starting_with(&PROMISE).put(&Ballot::new(5)).put(&Seq::new(128));
        start.raw(&count.to_le_bytes())
    };
    vec![
        telling(&[accepted(1, 131), accepted(4, 129)]).named("malformed-unordered-places"),
        telling(&[accepted(1, 129), accepted(4, 129)]).named("malformed-repeated-place"),
        telling(&[accepted(4, 128)]).named("malformed-settled-place"),
        telling(&[accepted(4, 128 + 2 * 256 + 1)]).named("malformed-distant-place"),
        telling(&[accepted(5, 129)]).named("malformed-accepted-in-its-ballot"),
        counting(2 * 256 + 1).named("malformed-many-accepted"),
        counting(2 * 256).named("malformed-claimed-accepted"),
    ]
}

fn bad_choices() -> Files {
    let by = |acceptors: &[u16]| Forger::starting_with(&CHOSEN).put(&chosen(acceptors));
    let other = Hint::Learned { chosen: chosen(&[0, 1, 3]), value: Batch::null(), more: false };
    vec![
        by(&[0, 1]).named("malformed-two-acceptors"),
        by(&[0, 1, 1]).named("malformed-repeated-acceptor"),
        by(&[0, 3, 1]).named("malformed-unordered-acceptors"),
        by(&[0, 1, 4]).named("malformed-no-member"),
        by(&[0, 1, 2, 3, 4]).named("malformed-many-acceptors"),
        Forger::starting_with(&[1]).put(&other).named("malformed-other-value"),
    ]
}

fn records() -> Files {
    let mut files = honest(samples::records(), &["value"]);
    let value = Forger::starting_with(&[1, 1]).put(&batch()).0.into_bytes();
    files.extend([
        ("malformed-record".to_owned(), vec![2]),
        ("malformed-fact".to_owned(), vec![1, 3]),
        ("malformed-count".to_owned(), patched(&value, 2, &1025_u32.to_le_bytes())),
        ("forged-other-request".to_owned(), flipped(&value, 2 + 4)),
    ]);
    files
}
