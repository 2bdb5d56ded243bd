//! Stands between `serde_json` and a type that is read, and refuses what they would change or drop without a word:
//! unknown fields, repeated keys, and numbers that do not fit.

use super::{Integers, is_safe};
use serde::de::{
    Deserialize, DeserializeSeed, Deserializer, EnumAccess, Error, MapAccess, SeqAccess, VariantAccess, Visitor,
};
use serde_json::value::RawValue;
use std::any::type_name;
use std::cell::{Cell, RefCell};
use std::collections::HashSet;
use std::fmt;
use std::str::FromStr;

/// Wraps a deserializer, and everything that it hands out or is handed.
pub(super) struct Strict<'a, T>(T, Rules<'a>);

/// What has been read so far.
#[derive(Default)]
pub(super) struct Seen {
    /// The number of entries in all maps.
    pub(super) entries: Cell<usize>,
    /// The keys whose values are being read, from the outermost object on.
    pub(super) open_keys: RefCell<Vec<String>>,
}

#[derive(Clone, Copy)]
struct Rules<'a> {
    integers: Integers,
    seen: &'a Seen,
    /// Whether the present object is a map, and not a struct.
    is_map: bool,
    /// Whether a struct is expected, which `serde_json` would also fill from an array.
    is_struct: bool,
    /// While a key is read: the earlier keys of its object.
    keys: Option<&'a RefCell<HashSet<String>>>,
}

impl<'a, T> Strict<'a, T> {
    pub(super) fn new(inner: T, integers: Integers, seen: &'a Seen) -> Self {
        Self(inner, Rules { integers, seen, is_map: false, is_struct: false, keys: None })
    }
}

impl Rules<'_> {
    /// Returns false for a key that its object has had before.
    fn note_if_key(self, scalar: &dyn fmt::Debug) -> bool {
        let Some(keys) = self.keys else { return true };
        let key = format!("{scalar:?}");
        self.seen.open_keys.borrow_mut().push(key.trim_matches('"').to_owned());
        keys.borrow_mut().insert(key)
    }

    fn integer<T: FromStr, E: Error>(self, json: &str) -> Result<T, E> {
        let quoted = json.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
        let digits = quoted.filter(|text| !text.starts_with('+')).unwrap_or(json);
        let integer = digits.parse().map_err(|_| unfit::<T, E>(json))?;
        if self.integers != Integers::Numbers && quoted.is_none() && !json.parse().is_ok_and(is_safe) {
            return Err(E::custom(
                "JavaScript and others round a number of this size; send the integer as a string, or use the routes \
                 under /numbers if your program keeps it exact",
            ));
        }
        Ok(integer)
    }

    /// The standard library rounds correctly, which `serde_json` does only with a feature that affects all its users.
    fn float<T: FromStr + Copy + Into<f64>, E: Error>(self, json: &str) -> Result<T, E> {
        json.parse().ok().filter(|float: &T| (*float).into().is_finite()).ok_or_else(|| unfit::<T, E>(json))
    }
}

fn unfit<T, E: Error>(json: &str) -> E {
    E::custom(format_args!("invalid value `{json:.60}`, expected {}", type_name::<T>()))
}

macro_rules! pass_on {
    ($($method:ident($($name:ident: $kind:ty),*))*) => {$(
        fn $method<V: Visitor<'de>>(self, $($name: $kind,)* visitor: V) -> Result<V::Value, Self::Error> {
            self.0.$method($($name,)* Strict(visitor, self.1))
        }
    )*};
}

/// Reads numbers from their text. The text of a key is not available, and is a string in any case.
macro_rules! parse {
    ($($method:ident => $visit:ident($parse:ident),)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
            if self.1.keys.is_some() {
                return self.0.$method(Strict(visitor, self.1));
            }
            visitor.$visit(self.1.$parse::<_, D::Error>(<&RawValue>::deserialize(self.0)?.get())?)
        }
    )*};
}

impl<'de, D: Deserializer<'de>> Deserializer<'de> for Strict<'_, D> {
    type Error = D::Error;

    pass_on! {
        deserialize_any() deserialize_bool() deserialize_char() deserialize_str() deserialize_string()
        deserialize_i8() deserialize_i16() deserialize_i32() deserialize_u8() deserialize_u16() deserialize_u32()
        deserialize_bytes() deserialize_byte_buf() deserialize_option() deserialize_unit() deserialize_seq()
        deserialize_identifier() deserialize_tuple(length: usize)
        deserialize_unit_struct(name: &'static str) deserialize_newtype_struct(name: &'static str)
        deserialize_tuple_struct(name: &'static str, length: usize)
        deserialize_enum(name: &'static str, variants: &'static [&'static str])
    }

    parse! {
        deserialize_i64 => visit_i64(integer),
        deserialize_u64 => visit_u64(integer),
        deserialize_i128 => visit_i128(integer),
        deserialize_u128 => visit_u128(integer),
        deserialize_f32 => visit_f32(float),
        deserialize_f64 => visit_f64(float),
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        self.0.deserialize_map(Strict(visitor, Rules { is_map: true, ..self.1 }))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, D::Error> {
        self.0.deserialize_struct(name, fields, Strict(visitor, Rules { is_struct: true, ..self.1 }))
    }

    /// An unknown field may be a known field that was misspelled.
    fn deserialize_ignored_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, D::Error> {
        Err(Error::custom("there is no such field"))
    }
}

/// Visits what may be a key. A repeated key is visited before it is refused, so that the path of the error names it.
macro_rules! visit_scalars {
    ($($method:ident($kind:ty))*) => {$(
        fn $method<E: Error>(self, value: $kind) -> Result<V::Value, E> {
            let is_new = self.1.note_if_key(&value);
            let visited = self.0.$method(value)?;
            if is_new { Ok(visited) } else { Err(E::custom("this key is repeated")) }
        }
    )*};
}

impl<'de, V: Visitor<'de>> Visitor<'de> for Strict<'_, V> {
    type Value = V::Value;

    visit_scalars! {
        visit_bool(bool) visit_i64(i64) visit_u64(u64) visit_i128(i128) visit_u128(u128) visit_f64(f64)
        visit_str(&str) visit_borrowed_str(&'de str) visit_bytes(&[u8]) visit_borrowed_bytes(&'de [u8])
    }

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.expecting(f)
    }

    fn visit_none<E: Error>(self) -> Result<V::Value, E> {
        self.0.visit_none()
    }

    fn visit_unit<E: Error>(self) -> Result<V::Value, E> {
        self.0.visit_unit()
    }

    fn visit_some<D: Deserializer<'de>>(self, inner: D) -> Result<V::Value, D::Error> {
        self.0.visit_some(Strict(inner, self.1))
    }

    fn visit_newtype_struct<D: Deserializer<'de>>(self, inner: D) -> Result<V::Value, D::Error> {
        self.0.visit_newtype_struct(Strict(inner, self.1))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, elements: A) -> Result<V::Value, A::Error> {
        if self.1.is_struct {
            return Err(Error::custom("expected an object with the names of the fields, and not an array"));
        }
        self.0.visit_seq(Strict(elements, self.1))
    }

    fn visit_enum<A: EnumAccess<'de>>(self, variant: A) -> Result<V::Value, A::Error> {
        self.0.visit_enum(Strict(variant, self.1))
    }

    fn visit_map<A: MapAccess<'de>>(self, entries: A) -> Result<V::Value, A::Error> {
        let keys = RefCell::default();
        self.0.visit_map(Strict(entries, Rules { keys: Some(&keys), ..self.1 }))
    }
}

impl<'de, S: DeserializeSeed<'de>> DeserializeSeed<'de> for Strict<'_, S> {
    type Value = S::Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<S::Value, D::Error> {
        self.0.deserialize(Strict(deserializer, self.1))
    }
}

impl<'de, A: SeqAccess<'de>> SeqAccess<'de> for Strict<'_, A> {
    type Error = A::Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, A::Error> {
        self.0.next_element_seed(Strict(seed, self.1))
    }
}

impl<'de, A: MapAccess<'de>> MapAccess<'de> for Strict<'_, A> {
    type Error = A::Error;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, A::Error> {
        self.0.next_key_seed(Strict(seed, self.1))
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, A::Error> {
        self.1.seen.entries.update(|entries| entries + usize::from(self.1.is_map));
        let value = self.0.next_value_seed(Strict::new(seed, self.1.integers, self.1.seen))?;
        self.1.seen.open_keys.borrow_mut().pop();
        Ok(value)
    }
}

impl<'a, 'de, A: EnumAccess<'de>> EnumAccess<'de> for Strict<'a, A> {
    type Error = A::Error;
    type Variant = Strict<'a, A::Variant>;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Self::Variant), A::Error> {
        self.0.variant_seed(Strict(seed, self.1)).map(|(name, variant)| (name, Strict(variant, self.1)))
    }
}

impl<'de, A: VariantAccess<'de>> VariantAccess<'de> for Strict<'_, A> {
    type Error = A::Error;

    pass_on! { tuple_variant(length: usize) }

    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, A::Error> {
        self.0.struct_variant(fields, Strict(visitor, Rules { is_struct: true, ..self.1 }))
    }

    fn unit_variant(self) -> Result<(), A::Error> {
        self.0.unit_variant()
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, A::Error> {
        self.0.newtype_variant_seed(Strict(seed, self.1))
    }
}
