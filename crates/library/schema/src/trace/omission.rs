//! Finds out what a struct makes of a field that is left out.
//!
//! Only the whole type can be encoded. So a [`Guide`] builds a whole value that contains the struct, and the bytes of
//! the field are cut out of its encoding. All other parts are samples, which are varied until the type takes them.

use super::sample::{SAMPLES, Sample};
use crate::shape::{Kind, Node, Shape};
use serde::de::value::{MapDeserializer, SeqDeserializer, U32Deserializer};
use serde::de::{
    self, DeserializeOwned, DeserializeSeed, Deserializer, EnumAccess, IntoDeserializer, VariantAccess, Visitor,
};
use serde::{Deserialize, Serialize};
use std::cell::Cell;
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// Combinations of samples that are tried for one field, at most.
const ATTEMPTS_MAX: usize = 256;
/// A recursive type may have no value with the variants that are chosen.
const DEPTH_MAX: usize = 96;

/// What becomes of a field that is left out.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Omission {
    /// The struct demands it.
    Refused,
    /// It gets the value with this encoding.
    Filled(Vec<u8>),
    /// The type has taken none of the samples.
    Unknown,
}

/// Leaves out a field of the struct to which these positions of parts lead.
pub(super) fn omit<T: Serialize + DeserializeOwned>(shape: &Shape, path: &[usize], field: usize) -> Omission {
    let mut choices = Vec::new();
    for _ in 0..ATTEMPTS_MAX {
        let attempt = Attempt { field, choices: &choices, taken: Cell::new(0) };
        let guide = Guide { attempt: &attempt, path: Some(path), depth: 0 };
        // A type may panic at a sample, which then counts as refused.
        match catch_unwind(AssertUnwindSafe(|| T::deserialize(guide))) {
            Ok(Ok(value)) => return cut(shape, &value, &[path, &[field]].concat()).unwrap_or(Omission::Unknown),
            Ok(Err(Refusal::MissingField)) => return Omission::Refused,
            Ok(Err(Refusal::Other)) | Err(_) => {}
        }
        // The last choice is the likeliest to be at fault, so it changes first.
        let taken = attempt.taken.get();
        choices.resize(taken, 0);
        while choices.last() == Some(&(SAMPLES - 1)) {
            choices.pop();
        }
        let Some(last) = choices.last_mut() else { break };
        *last += 1;
    }
    Omission::Unknown
}

#[derive(Debug)]
enum Refusal {
    MissingField,
    Other,
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the type has refused a sample")
    }
}

impl std::error::Error for Refusal {}

impl de::Error for Refusal {
    fn custom<T: fmt::Display>(_: T) -> Self {
        Self::Other
    }

    fn missing_field(_: &'static str) -> Self {
        Self::MissingField
    }
}

struct Attempt<'a> {
    /// The position of the field that is left out.
    field: usize,
    /// The number of the sample for each text and each enum, in the order in which they come. Further ones get 0.
    choices: &'a [usize],
    taken: Cell<usize>,
}

/// A deserializer that gives a small value, in which only the containers on the path have content.
#[derive(Clone, Copy)]
struct Guide<'a> {
    attempt: &'a Attempt<'a>,
    /// The rest of the way to the struct; none beside that way.
    path: Option<&'a [usize]>,
    depth: usize,
}

impl Guide<'_> {
    fn choose(self) -> usize {
        let position = self.attempt.taken.get();
        self.attempt.taken.set(position + 1);
        self.attempt.choices.get(position).copied().unwrap_or(0)
    }

    fn part(self, position: usize) -> Self {
        let path = self.path.and_then(|path| path.strip_prefix(&[position]));
        Self { path, depth: self.depth + 1, ..self }
    }

    fn parts(self, count: usize) -> impl Iterator<Item = Self> {
        (0..count).map(move |position| self.part(position))
    }

    /// How many elements a list or a map has.
    fn length(self) -> usize {
        usize::from(self.path.is_some())
    }
}

macro_rules! constants {
    ($($method:ident)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Refusal> {
            Sample::new(0).$method(visitor).map_err(|_| Refusal::Other)
        }
    )*};
}

macro_rules! chosen {
    ($($method:ident)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Refusal> {
            Sample::new(self.choose()).$method(visitor).map_err(|_| Refusal::Other)
        }
    )*};
}

impl<'de> Deserializer<'de> for Guide<'_> {
    type Error = Refusal;

    constants! {
        deserialize_any deserialize_ignored_any deserialize_identifier deserialize_unit deserialize_bool
        deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64 deserialize_u128 deserialize_char
        deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64 deserialize_i128 deserialize_f32 deserialize_f64
    }
    chosen! { deserialize_str deserialize_string deserialize_bytes deserialize_byte_buf }

    fn deserialize_unit_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value, Refusal> {
        visitor.visit_unit()
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Refusal> {
        if self.path.is_some() { visitor.visit_some(self.part(0)) } else { visitor.visit_none() }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value, Refusal> {
        visitor.visit_newtype_struct(self.part(0))
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Refusal> {
        self.deserialize_tuple(self.length(), visitor)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Refusal> {
        visitor.visit_map(MapDeserializer::new((0..self.length()).map(|_| (self.part(0), self.part(1)))))
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Refusal> {
        visitor.visit_seq(SeqDeserializer::new(self.parts(length)))
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &str,
        length: usize,
        visitor: V,
    ) -> Result<V::Value, Refusal> {
        self.deserialize_tuple(length, visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(self, _: &str, fields: &[&str], visitor: V) -> Result<V::Value, Refusal> {
        if self.path != Some(&[]) {
            return self.deserialize_tuple(fields.len(), visitor);
        }
        let given = fields.iter().enumerate().filter(|(position, _)| *position != self.attempt.field);
        visitor.visit_map(MapDeserializer::new(given.map(|(position, name)| (*name, self.part(position)))))
    }

    fn deserialize_enum<V: Visitor<'de>>(self, _: &str, _: &[&str], visitor: V) -> Result<V::Value, Refusal> {
        if self.depth > DEPTH_MAX {
            return Err(Refusal::Other);
        }
        visitor.visit_enum(self)
    }

    fn is_human_readable(&self) -> bool {
        false
    }
}

impl IntoDeserializer<'_, Refusal> for Guide<'_> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

impl<'de> EnumAccess<'de> for Guide<'_> {
    type Error = Refusal;
    type Variant = Self;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Self), Refusal> {
        let position = match self.path {
            Some([position, ..]) => *position,
            Some([]) | None => self.choose(),
        };
        let index = u32::try_from(position).map_err(|_| Refusal::Other)?;
        Ok((seed.deserialize(U32Deserializer::<Refusal>::new(index))?, self.part(position)))
    }
}

impl<'de> VariantAccess<'de> for Guide<'_> {
    type Error = Refusal;

    fn unit_variant(self) -> Result<(), Refusal> {
        Ok(())
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, Refusal> {
        seed.deserialize(self)
    }

    fn tuple_variant<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Refusal> {
        self.deserialize_tuple(length, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(self, fields: &'static [&'static str], visitor: V) -> Result<V::Value, Refusal> {
        self.deserialize_struct("", fields, visitor)
    }
}

/// The encoding of the part of a value to which a path leads.
fn cut(shape: &Shape, value: &impl Serialize, path: &[usize]) -> Option<Omission> {
    let bytes = postcard::to_vec(value).ok()?;
    let mut cursor = Cursor { shape, rest: &bytes };
    let mut node = 0;
    for position in path {
        node = cursor.enter(node, *position)?;
    }
    let beginning = cursor.rest;
    cursor.skip(node)?;
    Some(Omission::Filled(beginning[..beginning.len() - cursor.rest.len()].to_vec()))
}

/// A place in an encoded value.
struct Cursor<'a> {
    shape: &'a Shape,
    rest: &'a [u8],
}

impl<'a> Cursor<'a> {
    fn take<T: Deserialize<'a>>(&mut self) -> Option<T> {
        let (value, rest) = postcard::take_from_bytes(self.rest).ok()?;
        self.rest = rest;
        Some(value)
    }

    /// Moves from the beginning of a node to that of one of its parts, and returns the node of the part.
    fn enter(&mut self, node: usize, position: usize) -> Option<usize> {
        let Node { kind, parts } = self.shape.node(node)?;
        if let Kind::Enum(_) = kind {
            let variant = self.take::<usize>()?;
            return if variant == position { parts.get(position).copied() } else { None };
        }
        if matches!(kind, Kind::Option | Kind::List | Kind::Map) && self.take::<usize>()? != 1 {
            return None;
        }
        self.skip_all(parts.get(..position)?)?;
        parts.get(position).copied()
    }

    fn skip_all(&mut self, nodes: &[usize]) -> Option<()> {
        for node in nodes {
            self.skip(*node)?;
        }
        Some(())
    }

    fn skip(&mut self, node: usize) -> Option<()> {
        let Node { kind, parts } = self.shape.node(node)?;
        match kind {
            Kind::Unknown => None,
            Kind::Bool | Kind::U8 | Kind::I8 => self.take::<u8>().map(drop),
            Kind::U16 | Kind::U32 | Kind::U64 | Kind::U128 | Kind::I16 | Kind::I32 | Kind::I64 | Kind::I128 => {
                self.take::<u128>().map(drop)
            }
            Kind::F32 => self.take::<f32>().map(drop),
            Kind::F64 => self.take::<f64>().map(drop),
            Kind::Char => self.take::<char>().map(drop),
            Kind::Text | Kind::Bytes => self.take::<&[u8]>().map(drop),
            Kind::Caller => self.take::<[u8; 32]>().map(drop),
            Kind::Unit | Kind::Nothing | Kind::Newtype | Kind::Tuple | Kind::Struct(_) => self.skip_all(parts),
            Kind::Option | Kind::List | Kind::Map => {
                for _ in 0..self.take::<usize>()? {
                    self.skip_all(parts)?;
                }
                Some(())
            }
            Kind::Enum(_) => {
                let variant = self.take::<usize>()?;
                self.skip(*parts.get(variant)?)
            }
        }
    }
}
