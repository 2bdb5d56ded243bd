//! The configuration of a replica: its identity, its mode of PBFT, and how one view follows another.

use super::normal::bytes::ByteBounds;
use super::view_change::monitor::Terms;
use super::view_change::succession::{Spontaneous, Succession};
use crate::config;
use alloc::sync::Arc;
use core::ops::Deref;
use core::time::Duration;
use synod_kernel::descriptor::Parameters;
use synod_kernel::{Batch, ClientId, Digest, Protocol, Scope, Signer};

/// A primary puts a round off for this long at most, and for at most this part of the view timeout.
const ROUND_DELAY_MAX: Duration = Duration::from_millis(50);
const ROUND_DELAY_PARTS: u32 = 32;

/// Everything about a replica that does not change while it runs.
#[derive(Clone)]
pub struct Config {
    common: config::Config,
    succession: &'static dyn Succession,
    protocol: Protocol,
    byte_bounds: Option<ByteBounds>,
    repairs: bool,
    replica_clients: Arc<[ClientId]>,
}

impl Config {
    /// The replica whose voting key this is.
    ///
    /// # Panics
    /// If the key is not a member's voting key: handing over another is our own mistake.
    pub fn of(scope: Scope, parameters: Parameters, signer: Arc<dyn Signer>) -> Self {
        let common = config::Config::of(scope, parameters, signer);
        Self {
            common,
            succession: &Spontaneous,
            protocol: Protocol::Pbft,
            byte_bounds: None,
            repairs: true,
            replica_clients: Arc::default(),
        }
    }

    /// These clients belong to replicas, so their requests count against allowances.
    #[must_use]
    pub fn with_replica_clients(self, clients: impl IntoIterator<Item = ClientId>) -> Self {
        Self { replica_clients: clients.into_iter().collect(), ..self }
    }

    pub(crate) fn replica_clients(&self) -> &[ClientId] {
        &self.replica_clients
    }

    /// Keeps so many bytes of what was decided lately, in place of [`HISTORY_BYTES`](super::HISTORY_BYTES).
    #[must_use]
    pub fn with_history(self, history_bytes: usize) -> Self {
        Self { common: self.common.with_history(history_bytes), ..self }
    }

    /// Keeps caches of these sizes.
    #[must_use]
    pub fn with_caches(self, caches: config::Caches) -> Self {
        Self { common: self.common.with_caches(caches), ..self }
    }

    /// Runs the mode of PBFT that has this name.
    #[must_use]
    pub fn in_mode(self, protocol: Protocol) -> Self {
        Self { protocol, ..self }
    }

    /// Bounds the window in bytes, if bounds are given. All replicas of a cluster need the same bounds.
    #[must_use]
    pub fn within(self, byte_bounds: Option<ByteBounds>) -> Self {
        Self { byte_bounds, ..self }
    }

    /// For a model checker, in whose world nothing is lost and nothing takes time. A replica does not ask voters for a
    /// proposal there: a correct primary has sent the proposal, and a faulty primary can send it at any moment.
    #[must_use]
    pub fn without_repair(self) -> Self {
        Self { repairs: false, ..self }
    }

    pub(crate) fn repairs(&self) -> bool {
        self.repairs
    }

    pub(crate) fn byte_bounds(&self) -> Option<ByteBounds> {
        self.byte_bounds
    }

    /// Whether the primary may not offer the batch with this digest. It may offer the null request only where the
    /// window is bounded in bytes, because it then has to fill checkpoint intervals.
    pub(crate) fn refuses_offer_of(&self, digest: Digest) -> bool {
        self.byte_bounds.is_none() && digest == Batch::null().digest()
    }

    /// Whether replicas answer before they vote.
    pub(crate) fn speculates(&self) -> bool {
        self.protocol.speculates()
    }

    /// Whether votes go through the primary.
    pub(crate) fn collects(&self) -> bool {
        self.protocol == Protocol::LinearPbft
    }

    /// The longest time from an offer to its round.
    pub(crate) fn round_delay(&self) -> Duration {
        ROUND_DELAY_MAX.min(self.view_timeout(0) / ROUND_DELAY_PARTS)
    }

    /// What the monitor of the primary has to know about the cluster.
    pub(crate) fn monitor_terms(&self) -> Terms {
        // Two messages prepare the batch that is ahead of a request, and three commit the request's own batch. A
        // collector relays the votes, which takes longer.
        let messages = if self.collects() { 6 } else { 5 };
        let round_delay = if self.speculates() { self.round_delay() } else { Duration::ZERO };
        let members = self.membership();
        Terms {
            view_timeout: self.view_timeout(0),
            messages,
            round_delay,
            replicas: members.size(),
            weak_quorum: members.weak(),
        }
    }

    /// Replaces PBFT's rules by which one view follows another.
    #[must_use]
    pub(crate) fn with_succession(self, succession: &'static dyn Succession) -> Self {
        Self { succession, ..self }
    }

    pub(crate) fn succession(&self) -> &'static dyn Succession {
        self.succession
    }
}

impl Deref for Config {
    type Target = config::Config;

    fn deref(&self) -> &config::Config {
        &self.common
    }
}

impl core::fmt::Debug for Config {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        self.common.fmt(f)
    }
}

impl core::hash::Hash for Config {
    fn hash<H: core::hash::Hasher>(&self, state: &mut H) {
        self.common.hash(state);
    }
}
