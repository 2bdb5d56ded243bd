//! The shape of a type: how its values are encoded, with the names of its fields and variants.
//!
//! postcard stores only positions, so bytes of one type often decode as another type with another meaning. Shapes are
//! in the replicated state, which makes their encoding a format: only append to [`Kind`].

use serde::{Deserialize, Serialize};

/// The name under which serde knows the key of a client or a user.
pub const CALLER: &str = "synod::Caller";

/// What the keys begin with under which the space of a service has the shapes of its collections.
pub const SHAPES_PREFIX: &[u8] = b"\0synod\0shapes\0";

/// The parts of a type, beginning with the whole. It has no names of types, so a type can be renamed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shape(pub(crate) Vec<Node>);

/// A type, or a part of one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Node {
    /// What it is.
    pub kind: Kind,
    /// The positions of its own parts in the shape. In a recursive type, a part may be an earlier node.
    pub parts: Vec<usize>,
}

/// The types of serde's data model.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs, reason = "the primitive types have their names")]
pub enum Kind {
    /// A part that could not be traced.
    Unknown,
    Bool,
    U8,
    U16,
    U32,
    U64,
    U128,
    I8,
    I16,
    I32,
    I64,
    I128,
    F32,
    F64,
    Char,
    Text,
    Bytes,
    Unit,
    /// The 32 bytes of a public key.
    Caller,
    Option,
    /// A struct with one field that has no name.
    Newtype,
    List,
    /// Its parts are the key and the value.
    Map,
    /// A tuple, an array, or several fields without names.
    Tuple,
    /// Its parts are its fields. serde lists aliases among the names.
    Struct(Vec<String>),
    /// Its parts are the contents of its variants. serde lists aliases among the names.
    Enum(Vec<String>),
    /// The content of a variant without data.
    Nothing,
}

impl Shape {
    /// The node at a position. The whole type is at 0. A shape that was decoded may lack any node.
    pub fn node(&self, position: usize) -> Option<&Node> {
        self.0.get(position)
    }

    /// Whether every part is known and has exactly one name, so that values can be converted to JSON and back.
    pub fn is_complete(&self) -> bool {
        self.0.iter().all(|Node { kind, parts }| match kind {
            Kind::Unknown => false,
            Kind::Struct(names) | Kind::Enum(names) => names.len() == parts.len(),
            _ => true,
        })
    }
}
