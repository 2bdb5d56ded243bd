//! What passes between the processes of a cluster, and how it is counted.
//!
//! * [`transport`]: TLS connections between known keys, frames, and the limits of both.
//! * [`verify`]: decodes what arrives, and verifies its signatures in batches.
//! * [`handover`]: questions about epochs, on connections that belong to no epoch.
//! * [`status`]: what a replica answers about itself.
//! * [`metrics`]: all counters of a process.
//! * [`http`]: what the gateways share below their routes.
//! * [`timers`]: the named timers of a loop that waits for the network.

// These macros panic if nobody reads the output, and a replica must go on then.
#![warn(clippy::print_stderr, clippy::print_stdout)]

#[cfg(test)]
mod fixture;
pub mod handover;
pub mod http;
pub mod metrics;
pub mod status;
pub mod timers;
pub mod transport;
pub mod verify;

/// 32 random bytes from which an Ed25519 key is derived.
pub type SecretSeed = zeroize::Zeroizing<[u8; 32]>;
