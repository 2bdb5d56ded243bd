//! Fetches a certified state chunk by chunk, and turns it into the bytes of a file.
//!
//! Each chunk is verified before it is passed on, so a liar can only be slow. The file is written in order, so only one
//! range is missing at a time. The [`Scheduler`] asks the fastest signer for it, and another as soon as that is late.

use super::certify::{Certified, SaveError, certify, listed};
use super::format::{Encoder, verify};
use super::{Backup, Earlier, Header};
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
use synod_state::map::{Chunk, Content};
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::{Instant, timeout};

/// How long a signer may take for one chunk.
const CHUNK_MAX: Duration = Duration::from_secs(30);
/// Another signer is asked when a chunk takes so many times as long as the one before, and at least so long.
const LATE_FACTOR: u32 = 4;
const LATE_MIN: Duration = Duration::from_millis(200);
/// Each signer is asked at least so often, because it gives the state up when its connection is silent.
const TURN: Duration = Duration::from_secs(10);

/// A backup that is being fetched.
pub struct Download {
    chain: Chain,
    certificate: StateCertificate,
    encoder: Encoder,
    /// The first bytes of the file, until they are taken.
    header: Option<Bytes>,
    /// The first key that is missing; none at the end.
    from: Option<Bytes>,
    earlier: Option<Earlier>,
    scheduler: Scheduler<u16>,
    /// The signers to which no question is open, by their positions.
    idle: BTreeMap<u16, Source>,
    asked: JoinSet<Result<(Source, Fetched), (u16, String)>>,
    /// How long the last chunk has taken.
    usual: Duration,
    progress: Progress,
    complaints: BTreeMap<u16, String>,
}

/// How far a download is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// The entries that are here.
    pub entries: u64,
    /// The entries of the state; 0 before the first chunk.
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
    /// What it answers.
    range: KeyRange,
    chunk: Chunk,
    /// Bytes of entries per second.
    rate: usize,
    entries: u64,
    received: u64,
}

impl Download {
    /// Finds a state that has every write that was acknowledged before this call. `client` has the keys of `folder`.
    /// `patience` is how long one request may take, and how long the replicas have to save a checkpoint.
    ///
    /// # Errors
    /// [`SaveError`].
    pub async fn begin(folder: &ClientFolder, client: &Client, patience: Duration) -> Result<Self, SaveError> {
        let Certified { chain, certificate, connections } = certify(folder.transport(), client, patience).await?;
        Ok(Self::new(chain, certificate, connections))
    }

    pub(super) fn new(
        chain: Chain,
        certificate: StateCertificate,
        connections: BTreeMap<u16, HandoverConnection>,
    ) -> Self {
        let mut encoder = Encoder::default();
        let header = encoder.header(&Header::Backup(Backup::new(&chain, certificate.clone())));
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
            encoder,
            progress: Progress { bytes: header.len() as u64, ..Progress::default() },
            header: Some(header),
            from: Some(Bytes::new()),
            earlier: None,
            scheduler,
            idle: connections.into_iter().map(source).collect(),
            asked: JoinSet::new(),
            usual: Duration::ZERO,
            complaints: BTreeMap::new(),
        }
    }

    /// From now on fetches only what differs from the chunks of an earlier attempt.
    pub fn reuse(&mut self, earlier: Earlier) {
        self.earlier = Some(earlier);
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
        let Some(from) = self.from.clone().filter(|_| self.header.is_none()) else { return Ok(self.header.take()) };
        let (base, begun) = (self.earlier.as_mut().and_then(|earlier| earlier.around(&from)), Instant::now());
        let range = KeyRange::new(from.clone(), base.as_ref().and_then(Chunk::next).cloned());
        let range = range.expect("the ends of chunks are short, and ascend");
        let root = self.certificate.name.root;
        let range = base.iter().fold(range, |range, base| range.with_fingerprints(base.fingerprints(&root)));
        self.scheduler.set_missing(vec![range]);
        loop {
            self.ask(base.as_ref());
            match timeout(LATE_MIN.max(LATE_FACTOR * self.usual), self.hear(&from)).await {
                Ok(Some(Fetched { chunk, entries, received, .. })) => {
                    let (bytes, progress) = (self.encoder.chunk(&chunk), &mut self.progress);
                    (progress.entries, progress.total) = (progress.entries + entries, chunk.map_len());
                    progress.bytes += bytes.len() as u64;
                    progress.received += received;
                    (self.from, self.usual) = (chunk.next().cloned(), begun.elapsed());
                    return Ok(Some(bytes));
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

    /// Asks the signers that the scheduler chooses.
    fn ask(&mut self, base: Option<&Chunk>) {
        for source in self.idle.values().filter(|source| source.answered.elapsed() > TURN) {
            self.scheduler.set_pace(&source.position, usize::MAX);
        }
        for position in self.scheduler.idle(&0) {
            if let Some(range) = self.scheduler.ask(&position)
                && let Some(source) = self.idle.remove(&position)
            {
                self.asked.spawn(source.fetch(self.certificate.name, range, base.cloned()));
            }
        }
    }

    /// Waits for the chunk that begins at a key, or until a signer fails or answers an earlier question.
    async fn hear(&mut self, from: &Bytes) -> Option<Fetched> {
        match self.asked.join_next().await?.ok()? {
            Ok((source, fetched)) => {
                self.scheduler.receive(&source.position, &fetched.range);
                self.scheduler.set_pace(&source.position, fetched.rate);
                self.idle.insert(source.position, source);
                Some(fetched).filter(|fetched| fetched.range.from() == from)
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
        range: KeyRange,
        base: Option<Chunk>,
    ) -> Result<(Self, Fetched), (u16, String)> {
        let (position, begun, answered) = (self.position, Instant::now(), range.as_answered());
        let failed = |complaint: &str| (position, complaint.to_owned());
        let bytes = match timeout(CHUNK_MAX, self.connection.ask(&Question::Chunk { seq: name.seq, range })).await {
            Ok(Ok((_, Answer::Chunk(Some(bytes))))) => bytes,
            Ok(Ok(_)) => return Err(failed("it does not send the state that it has signed")),
            Ok(Err(error)) => return Err(failed(&AskError::from(error).to_string())),
            Err(_) => return Err(failed("it does not answer")),
        };
        let check = move || {
            let received = bytes.len() as u64;
            let chunk = base
                .map_or_else(|| Chunk::decode(bytes.clone()), |base| Chunk::decode_against(bytes.clone(), &base))
                .ok()?;
            let verified = verify(&chunk, &name.root, answered.from()).ok()?;
            let entries = verified.entries();
            let size = |(key, content): &(Bytes, Content)| {
                key.len() + if let Content::Value(it) = content { it.len() } else { 0 }
            };
            // Otherwise a liar could prove for ever that there is nothing between two keys.
            let makes_progress = !entries.is_empty() || chunk.next().is_none_or(|next| Some(next) == answered.to());
            let weight: usize = entries.iter().map(size).sum();
            let rate =
                (weight as u128 * 1_000_000 / begun.elapsed().as_micros().max(1)).try_into().unwrap_or(usize::MAX);
            makes_progress.then_some(Fetched { range: answered, chunk, rate, entries: entries.len() as u64, received })
        };
        let checked = spawn_blocking(check).await.ok().flatten();
        let fetched = checked.ok_or_else(|| failed("it has sent something that is not part of the state"))?;
        self.answered = Instant::now();
        Ok((self, fetched))
    }
}
