//! What is said in the corpora of Paxos. Ballot 5 belongs to replica 1, and ballot 4 to the one before.

use super::super::samples::{batch, range};
use bytes::Bytes;
use synod_kernel::{Batch, Digest, Message, Record, ReplicaId, Seq};
use synod_protocols::paxos::{Accepted, Ballot, Chosen, Fact, Hint, Progress, Promise, Replica, Vow};

pub(crate) fn accepted(ballot: u64, seq: u64) -> Accepted {
    Accepted { ballot: Ballot::new(ballot), seq: Seq::new(seq), value: batch().digest() }
}

/// For ballot 5, and above a checkpoint at 128.
pub(crate) fn promise(accepted: &[Accepted]) -> Promise {
    Promise { ballot: Ballot::new(5), checkpoint: Seq::new(128), accepted: accepted.to_vec() }
}

/// By some replicas, in ballot 5.
pub(crate) fn chosen(acceptors: &[u16]) -> Chosen {
    Chosen { accepted: accepted(5, 129), acceptors: acceptors.iter().copied().map(ReplicaId::new).collect() }
}

pub(crate) fn progress(learned: u64, checkpoint: u64) -> Progress {
    Progress {
        ballot: Some(Ballot::new(5)),
        leads: true,
        misses: false,
        learned: Seq::new(learned),
        checkpoint: Seq::new(checkpoint),
        state: Digest::of("synod fuzz v1", b"state"),
    }
}

/// Every kind of message.
pub(crate) fn messages() -> Vec<(&'static str, Message<Replica>)> {
    let (ballot, seq, value) = (Ballot::new(5), Seq::new(129), batch());
    let newcomer = Progress { ballot: None, leads: false, misses: true, ..progress(0, 0) };
    let chunk = Some(Bytes::from_static(b"not looked at here"));
    let vows = [
        ("promise", Vow::Promise(promise(&[accepted(4, 129), accepted(1, 131)]))),
        ("empty-promise", Vow::Promise(promise(&[]))),
        ("accepted", Vow::Accepted(accepted(5, 129))),
    ];
    let hints = [
        ("prepare", Hint::Prepare(ballot)),
        ("accept", Hint::Accept { ballot, seq, value: value.clone() }),
        ("no-op", Hint::Accept { ballot, seq, value: Batch::null() }),
        ("chosen", Hint::Chosen(chosen(&[0, 1, 3]))),
        ("progress", Hint::Progress(progress(131, 128))),
        ("newcomer", Hint::Progress(newcomer)),
        ("learn", Hint::Learn { after: seq }),
        ("learned", Hint::Learned { chosen: chosen(&[0, 1, 2, 3]), value: value.clone(), more: true }),
        ("ask-latest", Hint::AskLatest { nonce: 7 }),
        ("latest", Hint::Latest { nonce: 7, ballot: Some(ballot) }),
        ("fetch-value", Hint::FetchValue(accepted(4, 129))),
        ("value", Hint::Value(value)),
        ("fetch-chunk", Hint::FetchChunk { seq, range: range() }),
        ("chunk", Hint::Chunk { seq, range: range(), chunk }),
        ("no-chunk", Hint::Chunk { seq, range: range(), chunk: None }),
    ];
    let vows = vows.into_iter().map(|(name, vow)| (name, Message::Vow(vow)));
    vows.chain(hints.into_iter().map(|(name, hint)| (name, Message::Hint(hint)))).collect()
}

/// Every kind of record; of vows one is enough, as messages have the others.
pub(crate) fn records() -> Vec<(&'static str, Record<Replica>)> {
    vec![
        ("accepted", Record::Vow(Vow::Accepted(accepted(5, 129)))),
        ("value", Record::Fact(Fact::Value(batch()))),
        ("joined", Record::Fact(Fact::Joined(Ballot::new(5)))),
        ("settled", Record::Fact(Fact::Settled(Seq::new(128)))),
    ]
}
