//! Where the JSON of a type is not what its [shape](crate::Shape) suggests.
//!
//! A service's gateway converts JSON with the type's own code. A verifier has only the shape, and needs these notes to
//! take and give the same JSON. They are in trust files, which makes their encoding a format: only append to
//! [`TextForm`].

use serde::{Deserialize, Serialize};
use std::any::type_name;
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4, SocketAddrV6};

/// The notes on one shape. Most types need none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct JsonForm {
    /// The nodes that are texts in JSON, and something else in postcard.
    pub texts: BTreeMap<usize, TextForm>,
    /// By the node of a struct and the position of a field: the encoded value that the field has if it is left out, or
    /// none if it must not be left out. Without an entry, an option is `None` and any other field is required.
    pub defaults: BTreeMap<(usize, usize), Option<Vec<u8>>>,
}

/// A type that is a text in JSON, and that a verifier can convert.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs, reason = "each variant has the name of its type")]
pub enum TextForm {
    IpAddr,
    Ipv4Addr,
    Ipv6Addr,
    SocketAddr,
    SocketAddrV4,
    SocketAddrV6,
    Uuid,
}

/// The name of a type whose JSON differs from its encoding in a way that no verifier knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnknownForm(pub &'static str);

impl TextForm {
    /// The form of the type with this name.
    pub(crate) fn of_type(name: &str) -> Option<Self> {
        let known = [
            (type_name::<IpAddr>(), Self::IpAddr),
            (type_name::<Ipv4Addr>(), Self::Ipv4Addr),
            (type_name::<Ipv6Addr>(), Self::Ipv6Addr),
            (type_name::<SocketAddr>(), Self::SocketAddr),
            (type_name::<SocketAddrV4>(), Self::SocketAddrV4),
            (type_name::<SocketAddrV6>(), Self::SocketAddrV6),
            // The name spares every service a dependency on that crate.
            ("uuid::Uuid", Self::Uuid),
        ];
        known.into_iter().find(|(known, _)| *known == name).map(|(_, form)| form)
    }
}
