//! Runs the fuzz targets as a test: every file of the committed corpora, and random changes to each.
#![allow(clippy::unwrap_used)]

#[path = "decoders/check.rs"]
mod check;
#[path = "../../kernel/tests/decoders/harness.rs"]
mod harness;
#[path = "../../kernel/tests/decoders/mutation.rs"]
mod mutation;
#[path = "../../state/tests/decoders/notary.rs"]
mod notary;
#[path = "../../kernel/tests/decoders/verdict.rs"]
mod verdict;

use check::{ANSWERS, BATCH, CLUSTER, COUNTER, REQUESTS, SERVICE, USER, trust_file_of};
use harness::{Decoder, Files, flipped, patched, with_damage};
use notary::Notary;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use synod_kernel::{Digest, Protocol};
use synod_schema::{Envelope, JsonForm, Shape, Signed, TrustFile};

const ENVELOPE: Decoder =
    Decoder { target: "schema_envelope", check: check::envelope, written: envelopes, rounds: 500 };
const SHAPES: Decoder = Decoder { target: "schema_shapes", check: check::shapes, written: shapes, rounds: 500 };
const TRUST: Decoder = Decoder { target: "schema_trust", check: check::trust, written: trust_files, rounds: 100 };
const RECEIPT: Decoder = Decoder { target: "verifier_receipt", check: check::receipt, written: receipts, rounds: 100 };

/// The position of the byte that says which envelope follows.
const ENVELOPE_TAG: usize = 14;

fn named<const N: usize>(inputs: [(&str, Vec<u8>); N]) -> Files {
    inputs.into_iter().map(|(label, input)| (label.to_owned(), input)).collect()
}

fn envelopes() -> Files {
    let [read, counter, signed] = REQUESTS.clone();
    let call = Envelope::Call { service: SERVICE, operation: b"add" }.to_vec();
    let elsewhere = Signed::seal(&notary::secret(USER), &Digest([8; 32]), SERVICE, COUNTER, b"add");
    let user = ENVELOPE_TAG + 2 + SERVICE.len();
    named([
        ("valid-call", call.clone()),
        ("valid-read", read),
        ("valid-events", Envelope::Events { service: SERVICE, stream: "log", after: 300 }.to_vec()),
        ("valid-timers", Envelope::Timers { after: 0 }.to_vec()),
        ("valid-expired", Envelope::Expired { id: u64::MAX, renewal: 7 }.to_vec()),
        ("valid-counter", counter),
        ("valid-signed", signed.clone()),
        ("forged-cluster", elsewhere),
        ("forged-counter", flipped(&signed, user + 32)),
        ("forged-key-of-small-order", patched(&patched(&signed, user, &[0; 32]), signed.len() - 64, &[0; 64])),
        ("forged-short-signature", patched(&signed, signed.len() - 65, &[63])),
        ("malformed-mark", flipped(&call, 0)),
        ("malformed-tag", patched(&call, ENVELOPE_TAG, &[7])),
        ("malformed-service", patched(&call, ENVELOPE_TAG + 2, &[0xff])),
        ("malformed-truncated", signed[..signed.len() - 1].to_vec()),
    ])
}

#[derive(Serialize, Deserialize)]
enum Order {
    Stop,
    Pair(i16, char),
    Fields { flag: bool, maybe: Option<String>, list: Vec<Order>, map: BTreeMap<u32, f64> },
}

/// [`Order`] with a new variant at its end.
#[derive(Serialize, Deserialize)]
enum Appended {
    Stop,
    Pair(i16, char),
    Fields { flag: bool, maybe: Option<String>, list: Vec<Appended>, map: BTreeMap<u32, f64> },
    Wait(Seconds),
}

#[derive(Serialize, Deserialize)]
struct Seconds(f32);

/// Its JSON needs notes.
#[derive(Serialize, Deserialize)]
struct Host {
    address: IpAddr,
    admin: SocketAddr,
    #[serde(default)]
    weight: u128,
}

/// A value of the type `Stored`, which is read as the type `Now`.
fn stored<Stored: DeserializeOwned, Now: Serialize + DeserializeOwned>(value: &[u8]) -> Vec<u8> {
    let types = (Shape::of::<Stored>(), Shape::of::<Now>(), JsonForm::of_operation::<Now>().unwrap());
    [&postcard::to_vec(&types).unwrap(), value].concat()
}

fn shapes() -> Files {
    let list = vec![Order::Stop, Order::Pair(-300, 'é')];
    let order = Order::Fields { flag: true, maybe: Some("text".into()), list, map: [(7, 0.5)].into() };
    let host = Host { address: Ipv6Addr::LOCALHOST.into(), admin: ([192, 0, 2, 1], 80).into(), weight: u128::MAX };
    let mut files = with_damage("appended-variant", &stored::<Order, Appended>(&postcard::to_vec(&order).unwrap()));
    files.extend(named([
        ("valid-notes", stored::<Host, Host>(&postcard::to_vec(&host).unwrap())),
        ("valid-other-type", stored::<Option<u64>, Option<i64>>(&[1, 3])),
        ("valid-json", stored::<(), Appended>(br#"{"Fields": {"flag": true, "list": [{"Wait": 0.1}], "map": {}}}"#)),
        ("valid-json-with-a-default", stored::<(), Host>(br#"{"address": "::1", "admin": "192.0.2.1:80"}"#)),
        ("malformed-removed-variant", stored::<Appended, Order>(&[3, 0, 0, 0, 0])),
        ("malformed-count-of-nodes", vec![0xff, 0xff, 0xff, 0xff, 0x0f]),
    ]));
    files
}

fn second_epoch() -> Notary {
    CLUSTER.changed(3, |draft| draft.descriptor.replicas[1] = notary::replica(1, 14))
}

fn trust_files() -> Files {
    let first = trust_file_of(&CLUSTER);
    let operation_form = JsonForm::of_operation::<(u8, IpAddr)>().unwrap();
    let with_notes = TrustFile { operation: Shape::of::<(u8, IpAddr)>(), operation_form, ..first.clone() };
    let later = trust_file_of(&second_epoch());
    let forged_link = TrustFile { lineage: flipped(&later.lineage, later.lineage.len() - 40), ..later.clone() };
    let mut files = with_damage("first-epoch", &first.to_vec());
    files.extend(named([
        ("valid-notes", with_notes.to_vec()),
        ("valid-second-epoch", later.to_vec()),
        ("forged-link", forged_link.to_vec()),
        ("forged-development", trust_file_of(&Notary::new(|draft| draft.descriptor.dev = true)).to_vec()),
        ("forged-paxos", trust_file_of(&Notary::new(|draft| draft.descriptor.protocol = Protocol::Paxos)).to_vec()),
        ("malformed-format", patched(&first.to_vec(), 12, b"3")),
    ]));
    files
}

/// The receipt of one of the requests, with the byte that names it. `tags` are those of the results around the answer.
fn receipt(cluster: &Notary, which: u8, tags: &[u8]) -> Vec<u8> {
    let step = (REQUESTS[usize::from(which)].clone(), [tags, &[ANSWERS[usize::from(which)]]].concat());
    [vec![which], cluster.prove(&[cluster.executed(BATCH, &[step])])].concat()
}

fn receipts() -> Files {
    let read = receipt(&CLUSTER, 0, &[0]);
    let mut files = with_damage("read", &read);
    files.extend(named([
        ("valid-failed-read", receipt(&CLUSTER, 0, &[1])),
        ("valid-counter", receipt(&CLUSTER, 1, &[0])),
        ("valid-signed-in-the-second-epoch", receipt(&second_epoch(), 2, &[0, 0])),
        ("valid-refused", receipt(&CLUSTER, 2, &[1])),
        ("forged-other-request", patched(&read, 0, &[1])),
        ("forged-signature", flipped(&read, read.len() - 40)),
    ]));
    files
}

#[test]
fn envelopes_are_refused_or_end_by_themselves_and_none_is_forged() {
    ENVELOPE.test();
}

#[test]
fn shapes_without_a_difference_read_alike_and_json_arrives_as_it_was_written() {
    SHAPES.test();
}

#[test]
fn trust_files_are_refused_or_fit_only_their_cluster() {
    TRUST.test();
}

#[test]
fn receipts_are_refused_or_prove_what_was_signed() {
    RECEIPT.test();
}

#[test]
#[ignore = "writes the corpora: run it after a change of a format, and look at what has changed"]
fn write_the_corpora() {
    [ENVELOPE, SHAPES, TRUST, RECEIPT].iter().for_each(Decoder::write);
}
