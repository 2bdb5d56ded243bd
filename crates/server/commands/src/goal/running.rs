//! `plan` and `apply` for a running cluster, with the folder of an operator's administrator.

use super::file::Goal;
use super::plan::{Plan, listed};
use super::signed::{Found, SignedFolder};
use super::{Apply, advise_to_apply, offline, stale, update_operator};
use crate::ceremony::connection;
use crate::ceremony::folders::Role;
use crate::ceremony::text::{next, now_ms, say};
use crate::change::{self, Proposed};
use crate::failure::{Cause, Failure};
use crate::output::typed;
use crate::reporting::warn;
use crate::undo;
use crate::vote::{self, Outcome};
use serde_json::{Value, json};
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;
use synod_client::Client;
use synod_folders::{ClientFolder, ClusterFile, DESCRIPTOR_FILE};
use synod_governance::{Action, Proposal};
use synod_kernel::Digest;

const AS_FILE_SAYS: &str = "The cluster is as its file says, so there is nothing to do.";

pub(super) async fn show_plan(
    goal: &Goal,
    signed: &SignedFolder,
    dir: &Path,
    timeout: Duration,
) -> Result<Value, Failure> {
    let client = connection::connect(&connection::open(dir).await?, timeout).await?;
    let plan = Plan::make(goal, &client).await?;
    if plan.is_empty() {
        plan.warn_of_suspensions()?;
        say(AS_FILE_SAYS)?;
        return Ok(plan.report(Outcome::Unchanged, None));
    }
    let digest = signed.digest_of_whole(&plan.record());
    plan.show(&digest)?;
    advise_to_apply("Each operator who agrees runs:", &goal.path, &digest)?;
    Ok(plan.report(Outcome::Reviewed, Some(&digest)))
}

pub(super) async fn apply(goal: &Goal, signed: &SignedFolder, arguments: &Apply) -> Result<Value, Failure> {
    let folder = connection::open(&arguments.dir).await?;
    update_operator(&arguments.dir, folder.chain())?;
    if !folder.cluster().contents().administrators().contains(&folder.id()) {
        return without_vote(&folder, signed, arguments);
    }
    let client = connection::connect(&folder, arguments.timeout).await?;
    let turn = Turn { goal, signed, arguments, folder, client };
    if goal.clients.iter().any(|client| client.theft.is_some()) {
        // An interrupted run may have begun the undo, after which the key is revoked.
        undo::await_end(&turn.client).await?;
    }
    let mut plan = Plan::make(goal, &turn.client).await?;
    if plan.is_empty() {
        return turn.leave_unchanged(&plan).await;
    }
    let digest = turn.agree(&mut plan).await?;
    turn.publish().await?;
    let mut report = plan.report(Outcome::Pending, Some(&digest));
    if !plan.steps.is_empty() {
        turn.vote(&plan, &digest).await?;
        let voted = plan.record();
        plan = Plan::make(goal, &turn.client).await?;
        if !voted.covers(&plan.record()) {
            let why = "you have voted, but the cluster has changed otherwise meanwhile; look at `synod plan`";
            return Err(Failure::new(Cause::Failed, why));
        }
    }
    let mut missing = plan.missing_voters();
    if !plan.steps.is_empty() {
        say(plan.describe_votes())?;
    }
    if let Some(change) = &plan.change {
        let found = turn.approve(change, &digest).await?;
        if plan.steps.is_empty() {
            turn.note_as_used(&digest)?;
        }
        let is_approved = found.approvals.files.len() >= plan.cluster.contents().threshold();
        if is_approved && plan.steps.is_empty() {
            let Found { path, proposed, approvals } = found;
            change::carry_out(&path, proposed, &approvals.files, &arguments.dir, arguments.switch_timeout).await?;
            turn.publish().await?;
            plan.change = None;
        } else if !is_approved {
            offline::tell_of_approvals(&found)?;
            missing.extend(found.approvals.missing);
        }
    }
    if plan.is_empty() {
        say("\nThe cluster is as its file says.")?;
        report["outcome"] = json!(Outcome::Done);
    } else {
        let sentence = format!("Commit {}, and tell them the digest outside git. Each runs:", typed(&signed.0));
        advise_to_apply(&sentence, &goal.path, &digest)?;
    }
    missing.sort();
    missing.dedup();
    report["missing"] = json!(missing);
    Ok(report)
}

/// Tells a party that cannot vote where it stands.
fn without_vote(folder: &ClientFolder, signed: &SignedFolder, arguments: &Apply) -> Result<Value, Failure> {
    let is_for_cluster = |digest| signed.record(&digest).is_some_and(|record| record.is_for(folder.chain()));
    if !arguments.expect.is_none_or(is_for_cluster) {
        return Err(offline::no_plan(signed));
    }
    say(match Role::Operator.find(&arguments.dir) {
        Some(_) => {
            "This operator has no vote. Either it has left the cluster, or it is new and starts its replica now."
        }
        None => "This client has the cluster's descriptor. It has no vote, so there is nothing for it to do.",
    })?;
    Ok(json!({ "outcome": Outcome::Unchanged }))
}

/// One run of `apply` by an operator.
struct Turn<'a> {
    goal: &'a Goal,
    signed: &'a SignedFolder,
    arguments: &'a Apply,
    folder: ClientFolder,
    client: Client,
}

impl Turn<'_> {
    async fn leave_unchanged(&self, plan: &Plan) -> Result<Value, Failure> {
        if let Some(digest) = &self.arguments.expect {
            if !self.signed.record(digest).is_some_and(|whole| whole.ends_with(&plan.record())) {
                let why = "the cluster is as this file says, but the file is not that of the plan which --expect \
                           names; pull, and if that does not help, find out who has changed it";
                return Err(Failure::new(Cause::Failed, why));
            }
            self.note_as_used(digest)?;
        }
        self.publish().await?;
        plan.warn_of_suspensions()?;
        // Nobody has confirmed this file, so it cannot take a vote back.
        for proposal in self.stray_votes(plan) {
            self.warn_of_vote(proposal)?;
        }
        say(AS_FILE_SAYS)?;
        Ok(plan.report(Outcome::Unchanged, None))
    }

    fn warn_of_vote(&self, Proposal { number, .. }: &Proposal) -> Result<(), Failure> {
        warn(format_args!("Your vote for proposal {number} could still make a client differ from the file."))?;
        next("To take it back, run:", format_args!("vote {number} --withdraw --dir {}", typed(&self.arguments.dir)))
    }

    /// Shows the plan, and returns the digest under which this operator has agreed to it.
    async fn agree(&self, plan: &mut Plan) -> Result<Digest, Failure> {
        let record = plan.record();
        let expected = self.arguments.expect;
        let begun = expected.filter(|digest| self.signed.record(digest).is_some_and(|whole| whole.covers(&record)));
        if let Some(digest) = begun {
            return plan.show(&digest).map(|()| digest);
        }
        let digest = if expected.is_some() { record.digest() } else { self.signed.digest_of_whole(&record) };
        plan.show(&digest)?;
        self.arguments.confirm(&digest)?;
        if expected.is_none() {
            // A person may have taken hours to answer.
            *plan = Plan::make(self.goal, &self.client).await?;
            if !record.covers(&plan.record()) {
                return Err(stale());
            }
        }
        self.signed.keep_record(&record)?;
        Ok(digest)
    }

    /// Gives newcomers and clients the newest descriptor, and also this operator's own folder.
    async fn publish(&self) -> Result<(), Failure> {
        let folder = connection::open(self.folder.path()).await?;
        update_operator(&self.arguments.dir, folder.chain())?;
        self.signed.publish(&self.descriptor_file()?.with_chain(folder.chain()))
    }

    fn descriptor_file(&self) -> Result<ClusterFile, Failure> {
        Ok(ClusterFile::read(&self.folder.path().join(DESCRIPTOR_FILE))?)
    }

    fn is_own(&self, proposal: &Proposal) -> bool {
        vote::own_position(&self.client).is_some_and(|own| proposal.has_ballot_of(own))
    }

    /// The proposals with this operator's vote that would give a client other rights than the plan.
    fn stray_votes<'p>(&self, plan: &'p Plan) -> Vec<&'p Proposal> {
        let planned: Vec<u64> = plan.waiting().into_iter().flatten().map(|proposal| proposal.number).collect();
        let sets_rights = |it: &Proposal| {
            matches!(
                it.action,
                Action::Register { .. } | Action::Grant { .. } | Action::Budget { .. } | Action::Revoke { .. }
            )
        };
        plan.present
            .proposals()
            .filter(|it| self.is_own(it) && sets_rights(it) && !planned.contains(&it.number))
            .collect()
    }

    /// Casts the votes that this operator has not cast yet.
    async fn vote(&self, plan: &Plan, digest: &Digest) -> Result<(), Failure> {
        let steps = plan.steps.iter().zip(plan.waiting());
        let open = steps.filter(|(_, proposal)| !proposal.is_some_and(|proposal| self.is_own(proposal)));
        let actions: Vec<&Action> = open.map(|(step, _)| &step.action).collect();
        let Apply { expect, again, valid_for, timeout, .. } = *self.arguments;
        if !actions.is_empty() && expect.is_some() && !again && self.note_of_use(digest).exists() {
            let why = "you have applied this plan before, and your votes have expired, or were withdrawn or used. Make \
                       sure that no later decision has taken the plan back, and add --again";
            return Err(Failure::new(Cause::Failed, why));
        }
        for proposal in self.stray_votes(plan) {
            // Such a vote may answer an emergency that the file does not know yet.
            if matches!(proposal.action, Action::Revoke { .. }) {
                self.warn_of_vote(proposal)?;
                continue;
            }
            vote::withdraw(&self.client, proposal).await?;
            warn(format_args!("Your vote for proposal {} is withdrawn, because the file differs.", proposal.number))?;
        }
        let has_cast_all = vote::cast_all(&self.client, &actions, valid_for, timeout).await?;
        if has_cast_all { self.note_as_used(digest) } else { Ok(()) }
    }

    /// Where the administrator's folder remembers that it has acted on a digest. The clients can come back to the state
    /// from which a plan has started, and a timer with the old digest would then vote for an old commit.
    fn note_of_use(&self, digest: &Digest) -> PathBuf {
        self.folder.path().join("applied").join(hex::encode(digest.0))
    }

    fn note_as_used(&self, digest: &Digest) -> Result<(), Failure> {
        let path = self.note_of_use(digest);
        if path.exists() {
            return Ok(());
        }
        let made = path.parent().map_or(Ok(()), fs::create_dir_all);
        match made.and_then(|()| synod_folders::durable::replace(&path, 0o600, &[][..])) {
            Ok(()) => Ok(()),
            Err(error) => warn(format_args!("{}: {error}. So do not run this digest again by a timer.", typed(&path))),
        }
    }

    /// Refuses to date a change anew for a digest that is older than a change may be. Otherwise a change that was given
    /// up would never expire for a timer.
    fn check_first_use(&self, digest: &Digest) -> Result<(), Failure> {
        let noted = fs::metadata(self.note_of_use(digest)).and_then(|note| note.modified());
        let is_old = noted.is_ok_and(|noted| noted.elapsed().is_ok_and(|age| age > change::USUAL_VALIDITY));
        if is_old && self.arguments.expect.is_some() && !self.arguments.again {
            let why = "you have applied this plan before, and its change has expired. Make sure that the others still \
                       want it, and add --again";
            return Err(Failure::new(Cause::Failed, why));
        }
        Ok(())
    }

    /// Finds the file of the change or writes it, and approves it if the operator's key is at hand.
    async fn approve(&self, change: &Proposed, digest: &Digest) -> Result<Found, Failure> {
        self.check_first_use(digest)?;
        let succession = change::succession(&self.folder, change::USUAL_VALIDITY).await?;
        let is_usable = |found: &Proposed| {
            found.cards == change.cards && found.has_usual_dates(now_ms()) && found.lasts_about_as_long_as(&succession)
        };
        let found = match self.signed.change(&change.content(), is_usable)? {
            Some(found) => found,
            None => {
                let proposed = change.dated(succession);
                let path = self.signed.change_path(&proposed);
                self.signed.write_descriptor(&path, &proposed.to_file(self.descriptor_file()?))?;
                Found::new(path, proposed)?
            }
        };
        if Role::Operator.find(&self.arguments.dir).is_some() {
            return offline::approve(found, self.signed, self.arguments);
        }
        let own = vote::own_position(&self.client)
            .map(|own| &change.chain.current().contents().operators[usize::from(own)].name);
        if let Some(name) = own.filter(|name| found.approvals.missing.contains(name)) {
            let name = listed(std::slice::from_ref(name));
            say(format_args!("To approve the change, run this command also with the operator's folder of {name}."))?;
        }
        Ok(found)
    }
}
