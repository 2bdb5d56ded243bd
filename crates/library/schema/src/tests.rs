//! Shapes tell apart the types that the encoding does not, and a signature covers all of a request.
#![allow(dead_code, reason = "the types are only traced")]

use super::*;
use serde::de::{DeserializeOwned, Error};
use serde::{Deserialize, Deserializer, Serialize};
use std::collections::{BTreeMap, VecDeque};
use std::num::NonZero;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use synod_kernel::Digest;
use synod_kernel::ed25519::SecretKey;

#[derive(Deserialize)]
enum Old {
    Valid,
    Revoked,
}

#[derive(Deserialize)]
enum Inserted {
    Pending,
    Valid,
    Revoked,
}

#[derive(Deserialize)]
enum Appended {
    Valid,
    Revoked,
    Held { until: u64 },
}

/// No text is a value of this type.
struct Picky;

impl<'de> Deserialize<'de> for Picky {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer).and(Err(D::Error::custom("no")))
    }
}

#[derive(Deserialize)]
struct Record<T> {
    id: Picky,
    status: T,
}

#[derive(Deserialize)]
enum Tree<T> {
    Fork(Box<Tree<T>>, Box<Tree<T>>, T),
    Leaf,
}

#[derive(Deserialize)]
struct Aliased<T> {
    #[serde(alias = "first")]
    one: u8,
    two: T,
}

fn difference<Stored: DeserializeOwned, Now: DeserializeOwned>() -> Option<String> {
    Shape::of::<Now>().difference_from(&Shape::of::<Stored>())
}

#[test]
fn an_inserted_variant_is_found_wherever_it_lies_and_an_appended_one_is_no_difference() {
    macro_rules! check {
        ($($wrapped:ty),*) => {$({
            type Wrapped<T> = $wrapped;
            let found = difference::<Wrapped<Old>, Wrapped<Inserted>>().expect(stringify!($wrapped));
            assert!(found.ends_with("{ Valid, Revoked }, and is now an enum { Pending, Valid, Revoked }"), "{found}");
            assert_eq!(difference::<Wrapped<Old>, Wrapped<Appended>>(), None);
            assert!(difference::<Wrapped<Appended>, Wrapped<Old>>().is_some());
        })*};
    }
    check!(T, Option<T>, Vec<T>, [T; 3], BTreeMap<String, T>, Result<u8, T>, Record<T>, Tree<T>, Aliased<T>);
    check!((NonZero<u8>, Duration, T), Record<Record<T>>, (Result<u8, u8>, Result<T, u8>));
}

#[test]
fn an_alias_does_not_hide_an_inserted_variant() {
    #[derive(Deserialize)]
    enum WithAlias {
        #[serde(alias = "Pending")]
        Valid,
        Revoked,
    }
    assert!(difference::<WithAlias, Inserted>().is_some());
}

#[test]
fn a_difference_has_its_path() {
    let found = difference::<Vec<Record<u32>>, Vec<Record<i32>>>();
    assert_eq!(found.as_deref(), Some("`value[].status` was stored as u32, and is now i32"));
}

#[test]
fn types_with_one_encoding_have_one_shape() {
    assert_eq!(Shape::of::<(Vec<u8>, Vec<u8>)>(), Shape::of::<(Vec<u8>, VecDeque<u8>)>());
}

#[test]
fn a_shape_says_if_it_lacks_a_part_or_a_name() {
    assert!(Shape::of::<Tree<Record<Duration>>>().is_complete());
    assert!(!Shape::of::<(Picky, u8)>().is_complete());
    assert!(!Shape::of::<Aliased<u8>>().is_complete());
}

/// Replicas store these bytes, so they never change.
#[test]
fn the_encoding_of_a_shape_is_pinned() {
    let encoded = postcard::to_vec(&Shape::of::<Option<(u64, Old)>>()).expect("a shape can be encoded");
    assert_eq!(encoded, b"\x06\x13\x01\x01\x17\x02\x02\x03\x05\0\x19\x02\x05Valid\x07Revoked\x02\x04\x05\x1a\0\x1a\0");
}

#[test]
fn no_bit_of_a_signed_request_can_change() {
    let cluster = Digest([7; 32]);
    let sealed = Signed::seal(&SecretKey::from_seed(&[1; 32].into()), &cluster, "tally/1", 3, b"add");
    let is_genuine =
        |bytes: &[u8], cluster| matches!(Envelope::parse(bytes), Some(Envelope::Signed(it)) if it.is_genuine(cluster));
    assert!(is_genuine(&sealed, &cluster));
    assert!(!is_genuine(&sealed, &Digest([8; 32])));
    for bit in 0..sealed.len() * 8 {
        let mut changed = sealed.clone();
        changed[bit / 8] ^= 1 << (bit % 8);
        assert!(!is_genuine(&changed, &cluster), "bit {bit}");
        assert!(!is_genuine(&sealed[..bit / 8], &cluster));
    }
}

#[test]
fn fields_that_have_changed_places_and_parts_that_were_added_or_removed_are_differences() {
    #[derive(Deserialize)]
    struct Transfer {
        from: u8,
        to: u8,
    }
    #[derive(Deserialize)]
    struct Swapped {
        to: u8,
        from: u8,
    }
    assert!(difference::<Transfer, Swapped>().is_some());
    assert!(difference::<(u8, u8), (u8, u8, u8)>().is_some());
    assert!(difference::<(u8, u8, u8), (u8, u8)>().is_some());
}

#[test]
fn a_recursive_type_is_compared_at_every_depth() {
    #[derive(Deserialize)]
    struct Chain(u32, Option<Box<Chain>>);
    #[derive(Deserialize)]
    struct Head(u32, Option<Box<Tail>>);
    #[derive(Deserialize)]
    struct Tail(i32, Option<Box<Tail>>);
    assert!(difference::<Chain, Head>().is_some());
    assert!(difference::<Head, Chain>().is_some());
}

#[test]
fn a_trust_file_keeps_the_notes_of_either_type() {
    let noted = JsonForm { texts: [(0, TextForm::Uuid)].into(), ..JsonForm::default() };
    for (operation_form, answer_form) in [(noted.clone(), JsonForm::default()), (JsonForm::default(), noted)] {
        let file = TrustFile {
            first: Vec::new(),
            lineage: Vec::new(),
            service: String::new(),
            operation: Shape::of::<()>(),
            answer: Shape::of::<()>(),
            failure: Shape::of::<()>(),
            operation_form,
            answer_form,
        };
        assert_eq!(TrustFile::parse(&file.to_vec()), Some(file));
    }
}

/// Otherwise all users of one trust file would sign the same "fresh" value.
#[test]
fn a_field_whose_default_changes_has_to_be_given() {
    fn fresh() -> Option<u64> {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        Some(NEXT.fetch_add(1, Ordering::Relaxed))
    }
    #[derive(Serialize, Deserialize)]
    struct Order {
        #[serde(default = "fresh")]
        id: Option<u64>,
    }
    assert_eq!(JsonForm::of_operation::<Order>().map(|form| form.defaults), Ok([((0, 0), None)].into()));
}
