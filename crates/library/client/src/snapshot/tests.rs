//! Backups from real replicas, and from signers that are scripted to cheat.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::fixture::{Site, soon};
use crate::{Client, ClientOptions};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::fs;
use std::sync::Arc;
use std::time::Duration;
use synod_client_logic::Outcome;
use synod_folders::ClientFolder;
use synod_folders::read_key;
use synod_handover::{Answer, Question, StateCertificate, StateName};
use synod_kernel::Seq;
use synod_kernel::process::KeyRange;
use synod_net::handover::{HandoverConnection, receive, send};
use synod_net::transport::{PeerDirectory, TlsIdentity};
use synod_state::map::{MerkleMap, Snapshot};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

const PATIENCE: Duration = Duration::from_secs(60);

async fn rest_of(download: &mut Download) -> Result<Vec<u8>, SaveError> {
    let mut file = Vec::new();
    while let Some(bytes) = soon(download.next()).await? {
        file.extend(bytes);
    }
    Ok(file)
}

#[tokio::test]
async fn a_backup_has_the_last_write_and_only_the_first_client_gets_one_of_an_own_service() {
    let site = Site::new();
    let running: Vec<_> = (0..3).map(|position| site.start(position)).collect();
    let [first, second] = [0, 1].map(|number| ClientFolder::open(&site.made.clients[number]).unwrap());
    let client = Client::connect(&first, ClientOptions::default()).await;
    let Ok(Outcome::Committed { seq, .. }) = soon(client.call(vec!["add".into()])).await else { panic!("no write") };
    let file = rest_of(&mut Download::begin(&first, &client, PATIENCE).await.unwrap()).await.unwrap();
    let reader = Reader::new(&file[..]).unwrap();
    let Header::Backup(backup) = reader.header().clone() else { panic!("no backup") };
    assert!(backup.verify(first.chain()).is_ok() && backup.certificate.name.seq > seq);
    assert_eq!(reader.load().unwrap().root(), backup.certificate.name.root);
    assert_eq!(file.len() % 512, 32, "etcd's clients demand that");

    let other = Client::connect(&second, ClientOptions::default()).await;
    assert_eq!(Download::begin(&second, &other, PATIENCE).await.err(), Some(SaveError::NotAllowed));
    running.into_iter().for_each(|replica| replica.end().unwrap());
}

/// A state of several chunks, whose last value begins with this byte.
fn state(last: u8) -> Snapshot {
    let mut map = MerkleMap::new();
    for number in 0..400_u16 {
        map.insert(&number.to_be_bytes(), &[if number == 399 { last } else { 0 }; 4096]).unwrap();
    }
    map.seal()
}

/// What a signer sends for a range. It is silent if that is nothing.
type Script = fn(&KeyRange) -> Option<Bytes>;

const HONEST: Script = |range| Some(state(1).chunk_for(range, 512 << 10));
const POISONED: Script = |range| Some(state(2).chunk_for(range, 512 << 10));
const SILENT: Script = |_| None;
const WITHOUT_VALUES: Script = |_| Some(state(1).prove_digest(&[]).unwrap().encode());
const WITHOUT_PROGRESS: Script = |range| {
    let end = [&range.from()[..], &[0]].concat();
    Some(state(1).prove_range(range.from(), Some(&end), 0).unwrap().encode())
};

/// Fetches the first of those states from signers that follow these scripts. The last one is asked first.
async fn download_from(site: &Site, scripts: &[Script]) -> Download {
    let (folder, directory) = (ClientFolder::open(&site.made.client).unwrap(), Arc::<PeerDirectory>::default());
    directory.publish(&Arc::new(synod_driver::Directory::new(folder.chain(), &MerkleMap::new(), [0; 32])));
    let identity = TlsIdentity::new(&read_key(&site.folder(0).join("transport.key")).unwrap());
    let mut connections = BTreeMap::new();
    for (position, &script) in (0..).zip(scripts) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (address, tls) = (listener.local_addr().unwrap(), identity.handover_server(directory.clone()).raw());
        tokio::spawn(async move {
            let mut stream = TlsAcceptor::from(tls).accept(listener.accept().await.unwrap().0).await.unwrap();
            while let Ok(Question::Chunk { range, .. }) = receive(&mut stream, 1 << 20).await {
                if let Some(chunk) = script(&range) {
                    drop(send(&mut stream, &Answer::Chunk(Some(chunk))).await);
                }
            }
        });
        let connection = HandoverConnection::open(
            TlsIdentity::new(folder.transport()).handover_client(),
            &address.to_string(),
            None,
        )
        .await;
        connections.insert(position, connection.unwrap());
    }
    let name = StateName { seq: Seq::new(8), root: state(1).root() };
    Download::new(folder.chain().clone(), StateCertificate { name, votes: Vec::new() }, connections)
}

#[tokio::test]
async fn one_honest_signer_is_enough_and_cheats_are_named() {
    let site = Site::new();
    let mut download = download_from(&site, &[HONEST, SILENT, POISONED, WITHOUT_VALUES, WITHOUT_PROGRESS]).await;
    let file = rest_of(&mut download).await.unwrap();
    assert_eq!(Reader::new(&file[..]).unwrap().load().unwrap(), state(1));
    assert_eq!(download.complaints().keys().copied().collect::<Vec<_>>(), [2, 3, 4]);
    let failed = rest_of(&mut download_from(&site, &[POISONED]).await).await;
    assert!(matches!(failed, Err(SaveError::Interrupted(why)) if why.contains("replica 0")));
}

#[tokio::test]
async fn a_second_attempt_fetches_little_although_the_state_has_changed_and_the_first_was_cut_off() {
    let (site, folder) = (Site::new(), tempfile::tempdir().unwrap());
    let (path, older) = (folder.path().join("nightly"), state(2));
    let origin = synod_kernel::descriptor::Origin { seq: Seq::new(1), state: older.root() };
    let header = Header::First(FirstState { origin, service: None, source: String::new(), old_cluster: None });
    let bytes: Vec<u8> = encode(&header, &older).flatten().collect();
    fs::write(&path, &bytes[..bytes.len() - 1000]).unwrap();

    let mut download = download_from(&site, &[HONEST]).await;
    download.reuse(Earlier::open(&path).unwrap());
    let file = rest_of(&mut download).await.unwrap();
    assert!(download.progress().received < download.progress().bytes / 5, "{:?}", download.progress());
    assert_eq!(Reader::new(&file[..]).unwrap().load().unwrap(), state(1));
}

#[test]
fn a_signer_is_not_ranked_low_for_a_question_that_a_liar_has_made_small() {
    use super::download::{Brought, rate};
    let round_trip = Duration::from_millis(20);
    assert!(rate(Brought::All(100), round_trip) > rate(Brought::Part(400 << 10), round_trip));
    assert!(rate(Brought::Part(100), round_trip) < rate(Brought::Part(512 << 10), 100 * round_trip));
}
