//! `synod vote`, and how every command has an action decided: at once, or by a proposal under joint governance.

mod decision;
mod effect;
mod review;
mod rivals;
mod several;
mod start;
pub(crate) mod words;

pub(crate) use decision::{Decision, Outcome, describe};
pub(crate) use effect::Effect;
pub(crate) use rivals::is_about_alarms;
pub(crate) use several::cast_all;
pub(crate) use start::alarms;

use crate::arguments::{parse_duration, parse_validity};
use crate::audit::auditor::read_accounts;
use crate::ceremony::connection::{self, order, query, unexpected_answer};
use crate::ceremony::consent::{self, Consent};
use crate::ceremony::names::Names;
use crate::ceremony::text::{label, misuse, next, now_ms, say};
use crate::clocks::Clocks;
use crate::failure::{Cause, Failure};
use crate::genesis::is_etcd;
use crate::output;
use crate::reporting::{Reporting, note_warning, warn};
use crate::session::block_on;
use crate::stderr::tell;
use crate::undo::{self, erasure::Erasure};
use bytes::Bytes;
use clap::Args;
use review::Review;
use std::path::PathBuf;
use std::time::Duration;
use synod_client::Client;
use synod_etcd::Operation;
use synod_etcd::history::HistoryAnswer;
use synod_governance::{Action, Denial, Item, Proposal, SystemAnswer, SystemOperation, voted_bytes_max};
use synod_kernel::descriptor::Descriptor;
use synod_kernel::{Encode, Rulebook};
use words::Agenda;

/// List the proposals that wait, or vote for a proposal
///
/// The cluster needs joint governance.
///
/// The commands `client`, `auth`, `alarm`, `undo`, `erase` and `keyring remove` make proposals. A proposal is carried
/// out as soon as more operators have voted for it than may be faulty. A number always stands for the same proposal. To
/// oppose a proposal, do not vote.
///
/// The command first shows the proposal. It votes only if you confirm that at a terminal, or with --digest. The digest
/// stands for the proposal and for the state from which it starts, and the proposer's command prints it, too.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  synod vote --dir bob
  synod vote 7 --dir bob
  synod vote 7 --dry-run --dir bob
  synod vote 7 --digest DIGEST --dir bob
  synod vote 7 --withdraw --dir bob")]
#[command(mut_arg("dry_run", |dry_run| {
    dry_run.requires("number").conflicts_with("withdraw").help("Only show the proposal, and what it would change")
}))]
#[command(mut_arg("digest", |digest| digest.requires("number").conflicts_with("withdraw")))]
pub struct Vote {
    /// The number of the proposal [default: list all proposals, and vote for none]
    number: Option<u64>,
    #[command(flatten)]
    consent: Consent,
    /// Take your vote back
    #[arg(long, requires = "number")]
    withdraw: bool,
    #[command(flatten)]
    by: Voter,
}

/// The client that sends a request about the cluster.
#[derive(Args, Debug)]
pub struct Administrator {
    /// The folder of an administrator
    #[arg(long)]
    pub(crate) dir: PathBuf,
    /// How long to wait for the result, e.g. 500ms or 30s
    #[arg(long, value_name = "TIME", default_value = "15s", value_parser = parse_duration)]
    pub(crate) timeout: Duration,
    #[command(flatten)]
    pub(crate) reporting: Reporting,
}

/// The client that sends a request which is a vote under joint governance.
#[derive(Args, Debug)]
pub struct Voter {
    #[command(flatten)]
    pub(crate) administrator: Administrator,
    /// Under joint governance, how long your vote waits for the others, e.g. 10min or 3days
    #[arg(long, value_name = "TIME", default_value = "1day", value_parser = parse_validity)]
    valid_for: Duration,
    /// Only show what would change, and propose nothing
    #[arg(long)]
    pub(crate) dry_run: bool,
}

impl Administrator {
    pub(crate) async fn connect(&self) -> Result<Client, Failure> {
        connection::connect(&connection::open(&self.dir).await?, self.timeout).await
    }
}

impl Voter {
    /// Runs a command of this voter, and reports its decision.
    pub(crate) fn run(&self, command: impl Future<Output = Result<Decision, Failure>>) -> Result<(), Failure> {
        self.administrator.reporting.run(|| block_on(command))
    }

    pub(crate) fn wants_json(&self) -> bool {
        self.administrator.reporting.json
    }
}

/// When a vote expires that is cast now.
fn expires_ms(valid_for: Duration) -> u64 {
    now_ms().saturating_add(u64::try_from(valid_for.as_millis()).unwrap_or(u64::MAX))
}

/// Fails if the replicas let a vote of this machine expire at once, and warns of any clock that is far off.
async fn check_clocks(client: &Client, valid_for: Duration, timeout: Duration) -> Result<(), Failure> {
    let clocks = Clocks::ask(client, timeout).await;
    for warning in clocks.warnings() {
        tell!("{warning}");
        note_warning(warning);
    }
    let Some(ahead) = clocks.overtaking(valid_for) else { return Ok(()) };
    let why = format_args!(
        "your vote DOES NOT COUNT. It has expired at once, because the clocks of replicas are {ahead} ahead of this \
         machine's clock. Have the wrong clocks set, or give a longer --valid-for, and vote again"
    );
    Err(Failure::new(Cause::Failed, why))
}

/// Lists the agenda, or casts or withdraws a vote.
pub fn run(arguments: &Vote) -> Result<(), Failure> {
    match arguments.number {
        Some(number) => arguments.by.run(act_on(number, arguments)),
        None => block_on(list(&arguments.by)),
    }
}

async fn list(by: &Voter) -> Result<(), Failure> {
    let client = joint(by.administrator.connect().await?)?;
    let items = agenda(&client).await?;
    let agenda = Agenda::new(client.cluster().contents(), &items, &names_in(&client, &items).await);
    if by.wants_json() { output::print_json(&agenda) } else { say(agenda.to_text()) }
}

/// Shows the proposal with this number, votes for it, or withdraws the vote.
async fn act_on(number: u64, Vote { consent, withdraw, by, .. }: &Vote) -> Result<Decision, Failure> {
    let client = joint(by.administrator.connect().await?)?;
    let items = agenda(&client).await?;
    let names = names_in(&client, &items).await;
    let found = items.into_iter().find_map(|item| match item {
        Item::Proposal { proposal, .. } if proposal.number == number => Some(proposal),
        Item::Proposal { .. } | Item::Suspended { .. } | Item::Spent(_) => None,
    });
    let proposal = found.ok_or_else(|| Failure::new(Cause::Failed, Denial::NoSuchProposal))?;
    if *withdraw {
        if !own_position(&client).is_some_and(|own| proposal.has_ballot_of(own)) {
            say(format_args!("You have not voted for proposal {number}, so nothing has changed."))?;
            return Ok(Decision::new(Outcome::Unchanged).about(&proposal.action));
        }
        self::withdraw(&client, &proposal).await?;
        say(format_args!("Proposal {number} does not have your vote any more."))?;
        return Ok(Decision::new(Outcome::Withdrawn).about(&proposal.action));
    }
    let review = Review::read(&client, &proposal.action).await?;
    let what = format!("proposal {number}");
    consent.check(&review.digest(), &what)?;
    let open = words::Open::new(client.cluster().contents(), &proposal, &names);
    say(open.to_text())?;
    if review.is_needless() {
        return review.leave_unchanged(by).await;
    }
    if !by.dry_run {
        check_understood(&client, &proposal, &open)?;
    }
    review.show_effect()?;
    let preview = undo::show_preview(&client, by, &proposal.action).await?;
    if by.dry_run {
        review.name_own_rivals()?;
        let dir = output::typed(&by.administrator.dir);
        next("You have not voted. To vote for what you have seen, run:", vote_for(&proposal, &review, &dir))?;
        return Ok(review.report(Decision { proposal: Some(open), preview, ..Decision::new(Outcome::Reviewed) }));
    }
    if !consent.is_given() {
        review.name_own_rivals()?;
        consent.require(&review.digest(), &what, &by.administrator.reporting, "Do you vote for this proposal?")?;
        review.check_unchanged().await?;
    }
    Ok(review.report(Decision { preview, ..cast(&client, by, &proposal, &review).await? }))
}

/// The arguments of the command that votes for a proposal as it was reviewed.
fn vote_for(proposal: &Proposal, review: &Review<'_>, dir: &str) -> String {
    format!("vote {} --dir {dir} --digest {}", proposal.number, hex::encode(review.digest().0))
}

/// Refuses a vote for a proposal that cannot be shown in full.
fn check_understood(client: &Client, proposal: &Proposal, open: &words::Open) -> Result<(), Failure> {
    // Another service could read the bytes of etcd's operations in another way.
    let is_foreign =
        matches!(proposal.action, Action::Execute { .. }) && !client.cluster().service().is_some_and(is_etcd);
    if is_foreign || !open.is_understood() {
        let why = "this program cannot show what the proposal would do, so it does not vote for it";
        return Err(Failure::new(Cause::Failed, why));
    }
    Ok(())
}

async fn cast(client: &Client, by: &Voter, proposal: &Proposal, review: &Review<'_>) -> Result<Decision, Failure> {
    let digest = proposal.digest(&client.cluster());
    let vote = SystemOperation::Vote { proposal: digest, expires_ms: expires_ms(by.valid_for) };
    let decision = submit(client, by, review, &vote).await?;
    if decision.outcome == Outcome::Pending {
        return Ok(decision);
    }
    if let Some(erasure) = Erasure::in_action(&proposal.action) {
        return Ok(Decision { result: Some(erasure.report(client, &decision.answers).await?), ..decision });
    }
    if let Some(answer) = decision.answers.first().and_then(HistoryAnswer::parse) {
        return Ok(Decision { result: undo::report(client, answer).await?, ..decision });
    }
    words::check_results(&decision.answers)?;
    decision.say_if_done("Yours was the last vote that it needed, so it was carried out.")
}

/// The part of an action that the arguments of its command do not spell out, and that has to be confirmed.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Unnamed<'a> {
    Nothing,
    /// What a client loses, if anything.
    Losses,
    /// The keys on the card of a new client.
    Keys {
        name: &'a str,
        fingerprint: &'a str,
    },
}

/// Shows an action, and has it carried out, or under joint governance proposes it. Does neither under `--dry-run`, or
/// if the action would change nothing.
pub(crate) async fn decide(client: &Client, by: &Voter, action: Action) -> Result<Decision, Failure> {
    decide_with(client, by, action, Unnamed::Nothing).await
}

/// The same as [`decide`], for a command whose arguments may not spell out the whole action.
pub(crate) async fn decide_with(
    client: &Client,
    by: &Voter,
    action: Action,
    unnamed: Unnamed<'_>,
) -> Result<Decision, Failure> {
    let review = Review::read(client, &action).await?;
    if review.is_needless() {
        return review.leave_unchanged(by).await;
    }
    review.show_effect()?;
    let cluster = client.cluster();
    if cluster.contents().is_joint() {
        check_size(&action, Rulebook::of(cluster.contents()))?;
    }
    if by.dry_run {
        return review.show_plan().await;
    }
    match unnamed {
        Unnamed::Nothing => {}
        Unnamed::Losses => review.confirm_losses(by)?,
        Unnamed::Keys { name, fingerprint } => {
            say(format_args!("The card has this fingerprint:\n  {fingerprint}"))?;
            let question = format!("Has the owner of {} told you the same one?", label(name));
            let remedy = "add --fingerprint with the fingerprint that the card's owner has told you";
            consent::confirm(&question, &by.administrator.reporting, remedy)?;
        }
    }
    let operation = match action.clone() {
        action if cluster.contents().is_joint() => {
            SystemOperation::Propose { epoch: cluster.epoch(), action, expires_ms: expires_ms(by.valid_for) }
        }
        Action::Register { name, keys, rights } => SystemOperation::Register { name, keys, rights },
        Action::Grant { client, rights } => SystemOperation::Grant { client, rights },
        Action::Revoke { client } => SystemOperation::Revoke { client },
        Action::Execute { operations } => {
            let answers = connection::call(client, operations).await?;
            return Ok(review.report(Decision { answers, ..Decision::new(Outcome::Done) }));
        }
        Action::Resume { .. } | Action::Renew { .. } | Action::Budget { .. } => return Err(not_joint()),
    };
    Ok(review.report(submit(client, by, &review, &operation).await?))
}

/// The replicas would only say that they do not understand a longer operation.
fn check_size(action: &Action, rules: Rulebook) -> Result<(), Failure> {
    let Action::Execute { operations } = action else { return Ok(()) };
    let most = voted_bytes_max(rules);
    match operations.iter().map(Bytes::len).max() {
        Some(bytes) if bytes > most => {
            Err(misuse(format_args!("an operation in a proposal has at most {most} bytes, and this one has {bytes}")))
        }
        Some(_) | None => Ok(()),
    }
}

/// Sends an action or a vote, and reads the answer. Says how many votes are missing if the proposal still waits.
async fn submit(
    client: &Client,
    by: &Voter,
    review: &Review<'_>,
    operation: &SystemOperation,
) -> Result<Decision, Failure> {
    review.withdraw_own_rivals().await?;
    let answers = match order(client, operation).await? {
        SystemAnswer::Done => Vec::new(),
        SystemAnswer::Executed { results } => results,
        SystemAnswer::Pending(proposal) => {
            check_clocks(client, by.valid_for, by.administrator.timeout).await?;
            let names = names_in(client, &agenda(client).await.unwrap_or_default()).await;
            let open = words::Open::new(client.cluster().contents(), &proposal, &names);
            say(open.to_text())?;
            let who = match client.cluster().contents().votes_needed().saturating_sub(proposal.ballots.len()) {
                ..=1 => "Another operator who agrees runs".to_owned(),
                missing => format!("{missing} more operators have to agree, and each runs"),
            };
            next(format_args!("Nothing has changed yet. {who}:"), vote_for(&proposal, review, "FOLDER"))?;
            return Ok(Decision { proposal: Some(open), ..Decision::new(Outcome::Pending) });
        }
        SystemAnswer::Denied(_)
        | SystemAnswer::Clients { .. }
        | SystemAnswer::Agenda { .. }
        | SystemAnswer::Names(_)
        | SystemAnswer::Audit(_) => return Err(unexpected_answer()),
    };
    review.tell_of_overtaken()?;
    Ok(Decision { answers, ..Decision::new(Outcome::Done) })
}

/// Takes back this operator's vote for a proposal.
pub(crate) async fn withdraw(client: &Client, proposal: &Proposal) -> Result<(), Failure> {
    order(client, &SystemOperation::Withdraw { proposal: proposal.digest(&client.cluster()) }).await.map(drop)
}

/// Takes back this operator's votes for the actions that contradict what it does now without a vote.
pub(crate) async fn withdraw_from(client: &Client, is_opposed: impl Fn(&Action) -> bool) -> Result<(), Failure> {
    let cluster = client.cluster();
    if !cluster.contents().is_joint() {
        return Ok(());
    }
    let Some(own) = own_position(client) else { return Ok(()) };
    for item in agenda(client).await? {
        if let Item::Proposal { proposal, .. } = item
            && proposal.has_ballot_of(own)
            && is_opposed(&proposal.action)
        {
            withdraw(client, &proposal).await?;
            warn(format_args!("Your vote for proposal {} is withdrawn, because it would undo this.", proposal.number))?;
        }
    }
    Ok(())
}

/// The position of the operator that votes with this client.
pub(crate) fn own_position(client: &Client) -> Option<u16> {
    let position = client.cluster().contents().administrators().iter().position(|it| *it == client.identity())?;
    u16::try_from(position).ok()
}

/// Connects to a store for etcd's clients.
pub(crate) async fn connect_to_etcd(by: &Voter) -> Result<Client, Failure> {
    let client = by.administrator.connect().await?;
    if client.cluster().service().is_some_and(is_etcd) {
        return Ok(client);
    }
    Err(Failure::new(Cause::Configuration, "only a cluster that runs the service etcd has users and alarms"))
}

/// Has operations of etcd's data model carried out or proposed, and says `done` if they were carried out.
pub(crate) async fn execute(
    client: &Client,
    by: &Voter,
    operations: &[Operation],
    done: &str,
) -> Result<Decision, Failure> {
    let operations = operations.iter().map(|operation| operation.to_bytes().into()).collect();
    let decision = decide(client, by, Action::Execute { operations }).await?;
    words::check_results(&decision.answers)?;
    decision.say_if_done(done)
}

/// The whole agenda, from ordered requests. Only an operator gets it.
pub(crate) async fn agenda(client: &Client) -> Result<Vec<Item>, Failure> {
    if !is_voter(client, client.cluster().contents()) {
        return Err(Failure::new(Cause::Failed, Denial::NotAllowed));
    }
    read_agenda(async |question| order(client, &question).await).await
}

/// The whole agenda, from whatever answers the question for a page.
pub(crate) async fn read_agenda(
    ask: impl AsyncFn(SystemOperation) -> Result<SystemAnswer, Failure>,
) -> Result<Vec<Item>, Failure> {
    let mut all = Vec::new();
    let mut after = Some(Bytes::new());
    while let Some(place) = after {
        let SystemAnswer::Agenda { items, next } = ask(SystemOperation::Agenda { after: place }).await? else {
            return Err(unexpected_answer());
        };
        all.extend(items);
        after = next;
    }
    Ok(all)
}

/// The names of the clients that these proposals concern, as far as the replicas tell them without ordering anything.
pub(crate) async fn names_in(client: &Client, items: &[Item]) -> Names {
    let is_nameless = |item: &Item| match item {
        Item::Proposal { proposal: Proposal { action, .. }, client } => {
            client.is_none()
                && (action.client().is_some() || undo::task_in(action).is_some_and(|task| task.undo.client.is_some()))
        }
        Item::Suspended { .. } | Item::Spent(_) => false,
    };
    let mut names = Names::default();
    if items.iter().any(is_nameless) {
        names = Names::recall(&client.chain(), async |question| query(client, &question).await).await;
        let accounts = read_accounts(async |question| match query(client, &SystemOperation::Audit(question)).await {
            Some(SystemAnswer::Audit(answer)) => Ok(answer),
            Some(_) | None => Err(unexpected_answer()),
        });
        names.add(accounts.await.into_iter().flatten().filter(|it| !it.is_shared()).map(|it| it.client));
    }
    names.add(items.iter().filter_map(|item| match item {
        Item::Proposal { client, .. } => client.clone(),
        Item::Suspended { client, .. } => Some(client.clone()),
        Item::Spent(_) => None,
    }));
    names
}

/// Whether an operator votes with this client.
pub(crate) fn is_voter(client: &Client, descriptor: &Descriptor) -> bool {
    descriptor.is_joint() && descriptor.administrators().contains(&client.identity())
}

/// Refuses a cluster without joint governance.
pub(crate) fn joint(client: Client) -> Result<Client, Failure> {
    if client.cluster().contents().is_joint() { Ok(client) } else { Err(not_joint()) }
}

fn not_joint() -> Failure {
    let why = "this needs joint governance; adopt it with `synod change propose --governance joint`";
    Failure::new(Cause::Configuration, why)
}

#[cfg(test)]
mod tests;
