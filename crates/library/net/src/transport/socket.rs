//! The options of all sockets.
//!
//! If a network cable is unplugged, no packet says so. By default the system retransmits for a quarter of an hour, ever
//! more rarely, so a connection stays dead long after the network has recovered, although a new one would work at once.

use socket2::{SockRef, TcpKeepalive};
use std::io;
use std::os::fd::AsFd;
use std::time::Duration;
use tokio::net::TcpStream;

/// The range that Linux accepts for the interval between probes, in whole seconds (tcp(7)).
const PROBES_APART: std::ops::RangeInclusive<u64> = 1..=32_767;

/// Sends small writes at once, and gives up on a peer whose machine has acknowledged nothing for `silence_max`.
///
/// Linux uses the same number for two other purposes, which determine how long it must be and when probes begin:
///
/// - A machine that answers while its process reads nothing, because it is paused or its disk is slow, is given up
///   after the same time. So `silence_max` must be as long as a peer may pause, which is how long a write may be
///   blocked.
/// - On an idle connection, the number of lost probes no longer matters: the first probe that is due after
///   `silence_max` ends the connection if an earlier one was not answered. With a probe at each third of that time, two
///   must be lost.
///
/// See `TCP_USER_TIMEOUT` in tcp(7), and `tcp_probe_timer` and `tcp_keepalive_timer` in Linux's net/ipv4/tcp_timer.c.
pub fn prepare(socket: &TcpStream, silence_max: Duration) -> io::Result<()> {
    socket.set_nodelay(true)?;
    let socket = SockRef::from(socket);
    let apart = (silence_max.as_secs() / 3).clamp(*PROBES_APART.start(), *PROBES_APART.end());
    let apart = Duration::from_secs(apart);
    socket.set_tcp_keepalive(&TcpKeepalive::new().with_time(apart).with_interval(apart))?;
    #[cfg(target_os = "linux")]
    socket.set_tcp_user_timeout(Some(silence_max.min(USER_TIMEOUT_MAX)))?;
    Ok(())
}

/// The system counts milliseconds in a signed integer and refuses negative numbers.
#[cfg(target_os = "linux")]
const USER_TIMEOUT_MAX: Duration = Duration::from_millis(i32::MAX as u64);

/// Lets the current runtime watch a socket that another one has accepted. After an error it works as before.
pub fn adopt(socket: &mut TcpStream) -> io::Result<()> {
    *socket = TcpStream::from_std(socket.as_fd().try_clone_to_owned()?.into())?;
    Ok(())
}

#[cfg(test)]
mod tests;
