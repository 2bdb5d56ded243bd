//! The limits of time of a client.

use std::time::Duration;

/// How long a call goes on asking, unless its client was given another limit.
const DEADLINE: Duration = Duration::from_secs(60);
/// Longer limits count as a year, because the client adds them to the present time, which could overflow.
const LONGEST: Duration = Duration::from_hours(365 * 24);

/// The options of a client. Begin with the default, and change its fields.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ClientOptions {
    /// How long the client waits for answers, and when it asks again.
    pub patience: Timeouts,
    /// How long connecting waits for enough replicas. The client then goes on with those that are connected.
    pub connect_timeout: Duration,
    /// Whether the client notes in its folder which replicas have answered wrongly, so that
    /// [`Client::wrong_answers`](crate::Client::wrong_answers) still names them after a restart in the same epoch.
    pub remembers_wrong_answers: bool,
}

/// How long a client waits before it acts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Timeouts {
    /// Until a request is sent a second time, to all replicas. This doubles each time the request is sent.
    pub widen: Duration,
    /// Until the outcome of a call is reported as unknown.
    pub deadline: Duration,
}

impl Default for ClientOptions {
    fn default() -> Self {
        let usual = synod_client::ClientOptions::default();
        let patience = Timeouts { widen: usual.patience.widen, deadline: DEADLINE };
        Self { patience, connect_timeout: usual.connect_timeout, remembers_wrong_answers: false }
    }
}

impl ClientOptions {
    /// All options of the client underneath.
    pub(crate) fn complete(&self) -> synod_client::ClientOptions {
        let mut options = synod_client::ClientOptions { connect_timeout: self.connect_timeout, ..Default::default() };
        options.remembers_wrong_answers = self.remembers_wrong_answers;
        options.patience.widen = self.patience.widen.min(LONGEST);
        options.patience.deadline = self.patience.deadline.min(LONGEST);
        options
    }
}
