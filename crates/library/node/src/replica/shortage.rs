//! Tells the other replicas that the disk of this one is full, so that they stop what would fill it up further when f+1
//! replicas say so.

use crate::disk_space::{DiskSpace, REMIND};
use crate::transport::{Origin, Weight};
use bytes::Bytes;
use std::sync::Arc;
use synod_kernel::frame::{DISK, Header};
use tokio::time::sleep;

/// Tells it on these connections as long as it is so, and when it is over. Never returns. The header may be of any
/// kind.
pub(super) async fn tell_of_shortage(space: Arc<DiskSpace>, others: Vec<Arc<Origin>>, header: Header) {
    let mut was_full = false;
    loop {
        let is_full = space.needs_help();
        if is_full || was_full {
            let frame = Bytes::from(header.frame_of(DISK, &is_full));
            for origin in &others {
                let dropped = origin.queue.push(frame.clone(), Weight::Expendable);
                origin.counters.frames_dropped.inc_by(dropped as u64);
            }
        }
        was_full = is_full;
        sleep(REMIND).await;
    }
}
