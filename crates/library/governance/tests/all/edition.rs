//! What an edition changes for governance.

use crate::governed::Governed;
use synod_governance::Denial;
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
