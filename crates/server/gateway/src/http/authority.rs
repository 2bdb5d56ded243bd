//! Replaces an `:authority` of HTTP/2 that is no host, before the HTTP library resets the call for it.
//!
//! etcd ignores that header, and its clients rely on it. Over a Unix socket etcdctl 3.4 and gRPC's libraries for C and
//! Java send the path of the socket, and over TCP etcdctl 3.4 sends a whole URL with some commands. The library has no
//! option for this, so the bytes are changed on their way to it.
//!
//! Headers are compressed with a table that both ends keep (HPACK, RFC 7541). This filter keeps no table. It changes
//! the value where the client spells it out, and later requests refer to the changed entry. The replacement is one
//! letter, so the gateway's table never loses an entry that the client's table still has. (An empty value grows by that
//! letter, which matters only to a table that is full to the byte.) Whatever the filter does not understand passes
//! unchanged, for the library to check.

use bytes::{Buf, BytesMut};
use httlib_huffman::DecoderSpeed;
use hyper::http::uri::Authority;
use std::borrow::Cow;
use std::io;
use std::ops::Range;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use synod_net::http::Connection;
use synod_net::http::Filter;
use tokio::io::ReadBuf;

/// The first bytes of a connection with HTTP/2.
pub(super) const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// Bytes before the payload of a frame: its length in three, its type, its flags and its stream.
const HEADER_BYTES: usize = 9;
/// Bytes of a payload that the library takes, at most.
const PAYLOAD_BYTES_MAX: usize = 16 << 10;
/// The type of the frame that begins the headers of a request.
const HEADERS: u8 = 1;
/// Its flags for one byte and for five bytes before the headers.
const PADDED: u8 = 0x08;
const PRIORITY: u8 = 0x20;
/// The index of `:authority` in HPACK's static table.
const AUTHORITY_INDEX: usize = 1;
/// The value that replaces an invalid one, with its length.
const REPLACEMENT: &[u8] = b"\x01x";

/// The filter for a connection whose preface was read.
pub(super) struct Authorities {
    /// Bytes that the library has not had yet: one read, and the beginning of one frame before it.
    held: BytesMut,
    /// How many of the next bytes need no further look. Some of them may not have arrived.
    cleared: usize,
}

impl Default for Authorities {
    fn default() -> Self {
        Self { held: PREFACE.into(), cleared: PREFACE.len() }
    }
}

impl Filter for Authorities {
    fn poll_read(
        &mut self,
        mut stream: Pin<&mut dyn Connection>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        loop {
            self.clear_frames();
            let count = self.cleared.min(self.held.len()).min(buffer.remaining());
            if count > 0 || buffer.remaining() == 0 {
                buffer.put_slice(&self.held[..count]);
                self.held.advance(count);
                self.cleared -= count;
                if self.held.is_empty() {
                    // Most connections are idle, and need no buffer then.
                    self.held = BytesMut::new();
                }
                return Poll::Ready(Ok(()));
            }
            let before = buffer.filled().len();
            ready!(stream.as_mut().poll_read(context, buffer))?;
            let read = &buffer.filled()[before..];
            if read.len() <= self.cleared {
                // These bytes are inside a frame that passes, or the connection has ended.
                self.cleared -= read.len();
                return Poll::Ready(Ok(()));
            }
            self.held.extend_from_slice(read);
            buffer.set_filled(before);
        }
    }
}

impl Authorities {
    /// Looks at all frames of which enough has arrived.
    fn clear_frames(&mut self) {
        while let Some(&[high, middle, low, kind, flags, ..]) = self.held.get(self.cleared..self.cleared + HEADER_BYTES)
        {
            let start = self.cleared + HEADER_BYTES;
            let mut length = u32::from_be_bytes([0, high, middle, low]) as usize;
            if kind == HEADERS && length <= PAYLOAD_BYTES_MAX {
                let Some(payload) = self.held.get(start..start + length) else { return };
                if let Some(value) = invalid_authority(payload, flags) {
                    length = length - value.len() + REPLACEMENT.len();
                    let rest = self.held.split_off(start + value.end);
                    self.held.truncate(start + value.start);
                    self.held.extend_from_slice(REPLACEMENT);
                    self.held.extend_from_slice(&rest);
                    self.held[self.cleared..][..3].copy_from_slice(&(length as u64).to_be_bytes()[5..]);
                }
            }
            self.cleared = start + length;
        }
    }
}

/// Where the payload of a HEADERS frame spells out an authority that the library would refuse.
fn invalid_authority(payload: &[u8], flags: u8) -> Option<Range<usize>> {
    let mut fields = Fields { bytes: payload, at: 0 };
    if flags & PADDED != 0 {
        let padding = usize::from(fields.byte()?);
        fields.bytes = &payload[..payload.len().checked_sub(padding)?];
    }
    if flags & PRIORITY != 0 {
        fields.at += 5;
    }
    loop {
        // The first bits say what follows, and how many bits are left for an index: RFC 7541, section 6.
        let (index_bits, has_value) = match fields.bytes.get(fields.at)?.leading_zeros() {
            0 => (7, false),
            1 => (6, true),
            2 => (5, false),
            _ => (4, true),
        };
        let index = fields.integer(index_bits)?;
        if has_value {
            let is_authority =
                if index == 0 { *fields.string()?.text()? == *b":authority" } else { index == AUTHORITY_INDEX };
            let start = fields.at;
            let value = fields.string()?;
            if is_authority {
                return Authority::try_from(&*value.text()?).is_err().then_some(start..fields.at);
            }
        }
    }
}

/// Reads HPACK. Each method returns `None` at the end of the bytes.
struct Fields<'a> {
    bytes: &'a [u8],
    at: usize,
}

/// A string as it was sent.
enum Literal<'a> {
    Plain(&'a [u8]),
    Huffman(&'a [u8]),
}

impl<'a> Fields<'a> {
    fn byte(&mut self) -> Option<u8> {
        self.at += 1;
        self.bytes.get(self.at - 1).copied()
    }

    /// A number that begins in the last `bits` of a byte. Three further bytes hold any that fits a frame.
    fn integer(&mut self, bits: u32) -> Option<usize> {
        let full = (1 << bits) - 1;
        let mut number = usize::from(self.byte()?) & full;
        if number < full {
            return Some(number);
        }
        for shift in [0, 7, 14] {
            let byte = self.byte()?;
            number += usize::from(byte & 0x7f) << shift;
            if byte & 0x80 == 0 {
                return Some(number);
            }
        }
        None
    }

    fn string(&mut self) -> Option<Literal<'a>> {
        let is_huffman = self.bytes.get(self.at)? & 0x80 != 0;
        let length = self.integer(7)?;
        let bytes = self.bytes.get(self.at..self.at + length)?;
        self.at += length;
        Some(if is_huffman { Literal::Huffman(bytes) } else { Literal::Plain(bytes) })
    }
}

impl<'a> Literal<'a> {
    fn text(&self) -> Option<Cow<'a, [u8]>> {
        match self {
            Self::Plain(bytes) => Some(Cow::Borrowed(bytes)),
            Self::Huffman(bytes) => {
                let mut text = Vec::new();
                httlib_huffman::decode(bytes, &mut text, DecoderSpeed::FourBits).ok().map(|()| Cow::Owned(text))
            }
        }
    }
}

#[cfg(test)]
mod tests;
