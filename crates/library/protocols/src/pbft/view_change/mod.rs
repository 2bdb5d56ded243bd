//! View changes: leaving a view whose primary is suspected, and entering the next. [PBFT-OSDI99 §4.4, §4.5.2]
//!
//! * [`view`]: the view that this replica is in, or wants to be in.
//! * [`suspicion`]: when the primary is suspected, and f+1 replicas suffice to leave.
//! * [`justified`]: a VIEW-CHANGE message together with those f+1 suspicions.
//! * [`leave`]: the VIEW-CHANGE message, our own and those of others.
//! * [`enter`]: the NEW-VIEW message of the next primary, and what it needs to send it.
//! * [`new_view`]: O, which follows from V. A NEW-VIEW is checked against it while it is decoded, in
//!   [`NewView::new`](super::NewView::new).
//! * [`monitor`]: whether the primary is too slow, by what the replica sees ([`watching`]) and by [`round_trips`].
//! * [`succession`]: the rules that Byzantine Paxos replaces.
//! * [`notes`]: a view change in words, for the operator.

pub(crate) mod enter;
pub(crate) mod justified;
pub(crate) mod leave;
pub(crate) mod monitor;
pub(crate) mod new_view;
pub(crate) mod notes;
pub(crate) mod round_trips;
pub(crate) mod succession;
pub(crate) mod suspicion;
pub(crate) mod view;
pub(crate) mod watching;
