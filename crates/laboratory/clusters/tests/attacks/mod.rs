//! Attacks by replicas of PBFT, with as many of them as are tolerated. `synod-lab` has scripts with one more.
#![allow(clippy::unwrap_used)]

mod cluster;
mod damaged_logs;
mod modes;
mod rate;
mod restarts;
mod two_attacks;
mod withstood;
