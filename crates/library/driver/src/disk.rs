//! The free space on the disk of a replica. When it gets short, the replica refuses requests that may grow its state,
//! and goes on with everything else.
//!
//! Replicas of one cluster hold the same data, so equal disks are full in the same hour, and replicas that ended then
//! would leave nobody who could read or delete anything. Three things prevent it:
//!
//! 1. The state is saved anew from time to time, beside the last full checkpoint and the changes since then, which are
//!    removed afterwards. When the disk is too small to hold all of that, and the log, the replica takes only requests
//!    that cannot grow its state. That depends on the size of the state, not on what happens to be on the disk now:
//!    otherwise a replica could stop just before the next checkpoint frees space, and then never take it. The replica
//!    also stops while the changes that are only in its log still fit into a checkpoint. A checkpoint that is due has
//!    to be saved as it is, whatever is deleted later.
//! 2. If a write finds no space nevertheless, because something else has filled the disk or a quota is smaller than it,
//!    the reserve is given back, which is a file that only takes up space. Until there is space for a new one, the disk
//!    counts as full.
//! 3. If not even that is enough, the write waits for space. A replica that waits is as good as one that is switched
//!    off, and goes on by itself.
//!
//! A deletion in a state on disk first needs space, and frees it only some checkpoints later. So merges between
//! checkpoints leave room to write all live records once more. And after a large deletion, a replica with a full disk
//! takes no further deletion until it has brought these checkpoints about.
//!
//! A replica also refuses requests that may grow the state while f+1 others say that their disks are full. They accept
//! what the rest orders, so their disks would fill up further, until too few replicas are left.
//!
//! Nothing here is part of a protocol: a request that is refused looks like one that was lost in the network.
//!
//! [`DiskPolicy`] decides what a replica takes, and [`FillRequests`] and [`EmptyRequests`] how it brings checkpoints
//! about. They read no clock and do no I/O. All times count from any fixed instant.

mod checkpoints;
mod estimate;
mod intake;
mod policy;
mod unsaved;

pub use checkpoints::{EmptyRequests, FillLimit, FillRequests};
pub use estimate::{Demand, Measured, SEGMENT_SHARE};
pub use intake::Intake;
pub use policy::{DiskEffect, DiskInput, DiskNews, DiskPolicy, DiskReport, MEASURE_INTERVAL, REMIND, Remedy, Setting};
pub use unsaved::Unsaved;
