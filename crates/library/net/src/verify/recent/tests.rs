//! Tables are bounded in their number, and in how often they are computed.

use super::*;
use synod_kernel::ClientId;
use synod_kernel::ed25519::SecretKey;

#[test]
fn a_key_that_has_lost_its_table_to_others_has_to_earn_it_again() {
    let mut recent = RecentKeys::default();
    let keys = (0..).map(|seed| SecretKey::from_seed(&[seed; 32].into()).public()).take(TABLES_MAX.get() + 1);
    let keys: Vec<_> = keys.map(|key| (Author::Client(ClientId::new(key.to_bytes())), key)).collect();
    keys.iter().for_each(|(author, key)| recent.insert(*author, *key));
    for (author, _) in keys.iter().chain(&keys) {
        for _ in 0..SIGNATURES_FOR_TABLE {
            assert!(recent.table(*author).is_none());
            recent.count_signature(*author);
        }
        assert!(recent.table(*author).is_some());
    }
}
