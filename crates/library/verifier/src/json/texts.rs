//! The types that are texts in JSON, and something else in postcard. Their own code converts them, as in a gateway.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4, SocketAddrV6};
use std::str::FromStr;
use synod_schema::TextForm;
use uuid::Uuid;

/// The conversions of one type.
pub(super) struct Conversion {
    /// The encoding of a text.
    pub(super) encode: fn(&str) -> Option<Vec<u8>>,
    /// The text of the value at the beginning of the bytes, which it takes away.
    pub(super) decode: fn(&mut &[u8]) -> Option<Value>,
}

impl Conversion {
    pub(super) fn of(form: TextForm) -> Self {
        match form {
            TextForm::IpAddr => Self::of_type::<IpAddr>(),
            TextForm::Ipv4Addr => Self::of_type::<Ipv4Addr>(),
            TextForm::Ipv6Addr => Self::of_type::<Ipv6Addr>(),
            TextForm::SocketAddr => Self::of_type::<SocketAddr>(),
            TextForm::SocketAddrV4 => Self::of_type::<SocketAddrV4>(),
            TextForm::SocketAddrV6 => Self::of_type::<SocketAddrV6>(),
            TextForm::Uuid => Self::of_type::<Uuid>(),
        }
    }

    fn of_type<T: FromStr + ToString + Serialize + DeserializeOwned>() -> Self {
        Self {
            encode: |text| postcard::to_vec(&text.parse::<T>().ok()?).ok(),
            decode: |bytes| {
                let (value, rest) = postcard::take_from_bytes::<T>(bytes).ok()?;
                *bytes = rest;
                Some(value.to_string().into())
            },
        }
    }
}
