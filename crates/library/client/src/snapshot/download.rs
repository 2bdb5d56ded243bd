//! Fetches a certified state chunk by chunk, and turns it into the bytes of a file.
//!
//! Each chunk is verified before it is passed on, so a liar can only be slow. The file is written in order, so only one
//! chunk is missing at a time. The [`Scheduler`] asks the fastest signer for it, and another as soon as that is late.

use super::certify::{Certified, SaveError, certify, listed};
use super::format::Encoder;
use super::{Backup, Earlier, Extent, Header};
use crate::Client;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::time::Duration;
use synod_folders::ClientFolder;
use synod_handover::{Answer, Question, StateCertificate, StateName};
use synod_kernel::change::Chain;
use synod_kernel::process::KeyRange;
use synod_kernel::scheduler::Scheduler;
use synod_net::handover::{AskError, HandoverConnection};
use synod_state::map::{Chunk, Excerpt, Proved, Remainder, Wanted};
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::{Instant, timeout};

/// A signer always has so long for one chunk, which takes far longer than a request on a slow link.
const CHUNK_PATIENCE_MIN: Duration = Duration::from_secs(30);
/// Another signer is asked when a chunk takes so many times as long as the one before, and at least so long.
const LATE_FACTOR: u32 = 4;
const LATE_MIN: Duration = Duration::from_millis(200);
/// The bytes of entries that a correct signer puts into a chunk, about.
const FULL_BYTES: usize = 512 << 10;
/// Each signer is asked at least so often, because it gives the state up when its connection is silent.
const TURN: Duration = Duration::from_secs(10);

/// A backup that is being fetched.
pub struct Download {
    chain: Chain,
    certificate: StateCertificate,
    encoder: Encoder,
    extent: Extent,
    /// What is not here yet.
    remainder: Remainder,
    earlier: Option<Earlier>,
    scheduler: Scheduler<u16>,
    /// The signers to which no question is open, by their positions.
    idle: BTreeMap<u16, Source>,
    asked: JoinSet<Result<(Source, Fetched), (u16, String)>>,
    /// How long the last chunk has taken.
    usual: Duration,
    /// How long a signer may take for one chunk.
    patience: Duration,
    progress: Progress,
    complaints: BTreeMap<u16, String>,
}

/// How far a download is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// The entries that are here.
    pub entries: u64,
    /// The entries of the whole state; 0 before the first chunk.
    pub total: u64,
    /// Bytes of the file so far.
    pub bytes: u64,
    /// Bytes that the replicas have sent for them.
    pub received: u64,
}

/// A signer that keeps the state for us.
struct Source {
    position: u16,
    connection: HandoverConnection,
    answered: Instant,
}

/// A verified chunk.
struct Fetched {
    /// What it answers, and how the scheduler knows that.
    wanted: Wanted,
    range: KeyRange,
    chunk: Chunk,
    proved: Proved,
    /// Bytes of entries per second.
    rate: usize,
    received: u64,
}

impl Download {
    /// Finds a state that has every write that was acknowledged before this call. `client` has the keys of `folder`.
    /// `patience` is how long one request may take, and how long the replicas have to save a checkpoint.
    /// A chunk may take as long, and at least 30 s.
    ///
    /// # Errors
    /// [`SaveError`].
    pub async fn begin(folder: &ClientFolder, client: &Client, patience: Duration) -> Result<Self, SaveError> {
        let Certified { chain, certificate, connections } = certify(folder.transport(), client, patience).await?;
        Ok(Self { patience: patience.max(CHUNK_PATIENCE_MIN), ..Self::new(chain, certificate, connections) })
    }

    pub(super) fn new(
        chain: Chain,
        certificate: StateCertificate,
        connections: BTreeMap<u16, HandoverConnection>,
    ) -> Self {
        let source = |(position, connection)| (position, Source { position, connection, answered: Instant::now() });
        let mut scheduler = Scheduler::default();
        for position in connections.keys() {
            scheduler.offer(*position);
            // So each signer is tried once.
            scheduler.set_pace(position, usize::MAX);
        }
        Self {
            chain,
            certificate,
            encoder: Encoder::default(),
            extent: Extent::Whole,
            remainder: Excerpt::whole().remainder(),
            progress: Progress::default(),
            earlier: None,
            scheduler,
            idle: connections.into_iter().map(source).collect(),
            asked: JoinSet::new(),
            usual: Duration::ZERO,
            patience: CHUNK_PATIENCE_MIN,
            complaints: BTreeMap::new(),
        }
    }

    /// Fetches only the current state, which consists of this excerpt.
    ///
    /// # Panics
    /// If the file has begun, or an earlier attempt is reused.
    pub fn leave_history_out(&mut self, current: &Excerpt) {
        assert!(self.progress.bytes == 0 && self.earlier.is_none(), "the first line of a file names its extent");
        self.extent = Extent::Current;
        self.remainder = current.remainder();
    }

    /// From now on fetches only what differs from the chunks of an earlier attempt. Only a whole state has use for it.
    pub fn reuse(&mut self, earlier: Earlier) {
        if self.extent == Extent::Whole {
            self.earlier = Some(earlier);
        }
    }

    /// The chain up to the epoch of the state.
    pub fn chain(&self) -> &Chain {
        &self.chain
    }

    /// The state, and who has signed it.
    pub fn certificate(&self) -> &StateCertificate {
        &self.certificate
    }

    /// How far the download is.
    pub fn progress(&self) -> Progress {
        self.progress
    }

    /// The signers that are not asked any more, and why.
    pub fn complaints(&self) -> &BTreeMap<u16, String> {
        &self.complaints
    }

    /// The next bytes of the file; none when it is whole. The signers give the state up after 30 s without a call.
    ///
    /// # Errors
    /// If all signers have failed.
    pub async fn next(&mut self) -> Result<Option<Bytes>, SaveError> {
        if self.progress.bytes == 0 {
            let header = Header::Backup(Backup::new(&self.chain, self.certificate.clone()));
            let bytes = self.encoder.header(&header, self.extent);
            self.progress.bytes = bytes.len() as u64;
            return Ok(Some(bytes));
        }
        let Some(wanted) = self.remainder.wanted() else { return Ok(None) };
        let begun = Instant::now();
        let base = self.earlier.as_mut().and_then(|earlier| earlier.around(&wanted.first_key()));
        let range = self.range_of(&wanted, base.as_ref());
        self.scheduler.set_missing(vec![range]);
        loop {
            self.ask(&wanted, base.as_ref());
            match timeout(LATE_MIN.max(LATE_FACTOR * self.usual), self.hear(&wanted)).await {
                Ok(Some(fetched)) => {
                    self.usual = begun.elapsed();
                    return Ok(Some(self.append(&fetched)));
                }
                Ok(None) if self.idle.is_empty() && self.asked.is_empty() => {
                    return Err(SaveError::Interrupted(listed(&self.complaints)));
                }
                Ok(None) if !self.asked.is_empty() => {}
                Ok(None) | Err(_) => {
                    for position in self.scheduler.asked().map(|(position, _)| *position).collect::<Vec<_>>() {
                        self.scheduler.time_out(&position);
                    }
                }
            }
        }
    }

    /// The range by which the scheduler knows what is wanted. With a base, it ends where the base does.
    fn range_of(&self, wanted: &Wanted, base: Option<&Chunk>) -> KeyRange {
        let end = match (base, wanted) {
            (Some(base), _) => base.next().cloned(),
            (None, Wanted::Range { to, .. }) => to.clone(),
            (None, Wanted::Values(_)) => None,
        };
        let range = KeyRange::new(wanted.first_key(), end).expect("the ends of chunks are short, and ascend");
        match base {
            Some(base) => range.with_fingerprints(base.fingerprints(&self.certificate.name.root)),
            None => range,
        }
    }

    /// Returns the bytes of the file for the chunk that was wanted.
    fn append(&mut self, Fetched { chunk, proved, received, .. }: &Fetched) -> Bytes {
        self.remainder.advance(proved);
        let bytes = self.encoder.chunk(chunk, self.remainder.is_empty());
        self.progress.entries += proved.entries().len() as u64;
        self.progress.total = chunk.map_len();
        self.progress.bytes += bytes.len() as u64;
        self.progress.received += received;
        bytes
    }

    /// Asks the signers that the scheduler chooses.
    fn ask(&mut self, wanted: &Wanted, base: Option<&Chunk>) {
        for source in self.idle.values().filter(|source| source.answered.elapsed() > TURN) {
            self.scheduler.set_pace(&source.position, usize::MAX);
        }
        for position in self.scheduler.idle(&0) {
            if let Some(range) = self.scheduler.ask(&position)
                && let Some(source) = self.idle.remove(&position)
            {
                let fetch = source.fetch(self.certificate.name, wanted.clone(), range, base.cloned(), self.patience);
                self.asked.spawn(fetch);
            }
        }
    }

    /// Waits for the chunk that is wanted, or until a signer fails or answers an earlier question.
    async fn hear(&mut self, wanted: &Wanted) -> Option<Fetched> {
        match self.asked.join_next().await?.ok()? {
            Ok((source, fetched)) => {
                self.scheduler.receive(&source.position, &fetched.range);
                self.scheduler.set_pace(&source.position, fetched.rate);
                self.idle.insert(source.position, source);
                Some(fetched).filter(|fetched| fetched.wanted == *wanted)
            }
            Err((position, complaint)) => {
                self.scheduler.withdraw(&position);
                self.scheduler.refuse(position);
                self.complaints.insert(position, complaint);
                None
            }
        }
    }
}

impl Source {
    async fn fetch(
        mut self,
        name: StateName,
        wanted: Wanted,
        range: KeyRange,
        base: Option<Chunk>,
        patience: Duration,
    ) -> Result<(Self, Fetched), (u16, String)> {
        let position = self.position;
        let begun = Instant::now();
        let answered = range.as_answered();
        let failed = |complaint: &str| (position, complaint.to_owned());
        let question = match &wanted {
            Wanted::Range { .. } => Question::Chunk { seq: name.seq, range },
            Wanted::Values(keys) => Question::Values { seq: name.seq, keys: keys.clone() },
        };
        let bytes = match timeout(patience, self.connection.ask(&question)).await {
            Ok(Ok((_, Answer::Chunk(Some(bytes))))) => bytes,
            Ok(Ok(_)) => return Err(failed("it does not send the state that it has signed")),
            Ok(Err(error)) => return Err(failed(&AskError::from(error).to_string())),
            Err(_) => return Err(failed(&format!("it has not answered within {} s", patience.as_secs()))),
        };
        let check = move || {
            let received = bytes.len() as u64;
            let decoded = match base {
                Some(base) => Chunk::decode_against(bytes, &base),
                None => Chunk::decode(bytes),
            };
            let chunk = decoded.ok()?;
            let proved = wanted.verify(&chunk, &name.root).ok()?;
            // Otherwise a liar could prove for ever that there is nothing between two keys.
            let ends_range = chunk.next().is_none_or(|next| Some(next) == answered.to());
            if proved.entries().is_empty() && !ends_range {
                return None;
            }
            let weight: usize = proved.entries().iter().map(|(key, value)| key.len() + value.len()).sum();
            let is_complete = match &wanted {
                Wanted::Range { .. } => ends_range,
                Wanted::Values(keys) => proved.entries().len() == keys.len(),
            };
            let rate = rate(if is_complete { Brought::All(weight) } else { Brought::Part(weight) }, begun.elapsed());
            Some(Fetched { wanted, range: answered, chunk, proved, rate, received })
        };
        let checked = spawn_blocking(check).await.ok().flatten();
        let fetched = checked.ok_or_else(|| failed("it has sent something that is not part of the state"))?;
        self.answered = Instant::now();
        Ok((self, fetched))
    }
}

/// The bytes of the entries in an answer, and whether these are all that was asked for.
#[derive(Clone, Copy)]
pub(super) enum Brought {
    All(usize),
    Part(usize),
}

/// The bytes a second by which a signer is ranked. Another signer has chosen where the last chunk ended, and may have
/// left next to nothing for this one. So an answer with all that was asked for counts as a full chunk.
pub(super) fn rate(brought: Brought, took: Duration) -> usize {
    let bytes = match brought {
        Brought::All(bytes) => bytes.max(FULL_BYTES),
        Brought::Part(bytes) => bytes,
    };
    (bytes as u128 * 1_000_000 / took.as_micros().max(1)).try_into().unwrap_or(usize::MAX)
}
