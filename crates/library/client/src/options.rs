//! The options of one client.

use std::time::Duration;
use synod_client_logic::Timeouts;
use synod_net::transport::Limits;

/// The options of one client.
#[derive(Clone, Debug)]
pub struct ClientOptions {
    /// How long the client waits for answers, and when it asks again.
    pub patience: Timeouts,
    /// How long connecting waits for a strong quorum of replicas; then the client goes on with those that are
    /// connected.
    pub connect_timeout: Duration,
    /// How long connecting waits for the remaining replicas once a strong quorum is connected.
    pub connect_grace: Duration,
    /// How long to wait for the status of one replica.
    pub status_timeout: Duration,
    /// The limits of its connections.
    pub limits: Limits,
    /// Whether the client notes in its folder which replicas have answered wrongly, and so still knows them after a
    /// restart in the same epoch. Gateways do.
    pub remembers_wrong_answers: bool,
}

impl Default for ClientOptions {
    fn default() -> Self {
        Self {
            patience: Timeouts::default(),
            connect_timeout: Duration::from_secs(5),
            connect_grace: Duration::from_millis(100),
            status_timeout: Duration::from_secs(2),
            limits: Limits::default(),
            remembers_wrong_answers: false,
        }
    }
}
