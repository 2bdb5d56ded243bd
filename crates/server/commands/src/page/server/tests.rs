//! Nobody can hold all connections.
#![allow(clippy::unwrap_used)]

use super::*;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

#[tokio::test]
async fn silent_connections_make_room_for_a_browser() {
    let server = Server::bind(0, Site { page: "the page".to_owned(), source: None, runs: None }).await.unwrap();
    let (host, mut silent) = (server.router.hosts[0].clone(), Vec::new());
    tokio::spawn(server.run());
    for _ in 0..2 * CONNECTIONS_MAX {
        silent.push(TcpStream::connect(&host).await.unwrap());
    }
    let (mut browser, mut answer) = (TcpStream::connect(&host).await.unwrap(), String::new());
    browser.write_all(format!("GET / HTTP/1.1\r\nHost: {host}\r\n\r\n").as_bytes()).await.unwrap();
    timeout(ARRIVAL_MAX, browser.read_to_string(&mut answer)).await.unwrap().unwrap();
    assert!(answer.ends_with("the page"), "{answer}");
    assert_eq!(timeout(ARRIVAL_MAX / 2, silent[0].read(&mut [0])).await.unwrap().unwrap(), 0);
}
