//! Describes the routes in OpenAPI 3.1, with the schemas of the service's types.

use super::json::Integers;
use super::reply::NoAnswer;
use super::routes::{Answered, Asked, KEY_BYTES_MAX, TimeLeft};
use super::streams::Offered;
use crate::{Remaining, Service};
use schemars::generate::SchemaSettings;
use schemars::transform::{RecursiveTransform, Transform};
use schemars::{JsonSchema, Schema};
use serde_json::{Map, Value, json};

/// The statuses of a request that has no answer. The first two exist only for a call.
const STATUSES: [(&str, &str); 9] = [
    ("424", "The outcome is unknown: the operation may have been executed, or may still be."),
    ("409", "The key of idempotency was used for another operation."),
    ("400", "The request is malformed. Nothing was executed."),
    ("403", "The request is not permitted. Nothing was executed."),
    ("408", "The body has not arrived in time. Nothing was executed."),
    ("410", "The operation was executed, but its answer cannot be given."),
    ("413", "The request is too large. Nothing was executed."),
    ("422", "The operation has failed, and has changed nothing."),
    ("503", "Nothing was executed, and nothing will be. Try again."),
];

pub(super) fn describe<S: Service<Operation: JsonSchema, Answer: JsonSchema>>(
    streams: &[Offered<S>],
    integers: Integers,
) -> Value {
    let settings = SchemaSettings::draft2020_12().with(|it| it.definitions_path = "/components/schemas".into());
    let mut adapt = RecursiveTransform(move |schema: &mut Schema| adapt(schema, integers));
    let mut schemas = settings.with_transform(adapt.clone()).into_generator();
    let prefix = integers.prefix();
    let content = |schema: &Schema| json!({ "application/json": { "schema": schema } });
    let no_answer = content(&schemas.subschema_for::<NoAnswer>());
    let responses = |answer: Value, statuses: &[(&str, &str)]| -> Map<_, _> {
        let response =
            |&(status, text): &(&str, &str)| (status.into(), json!({ "description": text, "content": no_answer }));
        let answer = ("200".to_owned(), json!({ "description": "The answer.", "content": answer }));
        statuses.iter().map(response).chain([answer]).collect()
    };
    let key = json!({
        "name": "Idempotency-Key", "in": "header", "schema": { "type": "string", "maxLength": KEY_BYTES_MAX },
        "description": "Calls with the same key are executed at most once within a day, and get the same reply.",
    });
    let call = [schemas.subschema_for::<Asked<S::Operation>>(), schemas.subschema_for::<Answered<S::Answer>>()];
    let timer = [schemas.subschema_for::<Remaining>(), schemas.subschema_for::<TimeLeft>()];
    let mut paths = Map::new();
    for (name, summary, [asked, answered], may_write) in [
        ("call", "Executes an operation.", &call, true),
        ("call-with-receipt", "Executes an operation, and returns a receipt with its answer.", &call, true),
        ("read", "Executes an operation that changes nothing, and refuses any other.", &call, false),
        ("time-left", "Asks the replicas' clocks how long a timer still runs.", &timer, false),
    ] {
        let post = json!({
            "operationId": name.replace('-', "_"), "summary": summary,
            "parameters": Vec::from_iter(may_write.then_some(&key)),
            "requestBody": { "required": true, "content": content(asked) },
            "responses": responses(content(answered), &STATUSES[if may_write { 0 } else { 2 }..]),
        });
        paths.insert(format!("{prefix}/v1/{name}"), json!({ "post": post }));
    }
    for stream in streams {
        let mut event = (stream.schema)(&mut schemas);
        adapt.transform(&mut event);
        let events = json!({ "schema": { "type": "string" }, "x-event-schema": event });
        let after = json!({ "name": "after", "in": "query", "schema": { "type": "integer", "minimum": 0 } });
        let get = json!({
            "operationId": format!("follow_{}", stream.name), "parameters": [after],
            "summary": "Sends the events after a number as server-sent events, and goes on sending.",
            "responses": responses(json!({ "text/event-stream": events }), &STATUSES[2..]),
        });
        paths.insert(format!("{prefix}{}", stream.path()), json!({ "get": get }));
    }
    let (title, version) = S::NAME.rsplit_once('/').unwrap_or((S::NAME, "1"));
    json!({
        "openapi": "3.1.0", "info": { "title": title, "version": version }, "paths": paths,
        "components": { "schemas": with_named_variants(schemas.take_definitions(true)) },
    })
}

/// Rewrites what generators misread, and describes large integers in their form.
fn adapt(schema: &mut Schema, integers: Integers) {
    // Generators drop the entries of a map whose keys have a pattern. All patterns of a map have the same values.
    if let Some(Value::Object(patterns)) = schema.remove("patternProperties") {
        if schema.get("additionalProperties") == Some(&json!(false)) && schema.get("properties").is_none() {
            schema.insert(
                "propertyNames".into(),
                json!({ "pattern": Vec::from_iter(patterns.keys().cloned()).join("|") }),
            );
        }
        schema.insert("additionalProperties".into(), patterns.into_values().next().unwrap_or(json!(true)));
    }
    // Python's generator tries each class of a tuple on each element, and a closed class would drop the further fields.
    if schema.get("additionalProperties") == Some(&json!(false)) {
        schema.remove("additionalProperties");
    }
    if integers == Integers::Numbers {
        return;
    }
    // It would have its integers as numbers.
    schema.remove("default");
    let format = schema.get("format").and_then(Value::as_str).unwrap_or_default();
    if ["int", "int64", "int128"].contains(&format.trim_start_matches('u')) {
        let pattern = if format.starts_with('u') { "^[0-9]+$" } else { "^-?[0-9]+$" };
        let is_optional = schema.get("type").is_some_and(Value::is_array);
        let kind = if integers == Integers::Strings {
            schema.ensure_object().retain(|keyword, _| !["minimum", "maximum", "not"].contains(&keyword.as_str()));
            if is_optional { json!(["string", "null"]) } else { json!("string") }
        } else if is_optional {
            json!(["integer", "string", "null"])
        } else {
            json!(["integer", "string"])
        };
        schema.insert("type".into(), kind);
        schema.insert("pattern".into(), pattern.into());
    }
}

/// Gives each variant of an enum that has data a schema of its own, such as `OrderRegister`, and its named fields
/// another, such as `OrderRegisterFields`. Generators name their classes after these, and fail on nameless ones.
fn with_named_variants(mut schemas: Map<String, Value>) -> Map<String, Value> {
    let mut named = schemas.clone();
    let mut name = |schema: &mut Value, mut name: String| {
        while named.contains_key(&name) {
            name += "Variant";
        }
        let reference = json!({ "$ref": format!("#/components/schemas/{name}") });
        named.insert(name, std::mem::replace(schema, reference));
    };
    for (parent, schema) in &mut schemas {
        for variant in schema.get_mut("oneOf").and_then(Value::as_array_mut).into_iter().flatten() {
            // A variant with a comment and no data is a constant, at which Python's generator stops trying variants.
            if let Some(tag) = variant["const"].as_str().map(str::to_owned) {
                variant.as_object_mut().and_then(|variant| variant.remove("const"));
                variant["enum"] = json!([tag]);
                name(variant, format!("{parent}{tag}"));
            }
            let Some(tag) = variant["required"][0].as_str().map(str::to_owned) else { continue };
            let data = variant.get_mut("properties").and_then(|properties| properties.get_mut(&tag));
            if let Some(fields) = data.filter(|data| data.get("properties").is_some()) {
                name(fields, format!("{parent}{tag}Fields"));
            }
            name(variant, format!("{parent}{tag}"));
        }
    }
    named.extend(schemas);
    named
}
