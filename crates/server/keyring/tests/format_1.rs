//! A keyring, its shares and a value, as release 1.1.0 writes them. They have to stay readable for ever, which a test
//! that reads back what it has written cannot show. The secret protects nothing but this value.
#![allow(clippy::unwrap_used)]

use bytes::Bytes;
use synod_keyring::{Keyring, Share};

const KEYRING: &str = include_str!("format-1/keyring.toml");
const SHARES: [&str; 2] = [include_str!("format-1/share-1.toml"), include_str!("format-1/share-3.toml")];
/// What the replicas have as the value of `a/key`.
const STORED: &str = "0073796e6f640107e57fb432b638320e9f547237eeb5cfab65c4013ba6c322419f869a279a5f27ea224843c9406ddb\
                      7449197521855ca390a40b68f880413707f03ab004675942df888571";

fn assert_decrypts(keyring: &Keyring) {
    let stored = Bytes::from(hex::decode(STORED).unwrap());
    assert_eq!(keyring.decrypt(b"a/key", &stored).unwrap(), "a value of format 1");
}

#[test]
fn a_keyring_decrypts_its_value() {
    assert_decrypts(&Keyring::parse(KEYRING).unwrap());
}

#[test]
fn two_of_its_three_shares_bring_it_back() {
    let shares = SHARES.map(|text| Share::parse(text).unwrap());
    assert_decrypts(&Keyring::recover(&shares).unwrap());
}

#[test]
fn the_key_of_its_client_names_the_generation_by_the_same_id() {
    assert_eq!(Keyring::parse(KEYRING).unwrap().generations()[0].id(), "07e57fb432b63832");
}
