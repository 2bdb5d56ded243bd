//! Which peers can talk to each other, and what is refused.
#![allow(clippy::unwrap_used)]

use super::*;
use socket2::SockRef;

async fn listener() -> (Listener, Identity) {
    let identity = Identity::new().unwrap();
    (Listener::bind("127.0.0.1:0", &identity).await.unwrap(), identity)
}

#[tokio::test]
async fn both_sides_know_the_key_of_the_other() {
    let (listener, there) = listener().await;
    let (address, here) = (listener.address().unwrap(), Identity::new().unwrap());
    let open = async { listener.accept().await.unwrap().open().await.unwrap() };
    let (dialled, (mut theirs, seen)) = tokio::join!(dial(address, &here, Some(there.key())), open);
    let (mut ours, found) = dialled.unwrap();
    assert_eq!((found, seen), (there.key(), here.key()));
    ours.sender.send(&"hello").await.unwrap();
    assert_eq!(theirs.receiver.receive::<String>().await.unwrap().as_deref(), Some("hello"));
    drop(ours);
    assert!(theirs.receiver.receive::<String>().await.is_ok_and(|message| message.is_none()));
}

#[tokio::test]
async fn both_sides_notice_when_the_machine_of_the_other_is_gone() {
    let (listener, _) = listener().await;
    let (address, here) = (listener.address().unwrap(), Identity::new().unwrap());
    let open = async { listener.accept().await.unwrap().open().await.unwrap() };
    let (dialled, (theirs, _)) = tokio::join!(dial(address, &here, None), open);
    for Channel { sender, receiver } in [dialled.unwrap().0, theirs] {
        let stream = receiver.0.unsplit(sender.0);
        let socket = SockRef::from(stream.get_ref().0);
        assert!(socket.keepalive().unwrap());
        #[cfg(target_os = "linux")]
        assert_eq!(socket.tcp_user_timeout().unwrap(), Some(SILENCE_MAX));
    }
}

#[tokio::test]
async fn a_listener_with_another_key_is_refused_by_name() {
    let (listener, there) = listener().await;
    let (address, here) = (listener.address().unwrap(), Identity::new().unwrap());
    let open = async { listener.accept().await.unwrap().open().await.err() };
    let (dialled, _) = tokio::join!(dial(address, &here, Some(here.key())), open);
    let Some(ChannelError::OtherKey { expected, found }) = dialled.err() else { panic!("it has another key") };
    assert_eq!((expected, found), (here.key(), there.key()));
}

#[tokio::test]
async fn whoever_speaks_another_language_is_a_stranger() {
    let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (address, here) = (socket.local_addr().unwrap(), Identity::new().unwrap());
    let answer = async { socket.accept().await.unwrap().0.write_all(&[b'x'; 200]).await.unwrap() };
    let (dialled, ()) = tokio::join!(dial(address, &here, None), answer);
    assert!(matches!(dialled.err(), Some(ChannelError::Stranger)));
}

#[tokio::test]
async fn a_message_that_is_too_long_is_neither_sent_nor_read() {
    let (listener, _) = listener().await;
    let (address, here) = (listener.address().unwrap(), Identity::new().unwrap());
    let open = async { listener.accept().await.unwrap().open().await.unwrap() };
    let (dialled, (mut theirs, _)) = tokio::join!(dial(address, &here, None), open);
    let (mut ours, _) = dialled.unwrap();
    let sent = ours.sender.send(&"x".repeat(MESSAGE_BYTES_MAX)).await;
    assert!(matches!(sent, Err(ChannelError::TooLong(_))));
    ours.sender.0.write_all(&u32::MAX.to_be_bytes()).await.unwrap();
    ours.sender.0.flush().await.unwrap();
    assert!(matches!(theirs.receiver.receive::<String>().await, Err(ChannelError::TooLong(_))));
}

#[test]
fn a_key_has_one_spelling() {
    let key = Identity::new().unwrap().key();
    assert_eq!(key.to_string().parse(), Ok(key));
    assert_eq!("00".parse::<PeerKey>(), Err(NoKey));
    assert_eq!(
        key.to_string().to_uppercase().replace(|c: char| c.is_ascii_digit(), "A").parse::<PeerKey>(),
        Err(NoKey)
    );
}
