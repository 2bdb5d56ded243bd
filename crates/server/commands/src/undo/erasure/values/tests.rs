//! Which changes of a key count as values to erase.

use super::*;
use synod_etcd::history::Authorship;
use synod_kernel::descriptor::ClientEntry;

const PUT: Deed = Deed::Put { bytes: 6, value: None };

/// The values up to the revision 5 of a key with these changes, the newest first.
fn values(changes: impl IntoIterator<Item = (i64, Deed)>) -> Values {
    let mut values = Values { last: Revision::new(5), ..Values::default() };
    for (revision, deed) in changes {
        let client = ClientEntry { name: "shop".to_owned(), key: [1; 32], transport_key: [2; 32] };
        let by = Authorship { client, user: None, time_ms: None };
        values.add(&Revised { revision: Revision::new(revision), by, deed });
    }
    values
}

#[test]
fn all_later_values_of_a_deleted_key_stay_and_the_newest_of_them_is_named() {
    let found = values([(9, Deed::Delete), (8, PUT), (7, PUT), (5, PUT)]);
    assert_eq!(found.later, 2);
    assert_eq!(found.newest_later, Some(Revision::new(8)));
}

#[test]
fn the_revision_of_a_value_that_is_erased_already_still_leads_to_the_earlier_values() {
    let found = values([(9, PUT), (5, Deed::Erased), (4, Deed::Erased), (3, PUT)]);
    assert!(found.has_last);
    assert_eq!(found.newest, [Revision::new(3)]);
    assert_eq!(found.oldest_change, Some(Revision::new(3)));
}
