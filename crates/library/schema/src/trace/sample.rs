//! A deserializer that gives a small value of any type, for the parts of a tuple that a probe has to pass.

use serde::de::value::{Error, MapDeserializer, SeqDeserializer, U32Deserializer};
use serde::de::{DeserializeSeed, Deserializer, EnumAccess, Error as _, IntoDeserializer, VariantAccess, Visitor};
use std::iter;

/// How many different samples there are. A type that validates its values may take one of them.
pub(super) const SAMPLES: usize = 4;
const TEXTS: [&str; SAMPLES] = ["1", "2027-01-01T00:00:00Z", "2027-01-01", "https://example.org/"];
const LENGTHS: [usize; SAMPLES] = [16, 32, 64, 0];
/// A recursive type may have no value with the variant that a sample chooses.
const DEPTH_MAX: usize = 32;

#[derive(Clone, Copy)]
pub(super) struct Sample {
    number: usize,
    depth: usize,
    /// The variant that an enum gets.
    variant: u32,
}

impl Sample {
    pub(super) fn new(number: usize) -> Self {
        Self { number, depth: 0, variant: 0 }
    }

    fn deeper(self) -> Result<Self, Error> {
        if self.depth == DEPTH_MAX {
            return Err(Error::custom("the sample has no end"));
        }
        Ok(Self { depth: self.depth + 1, ..self })
    }
}

macro_rules! constants {
    ($($method:ident $visit:ident($($value:expr)?))*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            visitor.$visit($($value)?)
        }
    )*};
}

impl<'de> Deserializer<'de> for Sample {
    type Error = Error;

    // Numbers are 1, because some types refuse 0.
    constants! {
        deserialize_any visit_unit() deserialize_ignored_any visit_unit() deserialize_unit visit_unit()
        deserialize_identifier visit_u32(0) deserialize_bool visit_bool(false) deserialize_char visit_char('1')
        deserialize_u8 visit_u8(1) deserialize_u16 visit_u16(1) deserialize_u32 visit_u32(1)
        deserialize_u64 visit_u64(1) deserialize_u128 visit_u128(1)
        deserialize_i8 visit_i8(1) deserialize_i16 visit_i16(1) deserialize_i32 visit_i32(1)
        deserialize_i64 visit_i64(1) deserialize_i128 visit_i128(1)
        deserialize_f32 visit_f32(1.0) deserialize_f64 visit_f64(1.0) deserialize_option visit_none()
        deserialize_seq visit_seq(SeqDeserializer::new(iter::empty::<Self>()))
        deserialize_map visit_map(MapDeserializer::new(iter::empty::<(Self, Self)>()))
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_borrowed_str(TEXTS[self.number])
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_str(visitor)
    }

    fn deserialize_bytes<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        static ONES: [u8; 64] = [1; 64];
        visitor.visit_borrowed_bytes(&ONES[..LENGTHS[self.number]])
    }

    fn deserialize_byte_buf<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_bytes(visitor)
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_unit()
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self.deeper()?)
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(SeqDeserializer::new(iter::repeat_n(self.deeper()?, length)))
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(self, _: &str, length: usize, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_tuple(length, visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(self, _: &str, fields: &[&str], visitor: V) -> Result<V::Value, Error> {
        self.deserialize_tuple(fields.len(), visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(self, _: &str, variants: &[&str], visitor: V) -> Result<V::Value, Error> {
        let variant = self.number.checked_rem(variants.len()).unwrap_or(0).try_into().map_err(Error::custom)?;
        visitor.visit_enum(Self { variant, ..self.deeper()? })
    }

    fn is_human_readable(&self) -> bool {
        false
    }
}

impl IntoDeserializer<'_, Error> for Sample {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

impl<'de> EnumAccess<'de> for Sample {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Self), Error> {
        Ok((seed.deserialize(U32Deserializer::<Error>::new(self.variant))?, self))
    }
}

impl<'de> VariantAccess<'de> for Sample {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        Ok(())
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, Error> {
        seed.deserialize(self)
    }

    fn tuple_variant<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_tuple(length, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(self, fields: &[&str], visitor: V) -> Result<V::Value, Error> {
        self.deserialize_tuple(fields.len(), visitor)
    }
}
