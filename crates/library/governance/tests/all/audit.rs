//! What a retention changes for governance, and for a service that describes nothing itself.

use crate::governed::{GUEST, Governed, id};
use crate::joint::{ALICE, CLOCKS, SHOP, register};
use synod_governance::audit::{AuditAnswer, AuditQuestion, Event, Filter, Status};
use synod_governance::{Action, Denial, Rights, SystemAnswer, SystemOperation};
use synod_kernel::change::ChangeError;
use synod_kernel::descriptor::{Budget, Draft, Retention};
use synod_kernel::{ClientId, Digest};

const RETENTION: Retention = Retention { seconds: 60, budget: Budget { live_bytes: 0, history_bytes: 5000 } };

fn set(draft: &mut Draft, retention: Option<Retention>) {
    draft.descriptor.governance.as_mut().unwrap().rules.as_mut().unwrap().retention = retention;
}

fn records() -> SystemOperation {
    SystemOperation::Audit(AuditQuestion::Records { before: u64::MAX, filter: Filter::ALL })
}

impl Governed {
    pub(crate) fn retaining() -> Self {
        let mut it = Self::joint();
        it.change(|draft| set(draft, Some(RETENTION)));
        it
    }

    /// The retained events with their clients, the oldest first.
    pub(crate) fn events(&mut self) -> Vec<(ClientId, Event)> {
        let SystemAnswer::Audit(AuditAnswer::Records { records, .. }) = self.answer(ALICE, &records()) else {
            panic!()
        };
        let records = records.into_iter().rev().map(|found| found.record);
        records.flat_map(|record| record.entries.into_iter().map(move |entry| (record.client, entry.event))).collect()
    }

    pub(crate) fn report(&mut self, clock: u8, now_ms: u64) -> Status {
        let answer = self.answer(clock, &SystemOperation::Report { records: u64::MAX, now_ms });
        let SystemAnswer::Audit(AuditAnswer::Status(status)) = answer else { panic!("{answer:?}") };
        status
    }
}

#[test]
fn without_a_retention_its_operations_are_as_malformed_as_they_were_for_earlier_releases() {
    let mut it = Governed::joint();
    let status = SystemOperation::Audit(AuditQuestion::Status { seal: 0, after: Digest::ZERO });
    assert_eq!(it.govern(ALICE, &status), Err(Denial::Malformed));
    assert_eq!(it.govern(CLOCKS[0], &SystemOperation::Report { records: 0, now_ms: 0 }), Err(Denial::Malformed));
    let grant = Action::Grant { client: id(SHOP), rights: Rights { logins: true, ..Rights::full() } };
    assert_eq!(it.propose(ALICE, grant), SystemAnswer::Denied(Denial::Malformed));
    let mut unapproved = it.successor(1, |draft| set(draft, Some(RETENTION)));
    unapproved.approvals.clear();
    assert_eq!(it.announce(&unapproved), Err(Denial::Malformed));
}

#[test]
fn no_change_drops_a_retention() {
    let it = Governed::retaining();
    assert_eq!(it.successor(1, |draft| set(draft, None)).verify(&it.cluster).err(), Some(ChangeError::EarlierFormat));
}

#[test]
fn calls_votes_and_suspensions_are_recorded_and_only_auditors_read_them() {
    let mut it = Governed::retaining();
    it.send(SHOP, b"add");
    it.decide(register("guest", GUEST));
    it.decide(Action::Grant { client: id(GUEST), rights: Rights::default() });
    it.govern(ALICE, &SystemOperation::Suspend { client: id(SHOP) }).unwrap();
    let events = it.events();
    assert_eq!(events[0], (id(SHOP), Event::Call { operation: "add".into(), bytes: 3 }));
    assert!(events[1..5].iter().all(|(_, event)| matches!(event, Event::Vote { .. })), "{events:?}");
    assert_eq!(events[5..], [(id(ALICE), Event::Suspend { client: id(SHOP) })]);
    for outsider in [GUEST, SHOP, CLOCKS[0]] {
        assert_eq!(it.govern(outsider, &records()), Err(Denial::NoAuditor));
    }
}

#[test]
fn a_client_at_its_budget_is_served_again_when_two_clocks_say_that_the_retention_has_passed() {
    let mut it = Governed::retaining();
    let call = |it: &mut Governed| {
        let before = crate::fixture::count(&it.service);
        it.send(SHOP, b"add");
        crate::fixture::count(&it.service) > before
    };
    let served = (0..100).take_while(|_| call(&mut it)).count();
    assert!((5..50).contains(&served), "{served}");
    assert_eq!(it.report(CLOCKS[0], 1000).newest, None);
    it.report(CLOCKS[1], 2000);
    assert_eq!(it.report(CLOCKS[3], 0).newest.unwrap().time_ms, 1000);
    assert_eq!((it.report(CLOCKS[3], u64::MAX).expired, it.report(CLOCKS[0], 60_999).expired), (0, 0));
    assert!(!call(&mut it));
    assert_eq!(it.report(CLOCKS[0], 61_000).expired, served as u64);
    assert!(call(&mut it));
}

#[test]
fn each_record_names_the_one_before_it() {
    let mut it = Governed::retaining();
    assert!(it.may_write(SHOP) && it.may_write(SHOP));
    let SystemAnswer::Audit(AuditAnswer::Records { records, .. }) = it.answer(ALICE, &records()) else { panic!() };
    assert_eq!(records[0].record.previous, records[1].record.digest());
}
