//! Finds free ports on this machine for development clusters.
//!
//! A port that is free now may not be free when its replica starts, or starts again: meanwhile another test may have
//! found it, too. So ports are handed out in blocks, and a block is reserved by a UDP socket on its first port. That
//! does not hinder the replicas, which use TCP. Other processes see the reservation, and it ends with its process.
//! The checks in Python and the tests of the Go client reserve the same blocks in the same way.

use std::collections::VecDeque;
use std::hash::{BuildHasher, RandomState};
use std::net::{Ipv4Addr, TcpListener, UdpSocket};
use std::ops::Range;
use std::sync::{Mutex, PoisonError};

/// The range in which free ports are sought. It is below the ports that systems use for outgoing connections, and below
/// those of the archived clusters.
pub const PORTS: Range<u16> = 20_000..27_200;
/// How many ports a block has.
const BLOCK: u16 = 16;
/// How many blocks a process keeps reserved. Beyond that it gives up the oldest.
const RESERVED_MAX: usize = 64;
/// How many first ports are tried before giving up.
const ATTEMPTS: usize = 64;

static RESERVED: Mutex<VecDeque<UdpSocket>> = Mutex::new(VecDeque::new());

/// The first of `count` ports in a row on which one can listen at 127.0.0.1; `None` if there are none.
///
/// The ports are reserved against other callers. Only if no reservation succeeds are they merely free now.
pub fn free(count: u16) -> Option<u16> {
    let is_free = |ports: &Range<u16>| ports.clone().all(|port| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok());
    // The reservation comes first, because to try a port may keep its owner from listening on it.
    let reserved = candidates(count).find_map(|ports| {
        let sockets = reserve(&ports)?;
        is_free(&ports).then(|| keep(sockets))?;
        Some(ports)
    });
    reserved.or_else(|| candidates(count).find(is_free)).map(|ports| ports.start)
}

/// Random ranges of `count` ports, each of which begins with a block.
fn candidates(count: u16) -> impl Iterator<Item = Range<u16>> {
    let blocks = u64::from((PORTS.end - PORTS.start) / BLOCK);
    let range = move |attempt| {
        let first = PORTS.start + BLOCK * u16::try_from(RandomState::new().hash_one(attempt) % blocks).ok()?;
        first.checked_add(count).filter(|end| *end <= PORTS.end).map(|end| first..end)
    };
    (0..ATTEMPTS).filter_map(range)
}

/// Reserves the blocks of these ports until the result is dropped; `None` if a block is reserved already.
fn reserve(ports: &Range<u16>) -> Option<Vec<UdpSocket>> {
    ports.clone().step_by(BLOCK.into()).map(|first| UdpSocket::bind((Ipv4Addr::LOCALHOST, first)).ok()).collect()
}

fn keep(sockets: Vec<UdpSocket>) {
    let mut reserved = RESERVED.lock().unwrap_or_else(PoisonError::into_inner);
    reserved.extend(sockets);
    let excess = reserved.len().saturating_sub(RESERVED_MAX);
    reserved.drain(..excess);
}

#[cfg(test)]
mod tests;
