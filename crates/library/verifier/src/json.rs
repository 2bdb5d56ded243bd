//! Converts between JSON and postcard, by a shape. The JSON is that of a service's gateway without a prefix.

mod decoding;
mod encoding;
mod texts;

pub use decoding::decode;
pub use encoding::encode;

/// The largest integer that JavaScript does not round. Larger ones are decimal strings.
const SAFE_MAX: u64 = (1 << 53) - 1;
/// How deeply a value may be nested.
const DEPTH_MAX: usize = 128;

#[cfg(test)]
mod tests;
