//! What waits while the disk is full.

use super::*;
use crate::fixture::Counter;
use std::path::{Path, PathBuf};
use synod_driver::disk::{Demand, DiskInput, Measured, Setting};
use synod_governance::SystemOperation;
use synod_governance::audit::TickReport;
use synod_kernel::Epoch;

#[test]
fn deletions_and_the_expiry_of_history_wait_until_a_large_change_has_settled() {
    let gauge = |_: &Path| Ok(Measured { total: 64 << 20, ..Measured::default() });
    let setting = Setting { weak_quorum: 1, log_bytes_max: 0, has_retention: true };
    let space = DiskSpace::new(PathBuf::new(), Box::new(gauge), setting, Arc::default());
    let tick = TickReport { epoch: Epoch::default(), tick: 1, elapsed_ms: 1, records: 1, date_ms: 1 };
    let [tick, expire] = [SystemOperation::Tick(tick), SystemOperation::Expire { now_ms: 1 }].map(|it| it.encoded());
    let operations = ["count".into(), "clear".into(), tick, "look".into(), expire];
    for is_settling in [false, true] {
        space.step(DiskInput::Demand(Demand { is_settling, ..Demand::default() }));
        space.update();
        let waits = operations.each_ref().map(|operation| space.intake().needs_room(&Counter, operation));
        assert_eq!(waits, [true, is_settling, is_settling, false, false]);
    }
}
