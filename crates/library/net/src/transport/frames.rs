//! Splits a stream of bytes into frames.
//!
//! The length of a frame is checked before it is used, and memory grows with the bytes that have arrived, not with the
//! length that was claimed. The content of frames is not examined here.

use bytes::{Buf, BufMut, Bytes, BytesMut};
use std::io;
use synod_kernel::frame::HEADER_BYTES;
use tokio::io::{AsyncRead, AsyncReadExt};

/// Bytes that are read at once. A frame that is not longer is read without waiting for budget.
pub const CHUNK_BYTES: usize = 16 << 10;
const LENGTH_BYTES: usize = 4;

/// Why a stream cannot be split into frames.
#[derive(Debug, thiserror::Error)]
pub enum FrameError {
    /// A frame is longer than allowed.
    #[error("a frame of {length} bytes, where {maximum} are the limit")]
    TooLong {
        /// The length that it claimed.
        length: usize,
        /// The limit.
        maximum: usize,
    },
    /// A frame is shorter than its header.
    #[error("a frame of {length} bytes, which is shorter than a header")]
    TooShort {
        /// The length that it claimed.
        length: usize,
    },
    /// The stream ended within a frame.
    #[error("the connection ended in the middle of a frame")]
    Truncated,
    /// Reading failed.
    #[error("{0}")]
    Io(#[from] io::Error),
}

/// Reads frames of at most a given length, not counting the length prefix.
#[derive(Debug)]
pub struct FrameReader<R> {
    stream: R,
    maximum: usize,
    arrived: BytesMut,
    partial: Option<Partial>,
}

/// A frame that has arrived in part.
#[derive(Debug)]
struct Partial {
    length: usize,
    bytes: Vec<u8>,
}

impl Partial {
    /// Takes bytes that have arrived, until the frame has `bytes` bytes.
    fn take_from(&mut self, arrived: &mut BytesMut, bytes: usize) {
        let missing = self.length.min(bytes).saturating_sub(self.bytes.len());
        let taken = missing.min(arrived.len());
        if self.bytes.capacity() - self.bytes.len() < taken {
            // The buffer doubles, so that copying stays cheap, but it never exceeds the length of the frame.
            let doubled = (2 * self.bytes.capacity()).clamp(self.bytes.len() + taken, self.length);
            self.bytes.reserve_exact(doubled - self.bytes.len());
        }
        self.bytes.extend_from_slice(&arrived[..taken]);
        arrived.advance(taken);
    }
}

impl<R: AsyncRead + Unpin> FrameReader<R> {
    /// Cuts `stream` into frames of at most `maximum` bytes.
    pub fn new(stream: R, maximum: usize) -> Self {
        Self { stream, maximum, arrived: BytesMut::new(), partial: None }
    }

    /// Waits until a frame begins, and returns the length that it claims; `None` if the stream ended between two
    /// frames. Cancel-safe.
    ///
    /// # Errors
    /// If a length is out of bounds, or if the stream breaks or ends within one.
    pub async fn begin(&mut self) -> Result<Option<usize>, FrameError> {
        loop {
            if let Some(partial) = &self.partial {
                return Ok(Some(partial.length));
            }
            if self.arrived.len() >= LENGTH_BYTES {
                self.partial = Some(self.read_length()?);
                continue;
            }
            if !self.read_more().await? {
                return if self.arrived.is_empty() { Ok(None) } else { Err(FrameError::Truncated) };
            }
        }
    }

    /// Waits until the current frame has `bytes` bytes, or is complete. Cancel-safe.
    ///
    /// # Errors
    /// If the stream breaks or ends before that.
    pub async fn fill(&mut self, bytes: usize) -> Result<(), FrameError> {
        loop {
            let Some(partial) = &mut self.partial else { return Ok(()) };
            partial.take_from(&mut self.arrived, bytes);
            if partial.bytes.len() >= bytes.min(partial.length) {
                return Ok(());
            }
            if !self.read_more().await? {
                return Err(FrameError::Truncated);
            }
        }
    }

    /// Waits for the rest of the current frame, and returns it without its length prefix. Cancel-safe.
    ///
    /// # Errors
    /// If the stream breaks or ends before that.
    pub async fn finish(&mut self) -> Result<Bytes, FrameError> {
        self.fill(usize::MAX).await?;
        Ok(self.partial.take().map_or_else(Bytes::new, |partial| Bytes::from(partial.bytes)))
    }

    /// Waits for the next complete frame.
    #[cfg(test)]
    async fn next(&mut self) -> Result<Option<Bytes>, FrameError> {
        match self.begin().await? {
            Some(_) => self.finish().await.map(Some),
            None => Ok(None),
        }
    }

    /// Reads what is available, at most a chunk. Returns false at the end of the stream.
    async fn read_more(&mut self) -> Result<bool, FrameError> {
        self.arrived.reserve(CHUNK_BYTES);
        let mut buffer = (&mut self.arrived).limit(CHUNK_BYTES);
        Ok(self.stream.read_buf(&mut buffer).await? > 0)
    }

    fn read_length(&mut self) -> Result<Partial, FrameError> {
        let claimed = self.arrived.get_u32_le();
        let length = usize::try_from(claimed).unwrap_or(usize::MAX);
        if length > self.maximum {
            return Err(FrameError::TooLong { length, maximum: self.maximum });
        }
        if length < HEADER_BYTES {
            return Err(FrameError::TooShort { length });
        }
        Ok(Partial { length, bytes: Vec::with_capacity(length.min(CHUNK_BYTES)) })
    }

    /// Bytes of memory held for the frame that is arriving.
    #[cfg(test)]
    fn held(&self) -> usize {
        self.partial.as_ref().map_or(0, |partial| partial.bytes.capacity())
    }
}

#[cfg(test)]
mod tests;
