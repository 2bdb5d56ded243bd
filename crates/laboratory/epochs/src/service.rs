//! What a cluster serves. To clients and checkers, each service is a few counters that can be written and read.

pub(crate) mod counters;
pub(crate) mod encryption;
pub(crate) mod store;

use bytes::Bytes;
use counters::{ADD, Counters, GET};
use synod_kernel::descriptor::{Cluster, ServiceName};
use synod_kernel::{ClientId, Seq};
use synod_state::map::Snapshot;
use synod_state::{Context, Space, StateMachine};

/// How many counters there are.
pub(crate) const COUNTERS: u8 = 6;

pub(crate) type Machine = Box<dyn StateMachine>;

/// A service with all its versions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Service {
    /// Somebody's own service.
    Counters,
    /// synod's stores.
    Store,
}

impl Service {
    /// What a descriptor calls a version.
    pub(crate) fn name(self, version: u64) -> Option<ServiceName> {
        match self {
            Self::Counters => counters::name(version),
            Self::Store => store::name(version),
        }
    }

    /// Whether a version has etcd's data model, and so has leases.
    pub(crate) fn is_etcd(self, version: u64) -> bool {
        self == Self::Store && version >= store::FIRST_ETCD
    }

    /// Whether a version knows declarations of encrypted prefixes.
    pub(crate) fn has_declarations(self, version: u64) -> bool {
        self == Self::Store && version >= store::NEWEST_ETCD
    }

    pub(crate) fn machine(self, cluster: &Cluster) -> Machine {
        match self {
            Self::Counters => Box::new(Counters::of(cluster)),
            Self::Store => store::machine(cluster),
        }
    }

    /// An operation that changes a counter. A store sets it to this number, and the other service adds 1.
    pub(crate) fn write(self, counter: u8, number: u64) -> Bytes {
        match self {
            Self::Counters => vec![ADD, counter].into(),
            Self::Store => store::write(counter, number),
        }
    }

    pub(crate) fn read(self, counter: u8) -> Bytes {
        match self {
            Self::Counters => vec![GET, counter].into(),
            Self::Store => store::read(counter),
        }
    }

    /// The number that the result of a read shows. None if the read was refused.
    pub(crate) fn shown(self, result: &Bytes) -> Option<u64> {
        match self {
            Self::Counters => result[..].try_into().ok().map(u64::from_be_bytes),
            Self::Store => store::shown(result),
        }
    }

    /// The result of a read that shows this number, as a liar makes it up.
    pub(crate) fn showing(self, counter: u8, number: u64) -> Bytes {
        match self {
            Self::Counters => counters::shown(number),
            Self::Store => store::showing(counter, number),
        }
    }

    /// The counters in a state, as the version of this cluster reads them.
    pub(crate) fn all(self, cluster: &Cluster, state: &Snapshot) -> Option<Vec<u64>> {
        let machine = self.machine(cluster);
        let mut map = state.to_map();
        let context = Context { client: ClientId::new([0; 32]), seq: Seq::default(), index: 0, room: 1 << 16 };
        let read = |counter| self.shown(&machine.apply(&mut Space::new(&mut map), &context, &self.read(counter)));
        (0..COUNTERS).map(read).collect()
    }
}
