//! `synod audit witness` and `verify`: notices a rollback or a rewrite by all replicas together, and proves it.
//!
//! The file of a witness is the receipt of a question for the status of the log. The next question names the newest
//! seal in that file, and the digest of the file, which shows that its answer is the later one. If that answer has
//! another seal there, or fewer records, the two receipts contradict each other. Otherwise `chain` follows the
//! digests back from what the new receipt has.

use super::arguments::Witness;
use super::auditor::Auditor;
use super::chain;
use super::standing::{LastCheck, Standing};
use super::timetable::Timetable;
use crate::ceremony::connection::{self, unexpected_answer};
use crate::ceremony::text::{now_ms, refused, say};
use crate::failure::{Cause, Failure};
use crate::files::beside;
use crate::files::metrics::{self, Gauge};
use crate::output::typed;
use crate::progress::ProgressLines;
use crate::proof::allowed::{Allowed, allowing};
use crate::proof::file;
use crate::reporting::path_json;
use crate::session::block_on;
use crate::stderr::tell;
use crate::trust::{Trust, tell_if_development, unverified};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;
use synod_client::Client;
use synod_client_logic::Destination;
use synod_client_logic::receipt::{Proof, Proved, Weakness};
use synod_folders::durable;
use synod_governance::audit::{ASKED_SEAL_MS, AuditAnswer, AuditIntervals, AuditQuestion, Sighting};
use synod_governance::{SystemAnswer, SystemOperation};
use synod_kernel::change::Chain;
use synod_kernel::{Digest, Epoch, Seq};
use tokio::time::{Instant, sleep};

/// How long to wait between two looks at whether the newest records are sealed.
const PAUSE: Duration = Duration::from_millis(200);

/// What f+1 replicas have signed about their log.
pub(super) struct Signed {
    pub(super) standing: Standing,
    /// What the witness has noted by its own clock; none without an edition.
    pub(super) sighting: Option<Sighting>,
    pub(super) epoch: Epoch,
    /// The batch in which the question was answered.
    pub(super) seq: Seq,
    /// The earlier check that the question has named.
    question: LastCheck,
    /// The digest of the file.
    digest: Digest,
}

impl Signed {
    fn of(proved: &Proved) -> Option<Self> {
        let [execution] = proved.executions() else { return None };
        let [(operation, result)] = &execution.steps[..] else { return None };
        let (question, sighting) = match SystemOperation::parse(operation)? {
            SystemOperation::Audit(AuditQuestion::Status { seal, after }) => (LastCheck { seal, after }, None),
            SystemOperation::Audit(AuditQuestion::Timed { seal, after, sighting }) => {
                (LastCheck { seal, after }, Some(sighting))
            }
            _ => return None,
        };
        let has_retention = execution.cluster.contents().retention().is_some();
        // In an epoch without a retention, a service could have given these bytes.
        if !has_retention {
            return None;
        }
        let SystemAnswer::Audit(answer) = SystemAnswer::parse(result)? else { return None };
        Some(Self {
            standing: Standing::of(answer).filter(|it| it.timing.is_some() == sighting.is_some())?,
            sighting,
            epoch: execution.cluster.epoch(),
            seq: execution.seq,
            question,
            digest: Digest::of("synod witness v1", &proved.proof().to_file()),
        })
    }

    /// Reads the file that a witness has kept for itself. Nobody else has made it, so its weaknesses do not matter.
    pub(super) fn read(path: &Path, trusted: &Chain) -> Result<Self, Failure> {
        Ok(Self::read_with_proof(path, trusted)?.0)
    }

    /// The same with the proof, whose weaknesses the caller has to judge.
    fn read_with_proof(path: &Path, trusted: &Chain) -> Result<(Self, Proved), Failure> {
        let proved = Proof::from_file(&file::read(path)?).and_then(|proof| proof.verify(trusted, &Weakness::ALL));
        let proved = proved.map_err(|why| unverified(path, why))?;
        let signed = Self::of(&proved);
        let why = "this is a proof of something else, and no file of a witness";
        Ok((signed.ok_or_else(|| unverified(path, why))?, proved))
    }

    /// The question of the next check.
    fn next_question(&self) -> LastCheck {
        LastCheck { seal: self.standing.status.sealed(), after: self.digest }
    }

    /// How a later answer contradicts this one, if it does.
    fn contradiction(&self, later: &Self) -> Option<String> {
        let before = &self.standing.status;
        let after = &later.standing.status;
        let had = before.records;
        let has = after.records;
        match before.newest {
            _ if later.question != self.next_question() => None,
            _ if has < had => Some(format!("the history was ROLLED BACK: it had {had} records, and later {has}")),
            Some(seal) if after.named != Some(seal) => {
                let date = self.standing.sealed_date().map(|date| format!(" at {date}")).unwrap_or_default();
                Some(format!("the history was REWRITTEN: it differs from what was sealed{date}"))
            }
            _ if has == had && after.last != before.last => Some("the last record was REWRITTEN".to_owned()),
            _ => None,
        }
    }
}

/// Two files of a witness that contradict each other.
struct Refutation {
    contradiction: String,
    /// The ways in which somebody could have made up either file, and so have accused correct replicas.
    weaknesses: BTreeSet<Weakness>,
}

impl Refutation {
    fn read([earlier, later]: [&Path; 2], trusted: &Chain) -> Result<Self, Failure> {
        let (after, proved_after) = Signed::read_with_proof(later, trusted)?;
        // The later file itself can show that the epoch of the earlier one has ended.
        let known = if proved_after.chain().epoch() > trusted.epoch() { proved_after.chain() } else { trusted };
        let (before, proved_before) = Signed::read_with_proof(earlier, known)?;
        let why = "this is not the answer that a failed check with the first file has got";
        let contradiction = before.contradiction(&after).ok_or_else(|| unverified(later, why))?;
        Ok(Self { contradiction, weaknesses: proved_before.weaknesses() | proved_after.weaknesses() })
    }
}

pub(super) fn verify(files: [&Path; 2], trust: &Trust, allowed: &Allowed) -> Result<Value, Failure> {
    let trusted = trust.chain()?;
    let Refutation { contradiction: found, weaknesses } = Refutation::read(files, &trusted)?;
    allowed.check(files[0], &weaknesses)?;
    tell_if_development(&trusted);
    let cluster = trusted.current().scope().domain.cluster;
    say(format_args!("Replicas of cluster {cluster} have signed both files, which prove that {found}."))?;
    Ok(json!({ "outcome": "done", "cluster": hex::encode(cluster.0), "contradiction": found }))
}

pub(super) fn run(arguments: &Witness) -> Result<Value, Failure> {
    let Some(path) = &arguments.metrics_file else { return block_on(check(arguments)) };
    // A check that has never come to its end has to raise the alert, too.
    metrics::initialize(path, &gauges(0, None))?;
    let checked = block_on(check(arguments));
    let cause = checked.as_ref().err().map(Failure::cause);
    if !matches!(cause, None | Some(Cause::Unverified)) {
        return checked;
    }
    let written = metrics::write(path, &gauges(now_ms() / 1000, cause));
    // What the check has found matters more than a file that cannot be written.
    checked.and_then(|report| written.map(|()| report))
}

fn gauges(seconds: u64, failure: Option<Cause>) -> [Gauge; 2] {
    let help = "Whether the last check found that the history was rolled back or rewritten";
    [
        Gauge { name: "synod_witness_timestamp_seconds", help: "When the last check ended", value: seconds },
        Gauge { name: "synod_witness_refuted", help, value: u64::from(failure.is_some()) },
    ]
}

async fn check(Witness { file, seals_only, by, .. }: &Witness) -> Result<Value, Failure> {
    let refuted = beside(file, "refuted");
    let command = |trusted: Option<&Chain>| {
        // What a check has found matters more than an option that cannot be named.
        let refutation = trusted.and_then(|trusted| Refutation::read([file, &refuted], trusted).ok());
        let allow = refutation.map(|it| allowing(&it.weaknesses)).unwrap_or_default();
        format!("synod audit verify {} {} --descriptor descriptor.toml{allow}", typed(file), typed(&refuted))
    };
    // A further check would replace one of the two files, which prove something only together.
    if refuted.try_exists().map_err(|error| refused(&refuted, &error))? {
        let command = command(by.chain().ok().as_ref());
        let why = format!(
            "an earlier check has found that the replicas contradict themselves, which `{command}` shows. To begin \
             anew, move both files to a safe place"
        );
        return Err(Failure::new(Cause::Unverified, why));
    }
    let client = by.connect().await?;
    let auditor = Auditor::of(client.clone())?;
    let is_there = file.try_exists().map_err(|error| refused(file, &error))?;
    let earlier = is_there.then(|| Signed::read(file, &auditor.chain())).transpose().map_err(|failure| {
        let why = failure.message().unwrap_or_default();
        Failure::new(Cause::Configuration, format_args!("{why}. Nothing was checked; a first check needs a new file"))
    })?;
    let records = await_seal(&auditor, &client, by.timeout).await?;
    let named = earlier.as_ref().map_or(LastCheck::NONE, Signed::next_question);
    let question = Standing::question(&client.cluster(), named, Timetable::sighting(earlier.as_ref(), now_ms()));
    let question = SystemOperation::Audit(question).encoded();
    let asked = client.call_with_receipt(vec![question], Destination::Primary).await;
    let why = "too few replicas have answered, so nothing was checked; run the command again";
    let proved = asked.ok().and_then(|(_, proved)| proved.ok()).ok_or_else(|| Failure::new(Cause::Unreachable, why))?;
    let now = Signed::of(&proved).ok_or_else(unexpected_answer)?;
    let keep = |path: &Path| {
        durable::replace(path, 0o644, &proved.proof().to_file()[..]).map_err(|error| refused(path, &error))
    };
    if let Some(found) = earlier.as_ref().and_then(|earlier| earlier.contradiction(&now)) {
        keep(&refuted)?;
        let command = command(Some(&auditor.chain()));
        let why = format_args!("{found}. Anybody can verify that with `{command}`");
        return Err(Failure::new(Cause::Unverified, why));
    }
    if now.standing.status.sealed() < records.max(earlier.as_ref().map_or(0, |it| it.standing.status.records)) {
        let why = "the replicas do not seal their newest records, so nothing was checked; see `synod status`";
        return Err(Failure::new(Cause::Unreachable, why));
    }
    let depth = chain::check(&auditor, earlier.as_ref(), &now.standing, *seals_only).await?;
    keep(file)?;
    let until = now.standing.sealed_until();
    let verdict = match earlier {
        Some(_) => "The history extends what it was at the last check",
        None => "This is the first check, so there is nothing to compare the history with",
    };
    say(format_args!("{verdict}. It {until}. {depth} Keep {} for the next check.", typed(file)))?;
    let mut report = now.standing.report(earlier.as_ref().map(|earlier| &earlier.standing));
    report["file"] = json!(path_json(file));
    report["seals_only"] = json!(seals_only);
    Ok(report)
}

/// Waits for some time until the records that exist now are sealed, so that the check covers them. Returns
/// how many these are.
async fn await_seal(auditor: &Auditor, client: &Client, timeout: Duration) -> Result<u64, Failure> {
    let records = auditor.status(0).await?.records;
    let begun = Instant::now();
    let intervals = AuditIntervals::of(auditor.retention);
    let mut patience = timeout;
    let mut next_request = begun;
    let mut lines = ProgressLines::new();
    loop {
        let Standing { status, timing } = auditor.standing().await?;
        if status.sealed() >= records || begun.elapsed() >= patience {
            return Ok(records);
        }
        // Under an edition the replicas seal rarely, unless they are asked to.
        if timing.is_some_and(|timing| !timing.is_seal_wanted) && Instant::now() >= next_request {
            next_request = Instant::now() + intervals.pause;
            if !request_seal(client).await? && patience == timeout {
                tell!("Witnesses have asked for many seals, so the next seal can take five minutes.");
                patience = timeout.saturating_add(Duration::from_millis(ASKED_SEAL_MS) + intervals.idle_tick);
            }
        }
        lines.tell(format_args!("waiting for a seal: {} of {records} records are sealed", status.sealed()));
        sleep(PAUSE).await;
    }
}

/// Asks the replicas to seal their records, and returns whether they will or have done so.
async fn request_seal(client: &Client) -> Result<bool, Failure> {
    let result = connection::call(client, vec![SystemOperation::Seal.encoded()]).await?;
    let Some(SystemAnswer::Audit(AuditAnswer::Timed(status, timing))) = result.first().and_then(SystemAnswer::parse)
    else {
        return Err(unexpected_answer());
    };
    Ok(timing.is_seal_wanted || status.sealed() == status.records)
}

#[cfg(test)]
mod tests;
