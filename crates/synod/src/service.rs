//! The trait of a replicated service, and what every service gets from synod: encodings, errors and limits.

use crate::space::MapError;
use crate::timers::MAX_TIMERS;
use crate::versions::rules::Rule;
use crate::{Caller, Collection, Context, Space, Timer, Upgrade};
use bytes::Bytes;
use postcard::SerializerError;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::convert::Infallible;
use synod_kernel::descriptor::{BadServiceName, ServiceName};
use synod_state::MAX_SPACE_KEY_BYTES;
use synod_state::map::MAX_VALUE_BYTES;

/// A deterministic service that synod replicates.
///
/// Every replica calls [`apply`](Service::apply) for the same operations in the same order, and must get the same
/// answers and the same state. So `apply` may depend on its arguments only: no clock, no randomness, no I/O, no
/// iteration over a `HashMap`, and no state outside `space`. The simulation in `synod::testing` finds services that
/// break this rule.
///
/// Operations come from clients that may lie: check what they ask for before you change anything. A panic is no
/// catastrophe: the operation changes nothing, its client gets [`Failure::Panicked`], and the log of each replica says
/// where it was. But synod cannot interrupt `apply`, so bound the work that one operation can ask for.
///
/// ```
/// use synod::{Context, Counter, Service, Space};
///
/// struct Tally;
///
/// const TOTAL: Counter = Counter::new("total");
///
/// impl Service for Tally {
///     const NAME: &'static str = "tally/1";
///     type Operation = u64;
///     type Answer = u64;
///
///     /// Adds a number, and answers with the new total.
///     fn apply(&self, space: &mut Space<'_>, _: &Context, number: u64) -> u64 {
///         TOTAL.add(space, number)
///     }
/// }
/// ```
pub trait Service: Send + Sync + 'static {
    /// The name of the service and its version, such as `locks/1`: letters, digits and `._-/`, at most 64.
    ///
    /// The descriptor of a cluster has this name, and replicas and clients of another service are refused. Change it
    /// when old and new replicas would answer differently, or could not read each other's operations or state, and
    /// declare the [upgrade](Service::upgrade) from the old version.
    const NAME: &'static str;
    /// How many bytes the state may have: its keys, its values, and 64 for each entry. Beyond that, an operation that
    /// would add to it fails with [`Failure::StateFull`]. The default is 2 GiB, and another number needs a new
    /// [`NAME`](Service::NAME).
    const QUOTA_BYTES: u64 = crate::quota::DEFAULT_BYTES;
    /// What clients ask for. It is encoded with [postcard](https://docs.rs/postcard). An operation may have 128 levels
    /// of nesting, and 1,024 items that take no bytes, such as those of a `Vec<()>`.
    type Operation: Serialize + DeserializeOwned;
    /// What they are told.
    type Answer: Serialize + DeserializeOwned;

    /// Executes one operation.
    fn apply(&self, space: &mut Space<'_>, context: &Context, operation: Self::Operation) -> Self::Answer;

    /// All collections of this version, as in `vec![NAMES.listed(), CHANGES.listed()]`. By default none is listed.
    ///
    /// Every collection refuses an access as another type than it has stored. With this list, the mistake is found
    /// earlier: a replica does not start on such a state, an upgrade to it fails, and no two collections share a name.
    fn collections(&self) -> Vec<Collection> {
        Vec::new()
    }

    /// Whether the holder of this key may sign operations, which any client can then carry: see
    /// [`User`](crate::User). It has to be deterministic, like `apply`. By default there are no users.
    fn is_user(&self, space: &Space<'_>, key: Caller) -> bool {
        let _ = (space, key);
        Rule::IsUser.note_default();
        false
    }

    /// Whether an operation may add to the state. While the disk of a replica is full, it takes only operations that do
    /// not: say `false` for reads, and for deletions that free space. By default every operation may.
    fn may_grow(&self, operation: &Self::Operation) -> bool {
        let _ = operation;
        true
    }

    /// Is called when one of the service's [`Timers`](crate::Timers) fires. It has to be deterministic, like `apply`.
    /// If it panics or exceeds a limit, its writes are undone, and the timer does not fire again.
    ///
    /// By default it does nothing, also in a later version of a service. The trial of an [upgrade](Service::upgrade)
    /// fails if pending timers would be lost by that.
    fn on_timer(&self, space: &mut Space<'_>, timer: &Timer) {
        let _ = space;
        timer.pass_over();
    }

    /// Whether a client may follow the [`Events`](crate::Events) with this name. By default every client may that has
    /// the right to read.
    fn may_follow(&self, space: &Space<'_>, context: &Context, events: &str) -> bool {
        let _ = (space, context, events);
        Rule::MayFollow.note_default();
        true
    }

    /// The version before this one, and how its state becomes that of this version. By default there is none.
    ///
    /// This version inherits nothing from that one. Its trial fails if it lacks a `may_follow` or an `is_user` that
    /// an earlier version has, or an `on_timer` for a pending timer.
    fn upgrade(&self) -> Option<Upgrade> {
        None
    }

    /// Numbers about the state, which each replica shows among its metrics as `synod_service_gauge{name="..."}`. This
    /// is called after each batch, so it should read a few [counters](crate::Counter), and not go through a map. If it
    /// panics, it is not called again until the replica restarts. By default there are none.
    fn metrics(&self, space: &Space<'_>) -> Vec<(&'static str, f64)> {
        let _ = space;
        Vec::new()
    }

    /// The name of this implementation, if the replicas of a cluster run several implementations of the service, so
    /// that a bug in one of them is outvoted. `synod status` shows its first 64 characters.
    ///
    /// All implementations have the same [`NAME`](Service::NAME), and must compute the same answers and the same state.
    fn implementation(&self) -> &str {
        ""
    }
}

/// How a cluster whose replicas have no clocks gets timers, events and reads that refuse to write.
pub(crate) const GAIN_CLOCKS: &str = "the replicas get clocks when the cluster switches to a new version of its \
                                      service, and those of a new cluster have them";

/// Why an operation that was ordered has no answer. It changed nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[non_exhaustive]
pub enum Failure {
    /// The service panicked. The log of each replica says why.
    #[error("the service panicked; the logs of the replicas say where")]
    Panicked,
    /// The replicas could not decode the operation.
    #[error("the replicas do not understand the operation; this program has another version of the service")]
    NotUnderstood,
    /// The answer was too long.
    #[error("the answer has {bytes} bytes, but the limit is {room}; ask for less at a time")]
    AnswerTooLong {
        /// Its length.
        bytes: u64,
        /// The largest length here. It depends on the other operations that were ordered with this one.
        room: u64,
    },
    /// The service tried to write a key that is too long.
    #[error("it would write a key of {bytes} bytes, and {MAX_SPACE_KEY_BYTES} are possible")]
    KeyTooLong {
        /// Its length.
        bytes: u64,
    },
    /// The service tried to write a value that is too long.
    #[error("it would write a value of {bytes} bytes, and {MAX_VALUE_BYTES} are possible")]
    ValueTooLong {
        /// Its length.
        bytes: u64,
    },
    /// The client lacks the right. Every operation needs the right to read everything, and an operation that writes
    /// also needs the right to write everything.
    #[error("this client is not permitted to do that; an administrator of the cluster can give it the right")]
    NotPermitted,
    /// The operation was sent with [`Client::read`](crate::Client::read), and tried to write.
    #[error("the operation was to be a read, but it writes; send it with `call`")]
    NotReadOnly,
    /// The service tried to set more timers than are possible.
    #[error("it would set a timer beyond the limit of {MAX_TIMERS}")]
    TooManyTimers,
    /// The service tried to set a timer in a cluster whose replicas have no clients of their own.
    #[error("it would set a timer, and the replicas of this cluster have no clocks; {GAIN_CLOCKS}")]
    NoClocks,
    /// The operation would write, and its client has used up its budget of history.
    #[error("this client has used up its budget of history; `synod status` shows it, and the operators can raise it")]
    BudgetSpent,
    /// The operation would make the state larger than [`Service::QUOTA_BYTES`].
    #[error("the state of the service has reached its quota; remove something, or raise the quota in a new version")]
    StateFull,
    /// The request was not signed by one of the service's [users](Service::is_user), for this cluster.
    #[error("no user of this service has signed the request for this cluster")]
    NoUser,
    /// The request of a user does not have the next counter. One with a lower counter may have been executed before.
    #[error("the next request of this user needs the counter {next}")]
    WrongCounter {
        /// The counter that the user's next request must have.
        next: u64,
    },
}

impl From<MapError> for Failure {
    fn from(error: MapError) -> Self {
        match error {
            MapError::KeyTooLong { bytes } => Self::KeyTooLong { bytes: bytes as u64 },
            MapError::ValueTooLong { bytes } => Self::ValueTooLong { bytes: bytes as u64 },
        }
    }
}

/// The name of a service, as descriptors have it. A bad name is an error of the compiler.
pub(crate) fn name<S: Service>() -> ServiceName {
    const { assert!(ServiceName::is_valid(S::NAME), "{}", BadServiceName::WHY) };
    ServiceName::new(S::NAME).expect("checked by the compiler")
}

/// What an operation comes to: an answer, or the reason why it has none.
pub(crate) type Result<S> = std::result::Result<<S as Service>::Answer, Failure>;

pub(crate) fn encode<T: Serialize>(value: &T) -> std::result::Result<Bytes, SerializerError<Infallible, Infallible>> {
    postcard::to_vec(value).map(Bytes::from)
}

/// Decodes a value that fills `bytes` exactly.
pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    postcard::from_bytes_exact(bytes).ok()
}

/// Why a value cannot be used, after the words that name the value.
pub(crate) const NOT_DECODABLE: &str = "cannot be decoded after it was encoded. The encoding, postcard, has no names \
                                        of fields, so serde's `tag`, `untagged`, `flatten` and `skip_serializing_if` \
                                        do not work with it";

/// Encodes a value, if it can be decoded again.
pub(crate) fn encode_checked<T: Serialize + DeserializeOwned>(value: &T) -> Option<Bytes> {
    encode(value).ok().filter(|bytes| decode::<T>(bytes).is_some())
}
