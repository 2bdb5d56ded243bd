//! The JSON format for a key and its value, one line each, which can represent all bytes:
//! `{"key":"color","value":"blue"}`.
//!
//! Bytes that are UTF-8 are written as a string, all others as `{"hex":"00ff"}`. When reading, `{"hex":…}` is accepted
//! for any bytes, so that people and programs can write whichever is easier. A key with a lease has `"lease":true`.

use crate::output::{self, Text};
use serde::de::{Error, IgnoredAny, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use std::fmt;
use std::ops::Not;

/// What a line says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Record {
    pub(super) key: Vec<u8>,
    pub(super) value: Vec<u8>,
    /// Whether the key had a lease when it was read.
    pub(super) has_lease: bool,
}

#[derive(Serialize)]
struct Written<'a> {
    key: Text<'a>,
    value: Text<'a>,
    #[serde(skip_serializing_if = "Not::not")]
    lease: bool,
}

/// The fields that a line may have. An entry of `range --json` is accepted, too.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Entry {
    key: Data,
    value: Data,
    #[serde(default)]
    lease: bool,
    #[serde(default, rename = "create_revision")]
    _create_revision: IgnoredAny,
    #[serde(default, rename = "mod_revision")]
    _mod_revision: IgnoredAny,
    #[serde(default, rename = "version")]
    _version: IgnoredAny,
}

/// Arbitrary bytes.
struct Data(Vec<u8>);

/// The JSON line, with its line end.
pub(super) fn line(record: &Record) -> String {
    output::json_line(&Written { key: Text(&record.key), value: Text(&record.value), lease: record.has_lease })
}

/// Parses a line.
pub(super) fn parse(line: &[u8]) -> Result<Record, String> {
    let text =
        str::from_utf8(line).map_err(|_| "not UTF-8; bytes that are no text are written as {\"hex\":\"00ff\"}")?;
    let entry: Entry = serde_json::from_str(text).map_err(|error| {
        // The JSON parser always reports line 1, which would be confused with the line number in the file.
        let why = error.to_string();
        let location = format!(" at line {} column {}", error.line(), error.column());
        let why = why.strip_suffix(&location).unwrap_or(&why);
        // The parser quotes what it has found in place of the expected type, and that may be a secret value.
        match why.strip_prefix("invalid type: ").and_then(|rest| rest.rsplit_once(", expected ")) {
            Some((_, expected)) => format!("expected {expected} (byte {})", error.column()),
            None => format!("{why} (byte {})", error.column()),
        }
    })?;
    Ok(Record { key: entry.key.0, value: entry.value.0, has_lease: entry.lease })
}

impl<'de> Deserialize<'de> for Data {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(DataVisitor)
    }
}

struct DataVisitor;

impl<'de> Visitor<'de> for DataVisitor {
    type Value = Data;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a string, or {\"hex\":\"00ff\"} for bytes that are no text")
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Data, E> {
        Ok(Data(text.as_bytes().to_vec()))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Data, A::Error> {
        let Some((name, digits)) = map.next_entry::<String, String>()? else {
            return Err(A::Error::missing_field("hex"));
        };
        if name != "hex" {
            return Err(A::Error::unknown_field(&name, &["hex"]));
        }
        if map.next_key::<String>()?.is_some() {
            return Err(A::Error::custom("nothing can stand beside \"hex\""));
        }
        let bytes = hex::decode(digits).map_err(|_| A::Error::custom("two hexadecimal digits are a byte"))?;
        Ok(Data(bytes))
    }
}

#[cfg(test)]
mod tests;
