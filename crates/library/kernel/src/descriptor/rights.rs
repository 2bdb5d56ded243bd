//! What a client may do.

use super::{Budget, read_text, write_text};
use crate::{Decode, Encode, Malformed, Reader, Writer};
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;

/// Prefixes that a client may read, at most, and prefixes that it may write.
pub const MAX_PREFIXES: usize = 32;
/// Bytes of one prefix, at most.
pub const MAX_PREFIX_BYTES: usize = 256;
/// Bytes of the name of an account, at most.
pub const MAX_ACCOUNT_BYTES: usize = 64;

/// The rights of a client. The empty prefix stands for all keys. Only a service knows which keys an operation concerns:
/// for a service that does not check prefixes, every other prefix stands for no key.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rights {
    /// It may read the keys with these prefixes.
    pub read: Vec<Bytes>,
    /// It may write and delete the keys with these prefixes.
    pub write: Vec<Bytes>,
    /// The client may register and revoke clients, and set their rights. Under joint governance it may vote on that
    /// instead.
    pub administer: bool,
    /// Under joint governance, the client may change the users and roles of etcd's data model.
    pub users: bool,
    /// Under joint governance, the client may save snapshots, which hold the whole state.
    pub snapshots: bool,
    /// Under a retention, the client may read the hashes of passwords, as a gateway does that checks logins.
    pub logins: bool,
    /// Under a retention, the client's own budget in place of the descriptor's.
    pub budget: Option<Budget>,
    /// Under a retention, the name of the account that pays for the client. All clients of an account have the same
    /// `budget`, and use it up together. A client without one has an account of its own.
    pub account: Option<String>,
}

impl Rights {
    /// To read and write everything, and not to administer.
    pub fn full() -> Self {
        Self { read: Vec::from([Bytes::new()]), write: Vec::from([Bytes::new()]), ..Self::default() }
    }

    /// Whether the client may read everything.
    pub fn may_read_all(&self) -> bool {
        self.read.iter().any(Bytes::is_empty)
    }

    /// Whether the client may read and write everything.
    pub fn are_full(&self) -> bool {
        self.may_read_all() && self.write.iter().any(Bytes::is_empty)
    }

    /// Whether one of the rights exists only under joint governance.
    pub fn need_joint_governance(&self) -> bool {
        self.users || self.snapshots
    }

    /// Whether one of the rights exists only under a retention.
    pub fn need_retention(&self) -> bool {
        self.logins || self.budget.is_some() || self.account.is_some()
    }

    /// Whether two clients with these rights would share an account, and yet have different budgets.
    pub fn contradict_budget_of(&self, other: &Self) -> bool {
        self.account.is_some() && self.account == other.account && self.budget != other.budget
    }

    /// Whether the prefixes keep their limits, without which the rights cannot be decoded again.
    pub fn are_within_limits(&self) -> bool {
        let fit = |all: &[Bytes]| all.len() <= MAX_PREFIXES && all.iter().all(|it| it.len() <= MAX_PREFIX_BYTES);
        fit(&self.read)
            && fit(&self.write)
            && self.budget.is_none_or(Budget::is_within_limits)
            && self.account.as_deref().is_none_or(is_name_of_account)
    }
}

fn is_name_of_account(name: &str) -> bool {
    (1..=MAX_ACCOUNT_BYTES).contains(&name.len())
}

/// The bits of the last byte. Descriptors before format 4 have only the first, and format 4 the first three.
const ADMINISTER: u8 = 1;
const USERS: u8 = 2;
const SNAPSHOTS: u8 = 4;
const LOGINS: u8 = 8;
/// The bit that says that a budget follows.
const BUDGET: u8 = 16;
/// The bit that says that the name of an account follows, behind the budget.
const ACCOUNT: u8 = 32;

impl Encode for Rights {
    fn encode(&self, writer: &mut Writer) {
        let Self { read, write, administer, users, snapshots, logins, budget, account } = self;
        write_prefixes(read, writer);
        write_prefixes(write, writer);
        let bit = |is_set: bool, bit: u8| if is_set { bit } else { 0 };
        let bits = bit(*administer, ADMINISTER)
            | bit(*users, USERS)
            | bit(*snapshots, SNAPSHOTS)
            | bit(*logins, LOGINS)
            | bit(budget.is_some(), BUDGET)
            | bit(account.is_some(), ACCOUNT);
        bits.encode(writer);
        if let Some(budget) = budget {
            budget.encode(writer);
        }
        if let Some(account) = account {
            write_text(account, writer);
        }
    }
}

impl Decode for Rights {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
        let read = read_prefixes(reader)?;
        let write = read_prefixes(reader)?;
        let bits = u8::decode(reader)?;
        if bits > ADMINISTER | USERS | SNAPSHOTS | LOGINS | BUDGET | ACCOUNT {
            return Err(Malformed::UnknownTag { what: "rights", tag: bits });
        }
        let has = |bit| bits & bit != 0;
        let budget = if has(BUDGET) { Some(Budget::decode(reader)?) } else { None };
        if !budget.is_none_or(Budget::is_within_limits) {
            return Err(Malformed::Inconsistent("a budget beyond 2^62 bytes"));
        }
        let account = if has(ACCOUNT) { Some(read_text(reader)?) } else { None };
        if !account.as_deref().is_none_or(is_name_of_account) {
            return Err(Malformed::Inconsistent("the name of an account has 1 to 64 bytes"));
        }
        Ok(Self {
            read,
            write,
            administer: has(ADMINISTER),
            users: has(USERS),
            snapshots: has(SNAPSHOTS),
            logins: has(LOGINS),
            budget,
            account,
        })
    }
}

fn write_prefixes(prefixes: &[Bytes], writer: &mut Writer) {
    writer.count(prefixes.len());
    for prefix in prefixes {
        writer.bytes(prefix);
    }
}

fn read_prefixes(reader: &mut Reader<'_>) -> Result<Vec<Bytes>, Malformed> {
    (0..reader.count("prefixes", MAX_PREFIXES)?).map(|_| reader.bytes("prefix", MAX_PREFIX_BYTES)).collect()
}
