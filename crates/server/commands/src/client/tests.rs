//! Which cards get a vote without their fingerprint.
#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn a_card_that_lies_in_the_folder_of_another_client_counts_as_carried() {
    let site = tempfile::tempdir().unwrap();
    let [shop, forger] = ["shop", "forger"].map(|name| Pair::of(&make_client(&site.path().join(name)).unwrap()));
    let card = site.path().join("shop/shop.card");
    assert!(is_beside_its_key(&card, shop));
    assert!(!is_beside_its_key(&card, forger));
}
