//! A service says that its log has a batch which a corrected program would replay otherwise, until a checkpoint.

use crate::fixture::ask_as;
use crate::governed::{Governed, WORKER, governance, id};
use bytes::Bytes;
use synod_governance::Denial;
use synod_kernel::descriptor::ServiceName;
use synod_kernel::{Batch, Seq};

impl Governed {
    /// Executes a batch whose first operation has panicked, and was therefore undone.
    fn meet_defect(&mut self) {
        self.seq += 1;
        let request = ask_as(id(WORKER), 1000 + self.seq, 1, &[b"panic", b"sound"]);
        self.service.execute_by(Seq::new(self.seq), &Batch::new(vec![request]), &mut |_, space, _, operation| {
            if *operation == "panic" {
                space.note_defect();
                space.abort();
            }
            Some(Bytes::new())
        });
    }
}

#[test]
fn each_defect_counts_until_the_next_checkpoint() {
    let mut it = Governed::new(Some(governance()));
    let interval = it.cluster.contents().parameters.checkpoint_interval;
    for checkpoint in [interval, 2 * interval] {
        it.meet_defect();
        it.send(WORKER, b"add");
        assert!(it.service.has_defect_in_replay(), "before {checkpoint}");
        it.seq = checkpoint;
        it.service.execute(Seq::new(checkpoint), &Batch::null());
        assert!(!it.service.has_defect_in_replay(), "at {checkpoint}");
    }
}

#[test]
fn a_migration_that_fails_is_a_defect() {
    let mut it = Governed::new(Some(governance()));
    let successor = it.successor(1, |draft| draft.service = ServiceName::new("other").ok());
    it.announce(&successor).unwrap();
    assert!(!it.service.has_defect_in_replay());
    assert_eq!(it.switch(&successor, &[0, 1, 2]), Err(Denial::MigrationFailed));
    assert!(it.service.has_defect_in_replay());
}
