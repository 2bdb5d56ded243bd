//! The options that the system reports for a socket.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::transport::Limits;
use tokio::net::TcpListener;

async fn connected() -> (TcpStream, TcpStream) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let socket = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    (socket, listener.accept().await.unwrap().0)
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_lost_probe_and_a_pause_are_survived() {
    let (socket, _peer) = connected().await;
    let limits = Limits::default();
    prepare(&socket, limits.silence_max).unwrap();
    let socket = SockRef::from(&socket);
    let given_up = socket.tcp_user_timeout().unwrap().unwrap();
    let second_probe = socket.tcp_keepalive_time().unwrap() + socket.tcp_keepalive_interval().unwrap();
    assert!(second_probe < given_up, "a second probe after {second_probe:?}, the end after {given_up:?}");
    assert!(given_up >= limits.write_timeout, "the system's timeout is shorter than ours");
}

#[tokio::test]
async fn the_system_takes_whatever_an_operator_may_choose() {
    let (socket, _peer) = connected().await;
    for silence_max in [Duration::ZERO, Duration::from_millis(1), Duration::from_secs(3), Duration::MAX] {
        prepare(&socket, silence_max).unwrap_or_else(|error| panic!("{silence_max:?}: {error}"));
    }
}
