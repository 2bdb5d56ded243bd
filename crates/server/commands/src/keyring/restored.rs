//! Reads the cluster of a drill: all its keys, and the encrypted values that some shares open.

use super::replicas::{Replicas, range_below};
use super::values;
use crate::failure::Failure;
use crate::progress::ProgressLines;
use crate::session::untold;
use bytes::Bytes;
use std::path::{Path, PathBuf};
use std::time::Duration;
use synod_etcd::encryption::RuleState;

/// What was read.
pub(crate) struct Read {
    pub(crate) keys: u64,
    /// The encrypted prefixes that the shares do not belong to.
    pub(crate) untried: Vec<Bytes>,
}

/// Reads with the client in `dir`. Fails if a value below a prefix of the shares cannot be decrypted with them.
pub(crate) async fn read_restored(dir: &Path, shares: &[PathBuf], timeout: Duration) -> Result<Read, Failure> {
    let replicas = Replicas::of_folder(dir, timeout).await?;
    let mut lines = ProgressLines::new();
    let mut range = range_below(&Bytes::new());
    let mut keys = 0;
    loop {
        let page = replicas.page(&range).await?;
        keys += page.kvs.len() as u64;
        lines.tell(format_args!("{keys} keys read so far"));
        let Some(next) = page.next else { break };
        range.key = next;
    }
    let tried = if shares.is_empty() { Vec::new() } else { values::try_shares(&replicas, shares).await? };
    let rules = synod_keyring::rules(&replicas).await.map_err(untold)?;
    let encrypted = rules.into_iter().filter(|rule| rule.state != RuleState::Ended).map(|rule| rule.prefix);
    Ok(Read { keys, untried: encrypted.filter(|prefix| !tried.contains(prefix)).collect() })
}
