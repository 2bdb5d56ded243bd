//! The name of the service that a cluster runs.

use alloc::borrow::ToOwned;
use alloc::string::String;
use core::fmt;

/// Characters of a name, at most.
pub const MAX_SERVICE_NAME: usize = 64;

/// The name of a replicated service, with its version: `locks/1`. Replicas and clients of different services, or of
/// versions that do not understand each other, have different names.
///
/// A name has 1 to [`MAX_SERVICE_NAME`] characters, each a letter or digit of ASCII, or one of `.`, `_`, `-` and `/`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ServiceName(String);

/// A text that does not name a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BadServiceName;

impl BadServiceName {
    /// What a name is.
    pub const WHY: &str = "a service is named by 1 to 64 letters, digits and characters of `._-/`, like `locks/1`";
}

impl fmt::Display for BadServiceName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(Self::WHY)
    }
}

impl core::error::Error for BadServiceName {}

impl ServiceName {
    /// The service of this name.
    ///
    /// # Errors
    /// If the text is not a name.
    pub fn new(name: &str) -> Result<Self, BadServiceName> {
        if Self::is_valid(name) { Ok(Self(name.to_owned())) } else { Err(BadServiceName) }
    }

    /// Whether a text is a name. Can be asked at compile time.
    pub const fn is_valid(name: &str) -> bool {
        let bytes = name.as_bytes();
        let mut at = 0;
        while at < bytes.len() {
            if !(bytes[at].is_ascii_alphanumeric() || matches!(bytes[at], b'.' | b'_' | b'-' | b'/')) {
                return false;
            }
            at += 1;
        }
        0 < at && at <= MAX_SERVICE_NAME
    }

    /// The name as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for ServiceName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}
