//! `synod undo` and `synod erase`: the operators take changes back, or erase a value that has leaked.

pub(crate) mod erasure;
mod preview;
mod stolen;
mod waiting;
mod words;

pub use erasure::{Erase, erase};
pub(crate) use preview::Preview;
pub(crate) use stolen::{Stolen, await_end};
pub(crate) use words::{phrase, progress_json, progress_text};

use crate::audit::auditor::Auditor;
use crate::ceremony::connection::{interrupted, unexpected_answer};
use crate::ceremony::text::{misuse, next, say};
use crate::failure::{Cause, Failure};
use crate::output;
use crate::progress::ProgressLines;
use crate::reporting::warn;
use crate::session::block_on;
use crate::store::level;
use crate::vote::{self, Decision, Outcome, Voter};
use bytes::Bytes;
use clap::Args;
use serde_json::Value;
use std::ffi::OsString;
use std::time::Duration;
use synod_client::Client;
use synod_etcd::history::{self, HistoryAnswer, HistoryRequest, Progress, Reach};
use synod_etcd::{Level, Revision};
use synod_governance::audit::OPERATORS;
use synod_governance::{Action, MAX_PREFIX_BYTES};
use synod_kernel::Encode;

/// How long to wait between two looks at an undo that is running.
const PAUSE: Duration = Duration::from_millis(250);

/// Propose to take back the changes after a revision
///
/// The cluster needs a retention.
///
/// The command first shows what would change. The undo writes new revisions, so running watches see it. A key that
/// somebody else has written after a change that is undone is listed as a conflict.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  synod undo --to 4100 --client gateway --dry-run --dir alice
  synod undo --to 4100 --client gateway --dir alice
  synod undo --to 4100 --prefix /shop/ --dir alice")]
pub struct Undo {
    /// The last revision that was good; `synod audit log` shows the revisions
    #[arg(long, value_name = "REVISION", value_parser = clap::value_parser!(i64).range(1..))]
    to: i64,
    /// The last revision to take back [default: the newest; with --client, the newest when the undo begins]
    #[arg(long, value_name = "REVISION", value_parser = clap::value_parser!(i64).range(1..))]
    until: Option<i64>,
    /// Only the changes of the keys that begin with this
    #[arg(long, allow_hyphen_values = true)]
    prefix: Option<OsString>,
    /// Only the changes of this client, by its name, its fingerprint or its key. Without --prefix, also its leases,
    /// users and roles. The name `(operators)` takes back an earlier undo
    #[arg(long, value_name = "NAME")]
    client: Option<String>,
    /// Also reset the conflicts, to what they had before the first change that is undone
    #[arg(long)]
    overwrite: bool,
    /// Bring a key back without a lease if its lease has ended; otherwise it stays away
    #[arg(long)]
    without_leases: bool,
    #[command(flatten)]
    by: Voter,
}

/// An undo, and how far it looks back in the changes of each key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Task {
    pub(crate) undo: history::Undo,
    reach: Reach,
}

impl Task {
    fn request(&self) -> HistoryRequest {
        HistoryRequest::to_begin(self.undo.clone(), self.reach)
    }

    fn action(&self) -> Action {
        action_of(&self.request())
    }
}

/// Shows what an undo would do, and proposes it.
pub fn run(arguments: &Undo) -> Result<(), Failure> {
    let by = &arguments.by;
    if by.dry_run {
        let preview = || block_on(prepare(arguments)).map(|(_, preview)| preview);
        if by.wants_json() {
            // A warning must not get in front of the JSON.
            return output::print_json(&output::on_standard_error(preview)?);
        }
        return preview()?.print();
    }
    by.run(async {
        let (voter, preview) = prepare(arguments).await?;
        preview.print()?;
        let decision = if preview.is_needless() {
            Decision::new(Outcome::Unchanged)
        } else {
            say("")?;
            propose(&voter, by, &preview.task.request()).await?
        };
        Ok(Decision { preview: Some(preview), ..decision })
    })
}

/// Checks the options, connects the voter, and asks what the undo would change.
async fn prepare(arguments: &Undo) -> Result<(Client, Preview), Failure> {
    let Undo { to, until, prefix, client, overwrite, without_leases, by } = arguments;
    let prefix = Bytes::copy_from_slice(prefix.as_deref().unwrap_or_default().as_encoded_bytes());
    if prefix.len() > MAX_PREFIX_BYTES {
        return Err(misuse(format_args!("a prefix has at most {MAX_PREFIX_BYTES} bytes")));
    }
    if until.is_some_and(|until| until < *to) {
        return Err(misuse("--until must not be earlier than --to"));
    }
    let voter = by.administrator.connect().await?;
    let auditor = auditor_of(&voter)?;
    let names = auditor.names().await?;
    let client = client.as_deref().map(|name| names.find(name)).transpose()?;
    let to = Revision::new(*to);
    let until = until.map(Revision::new);
    let undo = history::Undo { to, until, prefix, client, overwrites: *overwrite, drops_leases: *without_leases };
    let task = Task { reach: reach_for(&voter, &undo).await?, undo };
    let mut preview = Preview::read(&auditor, task, by.wants_json()).await?;
    let has_open_end = until.is_none() && !preview.is_needless();
    // Such an undo ends at the revision that this command has seen. Without a look at the waiting proposals, each
    // operator would open another one, and none would get its votes.
    if has_open_end && client.is_none() && vote::is_voter(&voter, voter.cluster().contents()) {
        preview.task = waiting::choose(&voter, &auditor, by, &preview).await?;
    }
    Ok((voter, preview))
}

/// A full undo, if the cluster knows that and it makes a difference. The changes of all clients between two revisions
/// are consecutive anyway.
async fn reach_for(voter: &Client, undo: &history::Undo) -> Result<Reach, Failure> {
    if undo.client.is_none_or(|client| client == OPERATORS) {
        return Ok(Reach::Newest);
    }
    let has_edition = voter.cluster().contents().edition().is_some();
    if has_edition && level::ask_in_any_case(voter).await? >= Level::LONG_HISTORIES {
        return Ok(Reach::Full);
    }
    warn(
        "This cluster lacks the edition or level 3, so the undo takes back only the client's newest consecutive \
         changes of each key. It does not list a key in which another client has kept what this client wrote \
         earlier.\n",
    )?;
    Ok(Reach::Newest)
}

fn action_of(request: &HistoryRequest) -> Action {
    Action::Execute { operations: vec![request.to_bytes().into()] }
}

fn auditor_of(client: &Client) -> Result<Auditor, Failure> {
    let auditor = Auditor::of(client.clone())?;
    auditor.check_store().map(|()| auditor)
}

async fn propose(client: &Client, by: &Voter, request: &HistoryRequest) -> Result<Decision, Failure> {
    let decision = vote::decide(client, by, action_of(request)).await?;
    if decision.outcome != Outcome::Done {
        return Ok(decision);
    }
    let answer = decision.answers.first().and_then(HistoryAnswer::parse).ok_or_else(unexpected_answer)?;
    Ok(Decision { result: report(client, answer).await?, ..decision })
}

/// The undo that an action begins with, if it does.
pub(crate) fn task_in(action: &Action) -> Option<Task> {
    let Action::Execute { operations } = action else { return None };
    let request = HistoryRequest::parse(operations.first()?)?;
    let (undo, reach) = request.begins()?;
    Some(Task { undo: undo.clone(), reach })
}

/// Shows an operator that is about to vote what the proposal would change now, if it is an undo, or what it would
/// leave, if it is an erasure.
pub(crate) async fn show_preview(client: &Client, by: &Voter, action: &Action) -> Result<Option<Preview>, Failure> {
    if let Some(erasure) = erasure::Erasure::in_action(action) {
        erasure.review(client).await?;
    }
    let Some(task) = task_in(action) else { return Ok(None) };
    let auditor = Auditor::of(client.clone())?;
    let preview = Preview::read(&auditor, task, by.wants_json()).await?;
    preview.print()?;
    waiting::show_rest(&auditor, by, &preview.task).await?;
    say("").map(|()| Some(preview))
}

/// Says what has come of an undo that has got its last vote, and waits until it has ended. Returns the result for
/// JSON, unless a later undo has replaced that result.
pub(crate) async fn report(client: &Client, answer: HistoryAnswer) -> Result<Option<Value>, Failure> {
    let auditor = Auditor::of(client.clone())?;
    let mut progress: Progress = match answer {
        HistoryAnswer::Progress(Some(progress)) => progress,
        HistoryAnswer::Refused(why) => {
            return Err(Failure::new(Cause::Failed, format_args!("nothing was done: {why}")));
        }
        _ => return Err(unexpected_answer()),
    };
    if !progress.is_finished {
        say("The undo has begun. The replicas finish it even if this command ends; `synod audit status` shows it.")?;
    }
    follow(&auditor, &mut progress).await.map_err(|failure| interrupted(failure, words::unobserved(&progress)))
}

/// Waits for the end of an undo, and reports it. `progress` is kept at what the replicas have said last.
async fn follow(auditor: &Auditor, progress: &mut Progress) -> Result<Option<Value>, Failure> {
    let mut lines = ProgressLines::new();
    while !progress.is_finished {
        lines.tell(format_args!("the undo has dealt with {} keys so far", progress.counts.iter().sum::<u64>()));
        tokio::time::sleep(PAUSE).await;
        match auditor.last_undo().await? {
            // The store keeps only the last undo, so the answer may be about a later one.
            Some(last) if (&last.undo, last.begun) == (&progress.undo, progress.begun) => *progress = last,
            Some(_) | None => return say("The undo has ended, and another one has begun since.").map(|()| None),
        }
    }
    let names = auditor.names().await?;
    say(progress_text(progress, &names))?;
    let begun = progress.begun;
    let ended = auditor.revision().await?;
    if progress.counts.iter().any(|count| *count > 0) {
        next(
            "To take this undo back, run:",
            format_args!("undo --to {begun} --until {ended} --client '(operators)' --dir FOLDER"),
        )?;
    }
    Ok(Some(progress_json(progress, &names)))
}
