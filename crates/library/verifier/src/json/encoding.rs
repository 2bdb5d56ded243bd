//! From JSON to postcard. Whatever would not arrive as it was written is refused, because a user may sign it.
//!
//! Each value is read from its own text, because only the standard library rounds every number correctly.

use super::texts::Conversion;
use super::{DEPTH_MAX, SAFE_MAX};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use std::collections::{BTreeMap, BTreeSet};
use std::str::FromStr;
use synod_schema::{JsonForm, Kind, Node, Shape};

type Object<'a> = BTreeMap<String, &'a RawValue>;

/// The bytes of an operation, or a sentence that names the field which does not fit.
pub fn encode(shape: &Shape, form: &JsonForm, json: &str) -> Result<Vec<u8>, String> {
    let mut encoder = Encoder { shape, form, bytes: Vec::new(), path: vec!["operation".to_owned()], depth: 0 };
    match parse::<&RawValue>(json).and_then(|json| encoder.value(0, json.get())) {
        Some(()) => Ok(encoder.bytes),
        None => Err(format!("`{}` is missing, unknown, or not of its type", encoder.path.join("."))),
    }
}

struct Encoder<'a> {
    shape: &'a Shape,
    form: &'a JsonForm,
    bytes: Vec<u8>,
    /// The names that lead to the current value. They stay as they are when that fails.
    path: Vec<String>,
    depth: usize,
}

fn parse<'a, T: Deserialize<'a>>(json: &'a str) -> Option<T> {
    serde_json::from_str(json).ok()
}

impl Encoder<'_> {
    fn put<T: Serialize>(&mut self, value: T) -> Option<()> {
        self.bytes.extend(postcard::to_vec(&value).ok()?);
        Some(())
    }

    fn put_length(&mut self, length: usize) -> Option<()> {
        self.put(u32::try_from(length).ok()?)
    }

    fn number<T: Serialize + FromStr>(&mut self, digits: &str) -> Option<()> {
        self.put(digits.parse::<T>().ok()?)
    }

    /// An integer of 64 or 128 bits, which may be a decimal string.
    fn large<T: Serialize + FromStr>(&mut self, json: &str) -> Option<()> {
        match json.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) {
            Some(digits) if !digits.starts_with('+') => self.number::<T>(digits),
            // A larger number has probably been rounded.
            None if json.parse::<i64>().ok()?.unsigned_abs() <= SAFE_MAX => self.number::<T>(json),
            Some(_) | None => None,
        }
    }

    fn part(&mut self, name: &dyn ToString, node: usize, json: &str) -> Option<()> {
        self.path.push(name.to_string());
        self.value(node, json)?;
        self.path.pop();
        Some(())
    }

    fn value(&mut self, node: usize, json: &str) -> Option<()> {
        if let Some(form) = self.form.texts.get(&node) {
            self.bytes.extend((Conversion::of(*form).encode)(&parse::<String>(json)?)?);
            return Some(());
        }
        if self.depth == DEPTH_MAX {
            return None;
        }
        self.depth += 1;
        self.content(node, json)?;
        self.depth -= 1;
        Some(())
    }

    fn content(&mut self, node: usize, json: &str) -> Option<()> {
        let Node { kind, parts } = self.shape.node(node)?;
        match (kind, &parts[..]) {
            (Kind::Bool, _) => self.put(json.parse::<bool>().ok()?),
            (Kind::U8, _) => self.number::<u8>(json),
            (Kind::U16, _) => self.number::<u16>(json),
            (Kind::U32, _) => self.number::<u32>(json),
            (Kind::U64, _) => self.large::<u64>(json),
            (Kind::U128, _) => self.large::<u128>(json),
            (Kind::I8, _) => self.number::<i8>(json),
            (Kind::I16, _) => self.number::<i16>(json),
            (Kind::I32, _) => self.number::<i32>(json),
            (Kind::I64, _) => self.large::<i64>(json),
            (Kind::I128, _) => self.large::<i128>(json),
            (Kind::F32, _) => self.put(json.parse::<f32>().ok().filter(|float| float.is_finite())?),
            (Kind::F64, _) => self.put(json.parse::<f64>().ok().filter(|float| float.is_finite())?),
            (Kind::Char, _) => self.put(parse::<String>(json)?.parse::<char>().ok()?),
            (Kind::Text, _) => self.put(parse::<String>(json)?),
            (Kind::Bytes, _) => self.put(parse::<String>(json).map(String::into_bytes).or_else(|| parse(json))?),
            (Kind::Unit | Kind::Nothing, _) if json == "null" => Some(()),
            (Kind::Caller, _) => self.put(<[u8; 32] as hex::FromHex>::from_hex(parse::<String>(json)?).ok()?),
            (Kind::Option, [_]) if json == "null" => self.put(false),
            (Kind::Option, [some]) => {
                self.put(true)?;
                self.value(*some, json)
            }
            (Kind::Newtype, [inner]) => self.value(*inner, json),
            (Kind::List, [element]) => {
                let values: Vec<&RawValue> = parse(json)?;
                self.put_length(values.len())?;
                for (index, value) in values.iter().enumerate() {
                    self.part(&index, *element, value.get())?;
                }
                Some(())
            }
            (Kind::Tuple, _) => {
                let values = parse::<Vec<&RawValue>>(json).filter(|values| values.len() == parts.len())?;
                for (index, value) in values.iter().enumerate() {
                    self.part(&index, parts[index], value.get())?;
                }
                Some(())
            }
            (Kind::Map, [key, content]) => self.map([*key, *content], &parse(json)?),
            (Kind::Struct(names), _) => self.fields(node, names, parts, &parse(json)?),
            (Kind::Enum(names), _) => self.variant(names, parts, json),
            _ => None,
        }
    }

    fn map(&mut self, [key, content]: [usize; 2], entries: &Object<'_>) -> Option<()> {
        self.put_length(entries.len())?;
        let mut keys = BTreeSet::new();
        for (name, value) in entries {
            self.path.push(name.clone());
            let beginning = self.bytes.len();
            self.value(key, &self.key_as_value(key, name)?)?;
            // Of one key in two spellings, such as a caller in small and in capital letters, one entry would be lost.
            if !keys.insert(self.bytes[beginning..].to_vec()) {
                return None;
            }
            self.value(content, value.get())?;
            self.path.pop();
        }
        Some(())
    }

    /// The JSON that a key would have as a value. As a key, even a number is a string.
    fn key_as_value(&self, mut node: usize, name: &str) -> Option<String> {
        for _ in 0..DEPTH_MAX {
            let Node { kind, parts } = self.shape.node(node)?;
            let is_bare = || parse::<&RawValue>(name).is_some_and(|json| json.get() == name);
            match kind {
                Kind::Newtype | Kind::Option => node = *parts.first()?,
                Kind::U64 | Kind::U128 | Kind::I64 | Kind::I128 if !is_bare() => return None,
                Kind::Bool | Kind::U8 | Kind::U16 | Kind::U32 | Kind::I8 | Kind::I16 | Kind::I32 => {
                    return Some(name.to_owned()).filter(|name| name != "null" && is_bare());
                }
                _ => return serde_json::to_string(name).ok(),
            }
        }
        None
    }

    fn fields(&mut self, node: usize, names: &[String], parts: &[usize], fields: &Object<'_>) -> Option<()> {
        if let Some(unknown) = fields.keys().find(|name| !names.contains(name)) {
            self.path.push(unknown.clone());
            return None;
        }
        for (position, (name, part)) in names.iter().zip(parts).enumerate() {
            self.path.push(name.clone());
            match (fields.get(name), self.form.defaults.get(&(node, position))) {
                (Some(value), _) => self.value(*part, value.get())?,
                (None, Some(default)) => self.bytes.extend(default.as_ref()?),
                (None, None) if self.shape.node(*part)?.kind == Kind::Option => self.put(false)?,
                (None, None) => return None,
            }
            self.path.pop();
        }
        Some(())
    }

    fn variant(&mut self, names: &[String], parts: &[usize], json: &str) -> Option<()> {
        let (name, content) = if let Some(name) = parse::<String>(json) {
            (name, None)
        } else {
            let (name, content) = parse::<Object<'_>>(json).filter(|fields| fields.len() == 1)?.pop_first()?;
            (name, Some(content))
        };
        let position = names.iter().position(|known| *known == name);
        self.path.push(name);
        let part = *parts.get(position?)?;
        self.put_length(position?)?;
        match content {
            Some(content) => self.value(part, content.get())?,
            None if self.shape.node(part)?.kind == Kind::Nothing => {}
            None => return None,
        }
        self.path.pop();
        Some(())
    }
}
