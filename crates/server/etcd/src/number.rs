//! The signed numbers of etcd's protocol. They are passed on as clients send them, because etcd gives negative ones a
//! meaning, too.

use core::fmt;
use synod_kernel::{Decode, Encode, Malformed, Reader, Writer};

macro_rules! number {
    ($($(#[$doc:meta])+ $name:ident;)+) => {$(
        $(#[$doc])+
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $name(i64);

        impl $name {
            /// The one with this number.
            pub const fn new(number: i64) -> Self {
                Self(number)
            }

            /// Its number.
            pub const fn get(self) -> i64 {
                self.0
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(f)
            }
        }

        impl Encode for $name {
            fn encode(&self, writer: &mut Writer) {
                writer.raw(&self.0.to_le_bytes());
            }
        }

        impl Decode for $name {
            fn decode(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
                Ok(Self(i64::from_le_bytes(reader.array()?)))
            }
        }
    )+};
}

number! {
    /// The number of changes to the store, plus one: an empty store is at revision 1. In a request, 0 mostly stands for
    /// the current revision or for no bound.
    Revision;
    /// How many times a key was written since it was created, counted from 1; 0 for a key that does not exist.
    Version;
    /// Names a lease. 0 stands for none.
    LeaseId;
    /// A duration in seconds.
    Seconds;
    /// Numbers the grants and renewals of all leases in order, from 1 on. A lease has that of its latest.
    Renewal;
    /// The number of changes to users and roles, plus one.
    AuthRevision;
}

impl Revision {
    /// The revision of an empty store.
    pub const FIRST: Self = Self(1);

    /// The next revision.
    pub const fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }
}

impl LeaseId {
    /// No lease.
    pub const NONE: Self = Self(0);
}
