//! What a replica does with the evidence of its protocol, and what a client gets of it.

use crate::fixture::{Counter, Site, soon};
use crate::{measure, run_measured, shutdown};
use std::fs::{self, File};
use std::sync::Arc;
use synod_client::evidence::{EvidenceConnection, EvidenceFetchError};
use synod_folders::ReplicaFolder;
use synod_folders::{ClientFolder, EvidenceFolder, read_evidence};
use synod_handover::evidence::{EvidenceFile, EvidenceId, MAX_FILE_BYTES, MAX_LISTED, PIECE_BYTES};
use synod_kernel::{Epoch, Input, Outbox, Process, ReplicaId, Status};
use synod_protocols::pbft::Replica;

const ID: EvidenceId = EvidenceId { epoch: Epoch::new(0), position: 2 };

/// A replica that finds evidence against replica 2 in its log.
#[derive(Clone, Debug, Hash)]
struct Accuser(Replica, Vec<ReplicaId>);

impl Process for Accuser {
    type Vow = <Replica as Process>::Vow;
    type Fact = <Replica as Process>::Fact;
    type Hint = <Replica as Process>::Hint;
    type Timer = <Replica as Process>::Timer;
    type Rule = <Replica as Process>::Rule;
    type Settled = ();

    fn step(&mut self, _: Input<Self>, _: &mut Outbox<Self>) {
        self.1 = vec![ReplicaId::new(ID.position)];
    }

    fn status(&self) -> Status {
        Status { accused: self.1.clone(), ..self.0.status() }
    }

    fn evidence_against(&self, _: ReplicaId) -> Option<Vec<u8>> {
        Some(b"lies".to_vec())
    }
}

/// Runs an accuser that is told to end before it starts.
fn accuse(site: &Site) {
    let (folder, (handle, shutdown)) = (ReplicaFolder::open(site.folder(0)).unwrap(), shutdown());
    handle.trigger();
    let build = |cluster: &_, id, signer| Accuser(crate::fixture::build(cluster, id, signer), Vec::new());
    run_measured(&folder, build, Arc::new(Counter), site.options(0), shutdown, Box::new(measure)).unwrap();
}

#[test]
fn evidence_is_in_its_file_when_the_protocol_has_ended_and_a_failure_to_write_it_stops_nothing() {
    let site = Site::new();
    let (obstacle, path) = (site.folder(0).join("evidence"), EvidenceFolder::of(site.folder(0)).path(ID));
    let kept = || EvidenceFile::parse(&read_evidence(&path).unwrap()).unwrap().evidence;
    fs::write(&obstacle, "no folder").unwrap();
    accuse(&site);
    fs::remove_file(&obstacle).unwrap();
    accuse(&site);
    assert_eq!(kept(), "lies");
    fs::write(&path, "damaged").unwrap();
    accuse(&site);
    assert_eq!(kept(), "lies");
}

#[tokio::test]
async fn a_client_gets_files_of_several_pieces_and_no_more_than_its_bounds() {
    let site = Site::new();
    let (running, folder) = (site.start(0), EvidenceFolder::of(site.folder(0)));
    site.wait_for(0, "/healthz", 200).await;
    let client = ClientFolder::open(&site.made.client).unwrap();
    let replicas = &client.cluster().contents().replicas;
    let mut connection = soon(EvidenceConnection::open(client.transport(), &replicas[0])).await.unwrap();
    assert!(soon(connection.list()).await.unwrap().is_empty());
    assert_eq!(soon(connection.file(ID)).await, Err(EvidenceFetchError::Unreadable));
    for length in [2 * PIECE_BYTES, PIECE_BYTES + 1] {
        let file: Vec<u8> = (0..=250).cycle().take(length).collect();
        folder.keep(ID, &file).unwrap();
        assert!(soon(connection.file(ID)).await.unwrap() == file, "{length}");
    }
    File::create(folder.path(ID)).unwrap().set_len(MAX_FILE_BYTES as u64 + 1).unwrap();
    assert_eq!(soon(connection.file(ID)).await, Err(EvidenceFetchError::TooLong));
    for epoch in 1..=MAX_LISTED as u64 {
        fs::hard_link(folder.path(ID), folder.path(EvidenceId { epoch: Epoch::new(epoch), ..ID })).unwrap();
    }
    let listed = soon(connection.list()).await.unwrap();
    assert!(listed.len() == MAX_LISTED && !listed.contains(&ID), "the oldest is left out");

    let mut other = replicas[1].clone();
    other.address.clone_from(&replicas[0].address);
    let mut connection = soon(EvidenceConnection::open(client.transport(), &other)).await.unwrap();
    assert_eq!(soon(connection.list()).await, Err(EvidenceFetchError::Stranger));
    running.end().unwrap();
}
