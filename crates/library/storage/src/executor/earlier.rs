//! Counts the memory that earlier checkpoints of a state in memory take.
//!
//! Checkpoints share the entries that have not changed. But clients can replace all entries from one checkpoint to the
//! next, and the protocol, peers and backups each keep some checkpoints. So a state that fits its budget can take many
//! times as much. The saver then moves it to the disk, where an earlier checkpoint takes no memory.

use std::sync::Weak;
use synod_state::map::Snapshot;
use synod_state::map::stored::InStore;

/// A checkpoint that takes at most `1 / SMALL_SHARE` of the budget counts whole, which saves a comparison. A replica
/// rarely keeps a quarter as many checkpoints.
const SMALL_SHARE: usize = 32;

/// The checkpoints in memory that anybody may still hold, the oldest first. Those that nobody holds are forgotten.
#[derive(Default)]
pub(super) struct EarlierCheckpoints(Vec<Kept>);

struct Kept {
    holders: Weak<()>,
    /// The memory that the checkpoint would take alone.
    whole_bytes: usize,
    /// The part of `whole_bytes` that the next checkpoint in the list does not share, at most.
    own_bytes: usize,
}

impl EarlierCheckpoints {
    /// Notes that `state` follows the checkpoint `before`, and returns whether it exceeds the budget together with all
    /// earlier checkpoints. The same checkpoint may be noted again.
    pub(super) fn exceed(&mut self, budget: usize, before: &Snapshot, state: &Snapshot) -> bool {
        if before.map().is_stored() || state.map().is_stored() {
            return false;
        }
        let holders = before.holders();
        let whole_bytes = before.map().memory_bytes();
        let own_bytes = if whole_bytes <= budget / SMALL_SHARE { whole_bytes } else { before.bytes_not_in(state) };
        self.0.pop_if(|last| last.holders.ptr_eq(&holders));
        self.0.push(Kept { holders, whole_bytes, own_bytes });
        self.forget_dropped();
        self.0.iter().map(|kept| kept.own_bytes).sum::<usize>() + state.map().memory_bytes() > budget
    }

    /// Forgets the checkpoints that nobody holds. What only a dropped checkpoint had may still be shared by the
    /// checkpoint before it.
    fn forget_dropped(&mut self) {
        for kept in std::mem::take(&mut self.0) {
            if kept.holders.strong_count() > 0 {
                self.0.push(kept);
            } else if let Some(older) = self.0.last_mut() {
                older.own_bytes = older.whole_bytes.min(older.own_bytes + kept.own_bytes);
            }
        }
    }
}
