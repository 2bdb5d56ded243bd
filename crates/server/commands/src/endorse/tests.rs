//! An operator endorses only the cards that it has seen, and no other key for its own place.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::change::tests::card;
use crate::change::tests::fixtures::{assert_refused, folder, parsed};

fn replica_of_alice(owner: u8) -> Card {
    Card { name: "alice".to_owned(), replica: card(owner).replica, ..Card::default() }
}

/// Has alice endorse cards with the digest of those that she has `reviewed`.
fn endorse(cards: &[Card], reviewed: &[Card]) -> Result<Value, Failure> {
    let home = tempfile::tempdir().unwrap();
    let dir = folder(home.path(), 0, Role::Operator);
    let paths: Vec<_> = (0..cards.len()).map(|number| home.path().join(format!("{number}.card"))).collect();
    for (card, path) in cards.iter().zip(&paths) {
        card.write(path).unwrap();
    }
    let digest = hex::encode(digest_of(reviewed).0);
    let mut words = vec!["--dir", dir.to_str().unwrap(), "--digest", &digest];
    words.extend(paths.iter().map(|path| path.to_str().unwrap()));
    sign(&parsed(&words))
}

#[test]
fn the_digest_of_a_review_covers_every_card() {
    let reviewed = [4, 5].map(replica_of_alice);
    endorse(&reviewed, &reviewed).unwrap();
    assert_refused(endorse(&[4, 6].map(replica_of_alice), &reviewed), "another digest");
}

#[test]
fn a_card_with_another_operators_key_in_ones_own_name_is_not_endorsed() {
    let cards = [Card { operator: card(5).operator, ..replica_of_alice(5) }];
    assert_refused(endorse(&cards, &cards), "another operator's key");
}
