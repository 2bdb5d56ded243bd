//! A client of a state machine.

use crate::CallError;
use crate::client::{History, Turns, result};
use crate::cluster::{ClientFolder, ClientOptions};
use bytes::Bytes;

/// A client of a [`StateMachine`](super::StateMachine). It trusts no replica: it accepts a result that f+1 of them
/// give. Clones share its connections.
#[derive(Clone, Debug)]
pub struct Client {
    client: synod_client::Client,
    turns: Turns,
    history: History,
}

impl Client {
    /// Connects with the keys in a folder, and waits until enough replicas are connected, or for as long as the options
    /// say. Missing and broken connections are retried as long as the client lives.
    ///
    /// # Panics
    /// Outside a tokio runtime with I/O and time enabled.
    pub async fn connect(folder: &ClientFolder, options: ClientOptions) -> Self {
        let client = synod_client::Client::connect_without_proofs(&folder.0, options.complete()).await;
        Self { client, turns: Turns::new(options.patience.deadline), history: History::open(&folder.0) }
    }

    /// Has an operation executed, exactly once, and returns its result.
    ///
    /// # Errors
    /// [`CallError`] says whether the operation was executed.
    pub async fn call(&self, operation: Bytes) -> Result<Bytes, CallError> {
        let before = self.history.begin()?;
        let outcome = self.turns.take(|| self.client.call(vec![operation.clone()])).await?;
        self.history.ordered(before, &outcome)?;
        result(&outcome, 0).cloned()
    }
}
