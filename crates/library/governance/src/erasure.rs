//! What follows when the service has erased a value.
//!
//! The sessions still have the results and the digests of earlier requests, which can give the value away. They are
//! *scrubbed* in bounded steps, once f+1 replicas have asked for that. A correct replica waits [`SCRUB_DELAY`] before
//! it asks, so that a client which is just repeating a request still gets its result. No state after the last step has
//! a trace of the value, and each replica then purges its own files.
//!
//! Only the last erasure has a record, under the second byte 30. A further erasure begins anew, and covers the earlier
//! ones.

use crate::{Authority, SYSTEM, SystemAnswer, SystemTables};
use alloc::vec::Vec;
use core::time::Duration;
use synod_kernel::descriptor::Descriptor;
use synod_kernel::membership::MAX_REPLICAS;
use synod_kernel::rulebook::{self, Rulebook, ScrubRequests};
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
    /// The last erasure, if there was one.
    pub fn erasure(self) -> Option<Erasure> {
        self.get(ERASURE, &[])
    }
}

impl Authority {
    /// The service has erased a value in this batch.
    pub fn note_erasure(&self, map: &mut MerkleMap, seq: Seq) {
        match self.rules.erasure {
            rulebook::Erasure::Everywhere => {
                let client = ClientId::new([0; 32]);
                let first_request = RequestKey { client, session: SessionId::default(), id: RequestId::default() };
                Erasure { seq, asked: Vec::new(), next: Some(first_request), stepped: seq }.store(map);
            }
            rulebook::Erasure::Legacy => {}
        }
    }

    /// A replica asks for the sessions to be scrubbed of the erasure in the batch `seq`.
    pub(crate) fn ask_to_scrub(&self, map: &mut MerkleMap, replica: ClientId, seq: Seq) -> SystemAnswer {
        // A request for an earlier erasure does not count, because each erasure has its own delay.
        if let Some(mut erasure) = SystemTables::of(map).erasure()
            && erasure.seq == seq
            && !self.is_due(&erasure)
            && !erasure.asked.contains(&replica)
        {
            erasure.asked.push(replica);
            erasure.store(map);
        }
        SystemAnswer::Done
    }

    /// At a switch to `successor`, forgets the requests for scrubbing unless they were enough. The replicas ask again.
    pub(crate) fn forget_scrub_requests(&self, map: &mut MerkleMap, successor: &Descriptor) {
        match Rulebook::of(successor).scrub_requests {
            ScrubRequests::OfOneEpoch => {}
            ScrubRequests::Legacy => return,
        }
        if let Some(mut erasure) = SystemTables::of(map).erasure()
            && !self.is_due(&erasure)
        {
            erasure.asked.clear();
            erasure.store(map);
        }
    }

    /// Takes the next step of scrubbing, if one is due. A batch has at most one, so that nobody can make it long.
    pub fn scrub(&self, map: &mut MerkleMap, seq: Seq, scrub: Scrub) {
        let Some(mut erasure) = SystemTables::of(map).erasure() else { return };
        let Some(from) = erasure.next else { return };
        if !self.is_due(&erasure) || erasure.stepped >= seq {
            return;
        }
        erasure.next = scrub(map, from, erasure.seq);
        erasure.stepped = seq;
        erasure.store(map);
    }

    /// Whether a correct replica has waited for the delay.
    fn is_due(&self, erasure: &Erasure) -> bool {
        erasure.asked.len() >= self.cluster.scope().membership.weak()
    }
}
