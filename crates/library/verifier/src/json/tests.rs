//! The conversions agree with serde, and no bytes make them panic.
#![allow(clippy::unwrap_used)]

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use synod_kernel::Digest;
use synod_schema::{JsonForm, Shape};

fn encode(shape: &Shape, value: &Value) -> Result<Vec<u8>, String> {
    super::encode(shape, &JsonForm::default(), &value.to_string())
}

fn decode(shape: &Shape, bytes: &[u8]) -> Option<Value> {
    super::decode(shape, &JsonForm::default(), bytes)
}

#[derive(Serialize, Deserialize)]
enum Order {
    Stop,
    One(Wrapped),
    Pair(i16, char),
    Fields { flag: bool, maybe: Option<String>, list: Vec<Order>, map: BTreeMap<u32, f64>, unit: () },
}

#[derive(Serialize, Deserialize)]
struct Wrapped([u8; 2]);

fn order() -> Order {
    let list = vec![Order::Stop, Order::One(Wrapped([1, 200])), Order::Pair(-300, 'é')];
    Order::Fields { flag: true, maybe: Some("text".into()), list, map: [(7, 0.5)].into(), unit: () }
}

#[test]
fn a_value_is_converted_as_serde_would() {
    let shape = Shape::of::<Order>();
    let bytes = postcard::to_vec(&order()).unwrap();
    assert_eq!(decode(&shape, &bytes), Some(json!(order())));
    assert_eq!(encode(&shape, &json!(order())), Ok(bytes));
}

#[test]
fn a_large_integer_is_a_string_and_never_rounded() {
    let shape = Shape::of::<u64>();
    let bytes = postcard::to_vec(&u64::MAX).unwrap();
    assert_eq!(decode(&shape, &bytes), Some(json!("18446744073709551615")));
    assert_eq!(encode(&shape, &json!("18446744073709551615")), Ok(bytes));
    for wrong in [json!(1_u64 << 53), json!(-1), json!(1.5)] {
        assert!(encode(&shape, &wrong).is_err());
    }
}

#[test]
fn a_field_that_does_not_fit_is_named() {
    let mistakes = [
        (json!("Stpo"), "`operation.Stpo`"),
        (json!("One"), "`operation.One`"),
        (json!({ "One": [1, 256] }), "`operation.One.1`"),
        (json!({ "Fields": { "falg": true } }), "`operation.Fields.falg`"),
        (json!({ "Fields": {} }), "`operation.Fields.flag`"),
    ];
    for (value, field) in mistakes {
        assert!(encode(&Shape::of::<Order>(), &value).unwrap_err().starts_with(field), "{value}");
    }
}

#[test]
fn a_few_bytes_cannot_claim_endless_work() {
    assert_eq!(decode(&Shape::of::<Vec<()>>(), &[0xff, 0xff, 0xff, 0xff, 0x0f]), None);
}

/// Changes up to three bytes, as the seed says.
fn mutated(bytes: &[u8], seed: u32) -> Vec<u8> {
    let random = Digest::of("synod test mutation", &seed.to_le_bytes()).0;
    let mut bytes = bytes.to_vec();
    for draw in random.chunks(3).take(usize::from(random[31] % 4)) {
        let position = usize::from(draw[0]) % bytes.len();
        bytes[position] = if draw[1] % 2 == 0 { draw[2] } else { draw[2] % 28 };
    }
    bytes
}

#[test]
fn damaged_shapes_and_values_cause_no_panic() {
    let whole = Shape::of::<Order>();
    let shape = postcard::to_vec(&whole).unwrap();
    let value = postcard::to_vec(&order()).unwrap();
    let mut decoded = 0;
    for seed in 0..20_000 {
        let Ok(shape) = postcard::from_bytes_exact::<Shape>(&mutated(&shape, seed)) else { continue };
        assert!(shape != whole || shape.difference_from(&whole).is_none());
        let _ = (whole.difference_from(&shape), shape.difference_from(&whole), encode(&shape, &json!(order())));
        decoded += u32::from(decode(&shape, &mutated(&value, !seed)).is_some());
    }
    assert!(decoded > 1000, "only {decoded} values were decoded");
}

#[test]
fn an_answer_is_not_read_in_part_or_as_another_value() {
    assert_eq!(decode(&Shape::of::<u8>(), &[7, 0]), None);
    let nested = Shape::of::<Option<Option<u8>>>();
    assert_eq!(decode(&nested, &[1, 1, 7]), Some(json!(7)));
    assert_eq!(decode(&nested, &[1, 0]), None, "it would look like `None`");
}

#[test]
fn both_conversions_stop_at_the_limit_of_depth() {
    #[derive(Deserialize)]
    #[expect(dead_code, reason = "the type is only traced")]
    struct Nested(Vec<Nested>);

    let shape = Shape::of::<Nested>();
    // Each list is two levels, because the struct around it is one.
    for (lists, fits) in [(super::DEPTH_MAX / 2 - 1, true), (super::DEPTH_MAX / 2 + 1, false)] {
        let bytes = [vec![1; lists - 1], vec![0]].concat();
        assert_eq!(decode(&shape, &bytes).is_some(), fits);
        let json = "[".repeat(lists) + &"]".repeat(lists);
        assert_eq!(super::encode(&shape, &JsonForm::default(), &json).is_ok(), fits);
    }
}
