//! Every value arrives as it was sent, or is refused by the name of its field.

mod verifier;

use super::*;
use crate::gateway::json::{Integers, read, write};
use serde_json::value::RawValue;
use std::collections::BTreeMap;

#[tokio::test]
async fn values_of_every_shape_come_back_to_the_last_bit() {
    let cluster = Cluster::of(ClusterBuilder::edition_2028().replicas(1), || shapes::Shapes);
    let served = Served::start(&cluster).await;
    for (seed, route) in
        (0..1000).zip(["POST /v1/read", "POST /js/v1/read", "POST /numbers/v1/read"].into_iter().cycle())
    {
        let asked = json!({ "operation": { "Sample": seed } }).to_string();
        let (_, text) = text_of(served.send(route, asked.as_bytes()).await).await;
        let shape =
            serde_json::from_str::<BTreeMap<&str, BTreeMap<&str, &RawValue>>>(&text).unwrap()["answer"]["Sample"];
        for (seed, is_same) in [(seed, true), (seed + 1, false)] {
            let back = format!(r#"{{"operation": {{"Compare": {{"seed": {seed}, "shape": {shape}}}}}}}"#);
            assert_eq!(served.ask(route, back).await.1, json!({ "answer": { "Same": is_same } }), "{shape}");
        }
    }
    let schemas = &served.ask("GET /js/openapi.json", "").await.1["components"]["schemas"];
    assert_eq!(schemas["ShapeCommented"]["enum"], json!(["Commented"]));
    assert_eq!(schemas["Amount"]["type"], "string");
    assert!(schemas["ShapeByCaller"]["properties"]["ByCaller"]["additionalProperties"].is_object());
}

#[test]
fn what_would_arrive_changed_is_refused_at_its_field() {
    let [small, capital] = ["a", "A"].map(|digit| digit.repeat(64));
    let transfer = json!({ "amount": 1, "from": small });
    for (body, field, cause) in [
        (r#"{"ByText": {"a": null, "\u0061": ""}}"#, "ByText.a", "repeated"),
        (r#"{"ByNumber": {"1": {"2": 3, "2": 4}}}"#, "ByNumber.1.2", "repeated"),
        (r#"{"ByColour": {"Red": 1, "Red": 2}}"#, "ByColour.Red", "repeated"),
        (&json!({ "ByCaller": { &small: transfer, &capital: transfer } }).to_string(), "operation", "two spellings"),
        (r#"{"ByNumber": {"x": {}}}"#, "ByNumber", "expected"),
        (r#"{"Transfer": {"amount": 1.5}}"#, "Transfer.amount", "expected u128"),
        (r#"{"Nested": [{"Transfer": {"amont": 1}}]}"#, "Nested[0].Transfer.amont", "no such field"),
        (r#"{"Floats": [1e39, 0]}"#, "Floats[0]", "expected f32"),
        (r#"{"Maybe": "18446744073709551616"}"#, "Maybe", "expected u64"),
        (r#"{"Maybe": "+1"}"#, "Maybe", "expected u64"),
        (r#"{"Maybe": 9007199254740992}"#, "Maybe", "as a string"),
    ] {
        let refusal = read::<shapes::Shape>(body.as_bytes(), Integers::Strings).err().unwrap();
        let refusal: Value = serde_json::from_slice(&refusal.body).unwrap();
        assert!(refusal["field"] == field && refusal["cause"].as_str().unwrap().contains(cause), "{refusal}");
    }
}

#[test]
fn what_json_cannot_express_is_named() {
    fn field(value: impl Serialize) -> Option<String> {
        write(&BTreeMap::from([("answer", [value])]), Integers::Numbers).err().map(|error| error.field)
    }
    let grid = BTreeMap::from([((1, 2), 3)]);
    for found in [field(f64::NAN), field(f32::INFINITY), field(Some(None::<u8>)), field(Some(())), field(grid)] {
        assert_eq!(found.as_deref(), Some("answer[0]"));
    }
    assert_eq!(field((Some([None::<u8>]), Some(Some(1)), None::<()>)), None);
}

#[test]
fn an_integer_that_a_reader_could_round_is_a_number_only_on_request() {
    let safe_max = (1_i128 << 53) - 1;
    let integers = [safe_max, -safe_max, safe_max + 1, -safe_max - 1, i128::MAX];
    let form_of = |path| Integers::of_path(path).0;
    for (path, numbers) in [("/v1/call", 2), ("/js/v1/call", 0), ("/numbers/v1/call", 5)] {
        for (index, integer) in integers.into_iter().enumerate() {
            let expected = if index < numbers { integer.to_string() } else { format!("\"{integer}\"") };
            assert_eq!(write(&integer, form_of(path)).unwrap(), expected, "{path}");
            assert_eq!(read::<i128>(expected.as_bytes(), form_of(path)).ok(), Some(integer), "{path}");
        }
    }
    assert!(read::<u64>(b"9007199254740992", form_of("/v1/call")).is_err());
}
