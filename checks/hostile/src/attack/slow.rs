//! Slow attacks: clients that send a byte now and then, and clients that do not read.

use super::crowd::Member;
use crate::channel::{Outcome, hello, own, shrink, tcp, tls_over};
use crate::client::new_session;
use crate::frame::{Header, REQUEST, STATUS_QUERY};
use crate::kv;
use crate::request::{Request, RequestId};
use crate::tls::Show;
use std::io;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::time::{sleep, timeout};

/// The time between two bytes.
const INTERVAL: Duration = Duration::from_secs(10);
/// Requests of a client that does not read. Each asks for the same large value.
const QUESTIONS: u64 = 60;
const VALUE: usize = 64 << 10;

/// Sends a byte now and then, until the replica closes the connection or the time is over.
async fn drip<S: AsyncRead + AsyncWrite + Unpin>(mut stream: S, bytes: &[u8], left: Duration) -> io::Result<Outcome> {
    let sending = async {
        for byte in bytes {
            stream.write_all(&[*byte]).await?;
            stream.flush().await?;
            let mut heard = [0];
            match timeout(INTERVAL, stream.read(&mut heard)).await {
                Ok(Ok(0) | Err(_)) => return Ok(Outcome::Closed),
                Ok(Ok(_)) => return Ok(Outcome::Left),
                Err(_) => {}
            }
        }
        Ok(Outcome::Left)
    };
    match timeout(left, sending).await {
        Ok(Err(_)) => Ok(Outcome::Closed),
        Ok(outcome) => outcome,
        Err(_) => Ok(Outcome::Left),
    }
}

pub(super) async fn handshake(member: Member) -> io::Result<Outcome> {
    let stream = tcp(&member.folder.descriptor.replica[member.replica()].address).await?;
    drip(stream, &hello(&member.folder, member.replica())?, member.left).await
}

pub(super) async fn frame(member: Member) -> io::Result<Outcome> {
    let stream = own(&member.folder, member.replica()).await?;
    drip(stream, &Header::new(member.folder.domain, REQUEST).frame(&[0; 512]), member.left).await
}

pub(super) async fn reader(member: Member) -> io::Result<Outcome> {
    let folder = &member.folder;
    let replica = member.replica();
    let stream = tcp(&folder.descriptor.replica[replica].address).await?;
    shrink(&stream)?;
    let mut stream = tls_over(stream, folder, replica, Show::Key(folder.transport)).await?;
    let session = new_session();
    let request = |id, operation: Vec<u8>| Request::sign(folder, RequestId { session, id }, &[operation]).frame(folder);
    let query = Header::new(folder.domain, STATUS_QUERY).frame(b"");
    let asking = async {
        stream.write_all(&request(1, kv::put(b"hostile/large", &[7; VALUE]))).await?;
        for id in 2..QUESTIONS {
            stream.write_all(&request(id, kv::get(b"hostile/large"))).await?;
            stream.write_all(&query.repeat(10)).await?;
        }
        stream.flush().await
    };
    // The replica closes the connection, or we go on without reading until the end.
    let closed = timeout(member.left, asking).await;
    if matches!(closed, Ok(Err(_))) {
        return Ok(Outcome::Closed);
    }
    sleep(member.left / 4).await;
    Ok(Outcome::Left)
}
