//! Fetches one state whose digest is certain, from several replicas at once. Each chunk proves itself.

use super::{Question, StateName};
use alloc::string::String;
use bytes::Bytes;
use synod_kernel::Seq;
use synod_kernel::scheduler::Scheduler;
use synod_map::fetch::{self, Stored};
use synod_map::{Assembler, Snapshot};

/// Bytes of our own entries whose fingerprints go with a question: a little more than a chunk has.
const BASE_BYTES: usize = 544 << 10;

/// While a replica fetches more bytes than these, its state is not recent.
const BEHIND_BYTES_MAX: u64 = 1 << 20;

/// The state that is being fetched, if there is one.
#[derive(Debug, Default)]
pub(super) struct Fetch {
    target: Option<(StateName, Assembler)>,
    /// Which address is asked for which range of the state that is being fetched.
    scheduler: Scheduler<String>,
    /// The last state that was fetched, and the state itself until it is taken.
    complete: Option<(StateName, Option<Snapshot>)>,
    /// How many states were fetched, or found to be here.
    rounds: u32,
    /// What is left of a damaged state or of an interrupted fetch, until a fetch has begun with it.
    salvaged: Option<Snapshot>,
}

impl Fetch {
    /// Starts with nothing fetched, apart from what `salvaged` holds.
    pub(super) fn with_salvaged(salvaged: Option<Snapshot>) -> Self {
        Self { salvaged, ..Self::default() }
    }

    /// Whether the state is recent. Much may have happened while the first one was fetched, so that takes a second one.
    pub(super) fn is_recent(&self) -> bool {
        self.rounds >= 2 && self.target.as_ref().is_none_or(|(_, assembler)| assembler.fed() <= BEHIND_BYTES_MAX)
    }

    /// The newest state that is certain is here.
    pub(super) fn note_current(&mut self) {
        self.rounds = self.rounds.max(2);
    }

    pub(super) fn seq(&self) -> Option<Seq> {
        self.target.as_ref().map(|(name, _)| name.seq)
    }

    pub(super) fn is_among(&self, held: &[StateName]) -> bool {
        self.target.as_ref().is_some_and(|(name, _)| held.contains(name))
    }

    pub(super) fn progress(&self) -> (u64, u64) {
        self.target.as_ref().map_or((0, 0), |(_, assembler)| (assembler.len() as u64, assembler.total()))
    }

    pub(super) fn stored_part(&self) -> Option<Snapshot> {
        self.target.as_ref()?.1.stored_part()
    }

    /// Fetches this state from now on, with what `own` and the last attempt have of it.
    pub(super) fn aim_at(&mut self, name: StateName, own: Option<&Snapshot>) {
        let is_fetched = self.complete.as_ref().is_some_and(|(last, _)| last.seq >= name.seq);
        if is_fetched || self.is_among(&[name]) {
            return;
        }
        let mut assembler = Assembler::new(name.root);
        if let Some((_, abandoned)) = self.target.take() {
            assembler.reuse(abandoned.into_partial());
        }
        if let Some(salvaged) = self.salvaged.take() {
            assembler.reuse(salvaged);
        }
        if let Some(own) = own {
            assembler.reuse(own.clone());
        }
        self.scheduler = Scheduler::hedged();
        self.scheduler.set_missing(fetch::missing(&assembler));
        self.target = Some((name, assembler));
    }

    /// What to ask an address that holds these states.
    pub(super) fn ask(&mut self, address: &str, held: &[StateName]) -> Option<Question> {
        let (name, assembler) = self.target.as_ref()?;
        if !held.contains(name) {
            return None;
        }
        self.scheduler.offer(address.into());
        let keys = self.scheduler.ask(&address.into())?;
        Some(Question::Chunk { seq: name.seq, range: fetch::question(assembler, keys, BASE_BYTES) })
    }

    /// Takes the chunk that an address was asked for. Returns false if the chunk is of no use, or wrong.
    pub(super) fn store(&mut self, address: &str, chunk: &Bytes) -> bool {
        let Some(keys) = self.scheduler.withdraw(&address.into()) else { return false };
        let Some((_, assembler)) = &mut self.target else { return false };
        let is_good = !matches!(fetch::store(assembler, &keys, chunk.clone(), Some(BASE_BYTES)), Stored::Refused);
        self.scheduler.set_missing(fetch::missing(assembler));
        let is_complete = assembler.missing().next().is_none();
        if is_complete && let Some((name, assembler)) = self.target.take() {
            let state = assembler.finish().expect("every chunk was verified against this root").seal();
            self.complete = Some((name, Some(state)));
            self.rounds = self.rounds.saturating_add(1);
        }
        is_good
    }

    /// The question to an address has ended.
    pub(super) fn forget(&mut self, address: &str) {
        self.scheduler.withdraw(&address.into());
    }

    pub(super) fn take_complete(&mut self) -> Option<(Seq, Snapshot)> {
        let (name, state) = self.complete.as_mut()?;
        Some((name.seq, state.take()?))
    }
}
