//! What replicas and clients ask a replica about epochs, and what it answers. These messages belong to no epoch.

use super::vouch::VOUCHERS_MAX;
use super::{Objection, Trial, Voucher, Withheld};
use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_governance::{read_successor, write_successor};
use synod_kernel::change::{Endorsement, Link, Possession, Successor};
use synod_kernel::process::KeyRange;
use synod_kernel::{Decode, Digest, Encode, Epoch, Malformed, Reader, Seq, Writer, wire};
use synod_map::{MAX_CHUNK_BYTES, MAX_KEY_BYTES, MAX_PROVED_VALUES, Snapshot};

/// Bytes of an encoded [`Answer`], at most.
pub const MAX_ANSWER_BYTES: usize = MAX_CHUNK_BYTES + 1024;
/// States that a report names, at most.
pub(super) const STATES_MAX: usize = 8;

/// A question to a replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Question {
    /// Asks for a [`Report`].
    Survey {
        /// The newest epoch that the asker knows.
        epoch: Epoch,
        /// Whether the asker wants to fetch a state.
        wants_states: bool,
    },
    /// Asks for a part of a state that the last report or the last vouchers on this connection have named.
    Chunk {
        /// The sequence number of the state.
        seq: Seq,
        /// The keys, and the fingerprints of what the asker has of them.
        range: KeyRange,
    },
    /// Asks for the replica's [`Consent`] to a successor.
    Consent(Box<Successor>),
    /// Asks for the keys that the replica would use as a client, with a service that needs that.
    ClientKeys,
    /// Asks for signatures under the newest durable states, in order to fetch one of them.
    Vouch {
        /// The lowest sequence number that is of use.
        at_least: Seq,
    },
    /// Asks for some values of a state that the last vouchers on this connection have named. The answer is a chunk.
    Values {
        /// The sequence number of the state.
        seq: Seq,
        /// The keys, in ascending order.
        keys: Vec<Bytes>,
    },
    /// Asks for the files with evidence that the replica keeps.
    Evidence(crate::evidence::Question),
}

/// The answer to a [`Question`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// To a survey.
    Report(Box<Report>),
    /// A part of a state; none if the replica does not have the state.
    Chunk(Option<Bytes>),
    /// The replica consents.
    Consent(Consent),
    /// The replica does not consent, or not yet.
    Objection(Objection),
    /// The keys of the replica's own client.
    ClientKeys {
        /// The key that signs its requests.
        key: Possession,
        /// Its transport key.
        transport_key: Possession,
    },
    /// The states that the replica vouches for, and keeps for the asker.
    Vouchers(Vec<Voucher>),
    /// The replica does not show its state.
    Withheld(Withheld),
    /// To a question about evidence.
    Evidence(crate::evidence::Answer),
}

/// What a replica says about itself. Only link and vote prove anything.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    /// The release that it runs: at most 32 printable ASCII characters.
    pub version: String,
    /// The newest epoch that it knows.
    pub epoch: Epoch,
    /// The link that ends the asker's epoch.
    pub link: Option<Link>,
    /// The epoch of its newest durable state.
    pub state_epoch: Epoch,
    /// Its signature under the closing statement, if that state is closed.
    pub vote: Option<Endorsement>,
    /// Durable states that the asker can fetch, in ascending order.
    pub states: Vec<StateName>,
}

/// Which state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StateName {
    /// The last batch in it.
    pub seq: Seq,
    /// Its digest.
    pub root: Digest,
}

/// A replica's consent to a successor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Consent {
    /// Its position in the successor, and its signature.
    pub endorsement: Endorsement,
    /// What a trial of the migration has given, if the service changes.
    pub trial: Option<Trial>,
}

impl Answer {
    /// The answer to [`Question::Chunk`], of about so many bytes. Of the states that were kept for the asker, only the
    /// one that it has chosen stays.
    pub fn chunk(kept: &mut BTreeMap<Seq, Snapshot>, seq: Seq, range: &KeyRange, bytes: usize) -> Self {
        kept.retain(|other, _| *other == seq);
        Self::Chunk(kept.get(&seq).map(|state| state.chunk_for(range, bytes)))
    }

    /// The answer to [`Question::Values`], in the same way.
    pub fn values(kept: &mut BTreeMap<Seq, Snapshot>, seq: Seq, keys: &[Bytes], bytes: usize) -> Self {
        kept.retain(|other, _| *other == seq);
        Self::Chunk(kept.get(&seq).map(|state| state.prove_values(keys, bytes).encode()))
    }
}

wire!(enum Question("question about epochs") {
    0 => Survey { epoch, wants_states },
    1 => Chunk { seq, range },
    2 => Consent(successor: with(write_successor, read_successor)),
    3 => ClientKeys,
    4 => Vouch { at_least },
    5 => Values { seq, keys: with(write_keys, read_keys) },
    8 => Evidence(question),
});
wire!(enum Answer("answer about epochs") {
    0 => Report(report: with(write_report, read_report)),
    1 => Chunk(chunk: optional_bytes("chunk", MAX_CHUNK_BYTES)),
    2 => Consent(consent),
    3 => Objection(objection),
    4 => ClientKeys { key, transport_key },
    5 => Vouchers(vouchers: list("vouchers", VOUCHERS_MAX)),
    6 => Withheld(why),
    8 => Evidence(answer),
});
wire!(struct Report {
    version: with(write_version, read_version),
    epoch,
    link,
    state_epoch,
    vote,
    states: list("states", STATES_MAX),
});
wire!(struct StateName { seq, root });
wire!(struct Consent { endorsement, trial });

fn write_keys(keys: &[Bytes], writer: &mut Writer) {
    writer.count(keys.len());
    for key in keys {
        writer.bytes(key);
    }
}

fn read_keys(reader: &mut Reader<'_>) -> Result<Vec<Bytes>, Malformed> {
    let count = reader.count("keys", MAX_PROVED_VALUES)?;
    (0..count).map(|_| reader.bytes("key", MAX_KEY_BYTES)).collect()
}

fn write_report(report: &Report, writer: &mut Writer) {
    report.encode(writer);
}

fn read_report(reader: &mut Reader<'_>) -> Result<Box<Report>, Malformed> {
    Report::decode(reader).map(Box::new)
}

fn write_version(version: &str, writer: &mut Writer) {
    writer.bytes(version.as_bytes());
}

fn read_version(reader: &mut Reader<'_>) -> Result<String, Malformed> {
    let version = reader.bytes("version", 32)?;
    if !version.iter().all(u8::is_ascii_graphic) {
        return Err(Malformed::Inconsistent("a version that is not a word"));
    }
    Ok(version.iter().copied().map(char::from).collect())
}
