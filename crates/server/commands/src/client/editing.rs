//! `client grant --add` and `--remove`: all rights of a client after some were added or removed.

use crate::ceremony::review;
use crate::ceremony::text::{label, misuse};
use crate::failure::{Cause, Failure};
use bytes::Bytes;
use std::collections::BTreeSet;
use synod_governance::{MAX_PREFIX_BYTES, MAX_PREFIXES, Registration, Rights};
use synod_kernel::descriptor::Budget;

/// The present rights and the given ones together. A given budget or account replaces the present one.
pub(super) fn added(present: &Rights, given: &Rights) -> Result<Rights, Failure> {
    // The prefixes are sorted, so that two operators who add the same right make the same proposal.
    let union = |one: &[Bytes], other: &[Bytes]| Vec::from_iter(BTreeSet::from_iter([one, other].concat()));
    within_limits(Rights {
        read: union(&present.read, &given.read),
        write: union(&present.write, &given.write),
        administer: present.administer || given.administer,
        users: present.users || given.users,
        snapshots: present.snapshots || given.snapshots,
        logins: present.logins || given.logins,
        budget: given.budget.or(present.budget),
        account: given.account.clone().or_else(|| present.account.clone()),
    })
}

/// The present rights without the given ones. A client that may no longer read a prefix may not write it either.
///
/// Refuses a right that the client does not have in exactly this form: a part of a prefix cannot be taken away, and
/// whoever tries must not believe that it was.
pub(super) fn removed(present: &Rights, given: &Rights) -> Result<Rights, Failure> {
    let missing = review::all_rights(&without(given, present)).join("; ");
    if !missing.is_empty() {
        let why = format_args!("the client has no right of its own to {missing}; `synod client list` shows its rights");
        return Err(Failure::new(Cause::Failed, why));
    }
    let unwritable = Rights { write: [&given.write[..], &given.read].concat(), ..given.clone() };
    let rest = without(present, &unwritable);
    let is_covered =
        |gone: &[Bytes], left: &[Bytes]| gone.iter().any(|prefix| left.iter().any(|wider| prefix.starts_with(wider)));
    if is_covered(&given.read, &rest.read) || is_covered(&given.write, &rest.write) {
        let why = "a shorter prefix would still give the client these keys; remove that prefix, too";
        return Err(Failure::new(Cause::Failed, why));
    }
    Ok(rest)
}

fn without(rights: &Rights, other: &Rights) -> Rights {
    let rest = |all: &[Bytes], gone: &[Bytes]| all.iter().filter(|prefix| !gone.contains(prefix)).cloned().collect();
    Rights {
        read: rest(&rights.read, &other.read),
        write: rest(&rights.write, &other.write),
        administer: rights.administer && !other.administer,
        users: rights.users && !other.users,
        snapshots: rights.snapshots && !other.snapshots,
        logins: rights.logins && !other.logins,
        budget: rights.budget,
        account: rights.account.clone().filter(|account| other.account.as_ref() != Some(account)),
    }
}

/// Gives a client that is to share an account the budgets of the `others` in it. Refuses other budgets that were
/// `given`, because they would hold for all these clients.
pub(super) fn in_account(rights: Rights, given: Option<Budget>, others: &[Registration]) -> Result<Rights, Failure> {
    let shares = |other: &&Registration| other.shared_account().is_some_and(|it| rights.account.as_deref() == Some(it));
    let Some(other) = others.iter().find(shares) else { return Ok(rights) };
    if given.is_some() && given != other.rights.budget {
        return Err(misuse(format_args!(
            "{0} has this account, with other budgets; leave the budgets out, and change them for all its clients with \
             `synod client budget {0}`",
            label(&other.name)
        )));
    }
    Ok(Rights { budget: other.rights.budget, ..rights })
}

/// Refuses rights with too many or too long prefixes.
pub(crate) fn within_limits(rights: Rights) -> Result<Rights, Failure> {
    if rights.read.len() > MAX_PREFIXES || rights.read.iter().any(|prefix| prefix.len() > MAX_PREFIX_BYTES) {
        return Err(misuse(format_args!(
            "a client has at most {MAX_PREFIXES} prefixes of {MAX_PREFIX_BYTES} bytes; give fewer or shorter ones"
        )));
    }
    Ok(rights)
}

#[cfg(test)]
mod tests;
