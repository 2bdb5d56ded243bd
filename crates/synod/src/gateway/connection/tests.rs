//! No caller holds a connection for ever.
#![allow(clippy::unwrap_used)]

use super::*;
use tokio::io::AsyncWriteExt;

#[tokio::test(start_paused = true)]
async fn a_caller_that_does_not_read_loses_its_connection() {
    let (socket, _caller) = tokio::io::duplex(10);
    let written = Impatient { socket: Box::new(socket), stalled: None }.write_all(&[0; 11]).await;
    assert_eq!(written.unwrap_err().kind(), io::ErrorKind::TimedOut);
}
