//! From JSON to postcard. Whatever would not arrive as it was written is refused, because a user may sign it.

use super::{DEPTH_MAX, SAFE_MAX};
use serde::Serialize;
use serde_json::{Map, Value};
use std::str::FromStr;
use synod_schema::{Kind, Node, Shape};

/// The bytes of an operation, or a sentence that names the field which does not fit.
pub(crate) fn encode(shape: &Shape, value: &Value) -> Result<Vec<u8>, String> {
    let mut encoder = Encoder { shape, bytes: Vec::new(), path: vec!["operation".to_owned()], depth: 0 };
    match encoder.value(0, value) {
        Some(()) => Ok(encoder.bytes),
        None => Err(format!("`{}` is missing, unknown, or not of its type", encoder.path.join("."))),
    }
}

struct Encoder<'a> {
    shape: &'a Shape,
    bytes: Vec<u8>,
    /// The names that lead to the current value. They stay as they are when that fails.
    path: Vec<String>,
    depth: usize,
}

impl Encoder<'_> {
    fn put<T: Serialize>(&mut self, value: T) -> Option<()> {
        self.bytes.extend(postcard::to_vec(&value).ok()?);
        Some(())
    }

    fn put_length(&mut self, length: usize) -> Option<()> {
        self.put(u32::try_from(length).ok()?)
    }

    fn integer<T: Serialize + FromStr + TryFrom<i64>>(&mut self, value: &Value) -> Option<()> {
        let integer: T = match value {
            Value::String(digits) => digits.parse().ok()?,
            // A larger number has probably been rounded.
            _ => value.as_i64().filter(|number| number.unsigned_abs() <= SAFE_MAX)?.try_into().ok()?,
        };
        self.put(integer)
    }

    fn part(&mut self, name: &dyn ToString, node: usize, value: &Value) -> Option<()> {
        self.path.push(name.to_string());
        self.value(node, value)?;
        self.path.pop();
        Some(())
    }

    fn value(&mut self, node: usize, value: &Value) -> Option<()> {
        if self.depth == DEPTH_MAX {
            return None;
        }
        self.depth += 1;
        self.content(self.shape.node(node)?, value)?;
        self.depth -= 1;
        Some(())
    }

    fn content(&mut self, Node { kind, parts }: &Node, value: &Value) -> Option<()> {
        match (kind, &parts[..]) {
            (Kind::Bool, _) => self.put(value.as_bool()?),
            (Kind::U8, _) => self.integer::<u8>(value),
            (Kind::U16, _) => self.integer::<u16>(value),
            (Kind::U32, _) => self.integer::<u32>(value),
            (Kind::U64, _) => self.integer::<u64>(value),
            (Kind::U128, _) => self.integer::<u128>(value),
            (Kind::I8, _) => self.integer::<i8>(value),
            (Kind::I16, _) => self.integer::<i16>(value),
            (Kind::I32, _) => self.integer::<i32>(value),
            (Kind::I64, _) => self.integer::<i64>(value),
            (Kind::I128, _) => self.integer::<i128>(value),
            (Kind::F32, _) => self.put(Some(value.as_f64()? as f32).filter(|float| float.is_finite())?),
            (Kind::F64, _) => self.put(value.as_f64()?),
            (Kind::Char, _) => self.put(value.as_str()?.parse::<char>().ok()?),
            (Kind::Text, _) => self.put(value.as_str()?),
            (Kind::Bytes, _) => {
                self.put_length(value.as_array()?.len())?;
                for byte in value.as_array()? {
                    self.integer::<u8>(byte)?;
                }
                Some(())
            }
            (Kind::Unit, _) => value.as_null(),
            (Kind::Caller, _) => self.put(<[u8; 32] as hex::FromHex>::from_hex(value.as_str()?).ok()?),
            (Kind::Option, [some]) => {
                self.put(!value.is_null())?;
                value.as_null().or_else(|| self.value(*some, value))
            }
            (Kind::Newtype, [inner]) => self.value(*inner, value),
            (Kind::List, [element]) => {
                self.put_length(value.as_array()?.len())?;
                for (index, value) in value.as_array()?.iter().enumerate() {
                    self.part(&index, *element, value)?;
                }
                Some(())
            }
            (Kind::Tuple, _) => {
                let values = value.as_array().filter(|values| values.len() == parts.len())?;
                for (index, value) in values.iter().enumerate() {
                    self.part(&index, parts[index], value)?;
                }
                Some(())
            }
            (Kind::Map, [key, content]) => self.map(*key, *content, value.as_object()?),
            (Kind::Struct(names), _) => self.fields(names, parts, value.as_object()?),
            (Kind::Enum(names), _) => self.variant(names, parts, value),
            _ => None,
        }
    }

    fn map(&mut self, key: usize, content: usize, entries: &Map<String, Value>) -> Option<()> {
        self.put_length(entries.len())?;
        let has_truths = self.shape.node(key)?.kind == Kind::Bool;
        for (name, value) in entries {
            let written = if has_truths { Value::Bool(name.parse().ok()?) } else { name.as_str().into() };
            self.part(name, key, &written)?;
            self.part(name, content, value)?;
        }
        Some(())
    }

    fn fields(&mut self, names: &[String], parts: &[usize], fields: &Map<String, Value>) -> Option<()> {
        if let Some(unknown) = fields.keys().find(|name| !names.contains(name)) {
            self.path.push(unknown.clone());
            return None;
        }
        // Only an option takes the null of a field that is left out.
        for (name, part) in names.iter().zip(parts) {
            self.part(name, *part, fields.get(name).unwrap_or_default())?;
        }
        Some(())
    }

    fn variant(&mut self, names: &[String], parts: &[usize], value: &Value) -> Option<()> {
        let (name, content) = match value {
            Value::String(name) => (name, None),
            Value::Object(fields) if fields.len() == 1 => fields.iter().map(|(name, it)| (name, Some(it))).next()?,
            _ => return None,
        };
        self.path.push(name.clone());
        let position = names.iter().position(|known| known == name)?;
        let part = *parts.get(position)?;
        self.put_length(position)?;
        match content {
            Some(content) => self.value(part, content)?,
            None if self.shape.node(part)?.kind == Kind::Nothing => {}
            None => return None,
        }
        self.path.pop();
        Some(())
    }
}
