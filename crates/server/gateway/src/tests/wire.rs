//! HTTP as clients really use it, byte by byte.

use super::Served;
use super::cluster::soon;
use crate::server::Capacity;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{Instant, advance, pause, resume};

const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const GOAWAY: u8 = 7;
const WINDOW_UPDATE: u8 = 8;
/// A range or a put for the key "k", in gRPC's framing.
const MESSAGE: &[u8] = b"\0\0\0\0\x03\n\x01k";

fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    [&(payload.len() as u64).to_be_bytes()[5..], &[kind, flags], &stream.to_be_bytes(), payload].concat()
}

/// The headers of a call, all spelled out.
fn headers(stream: u32, authority: &str, method: &str) -> Vec<u8> {
    let path = format!("/etcdserverpb.{method}");
    let fields = [(":method", "POST"), (":scheme", "http"), (":path", &path), (":authority", authority)];
    let text = |text: &str| [&[u8::try_from(text.len()).unwrap()], text.as_bytes()].concat();
    let fields = fields.into_iter().chain([("content-type", "application/grpc")]);
    let fields = fields.flat_map(|(name, value)| [vec![0], text(name), text(value)].concat());
    frame(HEADERS, 4, stream, &fields.collect::<Vec<u8>>())
}

fn call(stream: u32, authority: &str, method: &str) -> Vec<u8> {
    [headers(stream, authority, method), frame(DATA, 1, stream, MESSAGE)].concat()
}

/// A connection with HTTP/2.
struct Frames(TcpStream);

impl Frames {
    async fn open(gateway: &Served) -> Self {
        let mut socket = TcpStream::connect(gateway.address).await.unwrap();
        socket
            .write_all(&[b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", &frame(SETTINGS, 0, 0, &[])[..]].concat())
            .await
            .unwrap();
        Self(socket)
    }

    /// Lets the gateway send a gigabyte on each stream, and waits until it has told its own windows.
    async fn with_wide_windows(mut self) -> Self {
        let window = (1_u32 << 30).to_be_bytes();
        let for_streams = frame(SETTINGS, 0, 0, &[&[0, 4][..], &window].concat());
        self.exchange(&[for_streams, frame(WINDOW_UPDATE, 0, 0, &window)].concat(), WINDOW_UPDATE, 0).await;
        self.0.write_all(&frame(SETTINGS, 1, 0, &[])).await.unwrap();
        self
    }

    /// Sends bytes, and reads until so many messages have come on the first stream.
    async fn expect_messages(&mut self, sent: &[u8], count: usize) {
        self.0.write_all(sent).await.unwrap();
        let mut data = Vec::new();
        let mut messages = 0;
        while messages < count {
            data.extend(self.exchange(&[], DATA, 1).await);
            while let Some(&[_, a, b, c, d]) = data.first_chunk()
                && let end = 5 + u32::from_be_bytes([a, b, c, d]) as usize
                && end <= data.len()
            {
                data.drain(..end);
                messages += 1;
            }
        }
    }

    /// Sends bytes, and reads until a frame of this kind comes on this stream. Returns its payload.
    async fn exchange(&mut self, sent: &[u8], kind: u8, stream: u32) -> Vec<u8> {
        self.0.write_all(sent).await.unwrap();
        loop {
            let mut head = [0; 9];
            soon(self.0.read_exact(&mut head)).await.unwrap();
            let mut payload = vec![0; u32::from_be_bytes([0, head[0], head[1], head[2]]) as usize];
            self.0.read_exact(&mut payload).await.unwrap();
            let is_ours = head[5..] == stream.to_be_bytes();
            if is_ours && head[3] == kind {
                return payload;
            }
            let is_ended = head[3] == GOAWAY || (is_ours && head[3] == RST_STREAM);
            assert!(!is_ended, "{head:?} {}", String::from_utf8_lossy(&payload));
        }
    }
}

#[tokio::test]
async fn a_call_is_answered_whatever_its_authority_is() {
    let gateway = Served::start().await;
    let mut frames = Frames::open(&gateway).await;
    let authorities = ["/run/etcd.sock", "run%2Fetcd.sock", "http://127.0.0.1:2379", "#initially=[a:1;b:2]", ""];
    for (authority, stream) in authorities.into_iter().zip((1..).step_by(2)) {
        frames.exchange(&call(stream, authority, "KV/Range"), DATA, stream).await;
    }
}

#[tokio::test]
async fn calls_that_are_cancelled_together_do_not_end_their_connection() {
    let gateway = Served::start().await;
    let streams = || (1..600).step_by(2);
    let calls = streams().flat_map(|stream| call(stream, "a", "KV/Range"));
    let cancellations = streams().flat_map(|stream| frame(RST_STREAM, 0, stream, &8_u32.to_be_bytes()));
    let sent: Vec<u8> = calls.chain(cancellations).chain(call(601, "a", "KV/Put")).collect();
    Frames::open(&gateway).await.exchange(&sent, DATA, 601).await;
}

/// A stream with so many copies of a message, each in a frame of its own, as etcd's client in Go sends them.
fn burst(method: &str, message: &[u8], count: usize) -> Vec<u8> {
    let prefixed = [&[0, 0, 0, 0, u8::try_from(message.len()).unwrap()], message].concat();
    [headers(1, "a", method), frame(DATA, 0, 1, &prefixed).repeat(count)].concat()
}

#[tokio::test]
async fn every_renewal_of_a_burst_is_answered() {
    let gateway = Served::start().await;
    let mut frames = Frames::open(&gateway).await.with_wide_windows().await;
    frames.expect_messages(&burst("Lease/LeaseKeepAlive", b"\x08\x07", 25_000), 25_000).await;
}

#[tokio::test]
async fn every_watch_of_a_burst_begins() {
    let gateway = Served::start().await;
    let mut frames = Frames::open(&gateway).await.with_wide_windows().await;
    frames.expect_messages(&burst("Watch/Watch", b"\n\x03\n\x01k", 25_000), 25_000).await;
}

#[tokio::test]
async fn a_stream_that_is_further_ahead_than_the_memory_allows_ends_and_its_connection_stays() {
    let gateway = Served::within(Capacity { connections: 8, bytes: 0 }).await;
    let mut frames = Frames::open(&gateway).await.with_wide_windows().await;
    frames.exchange(&burst("Lease/LeaseKeepAlive", b"\x08\x07", 100_000), HEADERS, 1).await;
    // The second headers of a stream have its status.
    frames.exchange(&[], HEADERS, 1).await;
    frames.exchange(&call(3, "a", "KV/Put"), DATA, 3).await;
}

#[tokio::test]
async fn a_connection_may_be_idle_for_any_time_but_a_head_has_ten_seconds() {
    let gateway = Served::start().await;
    let mut socket = TcpStream::connect(gateway.address).await.unwrap();
    for _ in 0..2 {
        socket.write_all(b"GET /livez HTTP/1.1\r\nhost: here\r\n\r\n").await.unwrap();
        assert!(socket.read(&mut [0; 1000]).await.unwrap() > 0);
        pause();
        advance(Duration::from_secs(24 * 3600)).await;
        resume();
    }
    socket.write_all(b"GET /livez HTTP/1.1\r\n").await.unwrap();
    // By this answer the gateway has had its turn to read the line.
    gateway.fetch("GET /livez", "").await;
    pause();
    advance(Duration::from_secs(10)).await;
    resume();
    let late = Instant::now();
    assert_eq!(soon(socket.read(&mut [0; 1000])).await.unwrap(), 0);
    assert!(late.elapsed() < Duration::from_secs(5));
}

/// A page whose name was made to lead to this machine may send any content type.
#[tokio::test]
async fn a_web_page_cannot_pass_for_a_client_of_grpc() {
    let gateway = Served::start().await;
    let headers = "origin: http://example.org\r\ncontent-type: application/grpc\r\n";
    let message = str::from_utf8(MESSAGE).unwrap();
    assert_eq!(gateway.fetch_with("POST /etcdserverpb.KV/Put", headers, message).await.0, 403);
}
