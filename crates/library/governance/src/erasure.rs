//! What follows when the service has erased a value, under an edition.
//!
//! The sessions still have the results and the digests of earlier requests, which can give the value away. They are
//! *scrubbed* in bounded steps, once f+1 replicas have asked for that. A correct replica waits [`SCRUB_DELAY`] before
//! it asks, so that a client which is just repeating a request still gets its result. No state after the last step has
//! a trace of the value, and each replica then purges its own files.
//!
//! Only the last erasure has a record, under the second byte 30. A further erasure begins anew, and covers the earlier
//! ones.

use crate::{Authority, Denial, SYSTEM, SystemAnswer, SystemTables};
use alloc::vec::Vec;
use core::time::Duration;
use synod_kernel::membership::MAX_REPLICAS;
use synod_kernel::{ClientId, Encode, RequestId, RequestKey, Seq, SessionId, wire};
use synod_map::MerkleMap;

const ERASURE: u8 = 30;

/// How long a replica knows of an erasure before it asks for the sessions to be scrubbed.
pub const SCRUB_DELAY: Duration = Duration::from_secs(10);

/// Scrubs the records of some requests from this key on, as far as they were executed up to this batch. Returns the key
/// at which to go on, if there may be further records.
pub type Scrub = fn(&mut MerkleMap, RequestKey, Seq) -> Option<RequestKey>;

/// The last erasure, and how far the sessions are scrubbed of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Erasure {
    /// The batch in which the value was erased.
    pub seq: Seq,
    /// The clients of the replicas that have asked for the sessions to be scrubbed.
    asked: Vec<ClientId>,
    /// The request at which the next step begins; none after the last step.
    next: Option<RequestKey>,
    /// The batch of the latest step.
    stepped: Seq,
}

wire!(struct Erasure { seq, asked: list("replicas", usize::from(MAX_REPLICAS)), next, stepped });

impl Erasure {
    /// The first batch after which the state has no trace of the value; none while the sessions may have one.
    pub fn scrubbed(&self) -> Option<Seq> {
        self.next.is_none().then_some(self.stepped)
    }

    fn store(&self, map: &mut MerkleMap) {
        map.insert(&[SYSTEM, ERASURE], &self.to_bytes()).expect("the record is bounded");
    }
}

impl SystemTables<'_> {
    /// The last erasure under an edition, if there was one.
    pub fn erasure(self) -> Option<Erasure> {
        self.get(ERASURE, &[])
    }
}

impl Authority {
    /// The service has erased a value in this batch.
    pub fn note_erasure(&self, map: &mut MerkleMap, seq: Seq) {
        if self.cluster.contents().edition().is_some() {
            let (client, session, id) = (ClientId::new([0; 32]), SessionId::default(), RequestId::default());
            Erasure { seq, asked: Vec::new(), next: Some(RequestKey { client, session, id }), stepped: seq }.store(map);
        }
    }

    /// A replica asks for the sessions to be scrubbed of the erasure in the batch `seq`.
    pub(crate) fn ask_to_scrub(
        &self,
        map: &mut MerkleMap,
        replica: ClientId,
        seq: Seq,
    ) -> Result<SystemAnswer, Denial> {
        self.listed.get(&replica).filter(|client| client.is_replica).ok_or(Denial::NotAllowed)?;
        let is_news = |it: &Erasure| it.seq == seq && !self.is_due(it) && !it.asked.contains(&replica);
        if let Some(mut erasure) = SystemTables::of(map).erasure().filter(is_news) {
            erasure.asked.push(replica);
            erasure.store(map);
        }
        Ok(SystemAnswer::Done)
    }

    /// Takes the next step of scrubbing, if one is due. A batch has at most one, so that nobody can make it long.
    pub fn scrub(&self, map: &mut MerkleMap, seq: Seq, scrub: Scrub) {
        let erasure = SystemTables::of(map).erasure().filter(|it| self.is_due(it) && it.stepped < seq);
        if let Some(erasure @ Erasure { next: Some(from), .. }) = erasure {
            Erasure { next: scrub(map, from, erasure.seq), stepped: seq, ..erasure }.store(map);
        }
    }

    /// Whether a correct replica has waited for the delay.
    fn is_due(&self, erasure: &Erasure) -> bool {
        erasure.asked.len() >= self.cluster.scope().membership.weak()
    }
}
