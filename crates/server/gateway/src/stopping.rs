//! Tells all parts of a gateway that it stops, and tells the gateway when they have finished.

use tokio::sync::watch;
use tonic::Status;

/// Gives the signal. To drop it gives the signal, too.
#[derive(Debug, Default)]
pub(crate) struct Stop(watch::Sender<bool>);

/// Hears the signal. Whatever works for a client holds one, and so delays the end of the gateway.
#[derive(Clone, Debug)]
pub(crate) struct Stopping(watch::Receiver<bool>);

impl Stop {
    pub(crate) fn signal(&self) -> Stopping {
        Stopping(self.0.subscribe())
    }

    /// Gives the signal, and waits until every [`Stopping`] is dropped.
    pub(crate) async fn drain(&self) {
        self.0.send_replace(true);
        self.0.closed().await;
    }
}

impl Stopping {
    /// Waits for the signal. Returns etcd's error for it, after which clients try another endpoint.
    pub(crate) async fn begins(&self) -> Status {
        // An error means that the sender was dropped.
        let _ = self.0.clone().wait_for(|is_stopping| *is_stopping).await;
        Status::unavailable("etcdserver: server stopped")
    }
}
