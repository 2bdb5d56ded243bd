//! Tests of the log: normal use, crashes, and damaged files.
#![allow(clippy::unwrap_used, clippy::cast_possible_truncation)]

mod crash;
mod damage;
mod life;
mod parity;
mod repair;
mod support;
