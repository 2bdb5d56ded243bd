//! A backup of the current state restores to the same first state as a full one, whatever its sender leaves out.

use super::{Verdict, ensure};
use synod_kernel::descriptor::Cluster;
use synod_kernel::{Digest, Seq};
use synod_state::map::{Chunk, MerkleMap, Snapshot, Wanted};
use synod_stores::name::Store;
use synod_stores::restore::{BackedUpState, Restoration, restore};

/// So small that the states of a simulation take several chunks.
const CHUNK_BYTES: usize = 2048;

/// Backs up a state of etcd's data model. A liar is the first to answer each question, and a correct replica the next.
pub(crate) fn check_current_backup(cluster: &Cluster, state: &Snapshot) -> Verdict {
    let root = state.root();
    let mut saved = MerkleMap::new();
    let mut remainder = synod_etcd::current_state().remainder();
    while let Some(wanted) = remainder.wanted() {
        if let Wanted::Values(keys) = &wanted
            && keys.len() > 1
        {
            let incomplete = state.prove_values(&keys[1..], CHUNK_BYTES);
            ensure!(wanted.verify(&incomplete, &root).is_err(), Backups, "a backup lacks the value at {:?}", keys[0]);
        }
        let proved = wanted.verify(&prove(state, &wanted), &root);
        ensure!(proved.is_ok(), Backups, "a backup refuses the correct answer to {wanted:?}: {proved:?}");
        let proved = proved.expect("that was just checked");
        for (key, value) in proved.entries() {
            saved.insert(key, value).expect("another map has this entry");
        }
        remainder.advance(&proved);
    }
    let is_same = restored_root(cluster, &saved.seal()) == restored_root(cluster, state);
    ensure!(is_same, Backups, "a backup of the current state restores to another state than a full backup");
    Ok(())
}

fn prove(state: &Snapshot, wanted: &Wanted) -> Chunk {
    match wanted {
        Wanted::Range { from, to } => state.prove_range(from, to.as_deref(), CHUNK_BYTES).expect("the range ascends"),
        Wanted::Values(keys) => state.prove_values(keys, CHUNK_BYTES),
    }
}

/// The digest of the first state that a restore makes of a backup, if it keeps all clients.
fn restored_root(cluster: &Cluster, state: &Snapshot) -> Digest {
    let backup = BackedUpState { cluster, seq: Seq::default(), state };
    let restoration = Restoration::keeping(backup, |_| true, Some(Store::Etcd), 1);
    let restored = restore(backup, &restoration).expect("it is a state of that store");
    restored.state.root()
}
