//! Notices that `synod join --restored` has moved the gateway's folder to a restored cluster.
//!
//! Only the folder says so, and never a replica. The gateway then starts anew, because nothing that it remembers holds
//! for the new cluster.

use crate::ceremony::folders;
use crate::failure::{Cause, Failure};
use crate::program::start_anew;
use std::path::Path;
use std::time::Duration;
use synod_kernel::Digest;

/// The time between two looks at the folder.
const PAUSE: Duration = Duration::from_secs(1);

/// Replaces this process when the folder has left the cluster of this name. Returns only if that fails.
pub(super) async fn start_anew_after_restore(dir: &Path, name: Digest) -> Failure {
    let kept = folders::kept_descriptor(dir, &name);
    let has_left = || kept.exists() && folders::chain(dir).is_ok_and(|chain| chain.clusters()[0].digest() != name);
    while !has_left() {
        tokio::time::sleep(PAUSE).await;
    }
    tracing::info!("the folder belongs to a restored cluster now, so the gateway starts anew");
    let error = start_anew(std::env::args_os().skip(1), &[]);
    Failure::new(Cause::Disk, format_args!("the gateway cannot start anew: {error}; start it again"))
}
