//! The rules of PBFT, one test each, named by the section they come from. [PBFT-OSDI99] [PBFT-TOCS02]
#![allow(clippy::unwrap_used, unreachable_pub)]

mod amnesia;
mod ballots;
mod batches;
mod boot;
mod bytes;
mod catch_up;
mod checkpoint;
mod collector;
mod early_answers;
mod fetching;
mod floor;
mod forgeries;
mod gathering;
mod lag;
mod late_offers;
mod leadership_transfer;
mod leaving;
mod new_view;
mod normal;
mod old_copy;
mod pace;
mod progress;
mod reads;
mod repair;
mod repeats;
mod replies;
mod requests;
mod shown;
mod slow_help;
mod speculation;
mod stale;
mod storm;
#[path = "../support/mod.rs"]
#[allow(dead_code, reason = "one vocabulary for all modules")]
mod support;
mod syncs;
mod throttle;
mod transfer;
mod view_change;
mod work;
