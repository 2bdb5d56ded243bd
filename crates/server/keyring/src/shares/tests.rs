//! Enough shares bring a keyring back, and nothing else does.
#![allow(clippy::unwrap_used)]

use super::*;

fn keyring() -> Keyring {
    let mut keyring = Keyring::default();
    keyring.add("a/", true).unwrap();
    keyring.rotate("a/").unwrap();
    keyring
}

#[test]
fn any_three_of_five_shares_bring_the_keyring_back_with_its_newest_secret_active() {
    let mut keyring = keyring();
    let shares = keyring.split(Sharing::new(3, 5).unwrap()).unwrap();
    let shares: Vec<Share> = shares.iter().map(|share| Share::parse(&share.to_text()).unwrap()).collect();
    keyring.activate();
    for subset in 1..32_u32 {
        let chosen: Vec<Share> = shares.iter().filter(|it| subset >> (it.number() - 1) & 1 == 1).cloned().collect();
        let recovered = Keyring::recover(&chosen).map(|keyring| keyring.to_text());
        let too_few = ShareError::TooFew { given: chosen.len(), needed: 3 };
        assert_eq!(recovered, if chosen.len() < 3 { Err(too_few) } else { Ok(keyring.to_text()) });
    }
    let twice = [0, 0, 1].map(|index| shares[index].clone());
    assert_eq!(Keyring::recover(&twice).unwrap_err(), ShareError::TooFew { given: 2, needed: 3 });
}

/// A scheme that never draws the coefficient 0 would show which byte a secret does not have.
#[test]
fn a_byte_of_a_share_equals_the_byte_of_the_keyring_as_often_as_chance_has_it() {
    let mut keyring = keyring();
    keyring.activate();
    let text = keyring.to_text();
    let rounds = 51_200_usize.div_ceil(text.len());
    let mut equal = 0;
    for _ in 0..rounds {
        let share = keyring.split(Sharing::new(2, 2).unwrap()).unwrap().remove(0);
        equal += share.bytes[1..].iter().zip(text.as_bytes()).filter(|(share, byte)| share == byte).count();
    }
    // 200 are expected, and the bounds lie seven standard deviations away.
    assert!((100..=300).contains(&equal), "{equal}");
}

#[test]
fn shares_that_are_damaged_forged_or_of_two_splittings_are_refused() {
    let keyring = keyring();
    let sharing = Sharing::new(2, 3).unwrap();
    let shares = keyring.split(sharing).unwrap();
    let other = keyring.split(sharing).unwrap().remove(1);
    assert_eq!(Keyring::recover(&[shares[0].clone(), other]).unwrap_err(), ShareError::Mixed);

    let damaged = shares[0].to_text().replace("threshold = 2", "threshold = 3");
    assert_eq!(Share::parse(&damaged).err(), Some(TextError::Damaged("checksum")));
    let mailed = Share::parse(&shares[0].to_text().replace("= ", "=\u{a0}")).err();
    assert!(mailed.as_ref().is_some_and(|error| error.to_string().contains("has a no-break space")), "{mailed:?}");

    // The first line is a comment, whose change leaves the keyring as it is.
    for position in 100..shares[1].bytes.len() - 1 {
        let mut forged = shares[1].clone();
        forged.bytes[position] ^= 0x40;
        if let Ok(recovered) = Keyring::recover(&[shares[0].clone(), forged]) {
            assert_eq!(hex::encode(recovered.checksum().as_bytes()), shares[0].keyring);
        }
    }
    let mut forged = shares[1].clone();
    forged.bytes.truncate(50);
    assert_eq!(Keyring::recover(&[shares[0].clone(), forged]).unwrap_err(), ShareError::Forged);
}

#[test]
fn impossible_sharings_and_partial_keyrings_are_refused() {
    assert!([(1, 3), (4, 3), (0, 0)].into_iter().all(|(threshold, shares)| Sharing::new(threshold, shares).is_err()));
    let partial = keyring().restricted_to(&[]).unwrap();
    assert_eq!(partial.split(Sharing::new(2, 2).unwrap()).err(), Some(ShareError::NotWhole));
}
