//! The service's types as JSON.

use super::reply::Reply;
use crate::Caller;
use crate::context::AS_TEXT;
use hyper::StatusCode;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::borrow::Cow;
use synod_kernel::Digest;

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

/// Reads the body of a request. An unknown field is refused, because it may be a known one that was misspelled.
pub(super) fn read<T: DeserializeOwned>(body: &[u8]) -> Result<T, Reply> {
    let refuse = |field: String, cause: &str| Reply::refusal_at(StatusCode::BAD_REQUEST, Some(field), cause);
    let text = str::from_utf8(body).ok().filter(|text| !text.contains('\0'));
    let text = text.ok_or_else(|| refuse(".".to_owned(), "the body is not encoded in UTF-8"))?;
    let (_as_text, mut unknown) = (CallersAsText::begin(), None);
    let mut json = serde_json::Deserializer::from_str(text.trim_start_matches('\u{feff}'));
    let mut note =
        |path: serde_ignored::Path<'_>| _ = unknown.get_or_insert_with(|| path.to_string().replace(".?", ""));
    let value = serde_path_to_error::deserialize(serde_ignored::Deserializer::new(&mut json, &mut note));
    let value = value.map_err(|error| refuse(error.path().to_string(), &error.inner().to_string()))?;
    json.end().map_err(|error| refuse(".".to_owned(), &error.to_string()))?;
    unknown.map_or(Ok(value), |field| Err(refuse(field, "there is no such field")))
}

/// The digest of a body, whatever its spaces and the order of its fields.
pub(super) fn digest(body: &[u8]) -> Digest {
    let canonical = serde_json::from_slice(body).ok().map(|mut value: serde_json::Value| {
        value.sort_all_objects();
        value.to_string()
    });
    Digest::of("synod idempotent call v1", canonical.as_ref().map_or(body, String::as_bytes))
}

/// The value as one line.
///
/// # Errors
/// If JSON cannot express it, such as a map whose keys are tuples.
pub(super) fn write(value: &impl Serialize) -> serde_json::Result<String> {
    let _as_text = CallersAsText::begin();
    serde_json::to_string(value)
}

impl JsonSchema for Caller {
    fn schema_name() -> Cow<'static, str> {
        "Caller".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": "string", "pattern": "^[0-9a-fA-F]{64}$", "description": "The key of a client." })
    }
}
