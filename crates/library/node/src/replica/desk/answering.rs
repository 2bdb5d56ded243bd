//! Answers visitors, one question at a time on each connection.
//!
//! Whoever is no replica pauses between its questions, and a key has only a few connections. So a visitor can keep
//! neither this thread nor much memory to itself, and the threads of the protocol do not notice it at all.

use super::backups::Backups;
use super::{Desk, now_ms, voting_keys};
use crate::files::{RecoveringMarker, ReplicaFolder, replica_client_seeds};
use crate::handover::{SILENCE_MAX, receive, send};
use crate::transport::{Visitor, adopt_socket};
use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};
use synod_kernel::Seq;
use synod_kernel::change::{MAX_SUCCESSOR_BYTES, Possession, Successor};
use synod_kernel::descriptor::ReplicaEntry;
use synod_kernel::ed25519::SecretKey;
use synod_kernel::process::Memory;
use synod_state::Space;
use synod_state::handover::{Answer, Consent, Objection, Question, Trial, Withheld};
use synod_state::map::Snapshot;
use synod_storage::CHUNK_BYTES;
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
pub(super) async fn run(desk: Arc<Desk>, mut arrived: mpsc::Receiver<(TlsStream<TcpStream>, [u8; 32])>) {
    let (mut visits, mut open) = (JoinSet::new(), VecDeque::<([u8; 32], AbortHandle)>::new());
    let backups = Backups::default();
    while let Some((stream, key)) = arrived.recv().await {
        while visits.try_join_next().is_some() {}
        open.retain(|(_, visit)| !visit.is_finished());
        let is_replica = |key: &[u8; 32]| desk.directory.visitor(key) == Some(Visitor::Replica);
        let own = open.iter().filter(|(other, _)| *other == key).count();
        let replaced = if own >= if is_replica(&key) { OF_REPLICA } else { OF_OTHER } {
            open.iter().position(|(other, _)| *other == key)
        } else if open.iter().filter(|(other, _)| !is_replica(other)).count() >= OF_OTHERS {
            // Keys that have no rights any more must not end a backup.
            let is_lowest = |key| matches!(desk.directory.visitor(key), None | Some(Visitor::Other));
            let lowest = open.iter().position(|(other, _)| is_lowest(other));
            lowest.or_else(|| open.iter().position(|(other, _)| !is_replica(other)))
        } else {
            None
        };
        replaced.and_then(|position| open.remove(position)).into_iter().for_each(|(_, visit)| visit.abort());
        open.push_back((key, visits.spawn(serve(desk.clone(), backups.clone(), stream, key))));
    }
}

async fn serve(desk: Arc<Desk>, backups: Backups, mut stream: TlsStream<TcpStream>, key: [u8; 32]) -> io::Result<()> {
    // The thread that has accepted the connection ends with its epoch.
    adopt_socket(stream.get_mut().0)?;
    let (mut kept, mut backup) = (BTreeMap::new(), None);
    loop {
        let question = timeout(SILENCE_MAX, receive(&mut stream, MAX_SUCCESSOR_BYTES + 1)).await??;
        let (visitor, begun) = (desk.directory.visitor(&key).ok_or(io::ErrorKind::PermissionDenied)?, Instant::now());
        let may_fetch = match visitor {
            Visitor::Saver => true,
            Visitor::Reader => desk.services.shows_all_to_readers(),
            // A replica fetches without signatures. Faulty replicas would otherwise take all places for backups.
            Visitor::Replica | Visitor::Other => false,
        };
        if visitor != Visitor::Replica && !(may_fetch && backup.is_some()) {
            (kept, backup) = (BTreeMap::new(), None);
        }
        if may_fetch && backup.is_none() && matches!(question, Question::Vouch { .. }) {
            backup = backups.begin(key);
        }
        if backup.is_some() && matches!(&question, Question::Chunk { range, .. } if range.from().is_empty()) {
            tracing::info!("sending a backup to the transport key {}", hex::encode(&key[..8]));
        }
        let answer = match question {
            Question::Vouch { .. } if !may_fetch => Answer::Withheld(Withheld::NotAllowed),
            Question::Vouch { .. } if backup.is_none() => Answer::Withheld(Withheld::Busy),
            question => answer(&desk, question, visitor, &mut kept).await,
        };
        // A backup gets at most half of this thread's time.
        let pause = if matches!(answer, Answer::Chunk(Some(_))) { begun.elapsed() } else { PAUSE };
        timeout(SILENCE_MAX, send(&mut stream, &answer)).await??;
        if visitor == Visitor::Replica { tokio::task::yield_now().await } else { sleep(pause).await }
    }
}

async fn answer(desk: &Arc<Desk>, question: Question, visitor: Visitor, kept: &mut BTreeMap<Seq, Snapshot>) -> Answer {
    match question {
        Question::Survey { epoch, wants_states } => {
            let report;
            (report, *kept) = desk.handover().report(epoch, wants_states && visitor == Visitor::Replica);
            Answer::Report(Box::new(report))
        }
        Question::Vouch { at_least } => {
            let vouchers;
            (vouchers, *kept) = desk.handover().vouch(at_least);
            Answer::Vouchers(vouchers)
        }
        Question::Chunk { seq, range } => Answer::chunk(kept, seq, &range, CHUNK_BYTES),
        Question::Consent(successor) => consent(desk, &successor).await.map_or_else(Answer::Objection, Answer::Consent),
        Question::ClientKeys => {
            let seeds = replica_client_seeds(&desk.folder().voting_seeds()[0]);
            let [key, transport_key] = seeds.map(|seed| Possession::prove(&SecretKey::from_seed(&seed)));
            Answer::ClientKeys { key, transport_key }
        }
        Question::Evidence(question) => Answer::Evidence(crate::evidence::answer(desk.folder().path(), question).await),
    }
}

async fn consent(desk: &Arc<Desk>, successor: &Successor) -> Result<Consent, Objection> {
    let folder = desk.folder();
    let memory = RecoveringMarker::of(folder.path()).read().unwrap_or(Memory::Lost);
    let own = folder.startable_keys();
    let endorsement = {
        let mut handover = desk.handover();
        // Its operator may have made new keys since the start.
        handover.use_keys(voting_keys(&folder));
        handover.consent(successor, &own, memory, now_ms())?
    };
    let (draft, position) = (&successor.draft, usize::from(endorsement.position));
    let ReplicaEntry { address, admin, .. } = &draft.descriptor.replicas[position];
    if *address != folder.entry().address && !is_reached_at(&folder, address).await {
        return Err(Objection::Elsewhere);
    }
    let keeps_admin = folder.has_own_admin_address() || *admin == folder.entry().admin;
    if !keeps_admin && (admin == address || TcpListener::bind(admin).await.is_err()) {
        return Err(Objection::NoAdminAddress);
    }
    let lacks_client =
        desk.services.needs_clocks(draft.service.as_ref()) && draft.descriptor.replica_clients().is_empty();
    if !desk.services.can_run(draft.service.as_ref()) || lacks_client {
        return Err(Objection::CannotMigrate);
    }
    let migrates = draft.service.as_ref() != folder.cluster().service();
    Ok(Consent { endorsement, trial: if migrates { try_migration(desk, successor)? } else { None } })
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

/// The result of the migration on a copy of the state, which another thread computes. None if no service runs here.
fn try_migration(desk: &Arc<Desk>, successor: &Successor) -> Result<Option<Trial>, Objection> {
    let (digest, service, mut setting) = (successor.draft.digest(), successor.draft.service.clone(), desk.setting());
    let Some((_, machine)) = setting.running.clone() else { return Ok(None) };
    if let Some((_, trial)) = setting.trial.filter(|(of, trial)| *of == digest || *trial == Err(Objection::Migrating)) {
        return trial.map(Some);
    }
    let newest = || desk.states.borrow().last_key_value().map(|(seq, state)| (*seq, state.clone()));
    // Anybody may ask. A question that came early, or was about another successor, must not lead to a trial on another
    // state, because the trials of a service on the library count only if they can be compared.
    let announced = setting.announced.take_if(|(of, _)| *of == digest).map(|(_, state)| state);
    let state = if desk.services.is_checked() { announced } else { announced.or_else(newest) };
    let (seq, state) = state.ok_or(Objection::Migrating)?;
    setting.trial = Some((digest, Err(Objection::Migrating)));
    let desk = desk.clone();
    tokio::task::spawn_blocking(move || {
        let migrate = || {
            let mut map = state.to_map();
            let mut space = Space::new(&mut map).for_trial();
            synod_storage::migrate(&*machine, &mut space, service.as_ref()).then(|| map.root())
        };
        // Any client can collect consents and order the switch, without comparing the trials of the replicas.
        let trial = migrate().filter(|root| {
            let is_repeatable = !desk.services.is_checked() || migrate() == Some(*root);
            if !is_repeatable {
                tracing::error!("the migration is not deterministic: two trials on the same state differ");
            }
            is_repeatable
        });
        let trial = trial.map(|root| Trial { seq, root });
        desk.setting().trial = Some((digest, trial.ok_or(Objection::CannotMigrate)));
    });
    Err(Objection::Migrating)
}
