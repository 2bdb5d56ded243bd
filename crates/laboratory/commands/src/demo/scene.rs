//! The plan of a demonstration: the cluster, the liar, the replica to kill, and the entries to write.

use super::arguments::{Attack, Demo};
use super::input::{self, Entry};
use crate::failure::{Cause, Failure};
use crate::local::{self, Liar};
use crate::start::check_lie;
use synod_folders::genesis::DevOptions;
use synod_kernel::{Membership, Protocol, ReplicaId};
use synod_server::genesis;

/// The entries are spread over at least so many requests.
const REQUESTS_MIN: usize = 64;
/// Keys in one request, at most.
const BUNDLE_MAX: usize = 32;

/// The replica that lies, if `--attack` is given.
const FIRST_PRIMARY: ReplicaId = ReplicaId::new(0);

/// A plan that can be carried out.
pub(crate) struct Scene {
    options: DevOptions,
    attack: Attack,
    entries: Vec<Entry>,
    source: String,
}

impl Scene {
    /// Checks the arguments and makes the plan.
    pub(crate) fn new(arguments: &Demo) -> Result<Self, Failure> {
        let Demo { protocol, replicas, faults, ops, ref input, attack, base_port, gateway_port, .. } = *arguments;
        let replicas = replicas.unwrap_or(protocol.usual_replicas());
        if faults.unwrap_or(protocol.most_faults(replicas)) == 0 && attack != Attack::None {
            let enough = protocol.usual_replicas();
            let sentence = format!(
                "this cluster tolerates no liar; an attack takes --replicas {enough} or more, and no --faults 0"
            );
            return Err(Failure::new(Cause::Usage, sentence));
        }
        let faults = genesis::faults(protocol, replicas, faults)?;
        if let (Some(first), Some(port)) = (base_port, gateway_port)
            && port.checked_sub(first).is_some_and(|offset| offset < 2 * replicas)
        {
            let count = 2 * replicas;
            let sentence =
                format!("the replicas need the {count} ports from {first} on; choose another --gateway-port");
            return Err(Failure::new(Cause::Usage, sentence));
        }
        attack.lie().map_or(Ok(()), |lie| check_lie(protocol, lie))?;
        let (source, entries) = input::entries(input.as_deref(), usize::try_from(ops).unwrap_or(usize::MAX))?;
        Ok(Self { options: local::options(protocol, replicas, faults, base_port)?, attack, entries, source })
    }

    /// The options to create the cluster with.
    pub(crate) fn options(&self) -> &DevOptions {
        &self.options
    }

    /// The protocol that the replicas run.
    pub(crate) fn protocol(&self) -> Protocol {
        self.options.protocol
    }

    /// The replicas, and how many of them may be faulty.
    pub(crate) fn membership(&self) -> Membership {
        let membership = self.protocol().membership(self.replicas(), self.faults());
        membership.expect("the cluster was made with these numbers")
    }

    /// The number of replicas, n.
    pub(crate) fn replicas(&self) -> u16 {
        u16::try_from(self.options.endpoints.len()).expect("at most a hundred replicas were asked for")
    }

    /// The number of faulty replicas that are tolerated, f.
    pub(crate) fn faults(&self) -> u16 {
        self.options.faults
    }

    /// How the first primary lies.
    pub(crate) fn attack(&self) -> Attack {
        self.attack
    }

    /// The replica that lies, and how.
    pub(crate) fn liar(&self) -> Option<Liar> {
        self.attack.lie().map(|lie| Liar { id: FIRST_PRIMARY, lie })
    }

    /// All other replicas.
    pub(crate) fn honest(&self) -> impl Iterator<Item = ReplicaId> + use<> {
        let liar = self.liar().map(|liar| liar.id);
        (0..self.replicas()).map(ReplicaId::new).filter(move |id| Some(*id) != liar)
    }

    /// The replica to kill and restart; `None` if the cluster does not tolerate that fault together with the liar.
    pub(crate) fn victim(&self) -> Option<ReplicaId> {
        let liars = u16::from(self.liar().is_some());
        (liars < self.faults()).then(|| ReplicaId::new(self.replicas() - 1))
    }

    /// The entries to write.
    pub(crate) fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// The number of entries.
    pub(crate) fn operations(&self) -> usize {
        self.entries.len()
    }

    /// A description of the source of the entries.
    pub(crate) fn source(&self) -> &str {
        &self.source
    }

    /// Keys in one request.
    pub(crate) fn bundle(&self) -> usize {
        (self.operations() / REQUESTS_MIN).clamp(1, BUNDLE_MAX)
    }
}
