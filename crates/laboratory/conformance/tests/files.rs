//! The traces of one batch are accepted in any order of the replicas, and each falsified trace is refused by its guard.
#![allow(clippy::unwrap_used)]

use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use synod_conformance::{Checked, TraceError, check_files};
use synod_driver::trace::{Event, FileError, Header, frame};
use synod_driver::{Driver, Recovered};
use synod_kernel::descriptor::Parameters;
use synod_kernel::process::Memory;
use synod_kernel::signature::{Author, Signer};
use synod_kernel::{
    Batch, Certificate, ClientId, Digest, Domain, Effect, Encode, Epoch, Message, Protocol, Record, ReplicaId, Request,
    RequestId, Scope, Seq, SessionId, Signed, Statement, Tally, Target, View,
};
use synod_protocols::pbft::{Checkpoint, Commit, Config, Fact, Hint, Inquiry, Prepare, Replica, Vow};
use synod_testkit::symbolic::Referee;

const DOMAIN: Domain = Domain { cluster: Digest::ZERO, epoch: Epoch::new(0) };

/// The positions of the events in each trace.
const PREPARE: usize = 1;
const CERTIFICATE: usize = 2;
const COMMIT: usize = 3;
const FRONTIER: usize = 5;

const CLIENT: ClientId = ClientId::new([7; 32]);

fn signer(author: Author) -> impl Signer {
    Referee::new(1, Protocol::Pbft.membership(4, 1).unwrap(), [CLIENT]).signer(author)
}

fn sign<S: Statement>(at: u16, statement: S) -> Signed<S> {
    Signed::sign(statement, &DOMAIN, &signer(Author::Replica(ReplicaId::new(at))))
}

/// The certificate of the replicas 0 to 2.
fn certify<S: Statement + Copy + Ord>(statement: S) -> Certificate<S> {
    let mut tally = Tally::<S>::default();
    (0..3).for_each(|at| assert!(tally.cast(sign(at, statement)).is_ok()));
    tally.certificate(&statement, &Protocol::Pbft.membership(4, 1).unwrap()).unwrap()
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
    let prepare = Prepare { view, seq, digest };
    let question = Hint::Inquiry(Inquiry::Ask { nonce: 7, view, wanted: view });
    let trace = |at| {
        vec![
            start(),
            append(&Record::Vow(Vow::Prepare(sign(at, prepare)))),
            append(&Record::Fact(Fact::Prepared(certify(prepare)))),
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
    files.insert("other".to_owned(), "synod trace 4\n".into());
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

/// The refusals of these traces, if their files claim to have this format.
fn refusals(traces: &[Vec<Event>], format: u8) -> Vec<String> {
    let rename = |(name, bytes): (String, Bytes)| {
        let rest = bytes.strip_prefix(b"synod trace 3\n").unwrap();
        (name, [format!("synod trace {format}\n").as_bytes(), rest].concat().into())
    };
    check(&files(traces).into_iter().map(rename).collect(), &[]).unwrap().refusals
}

#[track_caller]
fn assert_refused(traces: &[Vec<Event>], replica: usize, cause: &str) {
    let (refusals, name) = (refusals(traces, 3), format!("r{replica}"));
    assert!(refusals.iter().any(|it| it.starts_with(&name) && it.contains(cause)), "{cause}: {refusals:?}");
}

/// The positions of the events in the traces with a checkpoint.
mod stored {
    pub(super) const BATCH: usize = 1;
    pub(super) const PREPARE: usize = 2;
    pub(super) const CERTIFICATE: usize = 3;
    pub(super) const SAVED: usize = 7;
    pub(super) const DISCARD: usize = 10;
    /// In the trace of replica 3.
    pub(super) const INSTALLED: usize = 2;
}

/// The replicas 0 to 2 decide a batch at number 1 and make its state a stable checkpoint, which replica 3 fetches.
fn traces_with_a_checkpoint() -> Vec<Vec<Event>> {
    let client = signer(Author::Client(CLIENT));
    let request = Request::sign(SessionId::new(1), RequestId::new(1), vec!["put".into()], &DOMAIN, &client);
    let batch = Batch::new(vec![request.unwrap()]);
    let (view, seq, digest, state) = (View::new(0), Seq::new(1), batch.digest(), Digest::of("test", b"state"));
    let (prepare, checkpoint) = (Prepare { view, seq, digest }, Checkpoint { seq, state });
    let stable = Event::Replace(vec![Record::<Replica>::Fact(Fact::Stable(certify(checkpoint))).to_bytes().into()]);
    let trace = |at| {
        vec![
            start(),
            append(&Record::Fact(Fact::Body(batch.clone()))),
            append(&Record::Vow(Vow::Prepare(sign(at, prepare)))),
            append(&Record::Fact(Fact::Prepared(certify(prepare)))),
            append(&Record::Vow(Vow::Commit(sign(at, Commit { view, seq, digest })))),
            Event::Execute { seq, batch: digest },
            Event::Durable(4),
            Event::Saved { seq, state },
            append(&Record::Vow(Vow::Checkpoint(sign(at, checkpoint)))),
            stable.clone(),
            Event::Discard(seq),
            Event::Durable(7),
        ]
    };
    let fetch =
        [start(), Event::Install { seq, state }, Event::Saved { seq, state }, stable.clone(), Event::Durable(1)];
    (0..3).map(trace).chain([fetch.to_vec()]).collect()
}

#[test]
fn a_replica_has_to_log_its_batches_and_save_its_states_and_keep_them() {
    use stored::{BATCH, CERTIFICATE, DISCARD, INSTALLED, PREPARE, SAVED};
    /// Rewrites the log at this position with the records from the PREPARE on, and so without the batch.
    fn drop_batch(events: &mut Vec<Event>, position: usize) {
        let record = |event: &Event| if let Event::Append(record) = event { Some(record.clone()) } else { None };
        events.insert(position, Event::Replace(events[PREPARE..position].iter().filter_map(record).collect()));
    }
    type Falsify = fn(&mut Vec<Event>);
    let cases: [(usize, &str, Falsify); 6] = [
        (2, "prepare.stored", |events| events.swap(BATCH, PREPARE)),
        (2, "commit.stored", |events| drop_batch(events, CERTIFICATE)),
        (2, "drop_batch.no_certificate", |events| drop_batch(events, CERTIFICATE + 1)),
        (2, "announce.saved", |events| drop(events.remove(SAVED))),
        (2, "delete_state.stable", |events| events[DISCARD] = Event::Discard(Seq::new(2))),
        (3, "discard.saved", |events| drop(events.remove(INSTALLED))),
    ];
    assert_eq!(refusals(&traces_with_a_checkpoint(), 3), [""; 0]);
    for (replica, guard, falsify) in cases {
        let mut traces = traces_with_a_checkpoint();
        falsify(&mut traces[replica]);
        assert_refused(&traces, replica, guard);
    }
}

#[test]
fn a_message_that_leaves_before_its_record_is_durable_is_refused() {
    let membership = Protocol::Pbft.membership(4, 1).unwrap();
    let (scope, parameters) = (Scope { domain: DOMAIN, membership, window: 256 }, Parameters::default());
    let replica = Replica::new(Config::of(scope, parameters, Arc::new(signer(Author::Replica(ReplicaId::new(3))))));
    let recovered = Recovered { records: &[], executed: Seq::new(0), memory: Memory::Kept };
    let mut driver = Driver::new(replica, Seq::new(0), &recovered);
    driver.begin_trace();
    for seq in [1, 2].map(Seq::new) {
        let vote = sign(3, Prepare { view: View::new(0), seq, digest: Batch::null().digest() });
        driver.admit(Effect::Send { to: Target::Others, message: Message::Vow(Vow::Prepare(vote)) });
    }
    for position in [1, 2] {
        assert!(!driver.durable(position) && driver.release().is_some() && driver.release().is_none());
    }
    let mut traces = traces();
    traces[3] = [start()].into_iter().chain(driver.take_trace()).collect();
    assert_eq!(traces[3][3..], [Event::Durable(1), Event::Sent(1), Event::Durable(2), Event::Sent(2)]);
    assert_eq!(refusals(&traces, 3), [""; 0]);
    traces[3].swap(5, 6);
    assert_refused(&traces, 3, "It follows 2 commands to the log since the start, of which 1 were durable");
}

/// Replica 3 loses its log, and asks the questions 7 and 8. All others answer both questions. It then asks for view 1,
/// having heard the answers to these questions from the replicas 0, 1 and 2.
fn recovery(heard: &[u64]) -> Vec<Vec<Event>> {
    let (view, bytes) = (View::new(0), |inquiry| Bytes::from(Hint::Inquiry(inquiry).to_bytes()));
    let ask = |nonce, wanted| Event::Hint { to: None, hint: bytes(Inquiry::Ask { nonce, view, wanted }) };
    let tell = |nonce| bytes(Inquiry::Tell { nonce, view, is_sure: true, held: Vec::new() });
    let mut asker = vec![start(), Event::Forgot, ask(7, view), start(), Event::Forgot, ask(8, view)];
    asker.extend((0..).zip(heard).map(|(from, nonce)| Event::Heard { from, hint: tell(*nonce) }));
    asker.push(ask(8, view.next()));
    let peer = vec![start(), Event::Hint { to: Some(3), hint: tell(7) }, Event::Hint { to: Some(3), hint: tell(8) }];
    vec![peer.clone(), peer.clone(), peer, asker]
}

#[test]
fn a_recovery_that_counts_an_answer_to_an_earlier_question_is_refused() {
    assert_eq!(refusals(&recovery(&[8, 8, 8]), 3), [""; 0]);
    assert_refused(&recovery(&[8, 8, 7]), 3, "learn_first_view lacks answers to the last question");
}

#[test]
fn traces_of_the_earlier_formats_need_not_show_what_those_formats_lack() {
    let mut traces = traces_with_a_checkpoint();
    traces[3].remove(stored::INSTALLED);
    traces.iter_mut().for_each(|events| events.retain(|event| !matches!(event, Event::Discard(_))));
    for traces in [traces, recovery(&[])] {
        assert_eq!([1, 2, 3].map(|format| refusals(&traces, format).len()), [0, 0, 1]);
    }
}
