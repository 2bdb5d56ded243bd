//! The keys of collections, whose encodings are in the order of the keys.

use crate::Caller;

/// A key of a [`Map`](crate::Map) or of [`Timers`](crate::Timers): text, bytes, an integer, a [`Caller`], or a tuple of
/// two to four keys.
///
/// Encodings are in the order of the keys, and no two keys share one.
pub trait Key {
    /// Appends the encoded key.
    fn write(&self, to: &mut Vec<u8>);

    /// Names the encoding. A collection stores this text, and refuses keys with another.
    fn describe() -> String
    where
        Self: Sized,
    {
        "a type of the service".to_owned()
    }
}

/// A key that can be read back, for iteration.
pub trait OwnedKey: Key + Sized {
    /// Decodes what [`Key::write`] has written.
    fn read(bytes: &[u8]) -> Option<Self>;
}

/// A key that is a tuple.
pub trait TupleKey: Key {
    /// Its first part.
    type First: Key;
}

impl Key for str {
    fn write(&self, to: &mut Vec<u8>) {
        to.extend_from_slice(self.as_bytes());
    }
}

impl Key for String {
    fn write(&self, to: &mut Vec<u8>) {
        self.as_str().write(to);
    }

    fn describe() -> String {
        "text".to_owned()
    }
}

impl OwnedKey for String {
    fn read(bytes: &[u8]) -> Option<Self> {
        Self::from_utf8(bytes.to_vec()).ok()
    }
}

impl Key for [u8] {
    fn write(&self, to: &mut Vec<u8>) {
        to.extend_from_slice(self);
    }
}

impl Key for Vec<u8> {
    fn write(&self, to: &mut Vec<u8>) {
        self.as_slice().write(to);
    }

    fn describe() -> String {
        "bytes".to_owned()
    }
}

impl OwnedKey for Vec<u8> {
    fn read(bytes: &[u8]) -> Option<Self> {
        Some(bytes.to_vec())
    }
}

impl Key for Caller {
    fn write(&self, to: &mut Vec<u8>) {
        self.0.write(to);
    }

    fn describe() -> String {
        "caller".to_owned()
    }
}

impl OwnedKey for Caller {
    fn read(bytes: &[u8]) -> Option<Self> {
        bytes.try_into().ok().map(Self)
    }
}

/// The sign bit is inverted, so that negative numbers come first.
macro_rules! numbers {
    ($($number:ty)*) => {$(
        impl Key for $number {
            fn write(&self, to: &mut Vec<u8>) {
                to.extend_from_slice(&(self ^ Self::MIN).to_be_bytes());
            }

            fn describe() -> String {
                stringify!($number).to_owned()
            }
        }

        impl OwnedKey for $number {
            fn read(bytes: &[u8]) -> Option<Self> {
                bytes.try_into().ok().map(|bytes| Self::from_be_bytes(bytes) ^ Self::MIN)
            }
        }
    )*};
}

numbers!(u8 u16 u32 u64 u128 i8 i16 i32 i64 i128);

macro_rules! tuples {
    ($(($first:ident $($middle:ident $at:tt)*; $last:ident $end:tt))*) => {$(
        impl<$first: Key, $($middle: Key,)* $last: Key> Key for ($first, $($middle,)* $last) {
            fn write(&self, to: &mut Vec<u8>) {
                write_part(&self.0, to);
                $(write_part(&self.$at, to);)*
                self.$end.write(to);
            }

            fn describe() -> String {
                format!("({})", [$first::describe(), $($middle::describe(),)* $last::describe()].join(", "))
            }
        }

        impl<$first: OwnedKey, $($middle: OwnedKey,)* $last: OwnedKey> OwnedKey for ($first, $($middle,)* $last) {
            fn read(mut bytes: &[u8]) -> Option<Self> {
                Some((read_part(&mut bytes)?, $(read_part::<$middle>(&mut bytes)?,)* $last::read(bytes)?))
            }
        }

        impl<$first: Key, $($middle: Key,)* $last: Key> TupleKey for ($first, $($middle,)* $last) {
            type First = $first;
        }
    )*};
}

tuples!((A; B 1) (A B 1; C 2) (A B 1 C 2; D 3));

/// Appends a part that others follow. Two zero bytes end it, and a zero byte in it is followed by 1. So a part comes
/// before the parts that extend it, whatever follows.
pub(super) fn write_part<K: Key + ?Sized>(part: &K, to: &mut Vec<u8>) {
    let mut bytes = Vec::new();
    part.write(&mut bytes);
    for byte in bytes {
        to.push(byte);
        to.extend((byte == 0).then_some(1));
    }
    to.extend([0, 0]);
}

fn read_part<K: OwnedKey>(rest: &mut &[u8]) -> Option<K> {
    let mut bytes = Vec::new();
    loop {
        let byte = *rest.split_off_first()?;
        if byte == 0 && *rest.split_off_first()? == 0 {
            return K::read(&bytes);
        }
        bytes.push(byte);
    }
}
