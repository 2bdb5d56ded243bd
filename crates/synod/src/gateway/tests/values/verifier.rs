//! The verifier for JavaScript takes and gives the same JSON as the gateway, for random values and random mistakes.

use super::shapes;
use crate::gateway::json::{Integers, read, write};
use crate::testing::Single;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::value::RawValue;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4, SocketAddrV6};
use synod_schema::{JsonForm, Shape, TrustFile, UnknownForm};
use synod_testkit::chooser::{Chooser, Seeded};
use synod_verifier::json::{decode, encode};
use uuid::Uuid;

const SEEDS: u32 = 1000;
const MISTAKES_FOR_EACH_SEED: usize = 12;

/// Has what a shape alone does not show.
#[derive(Serialize, Deserialize)]
struct Host {
    id: Uuid,
    address: IpAddr,
    sockets: (SocketAddr, SocketAddrV4, SocketAddrV6),
    peers: BTreeMap<Uuid, Option<Settings>>,
    routes: BTreeMap<Ipv4Addr, Vec<Ipv6Addr>>,
    load: (f32, f64),
    role: Role,
    nothing: (),
    #[serde(default = "port")]
    port: u16,
    #[serde(default = "fallback")]
    fallback: Option<IpAddr>,
}

#[derive(Serialize, Deserialize)]
enum Role {
    Idle,
    Serving {
        name: String,
        #[serde(default)]
        tags: Vec<String>,
        #[serde(deserialize_with = "Option::deserialize")]
        limit: Option<u8>,
    },
}

#[derive(Serialize, Deserialize)]
#[serde(default)]
struct Settings {
    weight: f32,
    retries: u64,
}

impl Default for Settings {
    fn default() -> Self {
        Self { weight: 0.1, retries: u64::MAX }
    }
}

fn port() -> u16 {
    443
}

#[allow(clippy::unnecessary_wraps, reason = "it is the default of an option")]
fn fallback() -> Option<IpAddr> {
    Some(Ipv4Addr::LOCALHOST.into())
}

fn bytes<const N: usize>(dice: &mut Seeded) -> [u8; N] {
    [(); N].map(|()| dice.choose("byte", 256).to_le_bytes()[0])
}

fn host(dice: &mut Seeded) -> Host {
    let v4 = Ipv4Addr::from(bytes::<4>(dice));
    let v6 = Ipv6Addr::from(bytes::<16>(dice));
    let address = [IpAddr::from(v4), v6.into()][dice.choose("family", 2)];
    let port = u16::from_le_bytes(bytes(dice));
    let weight = Some(f32::from_le_bytes(bytes(dice))).filter(|float| float.is_finite()).unwrap_or(0.1);
    let load = Some(f64::from_le_bytes(bytes(dice))).filter(|float| float.is_finite()).unwrap_or(0.1);
    let serving = Role::Serving { name: "web".to_owned(), tags: vec!["new".to_owned()], limit: Some(1) };
    Host {
        id: Uuid::from_bytes(bytes(dice)),
        address,
        sockets: (SocketAddr::new(address, port), SocketAddrV4::new(v4, port), SocketAddrV6::new(v6, port, 0, 0)),
        peers: [(Uuid::from_bytes(bytes(dice)), Some(Settings { weight, retries: 3 }))].into(),
        routes: [(v4, vec![v6])].into(),
        load: (weight, load),
        role: if port.is_multiple_of(4) { Role::Idle } else { serving },
        nothing: (),
        port,
        fallback: None,
    }
}

/// Parses as JavaScript does, which rounds every number correctly.
fn exactly(json: &str) -> Value {
    if let Ok(fields) = serde_json::from_str::<BTreeMap<String, &RawValue>>(json) {
        return fields.into_iter().map(|(name, field)| (name, exactly(field.get()))).collect();
    }
    if let Ok(elements) = serde_json::from_str::<Vec<&RawValue>>(json) {
        return elements.into_iter().map(|element| exactly(element.get())).collect();
    }
    let value: Value = serde_json::from_str(json).unwrap();
    if value.is_f64() { json.parse::<f64>().unwrap().into() } else { value }
}

/// Leaves out, adds, respells or replaces one part.
fn spoil(value: &mut Value, dice: &mut Seeded) {
    let goes_deeper = dice.choose("depth", 5) > 0;
    let mistake = dice.choose("mistake", 6);
    match value {
        Value::Array(elements) if goes_deeper && !elements.is_empty() => {
            let position = dice.choose("element", elements.len());
            spoil(&mut elements[position], dice);
        }
        Value::Object(fields) if goes_deeper && !fields.is_empty() => {
            let name = fields.keys().nth(dice.choose("field", fields.len())).unwrap().clone();
            if mistake == 0 {
                fields.remove(&name);
            } else if mistake == 1 {
                let spellings = [name.to_uppercase(), format!("+{name}"), format!("0{name}"), format!(" {name}")];
                fields.insert(spellings[dice.choose("spelling", spellings.len())].clone(), fields[&name].clone());
            } else {
                spoil(&mut fields[&name], dice);
            }
        }
        Value::Object(fields) if mistake < 3 => *value = fields.values().cloned().collect(),
        Value::Number(number) if mistake < 3 => *value = format!("{}{number}", ["", "+", "0"][mistake]).into(),
        Value::String(text) if mistake == 0 => *value = json!({ text.as_str(): null }),
        Value::String(text) if mistake == 1 => *text = text.replace('-', "").to_uppercase(),
        _ => {
            let others = json!([null, true, 7, -1, 0.1, 1e39, 9_007_199_254_740_993_u64, "7", "::1", [], [1], {}]);
            *value = others[dice.choose("value", others.as_array().unwrap().len())].clone();
        }
    }
}

/// The shape and the notes of a type, as they come out of a trust file.
fn trusted<T: Serialize + DeserializeOwned>() -> TrustFile {
    let file = TrustFile {
        first: Vec::new(),
        lineage: Vec::new(),
        service: String::new(),
        operation: Shape::of::<T>(),
        answer: Shape::of::<T>(),
        failure: Shape::of::<()>(),
        operation_form: JsonForm::of_operation::<T>().unwrap(),
        answer_form: JsonForm::of_answer::<T>().unwrap(),
    };
    TrustFile::parse(&file.to_vec()).unwrap()
}

fn compare<T: Serialize + DeserializeOwned>(mut draw: impl FnMut(u32) -> T) {
    let file = trusted::<T>();
    let encoded = |value: T| postcard::to_vec(&value).unwrap();
    let by_gateway = |json: &str| read::<T>(json.as_bytes(), Integers::Safe).ok().map(encoded);
    // The replicas decode what the verifier has made, which sorts maps and validates values.
    let by_verifier = |json: &str| {
        let bytes = encode(&file.operation, &file.operation_form, json).ok()?;
        postcard::from_bytes_exact::<T>(&bytes).ok().map(encoded)
    };
    for seed in 0..SEEDS {
        let value = draw(seed);
        let json = write(&value, Integers::Safe).unwrap();
        let bytes = encoded(value);
        assert_eq!(decode(&file.answer, &file.answer_form, &bytes), Some(exactly(&json)), "seed {seed}");
        assert_eq!(by_verifier(&json), Some(bytes), "seed {seed}: {json}");
        let mut dice = Seeded::new(seed.into());
        for _ in 0..MISTAKES_FOR_EACH_SEED {
            let mut spoilt = exactly(&json);
            spoil(&mut spoilt, &mut dice);
            let spoilt = spoilt.to_string();
            assert_eq!(by_verifier(&spoilt), by_gateway(&spoilt), "seed {seed}: {spoilt}");
        }
    }
}

#[test]
fn both_agree_on_values_of_every_shape() {
    let mut service = Single::new(shapes::Shapes);
    compare(|seed| service.call("ann", shapes::Order::Sample(seed)).unwrap());
}

#[test]
fn both_agree_on_addresses_uuids_floats_and_defaults() {
    compare(|seed| host(&mut Seeded::new(seed.into())));
}

#[test]
fn a_type_with_an_unknown_form_for_people_gets_no_trust_file() {
    struct Colour;

    impl<'de> Deserialize<'de> for Colour {
        fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
            if deserializer.is_human_readable() {
                String::deserialize(deserializer).map(|_| Self)
            } else {
                u32::deserialize(deserializer).map(|_| Self)
            }
        }
    }

    assert!(matches!(JsonForm::of_answer::<Vec<(u8, Colour)>>(), Err(UnknownForm(_))));
}

#[test]
fn types_without_notes_get_a_trust_file_of_the_first_format() {
    assert!(trusted::<(u8, Option<String>, std::time::Duration)>().to_vec().starts_with(b"synod trust 1\n"));
}
