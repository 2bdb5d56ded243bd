//! The local address, the order of attempts, and that an address that does not work does not delay the others.
#![allow(clippy::unwrap_used)]

use super::*;
use std::future::pending;
use tokio::net::TcpListener;

/// Longer than any of these tests takes.
const LONG: Duration = Duration::from_secs(600);

fn addresses<const N: usize>(texts: [&str; N]) -> Vec<SocketAddr> {
    texts.map(|text| text.parse().unwrap()).into()
}

async fn connect(name: &str, source: Option<IpAddr>) -> io::Result<TcpStream> {
    Addresses::of(name, source).await?.connect(LONG).await
}

#[tokio::test]
async fn the_other_side_sees_the_address_that_was_asked_for() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    for source in [None, Some(IpAddr::from([127, 0, 0, 1]))] {
        let socket = connect(&address, source).await.unwrap();
        let (_, from) = listener.accept().await.unwrap();
        assert_eq!(from, socket.local_addr().unwrap());
        assert_eq!(from.ip(), IpAddr::from([127, 0, 0, 1]));
    }
}

/// Only on Linux do all addresses in 127.0.0.0/8 belong to this machine.
#[cfg(target_os = "linux")]
#[tokio::test]
async fn an_address_that_the_system_would_not_choose_is_chosen() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let source = IpAddr::from([127, 0, 0, 9]);
    let _socket = connect(&address, Some(source)).await.unwrap();
    assert_eq!(listener.accept().await.unwrap().1.ip(), source);
}

#[tokio::test]
async fn the_other_family_cannot_be_reached() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let error = connect(&address, Some("::1".parse().unwrap())).await.unwrap_err();
    assert_eq!(error.kind(), io::ErrorKind::AddrNotAvailable);
}

#[test]
fn families_take_turns_and_the_system_says_which_begins() {
    let found = addresses(["[::1]:1", "[::2]:1", "[::2]:1", "[::3]:1", "1.1.1.1:1"]);
    assert_eq!(alternate(found.into_iter()), addresses(["[::1]:1", "1.1.1.1:1", "[::2]:1", "[::3]:1"]));
    let found = addresses(["1.1.1.1:1", "[::1]:1", "[::2]:1", "[::3]:1"]);
    assert_eq!(alternate(found.into_iter()), addresses(["1.1.1.1:1", "[::1]:1", "[::2]:1", "[::3]:1"]));
    let many = (1..100).map(|port| SocketAddr::from(([1, 1, 1, 1], port)));
    assert_eq!(alternate(many).len(), ADDRESSES_MAX);
}

#[tokio::test]
async fn an_address_that_says_nothing_does_not_hold_up_the_next() {
    let mut targets = addresses(["1.1.1.1:1", "1.1.1.1:2", "1.1.1.1:3"]);
    let connected = race(&mut targets, Duration::from_millis(1), |target| async move {
        if target.port() == 2 { Ok(target) } else { pending().await }
    });
    assert_eq!(connected.await.unwrap().port(), 2);
    assert_eq!(targets, addresses(["1.1.1.1:1", "1.1.1.1:3"]), "what did not answer yet may be asked again");
}

/// The pause between attempts is longer than any test, so the test would fail if the next attempt waited for it.
#[tokio::test]
async fn after_a_failure_the_next_address_is_tried_at_once() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let good = listener.local_addr().unwrap();
    let closed = TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap();
    let mut targets = vec![closed, good];
    let socket = race(&mut targets, LONG, |target| connect_from(None, target)).await.unwrap();
    assert_eq!(socket.peer_addr().unwrap(), good);
    assert_eq!(targets, []);
    let none_left = race(&mut targets, LONG, |target| connect_from(None, target)).await.unwrap_err();
    assert_eq!(none_left.kind(), ErrorKind::AddrNotAvailable);
}

#[tokio::test]
async fn why_nobody_answers_is_told_once_if_it_is_the_same_and_for_each_if_not() {
    let fail = async |words: &'static [&'static str]| {
        let mut targets = addresses(["1.1.1.1:0", "1.1.1.1:1"]);
        let attempt =
            |target: SocketAddr| async move { Err::<(), _>(io::Error::other(words[usize::from(target.port())])) };
        race(&mut targets, LONG, attempt).await.unwrap_err().to_string()
    };
    assert_eq!(fail(&["refused", "refused"]).await, "refused");
    assert_eq!(fail(&["refused", "no route"]).await, "1.1.1.1:0: refused; 1.1.1.1:1: no route");
}
