//! A lease is its grantee's: no other client can starve it or prolong it by a suspension, and the grantee pays for it.

use crate::cluster::{BUDGET, Cluster, HONEST, OTHER, RETENTION, THIEF, text};
use crate::governed::id;
use crate::joint::{ALICE, CLOCKS};
use synod_etcd::{Answer, Error, LeaseId, Operation, Seconds};
use synod_governance::audit::account_id;
use synod_governance::{Action, Rights, SystemOperation};
use synod_kernel::descriptor::Edition;

impl Cluster {
    fn renew(&mut self, client: u8, lease: i64) -> bool {
        matches!(self.run(client, Operation::LeaseRenew { ids: vec![LeaseId::new(lease)] }), Answer::LeaseRenew { .. })
    }

    fn confine(&mut self, client: u8, prefix: &str) {
        let rights = Rights { read: vec![text(prefix)], write: vec![text(prefix)], ..Rights::default() };
        self.decide(Action::Grant { client: id(client), rights });
    }
}

#[test]
fn the_records_of_leases_that_expire_count_for_the_budgets_of_their_grantee() {
    let mut it = Cluster::of_edition();
    let grant = Operation::LeaseGrant { id: LeaseId::new(7), ttl: Seconds::new(2) };
    while matches!(it.run(THIEF, grant.clone()), Answer::LeaseGrant { .. }) {
        let before = it.usage(THIEF).history.used_bytes;
        assert!(it.expire(7) && it.usage(THIEF).history.used_bytes <= before);
    }
    let records = it.service.seal().map().scan(&[0, 17], Some(&[0, 18])).map(|(_, it)| it.len() as u64).sum::<u64>();
    assert!(records <= BUDGET.live_bytes + BUDGET.history_bytes, "{records}");
    assert_eq!(CLOCKS.map(|clock| it.service.audit_log().account(id(clock))), [const { None }; 4]);
    it.pass(RETENTION + 200);
    assert_eq!(it.accounts(), []);
}

#[test]
fn an_expiry_is_paid_from_the_live_bytes_of_the_accounts_that_have_granted_the_lease_and_attached_its_keys() {
    let mut it = Cluster::of_edition();
    it.join(HONEST, Some("shop"));
    it.grant(HONEST, 7);
    assert!(it.put_with(OTHER, &"key".repeat(100), "value", 7));
    // The grantee leaves the account that has paid.
    it.join(HONEST, None);
    let charged = |it: &Cluster| [account_id("shop"), id(OTHER)].map(|payer| it.service.audit_log().account(payer));
    let before = charged(&it);
    assert!(it.expire(7));
    for (before, after) in before.into_iter().zip(charged(&it)) {
        let before = before.unwrap();
        let after = after.unwrap();
        assert_eq!(after.live_bytes, 0, "{after:?}");
        let added = after.history_bytes - before.history_bytes;
        assert!((1..=before.live_bytes).contains(&added), "{before:?} has become {after:?}");
    }
}

#[test]
fn a_key_that_another_client_attaches_does_not_stop_the_renewals_of_the_grantee() {
    for (edition, can_renew) in [(Edition::E2027, false), (Edition::E2028, true)] {
        let mut it = Cluster::ample(edition);
        it.confine(HONEST, "service/");
        it.confine(OTHER, "service/");
        it.grant(HONEST, 7);
        assert!(it.put_with(HONEST, "service/leader", "1", 7) && it.put_with(THIEF, "other/key", "1", 7));
        assert_eq!([it.renew(HONEST, 7), it.renew(OTHER, 7)], [can_renew; 2]);
        // The grantee still cannot delete that key, and a client with other rights cannot renew the lease.
        it.revoke(HONEST, 7);
        it.confine(OTHER, "other/");
        assert!(!it.renew(OTHER, 7) && it.expire(7));
    }
}

#[test]
fn a_suspension_prolongs_only_the_leases_that_its_client_was_granted_and_has_renewed_last() {
    for (grantee, renewers, expires) in [
        (THIEF, &[][..], false),
        (THIEF, &[THIEF], false),
        (HONEST, &[THIEF], true),
        (THIEF, &[HONEST], true),
        (THIEF, &[HONEST, THIEF], false),
    ] {
        let mut it = Cluster::of_edition();
        it.grant(grantee, 7);
        renewers.iter().for_each(|client| assert!(it.renew(*client, 7)));
        it.govern(ALICE, &SystemOperation::Suspend { client: id(THIEF) }).unwrap();
        assert_eq!(it.expire(7), expires, "granted to {grantee}, and renewed by {renewers:?}");
    }
}

#[test]
fn a_client_cannot_renew_the_lease_of_another_together_with_its_own() {
    let mut it = Cluster::of_edition();
    it.confine(THIEF, "own/");
    it.grant(THIEF, 7);
    it.grant(HONEST, 8);
    assert!(it.put_with(HONEST, "lock", "", 8));
    assert!(it.renew(THIEF, 7));
    for leases in [[7, 8], [8, 7]] {
        let renewal = Operation::LeaseRenew { ids: leases.map(LeaseId::new).into() };
        assert_eq!(it.run(THIEF, renewal), Answer::Refused(Error::PermissionDenied), "{leases:?}");
    }
}
