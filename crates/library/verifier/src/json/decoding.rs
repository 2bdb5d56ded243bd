//! From postcard to JSON.

use super::texts::Conversion;
use super::{DEPTH_MAX, SAFE_MAX};
use serde::Deserialize;
use serde_json::{Map, Number, Value};
use synod_schema::{JsonForm, Kind, Node, Shape};

/// Parts that a value may have beyond sixteen for each of its bytes. Parts such as `()` take no bytes.
const FREE_PARTS: usize = 1 << 16;

/// The value that fills these bytes, if JSON can express it.
pub fn decode(shape: &Shape, form: &JsonForm, bytes: &[u8]) -> Option<Value> {
    let parts_left = bytes.len().saturating_mul(16).saturating_add(FREE_PARTS);
    let mut decoder = Decoder { shape, form, rest: bytes, parts_left };
    let value = decoder.value(0, 0)?;
    decoder.rest.is_empty().then_some(value)
}

struct Decoder<'a> {
    shape: &'a Shape,
    form: &'a JsonForm,
    rest: &'a [u8],
    parts_left: usize,
}

impl<'a> Decoder<'a> {
    fn take<T: Deserialize<'a>>(&mut self) -> Option<T> {
        let (value, rest) = postcard::take_from_bytes(self.rest).ok()?;
        self.rest = rest;
        Some(value)
    }

    fn integer<T: Deserialize<'a> + Copy + ToString + TryInto<i64>>(&mut self) -> Option<Value> {
        let integer: T = self.take()?;
        let safe = integer.try_into().ok().filter(|small: &i64| small.unsigned_abs() <= SAFE_MAX);
        Some(safe.map_or_else(|| integer.to_string().into(), Value::from))
    }

    fn value(&mut self, node: usize, depth: usize) -> Option<Value> {
        self.parts_left = self.parts_left.checked_sub(1)?;
        if depth > DEPTH_MAX {
            return None;
        }
        if let Some(form) = self.form.texts.get(&node) {
            return (Conversion::of(*form).decode)(&mut self.rest);
        }
        let depth = depth + 1;
        let Node { kind, parts } = self.shape.node(node)?;
        match (kind, &parts[..]) {
            (Kind::Bool, _) => self.take().map(Value::Bool),
            (Kind::U8, _) => self.integer::<u8>(),
            (Kind::U16, _) => self.integer::<u16>(),
            (Kind::U32, _) => self.integer::<u32>(),
            (Kind::U64, _) => self.integer::<u64>(),
            (Kind::U128, _) => self.integer::<u128>(),
            (Kind::I8, _) => self.integer::<i8>(),
            (Kind::I16, _) => self.integer::<i16>(),
            (Kind::I32, _) => self.integer::<i32>(),
            (Kind::I64, _) => self.integer::<i64>(),
            (Kind::I128, _) => self.integer::<i128>(),
            (Kind::F32, _) => {
                // A gateway writes the fewest digits that name this `f32`, such as 0.1, and not its exact value.
                let digits = serde_json::to_string(&self.take::<f32>()?).ok()?;
                Number::from_f64(digits.parse().ok()?).map(Value::Number)
            }
            (Kind::F64, _) => Number::from_f64(self.take()?).map(Value::Number),
            (Kind::Char, _) => Some(self.take::<char>()?.to_string().into()),
            (Kind::Text, _) => self.take().map(Value::String),
            (Kind::Bytes, _) => Some(self.take::<&[u8]>()?.into()),
            (Kind::Unit, _) => Some(Value::Null),
            (Kind::Caller, _) => Some(hex::encode(self.take::<[u8; 32]>()?).into()),
            (Kind::Option, [some]) => match self.take()? {
                // `Some(None)` would look like `None`.
                true => self.value(*some, depth).filter(|value| !value.is_null()),
                false => Some(Value::Null),
            },
            (Kind::Newtype, [inner]) => self.value(*inner, depth),
            (Kind::List, [element]) => (0..self.take::<u32>()?).map(|_| self.value(*element, depth)).collect(),
            (Kind::Tuple, _) => parts.iter().map(|part| self.value(*part, depth)).collect(),
            (Kind::Map, [key, value]) => (0..self.take::<u32>()?).map(|_| self.entry(*key, *value, depth)).collect(),
            (Kind::Struct(names), _) => {
                names.iter().zip(parts).map(|(name, part)| Some((name, self.value(*part, depth)?))).collect()
            }
            (Kind::Enum(names), _) => {
                let position = usize::try_from(self.take::<u32>()?).ok()?;
                self.variant(names.get(position)?, *parts.get(position)?, depth)
            }
            _ => None,
        }
    }

    fn entry(&mut self, key: usize, value: usize, depth: usize) -> Option<(String, Value)> {
        let key = match self.value(key, depth)? {
            Value::String(text) => text,
            key @ (Value::Number(_) | Value::Bool(_)) => key.to_string(),
            Value::Null | Value::Array(_) | Value::Object(_) => return None,
        };
        Some((key, self.value(value, depth)?))
    }

    fn variant(&mut self, name: &str, content: usize, depth: usize) -> Option<Value> {
        if self.shape.node(content)?.kind == Kind::Nothing {
            return Some(name.into());
        }
        Some(Map::from_iter([(name.to_owned(), self.value(content, depth)?)]).into())
    }
}
