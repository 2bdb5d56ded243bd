//! Which replicas are connected, for the readiness page and for code that waits for connections.

use synod_kernel::{Membership, ReplicaId};
use tokio::sync::watch;

/// The connections to and from one replica.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Link {
    /// How many connections from it are up.
    pub inbound: usize,
    /// Whether our connection to it is up.
    pub outbound: bool,
    /// How many of our connections to it have come up so far.
    pub dials: u64,
    /// How many connections from it have come up so far.
    pub(crate) arrivals: u64,
    /// When it last refused our key, unless it has accepted it since.
    pub(crate) refused: Option<tokio::time::Instant>,
}

/// The connections to and from all replicas.
#[derive(Clone, Debug)]
pub struct Connectivity {
    links: watch::Sender<Vec<Link>>,
}

impl Connectivity {
    /// Starts without connections.
    pub fn new(members: &Membership) -> Self {
        Self { links: watch::Sender::new(vec![Link::default(); usize::from(members.size())]) }
    }

    fn update(&self, id: ReplicaId, change: impl FnOnce(&mut Link)) {
        self.links.send_modify(|links| {
            if let Some(link) = links.get_mut(id.index()) {
                change(link);
            }
        });
    }

    /// A connection from a replica came up.
    pub(crate) fn inbound_up(&self, id: ReplicaId) {
        self.update(id, |link| {
            link.inbound += 1;
            link.arrivals += 1;
        });
    }

    /// How many connections from a replica have come up so far.
    pub(crate) fn arrivals(&self, id: ReplicaId) -> u64 {
        self.links.borrow().get(id.index()).map_or(0, |link| link.arrivals)
    }

    /// Waits until more than `seen` connections from a replica have come up. Cancel-safe.
    pub(crate) async fn arrival_after(&self, id: ReplicaId, seen: u64) {
        let mut links = self.links.subscribe();
        let has_come = |links: &Vec<Link>| links.get(id.index()).is_some_and(|link| link.arrivals > seen);
        // Fails only if the sender is gone, and `self` holds it.
        let _ = links.wait_for(has_come).await;
    }

    /// A connection from a replica has ended.
    pub(crate) fn inbound_down(&self, id: ReplicaId) {
        self.update(id, |link| link.inbound -= 1);
    }

    /// A replica has refused our key at this time, or has accepted it.
    pub(crate) fn note_refusal(&self, id: ReplicaId, refused: Option<tokio::time::Instant>) {
        self.links.send_if_modified(|links| {
            links.get_mut(id.index()).is_some_and(|link| std::mem::replace(&mut link.refused, refused) != refused)
        });
    }

    /// How many replicas refuse our key.
    pub fn refusals(&self) -> usize {
        self.links.borrow().iter().filter(|link| link.refused.is_some()).count()
    }

    /// Our connection to a replica came up.
    pub fn outbound_began(&self, id: ReplicaId) {
        self.update(id, |link| {
            link.outbound = true;
            link.dials += 1;
        });
    }

    /// Our connection to a replica has ended.
    pub fn outbound_ended(&self, id: ReplicaId) {
        self.update(id, |link| link.outbound = false);
    }

    /// The replicas that are connected in both directions. One direction alone proves little: a dialler learns that it
    /// was refused only after its own part of the handshake has succeeded.
    pub fn connected(&self) -> Vec<ReplicaId> {
        connected(&self.links.borrow())
    }

    /// The connections with all replicas, in order. The entry of this replica itself has no meaning.
    pub fn links(&self) -> Vec<Link> {
        self.links.borrow().clone()
    }

    /// Returns a receiver that is notified of every change.
    pub fn subscribe(&self) -> watch::Receiver<Vec<Link>> {
        self.links.subscribe()
    }

    /// Whether our connection to a replica is up.
    pub fn is_outbound(&self, id: ReplicaId) -> bool {
        self.links.borrow().get(id.index()).is_some_and(|link| link.outbound)
    }

    /// The replicas to which our connection is up.
    pub fn outbound_up(&self) -> Vec<ReplicaId> {
        let links = self.links.borrow();
        (0..).map(ReplicaId::new).zip(&*links).filter(|(_, link)| link.outbound).map(|(id, _)| id).collect()
    }

    /// Waits until our connections to so many replicas are up.
    pub async fn wait_for_outbound(&self, count: usize) {
        let mut links = self.links.subscribe();
        let is_enough = |links: &Vec<Link>| links.iter().filter(|link| link.outbound).count() >= count;
        // Fails only if the sender is gone, and `self` holds it.
        let _ = links.wait_for(is_enough).await;
    }
}

fn connected(links: &[Link]) -> Vec<ReplicaId> {
    let links = (0..).map(ReplicaId::new).zip(links);
    links.filter(|(_, link)| link.inbound > 0 && link.outbound).map(|(id, _)| id).collect()
}
