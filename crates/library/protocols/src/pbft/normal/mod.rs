//! The normal case: pre-prepare, prepare and commit in one view, and execution in order. [PBFT-OSDI99 §4.2]
//!
//! * [`slot`]: the votes for one sequence number are counted here, and *prepared* and *committed* are asked.
//! * [`slots`]: all sequence numbers between the watermarks h and H.
//! * [`propose`]: when the primary proposes, and what.
//! * [`gathering`]: a small batch waits a moment for clients that are about to ask again.
//! * [`throttle`]: a slow service gets smaller batches, and fewer of them.
//! * [`phases`]: what a replica does with a PRE-PREPARE, a PREPARE and a COMMIT.
//! * [`collector`]: votes that go through the primary.
//! * [`early`]: votes that arrive before the new-view message of their view.
//! * [`batches`]: the batches that votes name by digest.
//! * [`bytes`]: under an edition, how many bytes these batches may have.
//! * [`execution`]: committed batches go to the service.

pub(crate) mod batches;
pub(crate) mod bytes;
pub(crate) mod collector;
pub(crate) mod early;
pub(crate) mod execution;
pub(crate) mod gathering;
pub(crate) mod phases;
pub(crate) mod propose;
pub(crate) mod slot;
pub(crate) mod slots;
pub(crate) mod throttle;
