//! Resolves a name, and connects to the first of its addresses that answers.
//!
//! A name may have several addresses, and some of them may not work: a machine may have addresses in both families
//! while the network carries only one, or it has moved and an old address is still registered. Connecting to such an
//! address only times out, so the next one is tried meanwhile, as in Happy Eyeballs. [RFC 8305 §4 and §5]

use std::future::Future;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;
use tokio::net::{TcpSocket, TcpStream, lookup_host};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

/// Addresses of one name that are tried, at most.
const ADDRESSES_MAX: usize = 16;
/// The time from one attempt to the next, unless the first one fails earlier. [RFC 8305 §8]
const ATTEMPTS_APART: Duration = Duration::from_millis(250);
/// How long a name lookup may take. The system asks up to three servers twice and waits 5 s each time, so if the first
/// server is down, an answer takes longer than any connection attempt. (resolv.conf(5))
const LOOK_UP_MAX: Duration = Duration::from_secs(30);

/// The addresses of one name that have not been tried yet.
#[derive(Debug)]
pub struct Addresses {
    /// In the order in which they are tried.
    left: Vec<SocketAddr>,
    /// The local address to connect from.
    source: Option<IpAddr>,
}

impl Addresses {
    /// Resolves `host:port`. If there is a local address `source` to connect from, addresses of the other family are
    /// left out, because they cannot be reached from it.
    ///
    /// # Errors
    /// If the name has no address that can be reached.
    pub(crate) async fn of(name: &str, source: Option<IpAddr>) -> io::Result<Self> {
        let found = timeout(LOOK_UP_MAX, lookup_host(name)).await.map_err(|_| {
            io::Error::new(ErrorKind::TimedOut, "its name cannot be resolved: the name servers do not answer")
        })??;
        let Some(source) = source else { return Ok(Self::among(found)) };
        let addresses = Self::among(found.filter(|target| target.is_ipv4() == source.is_ipv4()));
        if addresses.left.is_empty() {
            let unreachable = format!("it has no address that could be reached from {source}");
            return Err(io::Error::new(ErrorKind::AddrNotAvailable, unreachable));
        }
        Ok(Self { source: Some(source), ..addresses })
    }

    /// Uses these addresses, and lets the system choose the local address.
    pub fn among(found: impl Iterator<Item = SocketAddr>) -> Self {
        Self { left: alternate(found), source: None }
    }

    /// Connects to the address that answers first, and gives up on each after `connect_timeout`. This address and those
    /// that failed are not tried again, so if the wrong machine has answered, the next call tries another address.
    ///
    /// # Errors
    /// If no address is left that answers. The message has the reason for each address, or a single one if they are all
    /// the same.
    pub async fn connect(&mut self, connect_timeout: Duration) -> io::Result<TcpStream> {
        let source = self.source;
        let attempt = move |target| async move {
            let silent = || io::Error::new(ErrorKind::TimedOut, "it does not answer");
            timeout(connect_timeout, connect_from(source, target)).await.map_err(|_| silent())?
        };
        race(&mut self.left, ATTEMPTS_APART, attempt).await
    }
}

async fn connect_from(source: Option<IpAddr>, target: SocketAddr) -> io::Result<TcpStream> {
    let Some(source) = source else { return TcpStream::connect(target).await };
    let socket = if target.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    let unbound = |error: io::Error| io::Error::new(error.kind(), format!("`outgoing` is {source}: {error}"));
    socket.bind(SocketAddr::new(source, 0)).map_err(unbound)?;
    socket.connect(target).await
}

/// Alternates the address families, beginning with the one that the system puts first. [RFC 8305 §4]
fn alternate(found: impl Iterator<Item = SocketAddr>) -> Vec<SocketAddr> {
    let mut found = found.peekable();
    let first_family = found.peek().map(SocketAddr::is_ipv4);
    let (first, second): (Vec<_>, Vec<_>) = found.partition(|address| Some(address.is_ipv4()) == first_family);
    let mut first = first.into_iter();
    let mut second = second.into_iter();
    let mut order = Vec::new();
    while let Some(next) = first.next().or_else(|| second.next()) {
        for address in std::iter::once(next).chain(second.next()) {
            if !order.contains(&address) && order.len() < ADDRESSES_MAX {
                order.push(address);
            }
        }
    }
    order
}

/// Tries the targets one after the other until one succeeds. Each attempt starts `apart` after the one before, or as
/// soon as one has failed. Removes the targets that have succeeded or failed from `targets`, and drops the other
/// attempts.
async fn race<T, A>(targets: &mut Vec<SocketAddr>, apart: Duration, attempt: impl Fn(SocketAddr) -> A) -> io::Result<T>
where
    T: Send + 'static,
    A: Future<Output = io::Result<T>> + Send + 'static,
{
    let mut waiting = targets.clone().into_iter();
    let mut attempts = JoinSet::new();
    let mut failures = Vec::new();
    loop {
        if let Some(target) = waiting.next() {
            let attempt = attempt(target);
            attempts.spawn(async move { (target, attempt.await) });
        }
        let (target, ended) = tokio::select! {
            Some(Ok(ended)) = attempts.join_next() => ended,
            () = sleep(apart), if waiting.len() > 0 => continue,
            else => return Err(summary(failures)),
        };
        targets.retain(|other| *other != target);
        match ended {
            Ok(connected) => return Ok(connected),
            Err(error) => failures.push((target, error)),
        }
    }
}

/// Combines the errors of all addresses into one.
fn summary(mut failures: Vec<(SocketAddr, io::Error)>) -> io::Error {
    // Sorted, so that the message is the same each time and is logged only once for each outage.
    failures.sort_by_key(|(target, _)| *target);
    let words: Vec<String> = failures.iter().map(|(_, error)| error.to_string()).collect();
    let are_alike = words.windows(2).all(|pair| pair[0] == pair[1]);
    match failures.pop() {
        None => io::Error::new(ErrorKind::AddrNotAvailable, "its name resolves to no address"),
        Some((_, error)) if are_alike => error,
        Some((last, error)) => {
            let targets = failures.iter().map(|(target, _)| *target).chain([last]);
            let each: Vec<String> = targets.zip(&words).map(|(target, why)| format!("{target}: {why}")).collect();
            io::Error::new(error.kind(), each.join("; "))
        }
    }
}

#[cfg(test)]
mod tests;
