//! Who may ask a replica about epochs, and what each is told.

use crate::fixture::{Site, soon};
use std::io::ErrorKind;
use std::time::{Duration, Instant};
use synod_folders::genesis::new_seed;
use synod_folders::{SecretSeed, read_key};
use synod_handover::{Answer, Question, evidence};
use synod_kernel::process::KeyRange;
use synod_kernel::{Epoch, Seq};
use synod_net::handover::{AskError, HandoverConnection, ask, receive};
use synod_net::transport::TlsIdentity;

const SURVEY: Question = Question::Survey { epoch: Epoch::new(0), wants_states: true };

/// How many states the holder of a key is offered, and whether it gets a chunk of the first one.
async fn fetch_with(site: &Site, key: &SecretSeed) -> (usize, bool) {
    let address = site.address(0).to_string();
    let mut connection =
        soon(HandoverConnection::open(TlsIdentity::new(key).handover_client(), &address, None)).await.unwrap();
    let (_, Answer::Report(report)) = soon(connection.ask(&SURVEY)).await.unwrap() else { panic!("no report") };
    let chunk = Question::Chunk { seq: Seq::default(), range: KeyRange::all() };
    (report.states.len(), matches!(soon(connection.ask(&chunk)).await.unwrap(), (_, Answer::Chunk(Some(_)))))
}

#[tokio::test]
async fn only_replicas_can_fetch_the_state_and_strangers_are_told_nothing() {
    let site = Site::new();
    let running = site.start(0);
    site.wait_for(0, "/healthz", 200).await;
    assert_eq!(fetch_with(&site, &read_key(&site.folder(1).join("transport.key")).unwrap()).await, (1, true));
    assert_eq!(fetch_with(&site, &read_key(&site.made.client.join("transport.key")).unwrap()).await, (0, false));
    let stranger = ask(&new_seed().unwrap(), &site.address(0).to_string(), &SURVEY, Duration::from_secs(60)).await;
    // The question may run into a connection that is closed already, before the refusal is read.
    assert!(matches!(stranger, Err(AskError::Refused | AskError::Unreachable(_))), "{stranger:?}");
    running.end().unwrap();
}

#[tokio::test]
async fn a_question_that_is_too_long_cut_short_or_unknown_is_an_error() {
    for bytes in [&[255, 255, 255, 255][..], &[9, 0, 0, 0, 0], &[1, 0, 0, 0, 200], &[0, 0, 0, 0]] {
        let error = receive::<Question>(&mut { bytes }, 1024).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::InvalidData, "{bytes:?}");
    }
}

#[tokio::test]
async fn a_member_that_asks_without_end_has_to_wait_on_a_new_connection_too() {
    let site = Site::new();
    let running = site.start(0);
    site.wait_for(0, "/healthz", 200).await;
    let key = read_key(&site.folder(1).join("transport.key")).unwrap();
    let address = site.address(0).to_string();
    // Each such question counts as a mebibyte. Eight are free, and the tenth waits until the ninth is paid back.
    let id = evidence::EvidenceId { epoch: Epoch::new(0), position: 0 };
    let question = Question::Evidence(evidence::Question::Piece { id, number: 0 });
    let begun = Instant::now();
    for _ in 0..10 {
        ask(&key, &address, &question, Duration::from_secs(60)).await.unwrap();
    }
    assert!(begun.elapsed() >= Duration::from_secs(4));
    running.end().unwrap();
}
