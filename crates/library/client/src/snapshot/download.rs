//! Fetches a certified state chunk by chunk, and turns it into the bytes of a file.
//!
//! Each chunk is verified before it is passed on, so a liar can only be slow. The fastest signer is asked, and another
//! one as soon as that is late. A signer that sends a wrong chunk is not asked again.

use super::certify::{Certified, SaveError, certify, listed};
use super::format::{Encoder, verify};
use super::{Backup, Earlier, Header};
use crate::Client;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::time::Duration;
use synod_folders::ClientFolder;
use synod_kernel::change::Chain;
use synod_kernel::process::KeyRange;
use synod_net::handover::{AskError, HandoverConnection};
use synod_state::handover::{Answer, Question, StateCertificate, StateName};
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
    idle: Vec<Source>,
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
    /// Bytes of entries per second, in its last answer.
    rate: u128,
    answered: Instant,
}

/// A verified chunk.
struct Fetched {
    from: Bytes,
    chunk: Chunk,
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
        let source =
            |(position, connection)| Source { position, connection, rate: u128::MAX, answered: Instant::now() };
        Self {
            chain,
            certificate,
            encoder,
            progress: Progress { bytes: header.len() as u64, ..Progress::default() },
            header: Some(header),
            from: Some(Bytes::new()),
            earlier: None,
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
        loop {
            let best = self.idle.iter().enumerate().max_by_key(|(_, it)| (it.answered.elapsed() > TURN, it.rate));
            if let Some(source) = best.map(|(index, _)| index).map(|index| self.idle.swap_remove(index)) {
                self.asked.spawn(source.fetch(self.certificate.name, from.clone(), base.clone()));
            }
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
                Ok(None) | Err(_) => {}
            }
        }
    }

    /// Waits for the chunk that begins at a key, or until a signer fails or answers an earlier question.
    async fn hear(&mut self, from: &Bytes) -> Option<Fetched> {
        match self.asked.join_next().await?.ok()? {
            Ok((source, fetched)) => {
                self.idle.push(source);
                Some(fetched).filter(|fetched| fetched.from == from)
            }
            Err((position, complaint)) => {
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
        from: Bytes,
        base: Option<Chunk>,
    ) -> Result<(Self, Fetched), (u16, String)> {
        let (position, begun, to) = (self.position, Instant::now(), base.as_ref().and_then(Chunk::next).cloned());
        let failed = |complaint: &str| (position, complaint.to_owned());
        let range = KeyRange::new(from.clone(), to.clone()).expect("the ends of chunks are short, and ascend");
        let range = base.iter().fold(range, |range, base| range.with_fingerprints(base.fingerprints(&name.root)));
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
            let verified = verify(&chunk, &name.root, &from).ok()?;
            let entries = verified.entries();
            let size = |(key, content): &(Bytes, Content)| {
                key.len() + if let Content::Value(it) = content { it.len() } else { 0 }
            };
            // Otherwise a liar could prove for ever that there is nothing between two keys.
            let makes_progress = !entries.is_empty() || chunk.next().is_none_or(|next| Some(next) == to.as_ref());
            let weight: usize = entries.iter().map(size).sum();
            makes_progress.then_some((weight, Fetched { from, chunk, entries: entries.len() as u64, received }))
        };
        let checked = spawn_blocking(check).await.ok().flatten();
        let (weight, fetched) = checked.ok_or_else(|| failed("it has sent something that is not part of the state"))?;
        (self.rate, self.answered) = (weight as u128 * 1_000_000 / begun.elapsed().as_micros().max(1), Instant::now());
        Ok((self, fetched))
    }
}
