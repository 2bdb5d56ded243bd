//! `synod change apply`: announces an approved change, collects the replicas' consents, and orders the switch.
//!
//! The cluster holds all progress, so the command can be interrupted and run again.

use super::consents::Consents;
use super::plan::Plan;
use super::{Apply, Proposed, later_votes, registry};
use crate::ceremony::connection::{self, ANSWER_MAX, ask_all, order};
use crate::ceremony::folders::{self, Role};
use crate::ceremony::review::membership;
use crate::ceremony::signed;
use crate::ceremony::text::{next, now_ms, say, shown, unusable};
use crate::failure::{Cause, Failure};
use crate::output::typed;
use crate::reporting::warn;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;
use synod_client::Client;
use synod_client_logic::Outcome;
use synod_folders::ClientFolder;
use synod_folders::DESCRIPTOR_FILE;
use synod_governance::SystemOperation;
use synod_handover::{Answer, Objection, Question, Report};
use synod_kernel::change::{Chain, Endorsement, Successor};
use synod_kernel::descriptor::{Descriptor, Draft, ReplicaEntry};
use synod_kernel::{ClientId, Epoch};
use tokio::time::{Instant, sleep, timeout_at};

/// How long the cluster is driven towards its next checkpoint, at most.
const CHECKPOINT_MAX: Duration = Duration::from_secs(20);

/// How long to wait between two rounds of questions.
const PAUSE: Duration = Duration::from_millis(250);
/// How long to wait for the other replicas when enough have consented.
const GRACE: Duration = Duration::from_secs(3);
/// How long to wait, at least, before progress is shown again.
const PROGRESS: Duration = Duration::from_secs(2);
/// How long to wait for the answer to a request, and for the new epoch after the switch, if `--timeout` is shorter.
const ORDER_MIN: Duration = Duration::from_secs(15);

pub(super) async fn run(Apply { file, approvals, dir, timeout, .. }: &Apply) -> Result<Value, Failure> {
    Role::Client.folder(dir)?;
    switch_to(file, Proposed::read(file)?, approvals, dir, *timeout, |plan| plan.show()).await
}

/// Makes a change whose plan was shown already. `file` names it in an error.
pub(crate) async fn carry_out(
    file: &Path,
    proposed: Proposed,
    approvals: &[PathBuf],
    dir: &Path,
    timeout: Duration,
) -> Result<(), Failure> {
    switch_to(file, proposed, approvals, dir, timeout, |_| Ok(())).await.map(drop)
}

async fn switch_to(
    file: &Path,
    Proposed { chain: proposed_in, mut successor, cards }: Proposed,
    approvals: &[PathBuf],
    dir: &Path,
    timeout: Duration,
    show: fn(&Plan<'_>) -> Result<(), Failure>,
) -> Result<Value, Failure> {
    let until = Instant::now() + timeout;
    let dir = Role::Client.folder(dir)?;
    folders::store_chain(&dir, &folders::longer_chain(&dir, &proposed_in)?)?;
    let folder = connection::open(&dir).await?;
    let chain = folder.chain().clone();
    if is_applied(&chain, &successor.draft) {
        say(format_args!("The change was applied already. The cluster is in epoch {}.", chain.epoch().get()))?;
        return Ok(report("unchanged", &successor.draft));
    }
    let cluster = chain.current();
    let digest = successor.draft.digest();
    let plan = Plan::new(&chain, &successor, &cards).map_err(|why| unusable(file, why))?;
    show(&plan)?;
    plan.check_time(now_ms()).map_err(|why| unusable(file, why))?;
    successor.approvals = signed::read(approvals, &cluster.contents().operators, &digest)?;
    successor.verify(cluster).map_err(|why| unusable(file, why))?;
    let patience = ORDER_MIN.max(timeout);
    if let Err(failure) = switch(&folder, &successor, until, patience).await {
        // Somebody else may have applied it meanwhile, or the answer to the switch was lost.
        let newest = caught_up(&dir).await?;
        if !is_applied(&newest, &successor.draft) {
            return Err(if newest.epoch() > chain.epoch() { overtaken() } else { failure });
        }
    }
    let before = cluster.contents();
    let after = &successor.draft.descriptor;
    let has_client = |descriptor: &Descriptor| descriptor.keys().contains_key(folder.id().as_bytes());
    let is_removed = has_client(before) && !has_client(after);
    if is_removed {
        // The old replicas still give it the proof of the switch, which a second run of this command needs.
        caught_up(&dir).await?;
        warn("The replicas have ordered the switch, which has removed this client. Use another one from now on.")?;
    } else {
        await_epoch(&folder, &successor.draft, Instant::now() + patience).await?;
        say(format_args!("The cluster is in epoch {}.", after.epoch))?;
    }
    conclude(&successor.draft, before, (!is_removed).then_some(&dir))?;
    Ok(report("done", &successor.draft))
}

/// The report about an applied change, with the epoch that the change has begun.
fn report(outcome: &str, change: &Draft) -> Value {
    json!({ "outcome": outcome, "digest": hex::encode(change.digest().0), "epoch": change.descriptor.epoch })
}

fn is_applied(chain: &Chain, draft: &Draft) -> bool {
    let digest = draft.digest();
    chain.clusters().iter().any(|cluster| cluster.digest() == digest)
}

fn overtaken() -> Failure {
    Failure::new(Cause::Failed, "another change has begun a new epoch meanwhile; propose this one again")
}

async fn caught_up(dir: &Path) -> Result<Chain, Failure> {
    Ok(connection::open(dir).await?.chain().clone())
}

/// The report of each replica of a descriptor, or why there is none.
async fn survey(folder: &ClientFolder, descriptor: &Descriptor) -> Vec<Result<Box<Report>, String>> {
    let question = Question::Survey { epoch: Epoch::new(descriptor.epoch), wants_states: false };
    let replies = ask_all(folder, descriptor.replicas.iter().map(|entry| entry.address.clone()), &question).await;
    let reports = descriptor.replicas.iter().map(|entry| match replies[&entry.address].clone()? {
        (by, Answer::Report(report)) if by == entry.transport_key => Ok(report),
        _ => Err("a replica with other keys, perhaps its replacement, has its address".to_owned()),
    });
    reports.collect()
}

/// Waits until enough replicas answer to order a change.
async fn await_replicas(folder: &ClientFolder, until: Instant) -> Result<(), Failure> {
    let descriptor = folder.cluster().contents();
    let mut told = BTreeMap::new();
    let mut is_waiting = false;
    loop {
        let reports = survey(folder, descriptor).await;
        for (position, why) in reports.iter().enumerate().filter_map(|(at, it)| Some((at, it.as_ref().err()?))) {
            if told.insert(position, why.clone()).as_ref() != Some(why) {
                say(format_args!("Replica {position} does not take part: {why}."))?;
            }
        }
        let answered = reports.iter().flatten().count();
        let needed = reports.len() - usize::from(descriptor.faults);
        if answered >= needed {
            return Ok(());
        }
        if Instant::now() >= until {
            let why =
                format!("a change needs {needed} of the replicas, and has {answered}; start or upgrade the others");
            return Err(Failure::new(Cause::Unreachable, why));
        }
        if !is_waiting {
            is_waiting = true;
            say(format_args!("Waiting for an answer from {needed} of the replicas."))?;
        }
        // Replicas that have started meanwhile may be in a later epoch, with keys that this folder does not know yet.
        if caught_up(folder.path()).await?.epoch() > folder.chain().epoch() {
            return Err(overtaken());
        }
        sleep(PAUSE).await;
    }
}

/// Refuses a new edition while a replica runs a program that cannot read it. That replica would deny the announcement
/// which the others accept, and so have another state. It answers a survey, but no question that has the successor.
async fn check_programs(folder: &ClientFolder, successor: &Successor) -> Result<(), Failure> {
    let descriptor = folder.cluster().contents();
    if descriptor.edition() == successor.draft.descriptor.edition() {
        return Ok(());
    }
    let addresses = descriptor.replicas.iter().map(|entry| entry.address.clone());
    let replies = ask_all(folder, addresses, &Question::Consent(Box::new(successor.clone()))).await;
    let reports = survey(folder, descriptor).await;
    let is_old =
        |position: &usize| reports[*position].is_ok() && replies[&descriptor.replicas[*position].address].is_err();
    let old: Vec<_> = (0..reports.len()).filter(is_old).map(|position| position.to_string()).collect();
    if old.is_empty() {
        return Ok(());
    }
    let why = format_args!(
        "these replicas run a program that does not know the new edition: {}. Nothing was changed; upgrade them, and \
         run this command again",
        old.join(", ")
    );
    Err(Failure::new(Cause::Failed, why))
}

/// Has requests ordered that change nothing, until the replicas take a checkpoint. Clients wait at the switch while all
/// that was written since the last one is saved and fetched, and in a quiet cluster that one may be very old.
async fn reach_checkpoint(client: &Client, until: Instant) {
    let cluster = client.cluster();
    let until = until.min(Instant::now() + CHECKPOINT_MAX);
    let nothing = SystemOperation::Clients { after: Some(ClientId::new([u8::MAX; 32])) }.encoded();
    let mut first = None;
    while let Ok(Ok(Outcome::Committed { seq, .. })) = timeout_at(until, client.call(vec![nothing.clone()])).await {
        let checkpoints = seq.minus(cluster.start().get()).get() / cluster.contents().parameters.checkpoint_interval;
        if *first.get_or_insert(checkpoints) != checkpoints || Instant::now() >= until {
            return;
        }
    }
}

async fn switch(folder: &ClientFolder, successor: &Successor, until: Instant, wait: Duration) -> Result<(), Failure> {
    await_replicas(folder, until).await?;
    check_programs(folder, successor).await?;
    let client = connection::connect(folder, wait).await?;
    let descriptors = [folder.cluster().contents(), &successor.draft.descriptor];
    let fixes_clients = successor.draft.descriptor.registry().is_some();
    let guards_votes = fixes_clients && registry::takes_votes(folder.cluster().contents());
    if fixes_clients {
        let served = if guards_votes {
            registry::listed_to(&client).await?
        } else {
            // The list only informs, so whatever stands in its way is left for the announcement to report.
            registry::served(folder).await.ok().flatten()
        };
        later_votes::check(descriptors, served.as_deref())?;
        registry::tell_of_losers(descriptors, served.unwrap_or_default())?;
        registry::warn_of_ended_suspensions(&client, &successor.draft.descriptor).await?;
    }
    order(&client, &SystemOperation::Announce(Box::new(successor.clone()))).await?;
    say("\nThe change is announced. Waiting for the consent of the replicas.")?;
    // Half of the time is left for the consents.
    reach_checkpoint(&client, until - until.saturating_duration_since(Instant::now()) / 2).await;
    let consents = collect(folder, successor, until).await?;
    say(format_args!("{} of {} replicas consent.", consents.len(), successor.draft.descriptor.replicas.len()))?;
    // Newcomers may have fetched the state for hours, while the operators have gone on voting.
    if guards_votes && let Some(served) = registry::listed_to(&client).await? {
        let superseding = "it is announced, so any client can order its switch until a later change is applied";
        later_votes::check(descriptors, Some(&served)).map_err(|why| why.and(superseding))?;
    }
    let step = SystemOperation::Switch { successor: successor.draft.digest(), consents };
    match order(&client, &step).await {
        Err(failure) if failure.cause() == Cause::Unreachable => {
            let so_far = "the change is announced, and its switch may or may not take effect; run the command again";
            Err(connection::interrupted(failure, so_far))
        }
        ordered => ordered.map(drop),
    }
}

async fn collect(folder: &ClientFolder, successor: &Successor, until: Instant) -> Result<Vec<Endorsement>, Failure> {
    let mut consents = Consents::new(folder.cluster().contents(), &successor.draft);
    let question = Question::Consent(Box::new(successor.clone()));
    let mut enough_since = None;
    let mut told = BTreeMap::new();
    let mut tell_at = Instant::now() + PROGRESS;
    loop {
        let replies = ask_all(folder, consents.addresses(), &question).await;
        let is_out_of_step =
            replies.values().any(|it| matches!(it, Ok((_, Answer::Objection(Objection::NoSuccessor)))));
        if is_out_of_step && caught_up(folder.path()).await?.epoch() > folder.chain().epoch() {
            return Err(overtaken());
        }
        for (address, reply) in replies {
            consents.on_reply(address, reply);
        }
        let now = Instant::now();
        let missing = consents.missing();
        enough_since = consents.are_enough().then(|| enough_since.unwrap_or(now));
        let is_over = missing.is_empty() || now >= until || enough_since.is_some_and(|since| now >= since + GRACE);
        if is_over || now >= tell_at {
            for (position, why) in missing.iter().filter(|(position, why)| told.get(*position) != Some(*why)) {
                let address = shown(&successor.draft.descriptor.replicas[usize::from(*position)].address);
                say(format_args!("  replica {position} at {address}: {why}"))?;
            }
            told = missing;
            tell_at = now + PROGRESS;
        }
        match (is_over, enough_since) {
            (false, _) => sleep(PAUSE).await,
            (true, Some(_)) => return Ok(consents.endorsements()),
            (true, None) => {
                let why = format!(
                    "the switch needs the consent of {} of the replicas, and of all with new keys; the cluster goes \
                     on as before, so see to the replicas above and run this command again",
                    membership(&successor.draft.descriptor).strong()
                );
                return Err(Failure::new(Cause::Unreachable, why));
            }
        }
    }
}

/// Waits until the folder has the proof of the switch, and a strong quorum says that it is in the new epoch.
async fn await_epoch(folder: &ClientFolder, draft: &Draft, until: Instant) -> Result<(), Failure> {
    let descriptor = &draft.descriptor;
    loop {
        let reports = survey(folder, descriptor).await;
        let arrived = reports.iter().flatten().filter(|report| report.epoch.get() >= descriptor.epoch).count();
        if arrived >= membership(descriptor).strong() && is_applied(&caught_up(folder.path()).await?, draft) {
            return Ok(());
        }
        if Instant::now() + ANSWER_MAX > until {
            let why = format!(
                "the switch was ordered, but the new epoch has begun at only {arrived} of the replicas; keep the old \
                 and the new replicas running, and look at `synod status`"
            );
            return Err(Failure::new(Cause::Unreachable, why));
        }
        sleep(PAUSE).await;
    }
}

/// Says what is left to do. `dir` is the folder of the client, if that still works.
fn conclude(Draft { descriptor: after, .. }: &Draft, before: &Descriptor, dir: Option<&Path>) -> Result<(), Failure> {
    let is_rotated = |name: &str, key| before.operators.iter().any(|old| old.name == name && old.key != key);
    if after.operators.iter().any(|new| is_rotated(&new.name, new.key)) {
        let descriptor = typed(dir.unwrap_or(Path::new("CLIENT")).join(DESCRIPTOR_FILE));
        next("An operator with a new key deletes the old one with:", format_args!("join {descriptor} --dir FOLDER"))?;
    }
    say("\nSave a new backup. A restore from an earlier one knows of this change only from the new descriptor.toml.")?;
    let has_left = |old: &ReplicaEntry| {
        !after.replicas.iter().any(|new| new.voting_key == old.voting_key || new.address == old.address)
    };
    let sentence = if before.replicas.iter().any(has_left) {
        "Keep the replicas that have left running until this shows all members at work:"
    } else {
        "Check the cluster:"
    };
    next(sentence, format_args!("status --dir {}", typed(dir.unwrap_or(Path::new("CLIENT")))))
}
