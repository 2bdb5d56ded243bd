//! Damages descriptor files, key files and streams of frames: what is accepted is valid, and the rest is refused.

#[path = "decoders/check.rs"]
mod check;
#[path = "../../kernel/tests/decoders/checker.rs"]
#[allow(dead_code, reason = "nothing in a frame is believed here")]
mod checker;
#[path = "decoders/frames.rs"]
mod frames;
#[path = "../../kernel/tests/decoders/harness.rs"]
#[allow(dead_code, reason = "text is not damaged as encodings are")]
mod harness;
#[path = "../../kernel/tests/decoders/mutation.rs"]
mod mutation;
#[path = "../../kernel/tests/decoders/samples.rs"]
#[allow(dead_code, reason = "frames are enough")]
mod samples;
#[path = "../../kernel/tests/decoders/verdict.rs"]
mod verdict;

use harness::{Decoder, Files};
use synod_client::snapshot::{self, Backup, SnapshotError};
use synod_handover::{StateCertificate, StateName};
use synod_kernel::change::Endorsement;
use synod_kernel::ed25519::SecretKey;
use synod_kernel::frame::{Frame, Header};
use synod_kernel::{Digest, Encode, ReplicaId, Seq};
use synod_net::status::PeerLink;
use synod_net::status::{NodeStatus, Usage};

const DESCRIPTOR: Decoder =
    Decoder { target: "node_descriptor", check: check::descriptor, written: descriptors, rounds: 100 };
const FRAMES: Decoder = Decoder { target: "node_frames", check: frames::frames, written: streams, rounds: 2_000 };
const STATUS: Decoder = Decoder { target: "node_status", check: frames::status, written: statuses, rounds: 2_000 };
const KEY: Decoder = Decoder { target: "node_key", check: check::key, written: keys, rounds: 100 };
const SNAPSHOT: Decoder = Decoder { target: "node_snapshot", check: check::snapshot, written: snapshots, rounds: 200 };

/// The header of a backup of the signed state, with the signatures of these replicas.
fn backup(signers: &[u8]) -> Backup {
    let name = StateName { seq: Seq::new(128), root: check::STATE.root() };
    let sign =
        |position: &u8| SecretKey::from_seed(&check::seed(10 + position)).sign(&name.statement(check::CHAIN.current()));
    let votes = signers.iter().map(|position| Endorsement { position: (*position).into(), signature: sign(position) });
    Backup::new(&check::CHAIN, StateCertificate { name, votes: votes.collect() })
}

fn snapshot_with(backup: Backup) -> Vec<u8> {
    snapshot::encode(&snapshot::Header::Backup(backup), &check::STATE).flatten().collect()
}

fn snapshots() -> Files {
    let (good, signed) = (backup(&[0, 2]), snapshot_with(backup(&[0, 2])));
    let changed = |change: fn(&mut Backup)| {
        let mut backup = good.clone();
        change(&mut backup);
        snapshot_with(backup)
    };
    let files = [
        ("valid-signed", signed.clone()),
        ("forged-one-signer", snapshot_with(backup(&[1]))),
        ("forged-one-signer-twice", snapshot_with(backup(&[1, 1]))),
        ("forged-newer", changed(|backup| backup.certificate.name.seq = Seq::new(256))),
        ("forged-other-cluster", changed(|backup| backup.first.descriptor.faults = 0)),
        ("malformed-other-state", changed(|backup| backup.certificate.name.root = Digest::ZERO)),
        ("malformed-newer-format", harness::patched(&signed, 15, b"2")),
        ("malformed-absurd-size", harness::patched(&signed, 17, &[0xff; 4])),
    ];
    files.map(|(name, bytes)| (name.to_owned(), bytes)).to_vec()
}

fn descriptors() -> Files {
    let text = check::SIGNED.render().expect("small numbers");
    let changed = |from: &str, to: &str| {
        assert!(text.contains(from), "{from}");
        text.replacen(from, to, 1)
    };
    let files = [
        ("valid-signed", text.clone()),
        ("valid-commented", format!("# ours\n{text}\n# the end\n")),
        ("forged-address", changed("127.0.0.1:7001", "127.0.0.1:7009")),
        ("forged-faults", changed("faults = 1", "faults = 2")),
        ("forged-epoch", changed("epoch = 0", "epoch = 1")),
        ("forged-window", changed("window = 256", "window = 4")),
        ("malformed-unknown-field", changed("faults = 1", "faults = 1\nsurprise = 1")),
        ("malformed-number", changed("faults = 1", "faults = 65536")),
        ("malformed-negative", changed("epoch = 0", "epoch = -1")),
        ("malformed-key", changed("voting_key = \"", "voting_key = \"0")),
        ("malformed-truncated", text[..text.len() - 10].to_owned()),
        ("malformed-empty", String::new()),
        ("malformed-nested", "[".repeat(400)),
    ];
    files.map(|(name, text)| (name.to_owned(), text.into_bytes())).to_vec()
}

fn keys() -> Files {
    let digits = "0123456789abcdef".repeat(4);
    let files = [
        ("valid-digits", format!("{digits}\n")),
        ("valid-commented", format!("# a key\n\n  {digits}")),
        ("malformed-short", digits[1..].to_owned()),
        ("malformed-upper-case", digits.to_uppercase()),
        ("malformed-two", format!("{digits}\n{digits}\n")),
        ("malformed-comment-only", "# a key\n".to_owned()),
        ("malformed-long", "#".repeat(1025)),
    ];
    let mut files = files.map(|(name, text)| (name.to_owned(), text.into_bytes())).to_vec();
    files.push(("malformed-no-text".to_owned(), vec![0xff; 64]));
    files
}

fn status_of(position: u16) -> NodeStatus {
    let link = |replica| PeerLink { replica: ReplicaId::new(replica), inbound: true, outbound: replica == 1 };
    let peers = (0..4).filter(|other| *other != position).map(link).collect();
    let usage = Usage { cpu_microseconds: Some(12), uptime_microseconds: 1 << 40, peers, ..Usage::default() };
    let (_, protocol) = samples::statuses().remove(1);
    NodeStatus { protocol, usage }
}

fn statuses() -> Files {
    let (first, last) = (status_of(0).to_bytes(), status_of(3).to_bytes());
    let alone = NodeStatus { usage: Usage::default(), ..status_of(0) }.to_bytes();
    let mut files = [harness::with_damage("first", &first), harness::with_damage("alone", &alone)].concat();
    files.extend([
        ("valid-last".to_owned(), last.clone()),
        ("malformed-order".to_owned(), harness::patched(&last, last.len() - 8, &[2])),
        ("malformed-no-member".to_owned(), harness::patched(&last, last.len() - 4, &[4])),
        ("malformed-option".to_owned(), harness::patched(&alone, alone.len() - 4 - 18 * 8 - 2, &[2])),
    ]);
    files
}

/// A frame with its length prefix, as in a stream.
fn framed(frame: &[u8]) -> Vec<u8> {
    let length = u32::try_from(frame.len()).expect("samples are small");
    [&length.to_le_bytes(), frame].concat()
}

fn streams() -> Files {
    let mut frames = samples::frames();
    let header = Header { domain: checker::scope().domain, protocol: frames::PROTOCOL };
    frames[4].1 = header.frame(Frame::Status, &status_of(0)).split_off(4);
    let all: Vec<u8> = frames.iter().flat_map(|(_, frame)| framed(frame)).collect();
    let (query, status) = (framed(&frames[3].1), framed(&frames[4].1));
    let behind = |piece: u8, stream: &[u8]| [&[piece], stream].concat();
    let claiming = |length: u32| behind(255, &[&status[..], &length.to_le_bytes()[..], &query[4..]].concat());
    let files = [
        ("valid-nothing", behind(0, &[])),
        ("valid-query-byte-by-byte", behind(0, &query)),
        ("valid-status", behind(255, &status)),
        ("valid-all-kinds", behind(99, &all)),
        ("torn-length", behind(1, &[&query[..], &status[..3]].concat())),
        ("torn-frame", behind(6, &[&query[..], &status[..status.len() - 1]].concat())),
        ("forged-query-with-body", behind(50, &framed(&[&query[4..], &[0]].concat()))),
        ("forged-status", behind(50, &framed(&status[4..status.len() - 1]))),
        ("forged-version", behind(50, &framed(&harness::flipped(&query[4..], 0)))),
        ("malformed-empty", Vec::new()),
        ("malformed-long", claiming((2 << 20) + 1)),
        ("malformed-largest", claiming(u32::MAX)),
        ("malformed-short", claiming(42)),
        ("malformed-zero", claiming(0)),
    ];
    files.map(|(name, bytes)| (name.to_owned(), bytes)).to_vec()
}

#[test]
fn streams_are_cut_into_the_same_frames_however_they_arrive() {
    FRAMES.test();
}

#[test]
fn statuses_are_refused_or_canonical() {
    STATUS.test();
}

#[test]
fn descriptors_are_refused_or_written_again() {
    DESCRIPTOR.test();
}

#[test]
fn snapshots_are_refused_or_the_signed_state() {
    SNAPSHOT.test();
}

#[test]
fn a_snapshot_is_refused_if_any_byte_is_changed_or_missing() {
    let whole = snapshot_with(backup(&[0, 2]));
    let load = |bytes: &[u8]| snapshot::Reader::new(bytes).and_then(snapshot::Reader::load);
    for place in 0..whole.len() {
        assert!(matches!(load(&whole[..place]), Err(SnapshotError::CutOff(bytes)) if bytes == place as u64), "{place}");
        assert!(load(&harness::patched(&whole, place, &[whole[place] ^ 1])).is_err(), "{place}");
    }
    assert!(load(&whole).is_ok() && load(&[&whole[..], &[0]].concat()).is_err());
}

#[test]
fn key_files_are_refused_or_written_again() {
    KEY.test();
}

#[test]
#[ignore = "writes the corpora: run it after a change of a format, and look at what has changed"]
fn write_the_corpora() {
    [DESCRIPTOR, KEY, FRAMES, STATUS, SNAPSHOT].iter().for_each(Decoder::write);
}
