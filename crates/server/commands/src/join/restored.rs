//! `synod join --restored`: moves a client to the cluster that was restored from a backup of its own.
//!
//! No key of the old cluster vouches for the new one, so the client's owner does, by giving the new cluster's name.

use crate::ceremony::folders::{self, Role};
use crate::ceremony::text::{refused, say, spelled, unusable};
use crate::failure::Failure;
use crate::output::typed;
use crate::reporting::path_json;
use crate::trust::tell_if_development;
use serde_json::{Value, json};
use std::fs;
use std::path::Path;
use synod_folders::{ClusterFile, DESCRIPTOR_FILE, durable};
use synod_kernel::change::Chain;

/// Puts the descriptor from the file at `path` into a client's folder, and keeps the old one beside it.
pub(super) fn move_client(path: &Path, file: &ClusterFile, chain: &Chain, dir: &Path) -> Result<Value, Failure> {
    if Role::Replica.find(dir).or(Role::Operator.find(dir)).is_some() {
        let why = "only a client moves to a restored cluster; operators and replicas get new keys from `synod init`";
        return Err(unusable(dir, why));
    }
    let folder = Role::Client.folder(dir)?;
    let first = &chain.clusters()[0];
    if first.contents().origin().is_none() {
        return Err(unusable(path, "this cluster was not restored from a backup; get the file again"));
    }
    let old_name = folders::chain(&folder)?.clusters()[0].digest();
    let has_moved = old_name == first.digest();
    if has_moved {
        say("The client belongs to this cluster already.")?;
    } else {
        let own = folder.join(DESCRIPTOR_FILE);
        let kept = folders::kept_descriptor(&folder, &old_name);
        // The old descriptor is all that verifies the old backups, so it is safe before it is replaced.
        let copied = fs::File::open(&own).and_then(|old| durable::replace(&kept, 0o644, old));
        copied.map_err(|error| refused(&kept, &error))?;
        file.replace(&own)?;
        say(format_args!(
            "The folder has the descriptor of the restored cluster now:\n  {}",
            spelled(&first.digest())
        ))?;
        say(format_args!(
            "That cluster serves the client if the restore has kept it. A gateway that runs with this folder starts \
             anew by itself. Restart any other program that uses it. The old descriptor, which verifies the old \
             backups, is kept as {}.",
            typed(&kept)
        ))?;
    }
    tell_if_development(chain);
    Ok(json!({
        "outcome": if has_moved { "unchanged" } else { "done" },
        "cluster": hex::encode(first.digest().0),
        "epoch": chain.epoch().get(),
        "folders": { "client": path_json(&folder) },
    }))
}
