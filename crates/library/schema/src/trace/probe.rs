//! A deserializer that leads a type down one path, and notes what it asks for at the end.

use super::sample::Sample;
use crate::shape::{CALLER, Kind};
use serde::de::value::{Error, StrDeserializer, U32Deserializer};
use serde::de::{DeserializeSeed, Deserializer, EnumAccess, Error as _, MapAccess, SeqAccess, VariantAccess, Visitor};
use std::any::{TypeId, type_name};
use std::cell::Cell;

/// Leads from a type to one of its parts.
#[derive(Clone, Copy)]
pub(super) struct Step {
    pub(super) position: usize,
    pub(super) way: Way,
}

/// How a part is offered to its type.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Way {
    ByIndex,
    ByName,
    /// After the earlier parts, which get the sample with this number.
    InOrder(usize),
}

/// What a type has asked for.
pub(super) struct Seen {
    pub(super) kind: Kind,
    /// How many parts it has, at most.
    pub(super) parts: usize,
    /// Tells a struct or an enum from all others, so that recursion is found.
    pub(super) identity: Option<TypeId>,
    /// The name of the type that has asked.
    pub(super) name: &'static str,
}

/// What a probe claims to be at the end of its path. On the way there it is always compact.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Format {
    /// Like postcard.
    Compact,
    /// Like JSON.
    Readable,
}

#[derive(Clone, Copy)]
pub(super) struct Probe<'a> {
    pub(super) path: &'a [Step],
    pub(super) format: Format,
    pub(super) seen: &'a Cell<Option<Seen>>,
}

/// Offers a type the part that a step leads to.
struct Part<'a> {
    step: Step,
    /// The name of the part, if it is a field.
    name: Option<&'static str>,
    /// How many parts were offered.
    offered: usize,
    rest: Probe<'a>,
}

impl<'a> Probe<'a> {
    /// The next step, or else the error that ends the decoding after this type was noted.
    fn enter<T>(self, kind: Kind, parts: usize, identity: Option<TypeId>) -> Result<Part<'a>, Error> {
        let Some((step, path)) = self.path.split_first() else {
            self.seen.set(Some(Seen { kind, parts, identity, name: type_name::<T>() }));
            return Err(ended());
        };
        Ok(Part { step: *step, name: None, offered: 0, rest: Self { path, ..self } })
    }

    fn note<T>(self, kind: Kind) -> Result<T, Error> {
        self.enter::<T>(kind, 0, None).and(Err(ended()))
    }
}

fn ended() -> Error {
    Error::custom("the probe ends here")
}

fn owned(names: &[&str]) -> Vec<String> {
    names.iter().map(|name| (*name).to_owned()).collect()
}

macro_rules! without_parts {
    ($($method:ident $kind:ident)*) => {$(
        fn $method<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Error> {
            self.note(Kind::$kind)
        }
    )*};
}

impl<'de> Deserializer<'de> for Probe<'_> {
    type Error = Error;

    without_parts! {
        deserialize_any Unknown deserialize_identifier Unknown deserialize_bool Bool deserialize_unit Unit
        deserialize_u8 U8 deserialize_u16 U16 deserialize_u32 U32 deserialize_u64 U64 deserialize_u128 U128
        deserialize_i8 I8 deserialize_i16 I16 deserialize_i32 I32 deserialize_i64 I64 deserialize_i128 I128
        deserialize_f32 F32 deserialize_f64 F64 deserialize_char Char
        deserialize_str Text deserialize_string Text deserialize_bytes Bytes deserialize_byte_buf Bytes
    }

    /// A struct asks for this if it has no such field.
    fn deserialize_ignored_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Error> {
        Err(ended())
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(self, _: &str, _: V) -> Result<V::Value, Error> {
        self.note(Kind::Unit)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_some(self.enter::<V::Value>(Kind::Option, 1, None)?.rest)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, name: &str, visitor: V) -> Result<V::Value, Error> {
        if name == CALLER {
            return self.note(Kind::Caller);
        }
        visitor.visit_newtype_struct(self.enter::<V::Value>(Kind::Newtype, 1, Some(typeid::of::<V>()))?.rest)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(self.enter::<V::Value>(Kind::List, 1, None)?)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_map(self.enter::<V::Value>(Kind::Map, 2, None)?)
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(self.enter::<V::Value>(Kind::Tuple, length, None)?)
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(self, _: &str, length: usize, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(self.enter::<V::Value>(Kind::Tuple, length, Some(typeid::of::<V>()))?)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        let part = self.enter::<V::Value>(Kind::Struct(owned(fields)), fields.len(), Some(typeid::of::<V>()))?;
        match part.step.way {
            Way::InOrder(_) => visitor.visit_seq(part),
            Way::ByIndex | Way::ByName => {
                visitor.visit_map(Part { name: fields.get(part.step.position).copied(), ..part })
            }
        }
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_enum(self.enter::<V::Value>(
            Kind::Enum(owned(variants)),
            variants.len(),
            Some(typeid::of::<V>()),
        )?)
    }

    fn is_human_readable(&self) -> bool {
        self.path.is_empty() && self.format == Format::Readable
    }
}

impl Part<'_> {
    /// Offers samples until the part of the step comes.
    fn next_in_order<'de, S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Error> {
        let position = self.offered;
        self.offered += 1;
        match self.step.way {
            _ if position > self.step.position => Err(ended()),
            Way::InOrder(number) if position < self.step.position => seed.deserialize(Sample::new(number)),
            _ => seed.deserialize(self.rest),
        }
    }

    fn index(&self) -> Result<U32Deserializer<Error>, Error> {
        self.step.position.try_into().map(U32Deserializer::new).map_err(Error::custom)
    }
}

impl<'de> SeqAccess<'de> for Part<'_> {
    type Error = Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        self.next_in_order(seed).map(Some)
    }
}

impl<'de> MapAccess<'de> for Part<'_> {
    type Error = Error;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        let key = match self.step.way {
            Way::InOrder(_) => self.next_in_order(seed),
            // A field that takes a default in place of an error must not be offered for ever.
            Way::ByIndex | Way::ByName if self.offered > 0 => Err(ended()),
            Way::ByIndex => seed.deserialize(self.index()?),
            Way::ByName => seed.deserialize(StrDeserializer::new(self.name.ok_or_else(ended)?)),
        };
        key.map(Some)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Error> {
        self.next_in_order(seed)
    }
}

impl<'de, 'a> EnumAccess<'de> for Part<'a> {
    type Error = Error;
    type Variant = Probe<'a>;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Probe<'a>), Error> {
        Ok((seed.deserialize(self.index()?)?, self.rest))
    }
}

impl<'de> VariantAccess<'de> for Probe<'_> {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        self.note(Kind::Nothing)
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, Error> {
        seed.deserialize(self)
    }

    fn tuple_variant<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_tuple(length, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(self, fields: &'static [&'static str], visitor: V) -> Result<V::Value, Error> {
        self.deserialize_struct("", fields, visitor)
    }
}
