//! Tells all parts of a gateway that it stops, and tells the gateway when they have finished.

use std::pin::{Pin, pin};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::timeout;

/// How long calls have to finish after a stop: longer than a write of etcd can take, and shorter than the 10 s after
/// which Docker kills a process.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(9);

/// Gives the signal. To drop it gives the signal, too.
#[derive(Debug, Default)]
pub struct Stop(watch::Sender<bool>);

/// Hears the signal. Whatever works for a client holds one, and so delays the end of the gateway.
#[derive(Clone, Debug)]
pub struct Stopping(watch::Receiver<bool>);

impl Stop {
    /// Returns a new listener for the signal to stop.
    pub fn signal(&self) -> Stopping {
        Stopping(self.0.subscribe())
    }

    /// Gives the signal to stop, and waits until every [`Stopping`] is dropped, or for 9 s.
    pub async fn drain(&self) {
        self.0.send_replace(true);
        if timeout(DRAIN_TIMEOUT, self.0.closed()).await.is_err() {
            tracing::warn!("some calls have not finished within {DRAIN_TIMEOUT:?}, and their connections are closed");
        }
    }
}

impl Stopping {
    /// Waits for the signal to stop.
    pub async fn begins(&self) {
        // An error means that the sender was dropped.
        let _ = self.0.clone().wait_for(|is_stopping| *is_stopping).await;
    }

    /// Drives a connection to its end. After the signal, `close` makes it take no further requests.
    pub async fn finish<C: Future>(self, connection: C, close: fn(Pin<&mut C>)) -> C::Output {
        let mut connection = pin!(connection);
        tokio::select! {
            ended = &mut connection => return ended,
            () = self.begins() => close(connection.as_mut()),
        }
        connection.await
    }
}
