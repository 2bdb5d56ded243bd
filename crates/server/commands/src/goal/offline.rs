//! `apply` with the folder of an operator's key or of a replica, which cannot ask the cluster for its clients.
//!
//! Such a folder cannot make the plan. It finds the change by the digest that `--expect` gives, which covers it.

use super::plan::listed;
use super::signed::{Found, SignedFolder};
use super::{Apply, newest_chain, update_operator};
use crate::ceremony::folders::{self, Role};
use crate::ceremony::text::{misuse, now_ms, say, unusable};
use crate::failure::Failure;
use crate::output::typed;
use crate::vote::Outcome;
use serde_json::{Value, json};
use synod_kernel::Digest;

pub(super) fn apply(signed: &SignedFolder, arguments: &Apply) -> Result<Value, Failure> {
    let unchanged = |sentence| say(sentence).map(|()| json!({ "outcome": Outcome::Unchanged }));
    if Role::Operator.find(&arguments.dir).is_none() {
        return unchanged("This replica belongs to the cluster, and follows its changes by itself.");
    }
    if let Some(chain) = signed.chain()? {
        update_operator(&arguments.dir, &chain)?;
    }
    let chain = newest_chain(&arguments.dir)?;
    let Some(digest) = arguments.expect else {
        return Err(misuse(
            "this folder cannot ask the cluster; run `synod apply` with your administrator's folder first, and give \
             its digest to --expect",
        ));
    };
    let record = signed.record(&digest).filter(|record| record.is_for(&chain)).ok_or_else(|| no_plan(signed))?;
    let Some(content) = record.change() else { return unchanged("This plan takes only votes, and no approval.") };
    if !record.starts_from(&chain.current().digest()) {
        return unchanged("The cluster has changed since this plan was made, so there is nothing to approve.");
    }
    let found = change_with(signed, &content)?;
    found.proposed.plan().map_err(|why| unusable(&found.path, why))?.show()?;
    let found = approve(found, signed, arguments)?;
    if found.approvals.files.len() < chain.current().contents().threshold() {
        tell_of_approvals(&found)?;
    } else {
        say("The change has its approvals. An operator makes it with `synod apply` and its administrator's folder.")?;
    }
    say(format_args!("Take {} back to the repository, and commit it.", typed(&signed.0)))?;
    Ok(json!({ "outcome": Outcome::Pending, "digest": hex::encode(digest.0), "missing": found.approvals.missing }))
}

pub(super) fn no_plan(signed: &SignedFolder) -> Failure {
    let why = "it has no plan of this cluster with the digest that --expect names; an operator applies the file first, \
               and commits this folder";
    unusable(&signed.0, why)
}

/// The change with this content, if it can still be made.
pub(super) fn change_with(signed: &SignedFolder, content: &Digest) -> Result<Found, Failure> {
    let why = "the change of this plan is missing or has expired; an operator applies the file again, and commits this \
               folder";
    signed.change(content, |found| found.has_usual_dates(now_ms()))?.ok_or_else(|| unusable(&signed.0, why))
}

/// Approves a change that is part of the plan that this operator has agreed to, unless it has the approval already.
pub(super) fn approve(found: Found, signed: &SignedFolder, arguments: &Apply) -> Result<Found, Failure> {
    let Found { path, proposed, approvals } = found;
    let folder = Role::Operator.folder(&arguments.dir)?;
    let (operator, _) = folders::operator(&folder, proposed.chain.current().contents())?;
    if !approvals.missing.contains(&operator.name) {
        return Ok(Found { path, proposed, approvals });
    }
    let approval = crate::ceremony::signed::beside(&path, operator, "approval");
    signed.clear(&approval)?;
    proposed.approve(&path, &arguments.dir, &arguments.unsigned)?;
    say("You have approved the change.")?;
    Found::new(path, proposed)
}

/// Says how many approvals are missing, and whose.
pub(super) fn tell_of_approvals(Found { proposed, approvals, .. }: &Found) -> Result<(), Failure> {
    let count = proposed.chain.current().contents().threshold().saturating_sub(approvals.files.len());
    say(format_args!(
        "The change still needs the approvals of {count} of these operators: {}.",
        listed(&approvals.missing)
    ))?;
    let before = proposed.chain.current().contents();
    let after = &proposed.successor.draft.descriptor;
    let is_new = |key: &[u8; 32]| before.replicas.iter().all(|old| old.voting_key != *key);
    let new = after.replicas.iter().filter(|entry| is_new(&entry.voting_key));
    let owners: Vec<String> = new.map(|entry| after.operators[usize::from(entry.operator)].name.clone()).collect();
    if owners.is_empty() {
        return Ok(());
    }
    say(format_args!("Before it is made, the new replicas of these operators have to run: {}.", listed(&owners)))
}
