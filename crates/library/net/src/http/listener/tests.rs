//! Who can reach a socket.
#![allow(clippy::unwrap_used)]

use super::*;

#[tokio::test]
async fn only_its_owner_can_reach_a_private_socket() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("socket");
    let _listener = Listener::bind_private(&path).await.unwrap();
    assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
}

#[tokio::test]
async fn a_private_socket_replaces_neither_a_file_nor_a_socket_that_is_in_use() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("file");
    fs::write(&file, "data").unwrap();
    let socket = folder.path().join("socket");
    let _listener = Listener::bind_private(&socket).await.unwrap();
    for path in [file, socket] {
        assert!(Listener::bind_private(&path).await.is_err(), "{}", path.display());
    }
}

/// These addresses are only parsed.
#[test]
fn every_address_but_those_of_loopback_and_files_is_public() {
    let is_public = |text: &str| text.parse::<Address>().unwrap().public().is_some();
    for text in ["0.0.0.0:1", "[::]:1", "10.0.0.1:1", "192.0.2.1:1", "[2001:db8::1]:1"] {
        assert!(is_public(text), "{text}");
    }
    for text in ["127.0.0.1:1", "[::1]:1", "unix://socket"] {
        assert!(!is_public(text), "{text}");
    }
}
