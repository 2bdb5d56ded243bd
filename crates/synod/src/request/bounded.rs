//! Bounds the decoding of what clients send, whatever its type is.
//!
//! A recursive type would follow its input until the stack is exhausted, and a few bytes can claim any number of items
//! that take no bytes. Replicas have to agree on which operations exceed the bounds, so these count only what serde
//! visits, and never the sizes of types in memory.
//!
//! Every other item of a list or a map has a byte of its own, if only the length of a list inside it. So a type without
//! such items never exceeds the bound on items, and its operations keep the results that they have in older logs.

use serde::de::{DeserializeSeed, Deserializer, EnumAccess, Error, MapAccess, SeqAccess, VariantAccess, Visitor};
use std::cell::Cell;
use std::fmt;

/// Levels of nesting in an operation, at most. Each struct, tuple, enum, list, map and `Some` is one.
pub(crate) const DEPTH_MAX: usize = 128;
/// Items of all lists and maps that an input may have beyond one for each of its bytes.
const FREE_ITEMS: usize = 1024;

/// The bound that an input exceeds. The message follows the words that name the input.
#[derive(Clone, Copy, Debug, thiserror::Error)]
pub(crate) enum Excess {
    #[error("has more than {DEPTH_MAX} levels of nesting")]
    Depth,
    #[error("has more than {FREE_ITEMS} items that take no bytes, such as `()`")]
    Items,
}

/// What the decoding of one input may still do.
pub(crate) struct Bounds {
    levels: Cell<usize>,
    items: Cell<usize>,
    excess: Cell<Option<Excess>>,
}

/// Wraps a deserializer, and everything that it hands out or is handed.
pub(crate) struct Bounded<'a, T> {
    inner: T,
    bounds: &'a Bounds,
    length: Length,
}

/// Who decides how many parts a value has. Only those that the input decides count as items.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Length {
    OfType,
    OfInput,
}

impl Bounds {
    /// Those of an input that may have so many levels of nesting.
    pub(crate) fn new(input: &[u8], levels: usize) -> Self {
        Self { levels: Cell::new(levels), items: Cell::new(input.len() + FREE_ITEMS), excess: Cell::new(None) }
    }

    /// A deserializer that fails where the input exceeds these bounds.
    pub(crate) fn around<T>(&self, inner: T) -> Bounded<'_, T> {
        Bounded { inner, bounds: self, length: Length::OfType }
    }

    /// The bound that was exceeded, even if the type has swallowed that error.
    pub(crate) fn excess(&self) -> Option<Excess> {
        self.excess.get()
    }

    /// Takes one from what is left of a bound. Once any bound is exceeded, nothing is left of the other either.
    fn take<E: Error>(&self, left: &Cell<usize>, bound: Excess) -> Result<(), E> {
        if left.get() == 0 {
            self.excess.update(|first| first.or(Some(bound)));
        }
        if let Some(excess) = self.excess() {
            return Err(E::custom(format_args!("the operation {excess}")));
        }
        left.update(|left| left - 1);
        Ok(())
    }

    fn one_level_deeper<T, E: Error>(&self, visit: impl FnOnce() -> Result<T, E>) -> Result<T, E> {
        self.take(&self.levels, Excess::Depth)?;
        let visited = visit();
        self.levels.update(|left| left + 1);
        visited
    }
}

impl<T> Bounded<'_, T> {
    /// Counts what a list or a map has given, unless that is its end.
    fn count<I, E: Error>(&self, item: Option<I>) -> Result<Option<I>, E> {
        if item.is_some() && self.length == Length::OfInput {
            self.bounds.take(&self.bounds.items, Excess::Items)?;
        }
        Ok(item)
    }
}

macro_rules! pass_on {
    ($length:ident: $($method:ident($($name:ident: $kind:ty),*))*) => {$(
        fn $method<V: Visitor<'de>>(self, $($name: $kind,)* visitor: V) -> Result<V::Value, Self::Error> {
            self.inner.$method($($name,)* Bounded { inner: visitor, bounds: self.bounds, length: Length::$length })
        }
    )*};
}

impl<'de, D: Deserializer<'de>> Deserializer<'de> for Bounded<'_, D> {
    type Error = D::Error;

    pass_on! { OfInput: deserialize_seq() deserialize_map() deserialize_any() deserialize_ignored_any() }

    pass_on! { OfType:
        deserialize_bool() deserialize_char() deserialize_str() deserialize_string() deserialize_identifier()
        deserialize_i8() deserialize_i16() deserialize_i32() deserialize_i64() deserialize_i128()
        deserialize_u8() deserialize_u16() deserialize_u32() deserialize_u64() deserialize_u128()
        deserialize_f32() deserialize_f64() deserialize_bytes() deserialize_byte_buf()
        deserialize_option() deserialize_unit() deserialize_tuple(length: usize)
        deserialize_unit_struct(name: &'static str) deserialize_newtype_struct(name: &'static str)
        deserialize_tuple_struct(name: &'static str, length: usize)
        deserialize_struct(name: &'static str, fields: &'static [&'static str])
        deserialize_enum(name: &'static str, variants: &'static [&'static str])
    }

    fn is_human_readable(&self) -> bool {
        self.inner.is_human_readable()
    }
}

macro_rules! visit_scalars {
    ($($method:ident($($value:ident: $kind:ty)?))*) => {$(
        fn $method<E: Error>(self $(, $value: $kind)?) -> Result<V::Value, E> {
            self.inner.$method($($value)?)
        }
    )*};
}

macro_rules! visit_parts {
    ($($method:ident($access:ident))*) => {$(
        fn $method<A: $access<'de>>(self, parts: A) -> Result<V::Value, A::Error> {
            let Self { inner: visitor, bounds, length } = self;
            bounds.one_level_deeper(|| visitor.$method(Bounded { inner: parts, bounds, length }))
        }
    )*};
}

impl<'de, V: Visitor<'de>> Visitor<'de> for Bounded<'_, V> {
    type Value = V::Value;

    visit_scalars! {
        visit_none() visit_unit() visit_bool(it: bool) visit_char(it: char) visit_f32(it: f32) visit_f64(it: f64)
        visit_i8(it: i8) visit_i16(it: i16) visit_i32(it: i32) visit_i64(it: i64) visit_i128(it: i128)
        visit_u8(it: u8) visit_u16(it: u16) visit_u32(it: u32) visit_u64(it: u64) visit_u128(it: u128)
        visit_str(it: &str) visit_borrowed_str(it: &'de str) visit_string(it: String)
        visit_bytes(it: &[u8]) visit_borrowed_bytes(it: &'de [u8]) visit_byte_buf(it: Vec<u8>)
    }

    visit_parts! {
        visit_some(Deserializer) visit_newtype_struct(Deserializer)
        visit_seq(SeqAccess) visit_map(MapAccess) visit_enum(EnumAccess)
    }

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.inner.expecting(f)
    }
}

impl<'de, S: DeserializeSeed<'de>> DeserializeSeed<'de> for Bounded<'_, S> {
    type Value = S::Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<S::Value, D::Error> {
        self.inner.deserialize(self.bounds.around(deserializer))
    }
}

impl<'de, A: SeqAccess<'de>> SeqAccess<'de> for Bounded<'_, A> {
    type Error = A::Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, A::Error> {
        let element = self.inner.next_element_seed(self.bounds.around(seed))?;
        self.count(element)
    }

    fn size_hint(&self) -> Option<usize> {
        self.inner.size_hint()
    }
}

impl<'de, A: MapAccess<'de>> MapAccess<'de> for Bounded<'_, A> {
    type Error = A::Error;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, A::Error> {
        let key = self.inner.next_key_seed(self.bounds.around(seed))?;
        self.count(key)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, A::Error> {
        self.inner.next_value_seed(self.bounds.around(seed))
    }

    fn size_hint(&self) -> Option<usize> {
        self.inner.size_hint()
    }
}

impl<'a, 'de, A: EnumAccess<'de>> EnumAccess<'de> for Bounded<'a, A> {
    type Error = A::Error;
    type Variant = Bounded<'a, A::Variant>;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Self::Variant), A::Error> {
        let (name, variant) = self.inner.variant_seed(self.bounds.around(seed))?;
        Ok((name, self.bounds.around(variant)))
    }
}

impl<'de, A: VariantAccess<'de>> VariantAccess<'de> for Bounded<'_, A> {
    type Error = A::Error;

    pass_on! { OfType: tuple_variant(length: usize) struct_variant(fields: &'static [&'static str]) }

    fn unit_variant(self) -> Result<(), A::Error> {
        self.inner.unit_variant()
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, A::Error> {
        self.inner.newtype_variant_seed(self.bounds.around(seed))
    }
}

#[cfg(test)]
mod tests;
