//! The rules of Paxos, one test each, named by the section they come from. [PAXOS-01]
#![allow(clippy::unwrap_used, unreachable_pub)]

mod amnesia;
mod boot;
mod choosing;
mod cluster;
mod electing;
mod learning;
#[path = "../support/service.rs"]
#[allow(dead_code, reason = "one service for all protocols")]
mod service;
mod storm;
