//! The bounds stop what would not end, and change nothing else.
#![allow(clippy::unwrap_used)]

use super::Excess;
use crate::request::{Unfit, decode_operation};
use crate::service::{decode, encode};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::net::IpAddr;

fn excess<T: DeserializeOwned>(bytes: &[u8]) -> Option<Excess> {
    match decode_operation::<T>(bytes) {
        Err(Unfit::Beyond(excess)) => Some(excess),
        Ok(_) | Err(Unfit::NotDecodable) => None,
    }
}

#[test]
fn every_way_to_nest_is_bounded() {
    #[derive(Deserialize)]
    #[expect(dead_code, reason = "the values are only decoded")]
    enum Way {
        End,
        Newtype(Box<Way>),
        Tuple(Box<Way>, ()),
        Struct { inner: Box<Way> },
    }
    macro_rules! is_bounded {
        ($($inner:ty),*) => {$({
            #[derive(Deserialize)]
            #[serde(transparent)]
            #[expect(dead_code, reason = "the values are only decoded")]
            struct Nested($inner);
            assert!(matches!(excess::<Nested>(&vec![1; 1 << 20]), Some(Excess::Depth)), stringify!($inner));
        })*};
    }
    is_bounded!(Option<Box<Nested>>, Vec<Nested>, BTreeMap<u8, Nested>, Box<(u8, Nested)>);
    for variant in 1..=3 {
        assert!(matches!(excess::<Way>(&vec![variant; 1 << 20]), Some(Excess::Depth)));
    }
}

#[test]
fn every_kind_of_item_without_bytes_is_bounded() {
    #[derive(Deserialize)]
    struct Skipped {
        #[serde(skip)]
        _large: [u64; 32],
    }
    /// Takes a default at the end of the input, and so takes no byte there.
    struct Lenient;
    impl<'de> Deserialize<'de> for Lenient {
        fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
            Ok(u8::deserialize(deserializer).map_or(Self, |_| Self))
        }
    }
    let endless = encode(&usize::MAX).unwrap();
    for excess in [excess::<Vec<Skipped>>, excess::<Vec<[u8; 0]>>, excess::<BTreeMap<(), ()>>, excess::<Vec<Lenient>>] {
        assert!(matches!(excess(&endless), Some(Excess::Items)));
    }
}

#[test]
fn other_types_decode_as_they_do_without_bounds() {
    fn is_unchanged<T: Serialize + DeserializeOwned + PartialEq + Debug>(value: &T) {
        let bytes = encode(value).unwrap();
        assert_eq!(decode_operation::<T>(&bytes).ok().as_ref(), Some(value));
        for other in [&bytes[..bytes.len() - 1], &[&bytes[..], &[0]].concat()] {
            assert_eq!(decode_operation::<T>(other).ok(), decode::<T>(other));
        }
    }
    // These have as many items as a type can have for its bytes, and more parts than bytes.
    is_unchanged(&vec![vec![vec![Vec::<u8>::new()]]; 5000]);
    is_unchanged(&vec![((), ((), [(); 32]), BTreeMap::from([((), 1_u8)])); 5000]);
    is_unchanged(&(IpAddr::from([10, 0, 0, 1]), i128::MIN, u128::MAX, 0.1_f32, 'ü', "text".to_owned(), Some(())));
}

#[test]
fn the_bounds_are_128_levels_and_1024_items_beyond_the_bytes() {
    #[derive(Deserialize)]
    #[serde(transparent)]
    #[expect(dead_code, reason = "the values are only decoded")]
    struct Nested(Option<Box<Nested>>);

    let nested = |levels| [vec![1; levels], vec![0]].concat();
    assert!(decode_operation::<Nested>(&nested(128)).is_ok());
    assert!(matches!(excess::<Nested>(&nested(129)), Some(Excess::Depth)));
    // The length of such a list takes two bytes.
    let list = |items: usize| encode(&items).unwrap();
    assert!(decode_operation::<Vec<()>>(&list(1024 + 2)).is_ok());
    assert!(matches!(excess::<Vec<()>>(&list(1024 + 3)), Some(Excess::Items)));
}
