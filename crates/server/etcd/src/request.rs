//! Who an operation is for.
//!
//! Replicas know clients by their keys. Whoever has a client's key may do everything, unless it is the key of a
//! replica's own client. A client can also pass on what others ask for, as a gateway does for the programs behind it,
//! and then names the [`Caller`], who may do what its roles allow at the moment when the operation is executed.

use crate::auth::{read_name, write_name};
use crate::error::Error;
use crate::number::AuthRevision;
use crate::operation::{Operation, TOO_MANY};
use alloc::string::String;
use bytes::Bytes;
use synod_kernel::plain;
use synod_kernel::{Decode, Encode, Malformed, Reader, Writer, wire};

/// An operation for somebody.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Request {
    /// Whose rights count; `None` for those of the client itself.
    pub caller: Option<Caller>,
    /// What to do.
    pub operation: Operation,
}

/// Somebody without a client's key of its own.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Caller {
    /// One that has not said who it is.
    Anonymous,
    /// One that has said so, and was not believed.
    Unproven,
    /// A user.
    User {
        /// Its name.
        name: String,
        /// When it proved its password, which counts until that is changed; `None` if it has proved in another way who
        /// it is.
        login: Option<AuthRevision>,
    },
}

/// The first byte of an operation for a caller. Without one, the encoding is that of the operation.
const FOR_CALLER: u8 = 33;

impl From<Operation> for Request {
    fn from(operation: Operation) -> Self {
        Self { caller: None, operation }
    }
}

impl Request {
    /// Decodes a request from untrusted bytes.
    pub fn parse(bytes: &Bytes) -> Result<Self, Error> {
        let request = if bytes.first() == Some(&FOR_CALLER) {
            plain::decode(bytes.clone()).map(|ForCaller(caller, operation)| Self { caller: Some(caller), operation })
        } else {
            plain::decode(bytes.clone()).map(|operation| Self { caller: None, operation })
        };
        let request = request.map_err(|why| match why {
            Malformed::TooLong { what, .. } if what == TOO_MANY => Error::TooManyOperations,
            _ => Error::Malformed,
        })?;
        request.operation.check()?;
        Ok(request)
    }
}

impl Encode for Request {
    fn encode(&self, writer: &mut Writer) {
        if let Some(caller) = &self.caller {
            writer.raw(&[FOR_CALLER]);
            caller.encode(writer);
        }
        self.operation.encode(writer);
    }
}

struct ForCaller(Caller, Operation);

impl Decode for ForCaller {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
        let _tag = u8::decode(reader)?;
        Ok(Self(Decode::decode(reader)?, Decode::decode(reader)?))
    }
}

wire!(enum Caller("caller") {
    0 => Anonymous,
    1 => Unproven,
    2 => User { name: with(write_name, read_name), login },
});
