//! The traces of one batch are accepted in any order of the replicas, and each falsified trace is refused by its guard.
#![allow(clippy::unwrap_used)]

use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use synod_conformance::{Checked, TraceError, check_files};
use synod_driver::trace::{Event, FileError, Header, frame};
use synod_kernel::signature::Author;
use synod_kernel::{
    Batch, Digest, Domain, Encode, Epoch, Protocol, Record, ReplicaId, Seq, Signed, Statement, Tally, View,
};
use synod_protocols::pbft::{Commit, Fact, Hint, Inquiry, Prepare, Replica, Vow};
use synod_testkit::symbolic::Referee;

const DOMAIN: Domain = Domain { cluster: Digest::ZERO, epoch: Epoch::new(0) };

/// The positions of the events in each trace.
const PREPARE: usize = 1;
const CERTIFICATE: usize = 2;
const COMMIT: usize = 3;
const FRONTIER: usize = 5;

fn sign<S: Statement>(at: u16, statement: S) -> Signed<S> {
    let referee = Referee::new(1, Protocol::Pbft.membership(4, 1).unwrap(), []);
    Signed::sign(statement, &DOMAIN, &referee.signer(Author::Replica(ReplicaId::new(at))))
}

fn append(record: &Record<Replica>) -> Event {
    Event::Append(record.to_bytes().into())
}

fn start() -> Event {
    Event::Start { log: Digest::ZERO, seq: Seq::new(0), state: Digest::ZERO }
}

/// The replicas 0 to 2 decide and execute the null request at number 1, and replica 3 only asks a question.
fn traces() -> Vec<Vec<Event>> {
    let (view, seq, digest) = (View::new(0), Seq::new(1), Batch::null().digest());
    let (prepare, mut tally) = (Prepare { view, seq, digest }, Tally::<Prepare>::default());
    (0..3).for_each(|at| assert!(tally.cast(sign(at, prepare)).is_ok()));
    let certificate = tally.certificate(&prepare, &Protocol::Pbft.membership(4, 1).unwrap()).unwrap();
    let question = Hint::Inquiry(Inquiry::Ask { nonce: 7, view, wanted: view });
    let trace = |at| {
        vec![
            start(),
            append(&Record::Vow(Vow::Prepare(sign(at, prepare)))),
            append(&Record::Fact(Fact::Prepared(certificate.clone()))),
            append(&Record::Vow(Vow::Commit(sign(at, Commit { view, seq, digest })))),
            Event::Execute { seq, batch: digest },
            Event::Frontier(seq),
            Event::Durable(3),
        ]
    };
    (0..3).map(trace).chain([vec![start(), Event::Hint { to: Some(2), hint: question.to_bytes().into() }]]).collect()
}

fn files(traces: &[Vec<Event>]) -> BTreeMap<String, Bytes> {
    let file = |(replica, events): (u16, &Vec<Event>)| {
        let (Domain { cluster, epoch }, protocol) = (DOMAIN, "pbft".into());
        let (start, window, checkpoint_interval) = (Seq::new(0), 4, 2);
        let header = Header {
            replica,
            number: 0,
            cluster,
            epoch,
            start,
            protocol,
            replicas: 4,
            tolerated: 1,
            window,
            checkpoint_interval,
        };
        let mut bytes = header.render();
        events.iter().for_each(|event| frame(event, &mut bytes));
        (format!("r{replica}"), bytes.into())
    };
    (0..).zip(traces).map(file).collect()
}

fn check(files: &BTreeMap<String, Bytes>, faulty: &[u16]) -> Result<Checked, TraceError> {
    let faulty: BTreeSet<ReplicaId> = faulty.iter().copied().map(ReplicaId::new).collect();
    check_files(files, &faulty).map(|mut epochs| epochs.remove(0))
}

#[test]
fn an_event_waits_for_the_votes_of_other_replicas() {
    let checked = check(&files(&traces()), &[]).unwrap();
    assert_eq!((checked.refusals.len(), checked.steps["execute_batch"]), (0, 3));
}

#[test]
fn each_falsified_trace_is_refused_by_its_guard() {
    type Falsify = fn(&mut Vec<Event>);
    let cases: [(&str, Falsify); 6] = [
        ("certify.quorum", |events| drop(events.remove(PREPARE))),
        ("commit.holds", |events| events.swap(CERTIFICATE, COMMIT)),
        ("execute_batch.committed", |events| drop(events.remove(COMMIT))),
        ("receive_read.covers_certificates", |events| events[FRONTIER] = Event::Frontier(Seq::new(0))),
        ("execute_batch.next_batch", |events| events.push(events[COMMIT + 1].clone())),
        // The replica starts with an empty log, and votes as if nothing had happened.
        ("choose.in_view", |events| events.extend([start(), events[PREPARE].clone(), Event::Durable(1)])),
    ];
    for (guard, falsify) in cases {
        let mut traces = traces();
        falsify(&mut traces[2]);
        let refusals = check(&files(&traces), &[]).unwrap().refusals;
        assert!(refusals.iter().any(|it| it.starts_with("r2") && it.contains(guard)), "{guard}: {refusals:?}");
        assert_eq!(check(&files(&traces), &[2]).unwrap().refusals, [""; 0], "a faulty replica may do that");
    }
}

#[test]
fn traces_that_are_missing_or_of_too_many_faulty_replicas_are_not_checked() {
    let mut files = files(&traces());
    let epoch = Epoch::new(0);
    assert_eq!(check(&files, &[1, 2]), Err(TraceError::TooManyFaulty(epoch)));
    assert_eq!(check(&files, &[4]), Err(TraceError::NoMember(epoch, ReplicaId::new(4))));
    files.remove("r3");
    assert_eq!(check(&files, &[]), Err(TraceError::Missing(epoch, ReplicaId::new(3), 0)));
    files.insert("copy".to_owned(), files["r1"].clone());
    assert_eq!(check(&files, &[]), Err(TraceError::Duplicate("copy".to_owned(), "r1".to_owned())));
    files.insert("other".to_owned(), "synod trace 3\n".into());
    assert_eq!(check(&files, &[]), Err(TraceError::File("other".to_owned(), FileError::OtherFormat)));
}

#[test]
fn every_changed_byte_is_noticed_and_a_file_may_end_anywhere() {
    let mut files = files(&traces());
    let bytes = files["r3"].to_vec();
    for position in 0..bytes.len() {
        let changed = [&bytes[..position], &[bytes[position] ^ 0x81], &bytes[position + 1..]].concat();
        files.insert("r3".to_owned(), changed.into());
        assert!(matches!(check(&files, &[]), Err(TraceError::File(..))), "{position}");
        files.insert("r3".to_owned(), bytes[..position].to_vec().into());
        assert!(check(&files, &[]).map_or(position < bytes.len() / 2, |it| it.refusals.is_empty()), "{position}");
    }
}
