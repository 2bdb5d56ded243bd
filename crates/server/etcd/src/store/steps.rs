//! How much one step of an undo or of an expiry does. All writes wait meanwhile, so a step takes about as long as one
//! batch of puts.

use super::{Store, legacy};
use synod_kernel::rulebook::Steps;

/// The bounds of a step, which ends at the first that it reaches.
#[derive(Clone, Copy)]
pub(super) struct StepSize {
    /// The keys and changes that an undo looks at.
    pub(super) visits: usize,
    /// The keys, leases and settings that an undo writes or lists.
    pub(super) lines: usize,
    /// The changes that an expiry goes through.
    pub(super) swept: usize,
    /// The bytes that either reads or removes.
    pub(super) bytes: usize,
}

const STEP: StepSize = StepSize { visits: 500, lines: 64, swept: 128, bytes: 512 << 10 };

impl Store<'_, '_> {
    pub(super) fn step_size(&self) -> StepSize {
        match self.rules.steps {
            Steps::Small => STEP,
            Steps::Legacy => legacy::STEP,
        }
    }
}
