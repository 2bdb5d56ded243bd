//! Attacks by replicas of PBFT, with as many of them as are tolerated, and with one more.
#![allow(clippy::unwrap_used)]

mod beyond;
mod cluster;
mod damaged_logs;
mod modes;
mod rate;
mod two_attacks;
mod withstood;
