//! `synod change propose`: writes a successor of the cluster's current descriptor into a file.

use super::edits::Edits;
use super::plan::Plan;
use super::{Propose, Proposed, USUAL_VALIDITY, registry};
use crate::ceremony::card::{Card, Pair};
use crate::ceremony::connection::{self, ANSWER_MAX};
use crate::ceremony::members::{Member, Members};
use crate::ceremony::retention::Choice;
use crate::ceremony::sizing::Sizing;
use crate::ceremony::terms::Terms;
use crate::ceremony::text::{misuse, next, now_ms, say, shown, unusable};
use crate::failure::{Cause, Failure};
use crate::output::typed;
use serde_json::{Value, json};
use std::path::Path;
use std::time::Duration;
use synod_folders::ClientFolder;
use synod_folders::{ClusterFile, DESCRIPTOR_FILE};
use synod_handover::{Answer, Question};
use synod_kernel::Seq;
use synod_kernel::change::{Possession, Successor};
use synod_kernel::descriptor::{Cluster, Draft, Succession};
use tokio::task::JoinSet;

/// For how many batches a change stays valid. The date ends it much earlier, unless clocks lie.
pub(super) const VALID_BATCHES: u64 = 1_000_000_000;

pub(super) async fn run(options: &Propose) -> Result<Value, Failure> {
    let out = if options.dry_run { None } else { options.out.as_ref() };
    if let Some(out) = out.filter(|out| out.exists()) {
        return Err(unusable(out, "this file exists; remove it, or choose another --out"));
    }
    let folder = connection::open(&options.dir).await?;
    let chain = folder.chain().clone();
    let cluster = chain.current();
    let mut edits = Edits::read(options, cluster)?;
    let mut members = edits.members(cluster)?;
    if edits.needs_clocks(cluster)? {
        edits.possessions = complete_clients(&folder, &mut members).await?;
    }
    let succession = succession(&folder, options.valid_for).await?;
    let mut successor = edits.successor(cluster, members, succession)?;
    if !options.logins.is_empty() && successor.draft.descriptor.retention().is_none() {
        return Err(misuse("--logins needs a retention. Without it, every gateway may check logins"));
    }
    // `change apply` could not tell that right from one that a later vote has taken away.
    let has_retention = cluster.contents().retention().is_some();
    if !options.logins.is_empty() && has_retention && registry::takes_votes(cluster.contents()) {
        return Err(misuse(
            "--logins is for a change that begins a retention; use `synod client grant --add --logins`",
        ));
    }
    let choice = Choice { keep: &options.keep, remove: &options.remove_client };
    let mut served = Vec::new();
    if registry::is_needed(cluster.contents(), &successor.draft.descriptor, choice) || !options.logins.is_empty() {
        let why = "this change has to name the clients that stay, and only an administrator can list them";
        served = registry::served(&folder).await?.ok_or_else(|| unusable(&options.dir, why))?;
        registry::check_suspensions(&folder, &successor.draft.descriptor, &served, choice).await?;
        registry::choose(cluster.contents(), &mut successor.draft.descriptor, served.clone(), choice)?;
        registry::allow_logins(&mut successor.draft.descriptor, &options.logins)?;
    }
    let cards: Vec<Card> = edits.cards().cloned().collect();
    let plan = Plan::new(&chain, &successor, &cards).map_err(misuse)?;
    let sizing = size_load(options, &folder, &successor.draft).await?;
    if plan.is_empty() {
        // The present terms can be sized, too.
        let Some(sizing) = sizing else {
            return Err(misuse("these options change nothing; `synod change propose --help` lists what can change"));
        };
        if !options.dry_run {
            return Err(misuse("--rate changes no term; add --dry-run to see what that load needs"));
        }
        say(&sizing)?;
        return Ok(json!({ "outcome": "reviewed", "sizing": sizing }));
    }
    plan.show()?;
    if let Some(sizing) = &sizing {
        say(sizing)?;
    }
    if options.terms.safeguards.adopts_edition(Some(cluster.contents())) {
        say(plan.advice_on_edition())?;
    }
    registry::tell_of_losers([cluster.contents(), &successor.draft.descriptor], served)?;
    let Some(path) = out else {
        say("\nNothing was written. To propose this change, run the command without --dry-run.")?;
        // The real run dates the change anew, which gives it another digest.
        let mut report = plan.report("reviewed", Path::new(""));
        report["file"] = Value::Null;
        report["digest"] = Value::Null;
        report["sizing"] = json!(sizing);
        return Ok(report);
    };
    let file = ClusterFile::read(&folder.path().join(DESCRIPTOR_FILE))?;
    Proposed { chain: chain.clone(), successor: successor.clone(), cards: cards.clone() }.to_file(file).write(path)?;
    let out = typed(path);
    if !edits.add.is_empty() || !edits.replace.is_empty() {
        let sentence = format!("Send {out} to each newcomer, who runs this and then starts the replica:");
        let name = hex::encode(chain.clusters()[0].digest().0);
        next(sentence, format_args!("join {out} --dir FOLDER --name {name}"))?;
    }
    next(format_args!("Send {out} to the operators. Each runs:"), format_args!("change approve {out} --dir FOLDER"))?;
    let mut report = plan.report("done", path);
    report["sizing"] = json!(sizing);
    Ok(report)
}

/// What the load in the options needs of the successor, together with all other clients.
async fn size_load(options: &Propose, folder: &ClientFolder, successor: &Draft) -> Result<Option<Sizing>, Failure> {
    if !options.load.is_given() {
        return Ok(None);
    }
    let clients = match successor.descriptor.registry() {
        Some(registry) => registry.grants.iter().map(|grant| grant.rights.clone()).collect(),
        None => {
            let why = "the disk depends on all clients that write, and only an administrator can list them";
            let served = registry::served(folder).await?.ok_or_else(|| unusable(&options.dir, why))?;
            served.into_iter().map(|client| client.rights).collect()
        }
    };
    options.load.on(successor, clients)
}

/// The dates of a change that is proposed now.
pub(crate) async fn succession(folder: &ClientFolder, valid_for: Duration) -> Result<Succession, Failure> {
    Ok(succession_after(folder.cluster(), executed(folder).await?, valid_for))
}

fn succession_after(cluster: &Cluster, executed: Seq, valid_for: Duration) -> Succession {
    let proposed_ms = now_ms();
    let valid_ms = u64::try_from(valid_for.as_millis()).unwrap_or(u64::MAX);
    Succession {
        cluster: cluster.scope().domain.cluster,
        predecessor: cluster.digest(),
        proposed_ms,
        expires_ms: proposed_ms.saturating_add(valid_ms),
        last_seq: Seq::new(executed.get().saturating_add(VALID_BATCHES)),
    }
}

/// The successor with these members and terms, whose new keys are on these cards. It is not checked, and has to be
/// [dated](Proposed::dated) before anybody approves it.
pub(crate) fn successor_with(
    cluster: &Cluster,
    members: Members,
    terms: &Terms,
    cards: &[Card],
) -> Result<Successor, Failure> {
    let possessions = cards.iter().flat_map(Card::possessions).collect();
    let edits = Edits { terms: terms.clone(), possessions, ..Edits::default() };
    edits.successor(cluster, members, succession_after(cluster, cluster.start(), USUAL_VALIDITY))
}

/// A sequence number that f+1 replicas say they have reached, so that no liar can make a change valid for ever.
async fn executed(folder: &ClientFolder) -> Result<Seq, Failure> {
    let client = connection::connect(folder, 3 * ANSWER_MAX).await?;
    let membership = folder.cluster().scope().membership;
    let mut asked = JoinSet::new();
    for replica in membership.replicas() {
        let client = client.clone();
        asked.spawn(async move { tokio::time::timeout(ANSWER_MAX, client.status(replica)).await.ok()?.ok() });
    }
    let mut reached: Vec<Seq> = asked.join_all().await.iter().flatten().map(|it| it.protocol.executed).collect();
    reached.sort_unstable();
    match reached.iter().rev().nth(membership.tolerated().into()) {
        Some(seq) => Ok(folder.cluster().start().max(*seq)),
        None if client.is_shut_out() => Err(connection::shut_out()),
        None => {
            let answered = reached.len();
            let size = membership.size();
            let why = format!("{answered} of {size} replicas answer, and only a running cluster changes; start them");
            Err(Failure::new(Cause::Unreachable, why))
        }
    }
}

/// Asks the replicas that have no client of their own for its keys, and returns the proofs.
async fn complete_clients(folder: &ClientFolder, members: &mut Members) -> Result<Vec<Possession>, Failure> {
    let mut possessions = Vec::new();
    for Member { entry, client, .. } in members.replicas.iter_mut().filter(|member| member.client.is_none()) {
        // The change may move the replica, which has its old address until then.
        let mut current = folder.cluster().contents().replicas.iter();
        let address = &current.find(|other| other.voting_key == entry.voting_key).unwrap_or(entry).address;
        let mut replies = connection::ask_all(folder, [address.clone()], &Question::ClientKeys).await;
        let keys = match replies.remove(address).expect("each address has a reply") {
            Ok((by, Answer::ClientKeys { key, transport_key })) if by == entry.transport_key => {
                Ok(Pair { signing: key.into(), transport: transport_key.into() })
            }
            Ok(_) => Err("something else answers there".to_owned()),
            Err(why) => Err(why),
        };
        let keys = keys.map_err(|why| {
            let why = format!(
                "this change needs the keys of a client from the replica at {}: {why}; start that replica, or \
                 replace it by a change of its own first",
                shown(address)
            );
            Failure::new(Cause::Unreachable, why)
        })?;
        *client = Some(keys.entry(String::new()));
        possessions.extend(keys.possessions());
    }
    Ok(possessions)
}
