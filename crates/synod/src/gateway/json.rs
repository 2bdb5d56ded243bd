//! The service's types as JSON.

mod reading;
mod writing;

use super::reply::Reply;
use crate::Caller;
use crate::context::AS_TEXT;
use crate::request::bounded::{Bounds, DEPTH_MAX};
use hyper::StatusCode;
use reading::{Seen, Strict};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_path_to_error::{Path, Segment};
use std::borrow::Cow;
use std::cell::Cell;
use std::io;
use writing::Exact;

/// While this lives, callers are text on this thread.
struct CallersAsText;

impl CallersAsText {
    fn begin() -> Self {
        AS_TEXT.set(true);
        Self
    }
}

impl Drop for CallersAsText {
    fn drop(&mut self) {
        AS_TEXT.set(false);
    }
}

/// The largest integer that no reader of JSON rounds, which JavaScript calls `Number.MAX_SAFE_INTEGER`.
const SAFE_MAX: u64 = (1 << 53) - 1;

/// How integers of 64 and 128 bits are written. Both numbers and decimal strings are read, but a number beyond
/// [`SAFE_MAX`] has probably been rounded, and is refused unless the caller has asked for numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Integers {
    /// As numbers up to [`SAFE_MAX`], and as strings beyond.
    Safe,
    /// As strings, for JavaScript.
    Strings,
    /// As numbers, for callers that keep integers of any size.
    Numbers,
}

impl Integers {
    pub(super) const ALL: [Self; 3] = [Self::Safe, Self::Strings, Self::Numbers];

    /// The form that a path asks for, and the path without its prefix.
    pub(super) fn of_path(path: &str) -> (Self, &str) {
        let strip = |integers: Self| Some((integers, path.strip_prefix(integers.prefix())?));
        strip(Self::Strings).or_else(|| strip(Self::Numbers)).unwrap_or((Self::Safe, path))
    }

    /// What the paths of the routes with this form begin with.
    pub(super) fn prefix(self) -> &'static str {
        match self {
            Self::Safe => "",
            Self::Strings => "/js",
            Self::Numbers => "/numbers",
        }
    }

    fn writes_as_number(self, integer: impl TryInto<i64>) -> bool {
        match self {
            Self::Safe => integer.try_into().is_ok_and(is_safe),
            Self::Strings => false,
            Self::Numbers => true,
        }
    }
}

fn is_safe(integer: i64) -> bool {
    integer.unsigned_abs() <= SAFE_MAX
}

/// Reads the body of a request, and refuses whatever would not arrive as it was sent.
pub(super) fn read<T: Serialize + DeserializeOwned>(body: &[u8], integers: Integers) -> Result<T, Reply> {
    let refuse = |field: &str, cause: &str| Reply::refusal_at(StatusCode::BAD_REQUEST, field, cause);
    let text = str::from_utf8(body).ok().filter(|text| !text.contains('\0'));
    let text = text.ok_or_else(|| refuse(".", "the body is not encoded in UTF-8"))?;
    let _as_text = CallersAsText::begin();
    let seen = Seen::default();
    let mut json = serde_json::Deserializer::from_str(text.trim_start_matches('\u{feff}'));
    // serde_json counts only brackets, and a type can recur without any. The body is one level around its operation.
    let bounds = Bounds::new(body, DEPTH_MAX + 1);
    let value = serde_path_to_error::deserialize(bounds.around(Strict::new(&mut json, integers, &seen)));
    let value =
        value.map_err(|error| refuse(&field_of(error.path(), &seen.open_keys.borrow()), &error.inner().to_string()))?;
    json.end().map_err(|error| refuse(".", &error.to_string()))?;
    // Only a map itself knows which keys are equal, such as a caller in small and in capital letters.
    let entries = seen.entries.get();
    if entries > 1 && write_to(io::sink(), &value, integers).is_ok_and(|kept| kept < entries) {
        return Err(refuse("operation", "a map has the same key in two spellings"));
    }
    Ok(value)
}

/// A path as text. The path lacks keys that are enums or newtypes, so it ends there unless `keys` has them.
fn field_of(path: &Path, keys: &[String]) -> String {
    let mut keys = keys.iter();
    let text = |segment: &Segment| match segment {
        Segment::Seq { index } => Some(format!("[{index}]")),
        Segment::Enum { variant } => Some(format!(".{variant}")),
        Segment::Map { key } => Some(format!(".{}", keys.next().unwrap_or(key))),
        Segment::Unknown => keys.next().map(|key| format!(".{key}")),
    };
    let field: String = path.iter().map_while(text).collect();
    if field.is_empty() { "." } else { field.strip_prefix('.').unwrap_or(&field) }.to_owned()
}

/// The value as one line.
///
/// # Errors
/// The field that JSON cannot express, with the reason.
pub(super) fn write(value: &impl Serialize, integers: Integers) -> Result<String, Inexpressible> {
    let _as_text = CallersAsText::begin();
    let mut text = Vec::new();
    write_to(&mut text, value, integers)?;
    Ok(String::from_utf8(text).expect("JSON is UTF-8"))
}

/// A part of a value that JSON cannot express.
#[derive(Debug, thiserror::Error)]
#[error("JSON cannot express `{field}`: {why}")]
pub(super) struct Inexpressible {
    pub(super) field: String,
    why: serde_json::Error,
}

/// Returns how many entries all maps of the value have.
fn write_to(out: impl io::Write, value: &impl Serialize, integers: Integers) -> Result<usize, Inexpressible> {
    let mut json = serde_json::Serializer::new(out);
    let entries = Cell::new(0);
    serde_path_to_error::serialize(value, Exact::new(&mut json, integers, &entries))
        .map_err(|error| Inexpressible { field: field_of(error.path(), &[]), why: error.into_inner() })?;
    Ok(entries.get())
}

impl JsonSchema for Caller {
    fn schema_name() -> Cow<'static, str> {
        "Caller".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": "string", "pattern": "^[0-9a-fA-F]{64}$", "description": "The key of a client." })
    }
}

#[cfg(test)]
mod tests;
