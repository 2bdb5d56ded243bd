//! The service that a simulated cluster replicates. It is a value, so that clusters are compiled once for all services.

mod alone;

pub use alone::Alone;

use crate::store::Store;
use bytes::Bytes;
use std::fmt;
use std::sync::Arc;
use synod_sim::{Agent, Model, Options};
use synod_state::StateMachine;
use synod_testkit::chooser::Chooser;

/// A service under test: how a replica makes it, what its clients ask, and which results are right.
pub trait ServiceUnderTest: Send + Sync + 'static {
    /// A new instance. Each replica has its own, and gets another one whenever it starts.
    fn machine(&self) -> Box<dyn StateMachine>;

    /// What the service has to do. By default this is the service itself, [`Alone`] on one machine, which shows whether
    /// replication changes anything. Another, simpler implementation also shows what is wrong with the service.
    fn model(&self) -> Box<dyn Model> {
        Box::new(Alone::new(self.machine()))
    }

    /// The operation of a client with this number, counted from 0. It must depend on the arguments only.
    fn operation(&self, client: usize, number: u64, choose: &mut dyn Chooser) -> Bytes;

    /// Honest clients that go by what they are answered, such as watches.
    fn agents(&self) -> Vec<Box<dyn Agent>> {
        Vec::new()
    }

    /// Operations that a corrupted replica would like to have executed. It signs them with the keys of the agents that
    /// run on its machine.
    fn harmful_operations(&self) -> Vec<Bytes> {
        Vec::new()
    }

    /// An operation as text, for people who read a run.
    fn describe(&self, operation: &Bytes) -> String {
        format!("{operation:?}")
    }
}

/// A service that a setup, and the text of a run, can name.
#[derive(Clone, Copy)]
pub struct NamedService {
    /// The name that is typed and printed.
    pub name: &'static str,
    /// Makes it for a run with these options.
    pub make: fn(&Options) -> Arc<dyn ServiceUnderTest>,
}

impl NamedService {
    /// What clusters serve by default: the key-value store.
    pub const DEFAULT: Self = Self { name: "kv", make: |_| Store::service() };
}

impl PartialEq for NamedService {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

impl Eq for NamedService {}

impl fmt::Debug for NamedService {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

impl fmt::Display for NamedService {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name)
    }
}
