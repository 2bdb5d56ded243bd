//! What an edition changes for governance.

use crate::governed::Governed;
use crate::joint::ALICE;
use synod_governance::{Action, Denial, SystemAnswer};
use synod_kernel::change::ChangeError;
use synod_kernel::descriptor::{Draft, Edition};

fn set(draft: &mut Draft, edition: Option<Edition>) {
    draft.descriptor.governance.as_mut().unwrap().rules.as_mut().unwrap().edition = edition;
}

#[test]
fn an_edition_that_the_operators_have_not_approved_is_as_malformed_as_it_was_for_earlier_releases() {
    for mut it in [Governed::joint(), Governed::retaining()] {
        let mut unapproved = it.successor(1, |draft| set(draft, Some(Edition::E2027)));
        unapproved.approvals.clear();
        assert_eq!(it.announce(&unapproved), Err(Denial::Malformed));
    }
}

#[test]
fn no_change_drops_an_edition() {
    let mut it = Governed::joint();
    it.change(|draft| set(draft, Some(Edition::E2027)));
    assert_eq!(it.successor(1, |draft| set(draft, None)).verify(&it.cluster).err(), Some(ChangeError::EarlierFormat));
}

#[test]
fn the_second_edition_is_malformed_under_the_first_until_it_is_approved_and_no_change_goes_back() {
    let mut it = Governed::retaining();
    it.change(|draft| set(draft, Some(Edition::E2027)));
    let mut unapproved = it.successor(1, |draft| set(draft, Some(Edition::E2028)));
    unapproved.approvals.clear();
    assert_eq!(it.announce(&unapproved), Err(Denial::Malformed));
    it.change(|draft| set(draft, Some(Edition::E2028)));
    let back = it.successor(1, |draft| set(draft, Some(Edition::E2027)));
    assert_eq!(back.verify(&it.cluster).err(), Some(ChangeError::EarlierFormat));
}

#[test]
fn an_operation_in_a_proposal_can_name_the_longest_key_from_the_second_edition_on() {
    let action = |count, bytes| Action::Execute { operations: vec![vec![b'x'; bytes].into(); count] };
    for (edition, longest) in [(Edition::E2027, 512), (Edition::E2028, 2048)] {
        let mut it = Governed::retaining();
        it.change(|draft| set(draft, Some(edition)));
        let count = (32 << 10) / longest;
        assert!(matches!(it.propose(ALICE, action(count, longest)), SystemAnswer::Pending(_)));
        for too_much in [action(1, longest + 1), action(count + 1, longest)] {
            assert_eq!(it.propose(ALICE, too_much), SystemAnswer::Denied(Denial::Malformed));
        }
    }
}
