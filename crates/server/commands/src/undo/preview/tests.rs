//! Which undos need a vote.

use super::*;
use bytes::Bytes;
use synod_etcd::Revision;
use synod_etcd::history::Reach;

fn preview(effects: [Effect; 2]) -> Preview {
    let to = Revision::new(1);
    let undo = Undo { to, until: None, prefix: Bytes::new(), client: None, overwrites: false, drops_leases: false };
    let groups = effects.map(|effect| (effect, Group::default())).into();
    Preview { task: Task { undo, reach: Reach::Full }, groups, overwritten: Group::default(), releases: false }
}

#[test]
fn a_change_of_a_key_a_setting_or_a_lease_needs_the_undo_whatever_stays_beside_it() {
    for stays in [Effect::Conflict, Effect::Erased, Effect::KeepLease, Effect::KeepAttachment] {
        assert!(preview([stays, stays]).is_needless(), "{stays:?}");
        for change in [Effect::Restore, Effect::Delete, Effect::LeaseEnded, Effect::Setting, Effect::EndLease] {
            assert!(!preview([stays, change]).is_needless(), "{change:?} beside {stays:?}");
        }
    }
}
