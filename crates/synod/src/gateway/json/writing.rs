//! Stands between a value and `serde_json`. It writes large integers in the form that was asked for, and refuses what
//! would become a misleading `null`.

use super::Integers;
use serde::ser::{self, Error, Serialize, Serializer};
use std::cell::Cell;

/// Wraps a serializer, and everything that it hands out or is handed.
pub(super) struct Exact<'a, T>(T, Rules<'a>);

#[derive(Clone, Copy)]
struct Rules<'a> {
    integers: Integers,
    /// Counts the entries of all maps.
    entries: &'a Cell<usize>,
    /// Whether the present value is the content of a `Some`.
    is_in_some: bool,
}

impl<'a, T> Exact<'a, T> {
    pub(super) fn new(inner: T, integers: Integers, entries: &'a Cell<usize>) -> Self {
        Self(inner, Rules { integers, entries, is_in_some: false })
    }
}

impl<'a> Rules<'a> {
    /// Wraps a part of an array or an object.
    fn part<T>(self, part: T) -> Exact<'a, T> {
        Exact::new(part, self.integers, self.entries)
    }
}

impl<T: Serialize + ?Sized> Serialize for Exact<'_, &T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.0.serialize(Exact(serializer, self.1))
    }
}

type Name = &'static str;

macro_rules! pass_on {
    ($($method:ident($kind:ty))*) => {$(
        fn $method(self, value: $kind) -> Result<S::Ok, S::Error> {
            self.0.$method(value)
        }
    )*};
}

macro_rules! large_integers {
    ($($method:ident($kind:ty))*) => {$(
        fn $method(self, value: $kind) -> Result<S::Ok, S::Error> {
            if self.1.integers.writes_as_number(value) { self.0.$method(value) } else { self.0.collect_str(&value) }
        }
    )*};
}

macro_rules! floats {
    ($($method:ident($kind:ty))*) => {$(
        fn $method(self, value: $kind) -> Result<S::Ok, S::Error> {
            if value.is_finite() { self.0.$method(value) } else { Err(Error::custom(format_args!("it is {value}"))) }
        }
    )*};
}

macro_rules! begin_compounds {
    ($($method:ident($($name:ident: $kind:ty),*) -> $compound:ident;)*) => {$(
        type $compound = Exact<'a, S::$compound>;

        fn $method(self, $($name: $kind),*) -> Result<Self::$compound, S::Error> {
            Ok(Exact(self.0.$method($($name),*)?, self.1))
        }
    )*};
}

impl<'a, S: Serializer> Serializer for Exact<'a, S> {
    type Ok = S::Ok;
    type Error = S::Error;

    pass_on! {
        serialize_bool(bool) serialize_char(char) serialize_str(&str) serialize_bytes(&[u8])
        serialize_i8(i8) serialize_i16(i16) serialize_i32(i32) serialize_u8(u8) serialize_u16(u16) serialize_u32(u32)
    }
    large_integers! { serialize_i64(i64) serialize_u64(u64) serialize_i128(i128) serialize_u128(u128) }
    floats! { serialize_f32(f32) serialize_f64(f64) }
    begin_compounds! {
        serialize_seq(length: Option<usize>) -> SerializeSeq;
        serialize_map(length: Option<usize>) -> SerializeMap;
        serialize_tuple(length: usize) -> SerializeTuple;
        serialize_struct(name: Name, length: usize) -> SerializeStruct;
        serialize_tuple_struct(name: Name, length: usize) -> SerializeTupleStruct;
        serialize_tuple_variant(name: Name, index: u32, variant: Name, length: usize) -> SerializeTupleVariant;
        serialize_struct_variant(name: Name, index: u32, variant: Name, length: usize) -> SerializeStructVariant;
    }

    fn serialize_unit(self) -> Result<S::Ok, S::Error> {
        if self.1.is_in_some {
            return Err(Error::custom("it is `Some` without a value, which would be read as `None`; use an enum"));
        }
        self.0.serialize_unit()
    }

    fn serialize_none(self) -> Result<S::Ok, S::Error> {
        self.serialize_unit()
    }

    fn serialize_unit_struct(self, _: Name) -> Result<S::Ok, S::Error> {
        self.serialize_unit()
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<S::Ok, S::Error> {
        self.0.serialize_some(&Exact(value, Rules { is_in_some: true, ..self.1 }))
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, name: Name, value: &T) -> Result<S::Ok, S::Error> {
        self.0.serialize_newtype_struct(name, &Exact(value, self.1))
    }

    fn serialize_unit_variant(self, name: Name, index: u32, variant: Name) -> Result<S::Ok, S::Error> {
        self.0.serialize_unit_variant(name, index, variant)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        name: Name,
        index: u32,
        variant: Name,
        value: &T,
    ) -> Result<S::Ok, S::Error> {
        self.0.serialize_newtype_variant(name, index, variant, &self.1.part(value))
    }
}

macro_rules! compounds {
    ($($compound:ident::$method:ident($($field:ident)?);)*) => {$(
        impl<S: ser::$compound> ser::$compound for Exact<'_, S> {
            type Ok = S::Ok;
            type Error = S::Error;

            fn $method<T: Serialize + ?Sized>(&mut self, $($field: Name,)? value: &T) -> Result<(), S::Error> {
                self.0.$method($($field,)? &self.1.part(value))
            }

            fn end(self) -> Result<S::Ok, S::Error> {
                self.0.end()
            }
        }
    )*};
}

compounds! {
    SerializeSeq::serialize_element();
    SerializeTuple::serialize_element();
    SerializeTupleStruct::serialize_field();
    SerializeTupleVariant::serialize_field();
    SerializeStruct::serialize_field(field);
    SerializeStructVariant::serialize_field(field);
}

impl<S: ser::SerializeMap> ser::SerializeMap for Exact<'_, S> {
    type Ok = S::Ok;
    type Error = S::Error;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<(), S::Error> {
        self.1.entries.update(|entries| entries + 1);
        self.0.serialize_key(key)
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), S::Error> {
        self.0.serialize_value(&self.1.part(value))
    }

    fn end(self) -> Result<S::Ok, S::Error> {
        self.0.end()
    }
}
