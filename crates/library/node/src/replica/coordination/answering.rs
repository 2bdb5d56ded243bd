//! Serves handover connections, one question at a time on each.
//!
//! A member's questions count against its allowances. Whoever is no replica pauses between its questions, and a key has
//! only a few connections. So nobody can keep this thread or much memory to itself.

use super::{Locked, SharedCoordinator, now_ms, voting_keys};
use std::collections::VecDeque;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};
use synod_driver::{Asker, Role, TrialError};
use synod_folders::{EvidenceFolder, RecoveringMarker, ReplicaFolder, replica_client_seeds};
use synod_handover::evidence;
use synod_handover::{Answer, Consent, Objection, Question, Trial};
use synod_kernel::change::{MAX_SUCCESSOR_BYTES, Possession, Successor};
use synod_kernel::descriptor::ReplicaEntry;
use synod_kernel::ed25519::SecretKey;
use synod_kernel::process::Memory;
use synod_net::handover::{SILENCE_MAX, receive, send};
use synod_net::transport::adopt_socket;
use synod_storage::CHUNK_BYTES;
use synod_storage::checkpoint::CheckpointError;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{sleep, timeout};
use tokio_rustls::server::TlsStream;

/// Connections of one replica, and of any other key, at most. A further one replaces the oldest. Each connection of a
/// replica may keep a state in memory.
const OF_REPLICA: usize = 2;
const OF_OTHER: usize = 16;
/// Connections of all who are no replicas, at most.
const OF_OTHERS: usize = 64;
/// The pause before each further question of somebody who is no replica.
const PAUSE: Duration = Duration::from_millis(50);

/// Never returns.
pub(super) async fn run(shared: Arc<SharedCoordinator>, mut arrived: mpsc::Receiver<(TlsStream<TcpStream>, [u8; 32])>) {
    let started = Instant::now();
    let mut tasks = JoinSet::new();
    let mut open = VecDeque::<([u8; 32], AbortHandle)>::new();
    while let Some((stream, key)) = arrived.recv().await {
        while tasks.try_join_next().is_some() {}
        open.retain(|(_, task)| !task.is_finished());
        let is_replica = |key: &[u8; 32]| shared.directory.role(key) == Some(Role::Replica);
        let own = open.iter().filter(|(other, _)| *other == key).count();
        let own_max = if is_replica(&key) { OF_REPLICA } else { OF_OTHER };
        let replaced = if own >= own_max {
            open.iter().position(|(other, _)| *other == key)
        } else if open.iter().filter(|(other, _)| !is_replica(other)).count() >= OF_OTHERS {
            // Keys that have no rights any more must not end a backup.
            let is_lowest = |key| matches!(shared.directory.role(key), None | Some(Role::Other));
            let lowest = open.iter().position(|(other, _)| is_lowest(other));
            lowest.or_else(|| open.iter().position(|(other, _)| !is_replica(other)))
        } else {
            None
        };
        if let Some(position) = replaced
            && let Some((_, task)) = open.remove(position)
        {
            task.abort();
        }
        open.push_back((key, tasks.spawn(serve(shared.clone(), stream, key, started))));
    }
}

/// Serves one connection. All connections count the time from `started`.
async fn serve(
    shared: Arc<SharedCoordinator>,
    mut stream: TlsStream<TcpStream>,
    key: [u8; 32],
    started: Instant,
) -> io::Result<()> {
    // The thread that has accepted the connection ends with its epoch.
    adopt_socket(stream.get_mut().0)?;
    let mut asker = Asker::new(key);
    let mut has_logged_backup = false;
    loop {
        let question = timeout(SILENCE_MAX, receive(&mut stream, MAX_SUCCESSOR_BYTES + 1)).await??;
        // The asker has given up by then, and the states that are kept for it must not outlast an erasure.
        timeout(SILENCE_MAX, wait_for_allowance(&shared, &asker, &question, started)).await?;
        // The role is looked up for each question, because the key may have lost its rights since the handshake.
        let role = shared.directory.role(&key).ok_or(io::ErrorKind::PermissionDenied)?;
        let begun = Instant::now();
        // States that the asker gives up are freed with this copy, outside the lock. That can take long.
        let kept = asker.states().clone();
        shared.with(|coordinator| coordinator.admit(&mut asker, role)).map_err(io::Error::other)?;
        if shared.is_disk_full.load(Ordering::Relaxed) {
            shared.with(|coordinator| coordinator.release_records(&mut asker));
        }
        if asker.is_backing_up()
            && matches!(question, Question::Chunk { .. } | Question::Values { .. })
            && !has_logged_backup
        {
            has_logged_backup = true;
            tracing::info!("sending a backup to the transport key {}", hex::encode(&key[..8]));
        }
        let answer = answer(&shared, &mut asker, question).await.map_err(io::Error::other)?;
        drop(kept);
        shared.with(|coordinator| coordinator.charge_answer(&asker, &answer));
        // A backup gets at most half of this thread's time.
        let pause = if matches!(answer, Answer::Chunk(Some(_))) { begun.elapsed() } else { PAUSE };
        timeout(SILENCE_MAX, send(&mut stream, &answer)).await??;
        if role == Role::Replica { tokio::task::yield_now().await } else { sleep(pause).await }
    }
}

/// Returns when the question is charged to the asker's allowance.
async fn wait_for_allowance(shared: &SharedCoordinator, asker: &Asker, question: &Question, started: Instant) {
    loop {
        let wait = shared.with(|coordinator| coordinator.pace(asker, question, CHUNK_BYTES, started.elapsed()));
        if wait.is_zero() {
            return;
        }
        if let Some(peer) = shared.with(|coordinator| coordinator.replica_of(asker)) {
            shared.allowances.note_handover(peer, std::time::Instant::now() + wait);
        }
        sleep(wait).await;
    }
}

async fn answer(
    shared: &Arc<SharedCoordinator>,
    asker: &mut Asker,
    question: Question,
) -> Result<Answer, CheckpointError> {
    Ok(match question {
        Question::Survey { epoch, wants_states } => {
            shared.with(|coordinator| coordinator.survey(asker, epoch, wants_states))
        }
        Question::Vouch { at_least } => shared.with(|coordinator| coordinator.vouch(asker, at_least))?,
        Question::Chunk { seq, range } => asker.chunk(seq, &range, CHUNK_BYTES)?,
        Question::Values { seq, keys } => asker.values(seq, &keys, CHUNK_BYTES)?,
        Question::Consent(successor) => {
            consent(shared, &successor).await.map_or_else(Answer::Objection, Answer::Consent)
        }
        Question::ClientKeys => {
            let seeds = replica_client_seeds(&shared.folder().voting_seeds()[0]);
            let [key, transport_key] = seeds.map(|seed| Possession::prove(&SecretKey::from_seed(&seed)));
            Answer::ClientKeys { key, transport_key }
        }
        Question::Evidence(question) => Answer::Evidence(evidence(shared.folder().path(), question).await),
    })
}

async fn consent(shared: &Arc<SharedCoordinator>, successor: &Successor) -> Result<Consent, Objection> {
    let folder = shared.folder();
    // A marker that cannot be read may say that votes are lost, so it counts as saying that.
    let memory = RecoveringMarker::of(folder.path()).read().unwrap_or(Memory::Lost);
    // The operator may have made keys for the successor since this process started.
    let keys = voting_keys(&folder);
    let own = folder.startable_keys();
    let endorsement = shared.with(|coordinator| {
        coordinator.use_keys(keys);
        coordinator.consent(successor, &own, memory, now_ms())
    })?;
    let draft = &successor.draft;
    let ReplicaEntry { address, admin, .. } = &draft.descriptor.replicas[usize::from(endorsement.position)];
    if *address != folder.entry().address && !is_reached_at(&folder, address).await {
        return Err(Objection::Elsewhere);
    }
    let keeps_admin = folder.has_own_admin_address() || *admin == folder.entry().admin;
    if !keeps_admin && (admin == address || TcpListener::bind(admin).await.is_err()) {
        return Err(Objection::NoAdminAddress);
    }
    let lacks_client =
        shared.services.needs_clocks(draft.service.as_ref()) && draft.descriptor.replica_clients().is_empty();
    if !shared.services.can_run(draft.service.as_ref()) || lacks_client {
        return Err(Objection::CannotMigrate);
    }
    Ok(Consent { endorsement, trial: try_migration(shared, successor)? })
}

/// Whether this replica will be reached at a new address where it runs. Otherwise it does not consent, so a change that
/// moves or mistypes too many addresses finds no quorum.
async fn is_reached_at(folder: &ReplicaFolder, address: &str) -> bool {
    fn port(address: &str) -> Option<&str> {
        address.rsplit_once(':').map(|(_, port)| port)
    }
    let keeps_port = port(address) == port(folder.listen_address());
    match TcpListener::bind(address).await {
        Ok(_) => keeps_port || !folder.has_own_listen_address(),
        // This replica's own socket may be in the way.
        Err(error) => keeps_port && error.kind() == io::ErrorKind::AddrInUse,
    }
}

/// The result of the trial that a consent needs. Begins that trial on another thread, if it is due.
fn try_migration(shared: &Arc<SharedCoordinator>, successor: &Successor) -> Result<Option<Trial>, Objection> {
    let (result, due) = shared.locked(|Locked { coordinator, running, .. }| {
        (coordinator.trial(successor), coordinator.take_trial().zip(running.clone()))
    });
    if let Some((trial, running)) = due {
        let shared = shared.clone();
        tokio::task::spawn_blocking(move || {
            let root = trial.run(&*running.machine);
            match root {
                Err(TrialError::NotDeterministic) => {
                    tracing::error!("the migration is not deterministic: two trials on the same state differ");
                }
                Err(TrialError::Unreadable(_)) => return,
                Ok(_) | Err(TrialError::Failed) => {}
            }
            shared.with(|coordinator| coordinator.end_trial(&trial, root.ok()));
        });
    }
    result
}

/// Answers a question about evidence. Another thread reads the disk, so that a slow disk delays no handover.
async fn evidence(replica: &Path, question: evidence::Question) -> evidence::Answer {
    use evidence::{Answer, Question};
    let folder = EvidenceFolder::of(replica);
    let read = tokio::task::spawn_blocking(move || match question {
        Question::List => folder.list().map(|ids| Answer::List(ids.into_iter().collect())),
        Question::Piece { id, number } => folder.piece(id, number).map(Answer::Piece),
    });
    read.await.ok().and_then(Result::ok).unwrap_or(Answer::Unreadable)
}
