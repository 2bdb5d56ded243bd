//! A replica of one, with a log and checkpoints on a simulated disk, writes a secret and erases it.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::executor::tests::IDENTITY;
use crate::executor::tests::cluster::{OWN_CLIENT, WORKER, cluster, public};
use crate::log::LogOptions;
use crate::{DiskFile, Opened, Performed, Saver, StateOptions};
use bytes::Bytes;
use std::error::Error;
use std::sync::Arc;
use synod_governance::SystemOperation;
use synod_kernel::descriptor::Cluster;
use synod_kernel::process::{KeyRange, Transfer};
use synod_kernel::signature::Author;
use synod_kernel::{Batch, ClientId, Completion, Digest, Encode, ReplicaId, Request, RequestId, SessionId, Task};
use synod_state::map::stored::Layout;
use synod_state::{Context, Space};
use synod_testkit::disk::MemoryDisk;
use synod_testkit::symbolic::Referee;

const SECRET: &[u8] = b"the password is swordfish";
/// The batches in which the secret is written and erased, and in which the sessions are scrubbed.
const WRITTEN: u64 = 2;
const ERASED: u64 = 9;
const SCRUBBED: u64 = 10;
/// Budgets of memory, in which the state stays there, and moves to the disk at once.
const IN_MEMORY: usize = usize::MAX;
const ON_DISK: usize = 0;

type Ended<T> = Result<T, Box<dyn Error>>;

/// Stores and returns any operation that it does not know.
#[derive(Debug)]
struct Vault;

impl StateMachine for Vault {
    fn apply(&self, space: &mut Space<'_>, context: &Context, operation: &Bytes) -> Bytes {
        let fill = |space: &mut Space<'_>, step| {
            let value = [context.seq.get().to_le_bytes()[0]; 100];
            (1..=u8::MAX).step_by(step).for_each(|key| space.set(&[key], &value));
        };
        match &operation[..] {
            b"fill" => fill(space, 1),
            b"change" => fill(space, 14),
            b"grow" => (0..4000_u16).for_each(|key| space.set(&key.to_be_bytes(), &[7; 100])),
            b"erase" => {
                space.remove(&[0]);
                space.note_erasure();
            }
            b"nothing" => {}
            secret => space.set(&[0], secret),
        }
        operation.clone()
    }
}

struct Replica {
    executor: Executor<Vault, MemoryDisk>,
    saver: Saver<MemoryDisk>,
    log: Log<MemoryDisk>,
    cluster: Arc<Cluster>,
    /// Whether the saver has time to move expired records between the checkpoints.
    is_idle: bool,
    /// Whether the state gets a hundred times as many bytes as a merge moves.
    is_large: bool,
}

impl Replica {
    fn open(disk: &MemoryDisk, memory_bytes: usize) -> Ended<Self> {
        let layout =
            Layout { bucket_bytes: 400, memory_bytes, layer_bytes: 60_000, obsolete_percent: 900, slack_bytes: 4096 };
        let options = StateOptions { layout, cache_bytes: 2000, file_bytes: 8192, window: 2 };
        let Opened { mut executor, saver, .. } =
            Executor::open_within(disk.clone(), IDENTITY, Arc::new(Vault), options)?;
        let options = LogOptions { segment_bytes: 64 << 10, spares_max: 4 };
        let log = match Log::exists(disk)? {
            true => Log::open(disk.clone(), IDENTITY, options)?.0,
            false => Log::create(disk.clone(), IDENTITY, options)?,
        };
        let cluster = cluster();
        executor.enter(cluster.clone(), Arc::new(Vault)).unwrap();
        executor.purge_with(&log);
        Ok(Self { executor, saver: saver.with_part_bytes(2000), log, cluster, is_idle: true, is_large: false })
    }

    /// The request of a batch. The secret has a session of its own, which no later request changes.
    fn request(&self, seq: u64) -> Request {
        let (client, session, id, operation) = match seq {
            1 => (WORKER, 1, 1, "fill".into()),
            WRITTEN => (WORKER, 2, 1, SECRET.into()),
            3 if self.is_large => (WORKER, 3, seq, "grow".into()),
            ..ERASED => (WORKER, 3, seq, "change".into()),
            ERASED => (WORKER, 3, seq, "erase".into()),
            SCRUBBED => (OWN_CLIENT, 1, 1, SystemOperation::Scrub { erasure: Seq::new(ERASED) }.encoded()),
            _ => (WORKER, 3, seq, "nothing".into()),
        };
        let (scope, client) = (self.cluster.scope(), ClientId::new(public(client)));
        let signer = Referee::new(0, scope.membership, [client]).signer(Author::Client(client));
        Request::sign(SessionId::new(session), RequestId::new(id), vec![operation], &scope.domain, &signer).unwrap()
    }

    fn perform(&mut self, task: Task) -> Ended<()> {
        if let Performed::Save(save) = self.executor.carry_out(task)? {
            self.executor.saved(self.saver.save(save)?)?;
            self.saver.renew()?;
            while self.is_idle && self.saver.move_expired()? {}
        }
        Ok(())
    }

    /// Logs and executes the next batch, and makes its checkpoint stable.
    fn step(&mut self) -> Ended<()> {
        let seq = self.executor.executed().next();
        let batch = Batch::new(vec![self.request(seq.get())]);
        // The secret lies further into its segment than later batches reach.
        self.log.append(&vec![1; if seq.get() == WRITTEN { 20_000 } else { 1 }])?;
        self.log.append(&batch.to_bytes())?;
        self.log.sync()?;
        self.log.protect()?;
        for task in [Task::Execute { seq, batch }, Task::Seal { seq }, Task::Checkpoint { seq }] {
            self.perform(task)?;
        }
        self.log.replace_all(&[])?;
        self.perform(Task::Discard { before: seq })
    }

    fn step_to(&mut self, seq: u64) {
        (self.executor.executed().get()..seq).for_each(|_| self.step().unwrap());
    }

    /// Goes on until the replica says that it is rid of the secret. Calls `meanwhile` before each batch.
    fn purge(&mut self, mut meanwhile: impl FnMut(&mut Self)) -> Ended<()> {
        while self.executor.erasing()?.is_some() {
            assert!(self.executor.executed().get() < 400, "the purge does not end");
            meanwhile(self);
            self.step()?;
        }
        Ok(())
    }
}

/// The kinds of files that have the secret or the digest of its request. Files this small are their own parity.
fn traces(disk: &MemoryDisk, request: Digest) -> Vec<String> {
    let has_trace = |name: &String| {
        let file = disk.open(name).unwrap();
        let mut bytes = vec![0; file.length().unwrap().try_into().unwrap()];
        file.read_at(0, &mut bytes).unwrap();
        [SECRET, request.as_bytes()].iter().any(|trace| bytes.windows(trace.len()).any(|it| it == *trace))
    };
    let kind = |name: String| name.trim_end_matches(|it: char| it.is_ascii_digit() || it == '-').to_owned();
    let mut kinds: Vec<String> = disk.list().unwrap().into_iter().filter(has_trace).map(kind).collect();
    kinds.dedup();
    kinds
}

/// A replica whose sessions were just scrubbed, with its disk and the digest of the secret's request.
fn scrubbed_replica(memory_bytes: usize) -> (Replica, MemoryDisk, Digest) {
    let disk = MemoryDisk::new();
    let mut replica = Replica::open(&disk, memory_bytes).unwrap();
    replica.step_to(SCRUBBED);
    let request = replica.request(WRITTEN).digest();
    (replica, disk, request)
}

#[test]
fn a_purge_leaves_no_trace_in_any_kind_of_file_and_is_not_repeated() {
    for (memory_bytes, kinds) in [(IN_MEMORY, ["checkpoint", "parity"]), (ON_DISK, ["records", "records-parity"])] {
        let (mut replica, disk, request) = scrubbed_replica(memory_bytes);
        let before = traces(&disk, request);
        assert!(before.iter().any(|kind| kind.starts_with("log")), "{before:?}");
        assert!(kinds.iter().all(|kind| before.iter().any(|it| it == kind)), "{before:?}");
        assert_eq!(replica.executor.erasing().unwrap(), Some(Erasing::Files(Seq::new(SCRUBBED))));
        replica.purge(|_| ()).unwrap();
        assert_eq!(traces(&disk, request), [""; 0]);
        drop(replica);
        assert_eq!(Replica::open(&disk, memory_bytes).unwrap().executor.erasing().unwrap(), None);
    }
}

#[test]
fn after_a_crash_at_any_operation_a_replica_has_no_trace_or_goes_on_purging() {
    for memory_bytes in [IN_MEMORY, ON_DISK] {
        let (_, start, request) = scrubbed_replica(memory_bytes);
        let run = |disk: &MemoryDisk| Replica::open(disk, memory_bytes)?.purge(|_| ());
        // The operations just before the end are the ones that could make it too early.
        let ends_within = |operations: &u64| {
            let disk = start.fork();
            disk.stop_after(*operations);
            run(&disk).is_ok()
        };
        let end = (1..).map(|hundreds| hundreds * 100).find(ends_within).unwrap();
        for operations in (0..end - 110).step_by(17).chain(end - 110..end) {
            let mut disk = start.fork();
            disk.stop_after(operations);
            let _ = run(&disk);
            // Of what was not synced, either only the marker or a third of everything reaches the disk.
            let mut turn = operations;
            disk.power_cut(|name, _| {
                turn += 1;
                name.starts_with(MARKER) || operations % 2 == 0 && turn % 3 == 0
            });
            run(&disk).unwrap();
            assert_eq!(traces(&disk, request), [""; 0], "after {operations} operations");
        }
    }
}

#[test]
fn a_draft_or_a_copy_that_has_begun_with_the_secret_is_given_up() {
    let fits = scrubbed_replica(IN_MEMORY).0.executor.service().seal().map().memory_bytes();
    let mut begun = Vec::new();
    // The smaller budgets are outgrown at various times before the erasure.
    for memory_bytes in (0..8).map(|step| 2 * fits - 1000 * step).chain([IN_MEMORY]) {
        let (mut replica, disk, request) = scrubbed_replica(memory_bytes);
        replica.step_to(SCRUBBED + 1);
        let is_stored = replica.executor.service().seal().map().is_stored();
        begun.extend(disk.list().unwrap().into_iter().filter(|_| !is_stored));
        replica.purge(|_| ()).unwrap();
        assert_eq!(traces(&disk, request), [""; 0], "with {memory_bytes} bytes");
    }
    assert!(["checkpoint.tmp", "records"].iter().all(|kind| begun.iter().any(|it| it.starts_with(kind))), "{begun:?}");
}

#[test]
fn a_peer_that_goes_on_reading_an_old_state_does_not_keep_it() {
    for memory_bytes in [IN_MEMORY, ON_DISK] {
        let (disk, seq) = (MemoryDisk::new(), Seq::new(WRITTEN));
        let read = |replica: &mut Replica| {
            replica.perform(Task::ReadChunk { to: ReplicaId::new(1), seq, range: KeyRange::all() }).unwrap();
        };
        let mut replica = Replica::open(&disk, memory_bytes).unwrap();
        replica.step_to(WRITTEN);
        read(&mut replica);
        replica.step_to(SCRUBBED);
        assert!(replica.executor.checkpoint_digest(seq).is_some());
        replica.purge(read).unwrap();
        assert_eq!(replica.executor.checkpoint_digest(seq), None);
        assert_eq!(traces(&disk, replica.request(WRITTEN).digest()), [""; 0]);
    }
}

#[test]
fn a_purge_does_not_end_while_any_state_needs_an_old_file() {
    let (mut replica, disk, request) = scrubbed_replica(ON_DISK);
    let held = replica.executor.service().seal();
    replica.step_to(60);
    assert!(replica.executor.erasing().unwrap().is_some() && !traces(&disk, request).is_empty());
    assert!(is_superseded(&held, &replica.executor.service().seal()));
    drop(held);
    replica.purge(|_| ()).unwrap();
    assert_eq!(traces(&disk, request), [""; 0]);
}

#[test]
fn a_replica_that_has_lost_its_state_purges_again() {
    let (mut replica, disk, request) = scrubbed_replica(IN_MEMORY);
    replica.purge(|_| ()).unwrap();
    drop(replica);
    disk.list().unwrap().iter().filter(|it| it.starts_with("checkpoint-")).for_each(|it| disk.remove(it).unwrap());
    let mut replica = Replica::open(&disk, IN_MEMORY).unwrap();
    replica.step_to(SCRUBBED);
    replica.purge(|_| ()).unwrap();
    assert_eq!(traces(&disk, request), [""; 0]);
}

#[test]
fn an_idle_saver_purges_a_large_state_within_few_checkpoints() {
    let checkpoints = [true, false].map(|is_idle| {
        let disk = MemoryDisk::new();
        let mut replica = Replica { is_idle, is_large: true, ..Replica::open(&disk, ON_DISK).unwrap() };
        replica.step_to(SCRUBBED);
        replica.purge(|_| ()).unwrap();
        assert_eq!(traces(&disk, replica.request(WRITTEN).digest()), [""; 0]);
        replica.executor.executed().get() - SCRUBBED
    });
    assert!(checkpoints[0] <= 24 && checkpoints[1] > 100, "{checkpoints:?}");
}

/// Has a replica fetch the newest checkpoint of a peer. Returns its sequence number and its root.
fn fetch_from(peer: &mut Replica, replica: &mut Replica) -> (Seq, Digest) {
    let seq = peer.executor.executed();
    let root = peer.executor.checkpoint_digest(seq).unwrap();
    let mut task = Task::BeginTransfer { seq, root };
    loop {
        let Performed::Done(Some(
            Completion::TransferBegun { transfer, .. } | Completion::ChunkStored { transfer, .. },
        )) = replica.executor.carry_out(task).unwrap()
        else {
            panic!()
        };
        let Transfer::Missing(mut ranges) = transfer else { return (seq, root) };
        let (from, range) = (ReplicaId::new(1), ranges.remove(0));
        let chunk = peer.executor.read_chunk(from, seq, &range).unwrap();
        task = Task::StoreChunk { from, seq, root, range, chunk };
    }
}

#[test]
fn a_new_folder_needs_no_checkpoint_for_a_purge_unless_it_has_had_a_part_of_an_earlier_state() {
    for (memory_bytes, has_had_earlier) in [(IN_MEMORY, false), (ON_DISK, false), (IN_MEMORY, true), (ON_DISK, true)] {
        let mut peer = Replica::open(&MemoryDisk::new(), memory_bytes).unwrap();
        let disk = MemoryDisk::new();
        let mut replica = Replica::open(&disk, memory_bytes).unwrap();
        peer.step_to(WRITTEN);
        if has_had_earlier {
            fetch_from(&mut peer, &mut replica);
        }
        peer.step_to(SCRUBBED + 5);
        let (seq, root) = fetch_from(&mut peer, &mut replica);
        replica.perform(Task::Install { seq, root }).unwrap();
        replica.log.replace_all(&[]).unwrap();
        replica.perform(Task::Discard { before: seq }).unwrap();

        assert_eq!(replica.executor.erasing().unwrap().is_some(), has_had_earlier);
        replica.purge(|_| ()).unwrap();
        assert_eq!(traces(&disk, replica.request(WRITTEN).digest()), [""; 0]);
    }
}

#[test]
fn a_newcomer_that_has_fetched_only_clean_states_has_nothing_to_purge() {
    let (peer, ..) = scrubbed_replica(IN_MEMORY);
    for (earliest, is_clean) in [(SCRUBBED, true), (SCRUBBED - 1, false)] {
        let Opened { mut executor, mut saver, .. } =
            Executor::open(MemoryDisk::new(), IDENTITY, Arc::new(Vault)).unwrap();
        executor.note_fetched(Some(Seq::new(earliest)));
        executor.adopt(&mut saver, Seq::new(SCRUBBED), peer.executor.service().seal()).unwrap();
        assert_eq!(executor.erasing().unwrap().is_none(), is_clean);
    }
}
