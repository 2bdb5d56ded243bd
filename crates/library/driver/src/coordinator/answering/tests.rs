//! The limits on backups.

use super::*;

#[test]
fn one_key_cannot_take_all_places_and_a_place_is_given_back() {
    let mut backups = Backups::default();
    let mut begun: Vec<_> = [1, 1, 1, 2, 3, 4].map(|key| backups.begin([key; 32])).into();
    assert_eq!(begun.iter().map(Option::is_some).collect::<Vec<_>>(), [true, true, false, true, true, false]);
    begun.remove(0);
    assert!(backups.begin([4; 32]).is_some());
}
