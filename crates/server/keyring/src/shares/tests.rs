//! Enough shares bring a recovery key back, and nothing else does.
#![allow(clippy::unwrap_used)]

use super::*;

fn recover(shares: &[Share]) -> Result<RecoveryKey, ShareError> {
    let Recovered::Key(key) = Recovered::from_shares(shares)? else { panic!("these are shares of a key") };
    Ok(key)
}

#[test]
fn any_three_of_five_shares_bring_the_key_back() {
    let key = RecoveryKey::generate();
    let shares = key.split(Sharing::new(3, 5).unwrap());
    let shares: Vec<Share> = shares.iter().map(|share| Share::parse(&share.to_text()).unwrap()).collect();
    for subset in 1..32_u32 {
        let chosen: Vec<Share> = shares.iter().filter(|it| subset >> (it.number() - 1) & 1 == 1).cloned().collect();
        let too_few = ShareError::TooFew { given: chosen.len(), needed: 3 };
        assert_eq!(recover(&chosen), if chosen.len() < 3 { Err(too_few) } else { Ok(key.clone()) });
    }
    let twice = [0, 0, 1].map(|index| shares[index].clone());
    assert_eq!(recover(&twice), Err(ShareError::TooFew { given: 2, needed: 3 }));
}

/// A scheme that never draws the coefficient 0 would show which byte a secret does not have.
#[test]
fn a_byte_of_a_share_equals_the_byte_of_the_key_as_often_as_chance_has_it() {
    let key = RecoveryKey::generate();
    let mut equal = 0;
    for _ in 0..1600 {
        let share = key.split(Sharing::new(2, 2).unwrap()).remove(0);
        equal += share.bytes[1..].iter().zip(key.0.iter()).filter(|(share, byte)| share == byte).count();
    }
    // 200 are expected, and the bounds lie seven standard deviations away.
    assert!((100..=300).contains(&equal), "{equal}");
}

#[test]
fn shares_that_are_damaged_forged_or_of_two_splittings_are_refused() {
    let key = RecoveryKey::generate();
    let sharing = Sharing::new(2, 3).unwrap();
    let shares = key.split(sharing);
    let other = key.split(sharing).remove(1);
    assert_eq!(recover(&[shares[0].clone(), other]), Err(ShareError::Mixed));

    let damaged = shares[0].to_text().replace("threshold = 2", "threshold = 3");
    assert_eq!(Share::parse(&damaged).err(), Some(TextError::Checksum));
    let mailed = Share::parse(&shares[0].to_text().replace("= ", "=\u{a0}")).err();
    assert!(mailed.as_ref().is_some_and(|error| error.to_string().contains("has a no-break space")), "{mailed:?}");

    for position in 0..shares[1].bytes.len() {
        let mut forged = shares[1].clone();
        forged.bytes[position] ^= 0x40;
        assert_eq!(recover(&[shares[0].clone(), forged]), Err(ShareError::Forged), "{position}");
    }
    let mut forged = shares[1].clone();
    forged.bytes.truncate(20);
    assert_eq!(recover(&[shares[0].clone(), forged]), Err(ShareError::Forged));
}

#[test]
fn impossible_sharings_are_refused() {
    assert!([(1, 3), (4, 3), (0, 0)].into_iter().all(|(threshold, shares)| Sharing::new(threshold, shares).is_err()));
}
