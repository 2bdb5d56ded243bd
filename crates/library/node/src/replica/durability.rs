//! Marks in the log of events with which an external tool can check that nothing is sent before it is durable.
//!
//! Each mark is one line that is written before the process goes on, so a trace of its system calls shows the marks
//! between the writes and syncs of the log files. They are off unless `synod_node::durability` is logged at level
//! TRACE. Nothing depends on them. Positions are those of the gate: the n-th log command since the start has position
//! n.

const TARGET: &str = "synod_node::durability";

/// The record of `position` was passed to the log; the next writes of the log contain it.
pub(super) fn appended(position: u64) {
    tracing::trace!(target: TARGET, position, "append");
}

/// The log is about to be replaced, at `position`; the next writes of the log contain the records that are kept.
pub(super) fn replaces(position: u64) {
    tracing::trace!(target: TARGET, position, "replace");
}

/// The log reports that everything up to `position` is durable.
pub(super) fn durable(position: u64) {
    tracing::trace!(target: TARGET, position, "durable");
}

/// A message that requires the log to be durable up to `position` is about to be sent.
pub(super) fn leaves(position: u64) {
    tracing::trace!(target: TARGET, position, "leaves");
}
