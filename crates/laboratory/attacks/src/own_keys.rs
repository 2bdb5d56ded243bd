//! Sends requests of its own, signed with whatever key the replica has in its folder.
//!
//! They repeat operations that real clients have sent, or do harm, if the adversary knows the service. The honest core
//! proposes them as the primary, and hands them on as a backup. With f or more: the key of a replica's own client does
//! a replica's job and nothing else, and a request that is signed with a voting key does not verify.

use crate::description::{Description, Protocols};
use crate::strings::{any, keep, once_in};
use alloc::collections::BTreeMap;
use alloc::vec;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::signature::Author;
use synod_kernel::{
    Address, ClientId, Digest, Input, Outbox, Process, ReplicaId, Request, RequestId, SessionId, Signature, Signer,
};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(crate) const DESCRIPTION: Description = Description {
    name: "own-keys",
    tells: "A corrupted replica signs requests with the keys in its folder, to write, delete or compact, and proposes \
        them or hands them on.",
    withstood: "The key of a replica's own client only lists leases and says that they have expired. A request that \
        is signed with a voting key does not verify.",
    breaks: &[],
    sources: &["PBFT-OSDI99 §3"],
    rows: &["L-28"],
    protocols: Protocols::Every,
};

/// The session of these requests, far from that of the replica's real client.
const SESSION: SessionId = SessionId::new(1 << 63);
/// Operations remembered, at most.
const SEEN_MAX: usize = 16;
/// A request is sent at one in so many requests of others, and at one in so many timers.
const AT_REQUESTS: usize = 4;
const AT_TIMERS: usize = 16;

/// Signs requests.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct OwnKeys {
    /// Operations of real clients, and the last of these clients.
    seen: Vec<Bytes>,
    client: Option<ClientId>,
    /// How many requests each replica has sent.
    sent: BTreeMap<ReplicaId, u64>,
}

/// A voting key that poses as a client's.
struct Pose<'a>(ClientId, &'a dyn Signer);

impl Signer for Pose<'_> {
    fn author(&self) -> Author {
        Author::Client(self.0)
    }

    fn sign(&self, digest: &Digest) -> Signature {
        self.1.sign(digest)
    }
}

impl<P: Process> Adversary<P> for OwnKeys {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<P>,
        at: ReplicaId,
        input: Input<P>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<P>,
    ) {
        let is_time = match &input {
            Input::Request { request, .. } if request.key().session != SESSION => {
                self.client = Some(request.key().client);
                if let Some(operation) = request.operations().next() {
                    keep(&mut self.seen, operation, SEEN_MAX, choose);
                }
                once_in(AT_REQUESTS, "sends a request", choose)
            }
            Input::Timeout(_) => once_in(AT_TIMERS, "sends a request", choose),
            Input::Request { .. } | Input::Start { .. } | Input::Deliver { .. } | Input::Done(_) => false,
        };
        byzantine.behave(at, input, out);
        if is_time && let Some(request) = self.sign(byzantine, at, choose) {
            byzantine.behave(at, Input::Request { from: Address::Client(request.key().client), request }, out);
        }
    }
}

impl OwnKeys {
    fn sign<P: Process>(
        &mut self,
        byzantine: &ByzantineReplicas<P>,
        at: ReplicaId,
        choose: &mut dyn Chooser,
    ) -> Option<Request> {
        let known = [byzantine.operations(), &self.seen].concat();
        let operation = any(&known, "operation", choose)?.clone();
        let pose = self.client.map(|client| Pose(client, byzantine.signer(at)));
        let signer = byzantine.client(at).or(pose.as_ref().map(|pose| pose as &dyn Signer))?;
        let sent = self.sent.entry(at).or_default();
        *sent += 1;
        Request::sign(SESSION, RequestId::new(*sent), vec![operation], byzantine.domain(), signer).ok()
    }
}
