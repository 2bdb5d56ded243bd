//! Groups operations into requests, and submits them when the client session has capacity.

use bytes::Bytes;
use std::time::Duration;
use synod_client::{Client, ClientError, CompletedCall};
use synod_client_logic::{Destination, SubmitError};
use tokio::time::sleep;

/// Bytes of operations in one request, at most; a single larger operation is sent alone.
pub const REQUEST_BYTES: usize = 64 << 10;
/// How long to wait before trying again when the session has no capacity.
const PAUSE: Duration = Duration::from_millis(20);

/// Splits the items into requests of at most `at_most` items and [`REQUEST_BYTES`] bytes, keeping their order.
pub fn parted<T>(items: impl IntoIterator<Item = T>, at_most: usize, bytes_of: impl Fn(&T) -> usize) -> Vec<Vec<T>> {
    let mut requests: Vec<Vec<T>> = Vec::new();
    let mut bytes = 0;
    for item in items {
        let own = bytes_of(&item);
        bytes += own;
        match requests.last_mut().filter(|last| last.len() < at_most && bytes <= REQUEST_BYTES) {
            Some(last) => last.push(item),
            None => {
                bytes = own;
                requests.push(vec![item]);
            }
        }
    }
    requests
}

/// Submits operations as one request, as soon as the session has capacity for it.
///
/// # Errors
/// If the client has ended, or if the operations are not a valid request.
pub async fn submit(
    client: &Client,
    operations: &[Bytes],
    destination: Destination,
) -> Result<CompletedCall, ClientError> {
    loop {
        match client.submit(operations.to_vec(), destination).await {
            Err(ClientError::Submit(SubmitError::Busy { .. })) => sleep(PAUSE).await,
            completed => return completed,
        }
    }
}

#[cfg(test)]
mod tests;
