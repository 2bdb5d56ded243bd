//! What a simulated service has in place of a cluster's first state and agreed time.

use crate::collections::Item;
use crate::{FirstState, Space};
use bytes::Bytes;
use synod_kernel::Seq;
use synod_state::{self as state, Context, StateMachine};

/// The agreed time at which a test begins, in milliseconds since 1970: the first of January 2027.
pub(super) const BEGINNING_MS: u64 = 1_798_761_600_000;
/// For how many batches the simulated time stands still.
const STILL_BATCHES: u64 = 16;
const DAY_MS: u64 = 86_400_000;

/// Set once the first state is written.
const BEGUN: Item<()> = Item::reserved("\0synod\0begun");

/// An agreed time that lags: at first there is none, and then it stands still and leaps by ever more days.
pub(super) fn lagging_time_ms(batch: Seq) -> Option<u64> {
    let leaps = (batch.get() / STILL_BATCHES).checked_sub(1)?;
    Some(leaps.saturating_pow(3).saturating_mul(DAY_MS).saturating_add(BEGINNING_MS))
}

/// Whether the state has the first state in it.
pub(super) fn has_begun(space: &Space<'_>) -> bool {
    BEGUN.get(space).is_some()
}

/// Simulated replicas begin empty, so this machine writes the first state before an operation that does not find it.
pub(super) struct Beginning {
    pub(super) first: FirstState,
    pub(super) machine: Box<dyn StateMachine>,
}

impl StateMachine for Beginning {
    fn apply(&self, space: &mut state::Space<'_>, context: &Context, operation: &Bytes) -> Bytes {
        if !has_begun(Space::of(space)) {
            for (key, value) in state::Space::new(&mut self.first.state.to_map()).range(&[], None) {
                space.set(key, value);
            }
            BEGUN.set(Space::of_mut(space), &());
        }
        self.machine.apply(space, context, operation)
    }

    fn after_panic(&self) -> Option<Bytes> {
        self.machine.after_panic()
    }
}
