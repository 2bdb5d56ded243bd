//! A keyring, its shares and a value in each format. They have to stay readable for ever, which a test that reads back
//! what it has written cannot show. The secrets protect nothing but these values.
#![allow(clippy::unwrap_used)]

use bytes::Bytes;
use synod_kernel::ClientId;
use synod_kernel::ed25519::SecretKey;
use synod_keyring::{Identity, Keyring, Memory, Recovered, Share};

/// What the replicas have as the value of `a/key`, for each format of the keyring.
const STORED: [&str; 2] = [
    "0073796e6f640107e57fb432b638320e9f547237eeb5cfab65c4013ba6c322419f869a279a5f27ea224843c9406ddb\
     7449197521855ca390a40b68f880413707f03ab004675942df888571",
    "0073796e6f640161bfbcd0cbc38b70522e5deb5a8f3b8859f7b04cab52141d85b3253d99f752dd6ee48704bf075f8b\
     8995f76300125edb7742df7a984b45eaebd0bf79749edbe75822ce02",
];

fn decrypted(keyring: &Keyring, stored: &str) -> Bytes {
    keyring.decrypt(b"a/key", &hex::decode(stored).unwrap().into()).unwrap()
}

fn recovered(shares: [&str; 2]) -> Recovered {
    Recovered::from_shares(&shares.map(|text| Share::parse(text).unwrap())).unwrap()
}

#[test]
fn a_keyring_of_format_1_and_its_shares_decrypt_their_value() {
    let inherited = Memory::parse(include_str!("format-1/keyring.toml")).unwrap().inherited;
    assert_eq!(decrypted(&Keyring::of_inherited(&inherited), STORED[0]), "a value of format 1");
    // The key of its client names the generation by this id.
    assert_eq!(inherited.generations()[0].id().to_string(), "07e57fb432b63832");

    let shares = [include_str!("format-1/share-1.toml"), include_str!("format-1/share-3.toml")];
    let Recovered::Keyring(inherited) = recovered(shares) else { panic!("they have a keyring") };
    assert_eq!(decrypted(&Keyring::of_inherited(&inherited), STORED[0]), "a value of format 1");
}

#[test]
fn a_keyring_of_format_2_and_its_shares_decrypt_their_value() {
    let memory = Memory::parse(include_str!("format-2/keyring.toml")).unwrap();
    let client = ClientId::new(SecretKey::from_seed(&[2; 32].into()).public().to_bytes());
    let reader = Identity::new(client, [102; 32].into());
    assert_eq!(decrypted(&Keyring::new(&memory, &reader, &[]), STORED[1]), "a value below a declaration");

    let shares = [include_str!("format-2/share-1.toml"), include_str!("format-2/share-3.toml")];
    let Recovered::Key(key) = recovered(shares) else { panic!("they have a recovery key") };
    let declarations: Vec<_> = memory.declarations().cloned().collect();
    assert_eq!(decrypted(&Keyring::of_recovery(&declarations, &key), STORED[1]), "a value below a declaration");
}
