//! `synod keyring check` and `rewrite`, which go through all current values below the prefixes of a keyring.
//!
//! They read page by page, each at the newest revision. So no compaction can stop them, and they see every key that
//! exists for as long as they run.

use super::arguments::{Check, Rewrite};
use super::replicas::{Replicas, range_below, refusal};
use super::{HOW_TO_ADOPT, listed, recover, shares};
use crate::ceremony::connection;
use crate::ceremony::text::{now_ms, quoted, say, unusable};
use crate::failure::{Cause, Failure};
use crate::files::metrics::{self, Gauge};
use crate::output::{self, Text};
use crate::progress::ProgressLines;
use crate::session::untold;
use crate::snapshot::summary::counted;
use bytes::Bytes;
use serde_json::{Value, json};
use std::path::PathBuf;
use std::sync::Arc;
use synod_etcd::{
    Answer, Compare, CompareResult, CompareTarget, Error, KeyRange, KeyValue, Operation, PutRequest, RequestOp,
    TxnRequest,
};
use synod_keyring::{Follower, Keyring, Knowledge, Stored, Unreadable, is_encrypted};
use tokio::task::JoinSet;

/// Keys that a report names, at most. It counts all of them.
const NAMED_MAX: usize = 100;
/// Values that are being written again at a time, at most.
const WRITES_MAX: usize = 16;

/// Whose secrets decrypt the values.
enum Secrets {
    /// Those of the folder, which an owner may rotate meanwhile.
    Folder(Box<Follower>),
    /// Those that shares open.
    Shares(Arc<Knowledge>),
}

/// What the values were when they were read.
#[derive(Default)]
struct Findings {
    /// The prefixes whose secrets are here.
    prefixes: Vec<Bytes>,
    /// The prefixes whose keys are read.
    searched: Vec<Bytes>,
    /// The prefixes that have a revoked reader or take no values of this client, each with the cause.
    due: Vec<(Bytes, String)>,
    /// The prefixes of release 1.1.0 below which new values are written in the clear.
    inactive: Vec<Bytes>,
    current: u64,
    /// Encrypted with another generation than the one that encrypts now.
    earlier: u64,
    plain: u64,
    unreadable: u64,
    /// Whether an unreadable value names a secret that the keyring lacks.
    lacks_secret: bool,
    /// The values that claim to be encrypted, and lie below no prefix of the keyring.
    outside: u64,
    /// All keys that were read, also those whose values are empty or need no encryption.
    keys: u64,
    /// The first keys that need attention, each with the reason.
    named: Vec<(Bytes, String)>,
    rewritten: u64,
    /// The values that the store has refused to take again.
    refused: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose {
    Check,
    CheckAllKeys,
    Rewrite,
}

pub(super) async fn check(Check { reading, shares, metrics_file, all_keys }: &Check) -> Result<(), Failure> {
    if let Some(path) = metrics_file {
        // A check that has never come to its end has to raise the alert, too.
        metrics::initialize(path, &gauges(0, 0))?;
    }
    let purpose = if *all_keys { Purpose::CheckAllKeys } else { Purpose::Check };
    let replicas = Replicas::connect(&reading.asker).await?;
    let secrets = Secrets::of(&replicas, shares).await?;
    let mut findings = survey(&replicas, &secrets, None, purpose).await?;
    let known = secrets.recent(&replicas).await?;
    if let Secrets::Folder(_) = secrets {
        findings.review(&replicas, &known).await?;
    }
    let prefixes = findings.due.len() + findings.inactive.len();
    let problems = findings.plain + findings.unreadable + findings.outside + prefixes as u64;
    if let Some(path) = metrics_file {
        metrics::write(path, &gauges(now_ms() / 1000, problems))?;
    }
    findings.report(reading.json, purpose)?;
    let inherited = listed(known.memory.not_adopted());
    if !inherited.is_empty() && !reading.json {
        say(format_args!("The keyring for {inherited} is of release 1.1.0. {HOW_TO_ADOPT}"))?;
    }
    if !shares.is_empty() && findings.lacks_secret {
        let why = "these shares cannot decrypt all values, so they may be outdated; try the newest shares, and run the \
                   check without --shares to learn whether the values are sound";
        return Err(Failure::new(Cause::Failed, why));
    }
    if problems == 0 { Ok(()) } else { Err(findings.failure(!inherited.is_empty())) }
}

/// Decrypts every value below the prefixes of these shares, and returns the prefixes. Plain values fail no drill,
/// because a restore loses nothing of them.
pub(super) async fn try_shares(replicas: &Replicas, shares: &[PathBuf]) -> Result<Vec<Bytes>, Failure> {
    let findings = survey(replicas, &Secrets::of(replicas, shares).await?, None, Purpose::Check).await?;
    findings.print(Purpose::Check)?;
    if findings.unreadable > 0 {
        let values = counted(findings.unreadable, "value", "values");
        return Err(Failure::new(Cause::Failed, format_args!("the shares cannot decrypt {values} of the backup")));
    }
    Ok(findings.prefixes)
}

pub(super) async fn rewrite(Rewrite { reading }: &Rewrite) -> Result<(), Failure> {
    rewrite_below(&Replicas::connect(&reading.asker).await?, None, reading.json).await
}

/// Rewrites the values below these prefixes, or else below all whose secrets the client has.
pub(super) async fn rewrite_below(replicas: &Replicas, only: Option<Vec<Bytes>>, json: bool) -> Result<(), Failure> {
    let secrets = Secrets::of(replicas, &[]).await?;
    let findings = survey(replicas, &secrets, only, Purpose::Rewrite).await?;
    findings.report(json, Purpose::Rewrite)?;
    let left = findings.unreadable + findings.refused;
    if left > 0 {
        let left = counted(left, "value was", "values were");
        let why = format_args!("{left} not rewritten; `synod keyring check` says what to do");
        return Err(Failure::new(Cause::Failed, why));
    }
    Ok(())
}

fn gauges(seconds: u64, problems: u64) -> [Gauge; 2] {
    let help = "Values that the last check found plain or unreadable, and prefixes that need their owner";
    [
        Gauge { name: "synod_keyring_check_timestamp_seconds", help: "When the last check ended", value: seconds },
        Gauge { name: "synod_keyring_check_problems", help, value: problems },
    ]
}

impl Secrets {
    /// The secrets that these shares open, or else those of the folder.
    async fn of(replicas: &Replicas, shares: &[PathBuf]) -> Result<Self, Failure> {
        if shares.is_empty() {
            return Ok(Self::Folder(Box::new(Follower::open(&replicas.folder)?)));
        }
        let mut brought = shares::read(shares)?;
        let keyring = if let Some(key) = &brought.key {
            let rules = synod_keyring::rules(replicas).await.map_err(untold)?;
            Keyring::of_recovery(&recover::declarations_of(replicas, &rules, key, &[]).await?, key)
        } else {
            brought.copied.merge(&brought.recovered).map_err(|why| Failure::new(Cause::Configuration, why))?;
            Keyring::of_inherited(&brought.copied)
        };
        Ok(Self::Shares(Arc::new(Knowledge { keyring, ..Knowledge::default() })))
    }

    async fn recent(&self, replicas: &Replicas) -> Result<Arc<Knowledge>, Failure> {
        match self {
            Self::Folder(follower) => follower.recent(replicas).await.map_err(untold),
            Self::Shares(known) => Ok(known.clone()),
        }
    }

    /// Secrets that decrypt a page which was read before, if any do.
    async fn for_page(&self, replicas: &Replicas, page: &[KeyValue]) -> Result<Arc<Knowledge>, Failure> {
        let known = self.recent(replicas).await?;
        match self {
            Self::Folder(follower) if page.iter().any(|kv| known.keyring.lacks_secret_of(&kv.key, &kv.value)) => {
                follower.newest(replicas).await.map_err(untold)
            }
            Self::Folder(_) | Self::Shares(_) => Ok(known),
        }
    }
}

/// Examines every current value below these prefixes, or else below all whose secrets are here.
async fn survey(
    replicas: &Replicas,
    secrets: &Secrets,
    only: Option<Vec<Bytes>>,
    purpose: Purpose,
) -> Result<Findings, Failure> {
    let known = secrets.recent(replicas).await?;
    let prefixes = only.unwrap_or_else(|| known.keyring.readable_prefixes().cloned().collect());
    if prefixes.is_empty() {
        let why = "this client has no secrets; have an owner admit it, and run `synod keyring trust`";
        return Err(unusable(replicas.folder.path(), why));
    }
    let mut searched = prefixes.clone();
    if purpose == Purpose::CheckAllKeys {
        searched.extend(replicas.rights().await.read);
    }
    let searched = outermost(searched);
    let mut findings = Findings { prefixes, searched: searched.clone(), ..Findings::default() };
    let mut lines = ProgressLines::new();
    for mut range in searched.iter().map(range_below) {
        loop {
            let page = replicas.page(&range).await.map_err(|why| findings.amend(why))?;
            let known = secrets.for_page(replicas, &page.kvs).await.map_err(|why| findings.amend(why))?;
            for group in findings.examine(&known.keyring, page.kvs, purpose).chunks(WRITES_MAX) {
                let written = write_anew(replicas, secrets, group, &mut findings).await;
                written.map_err(|why| findings.amend(why))?;
            }
            lines.tell(format_args!("{} values so far", findings.keys));
            let Some(next) = page.next else { break };
            range.key = next;
        }
    }
    Ok(findings)
}

/// Those prefixes that lie below no other one.
fn outermost(mut prefixes: Vec<Bytes>) -> Vec<Bytes> {
    prefixes.sort();
    prefixes.dedup_by(|inner, outer| inner.starts_with(outer));
    prefixes
}

/// Encrypts these decrypted values anew, and counts those that nobody has changed since they were read.
async fn write_anew(
    replicas: &Replicas,
    secrets: &Secrets,
    outdated: &[KeyValue],
    findings: &mut Findings,
) -> Result<(), Failure> {
    let known = secrets.recent(replicas).await?;
    let mut writes = JoinSet::new();
    for entry @ KeyValue { key, value, .. } in outdated {
        let refused = |why| Failure::new(Cause::Configuration, format_args!("key {}: {why}", quoted(key)));
        // A keyring of release 1.1.0 may have a prefix that was never activated.
        if known.keyring.writer_of(key).map_err(refused)?.is_none() {
            findings.refused += 1;
            findings.name(key, "its prefix is not active".to_owned());
            continue;
        }
        let value = known.keyring.encrypt(key, value.clone()).map_err(refused)?;
        let write = rewriting(entry, value);
        let replicas = replicas.clone();
        let key = key.clone();
        writes.spawn(async move { (key, replicas.call(write).await) });
    }
    for (key, answer) in writes.join_all().await {
        match answer? {
            Answer::Txn(response) => findings.rewritten += u64::from(response.succeeded),
            // One such key must not keep all later ones from being encrypted.
            Answer::Refused(why @ (Error::RequestTooLarge | Error::PermissionDenied)) => {
                findings.refused += 1;
                findings.name(&key, format!("it cannot be written again: {why}"));
            }
            Answer::Refused(why) => return Err(refusal(why, &key)),
            _ => return Err(connection::unexpected_answer()),
        }
    }
    Ok(())
}

/// Gives a key this value and leaves it its lease, unless the key has changed since it was read.
fn rewriting(KeyValue { key, mod_revision, .. }: &KeyValue, value: Bytes) -> Operation {
    let put = PutRequest { key: key.clone(), value, ignore_lease: true, ..PutRequest::default() };
    let target = CompareTarget::Mod(*mod_revision);
    let unchanged = Compare { range: KeyRange::one(key.clone()), result: CompareResult::Equal, target };
    Operation::Txn(TxnRequest { compare: vec![unchanged], success: vec![RequestOp::Put(put)], failure: vec![] })
}

impl Findings {
    /// Notes the prefixes whose owners have to act.
    async fn review(
        &mut self,
        replicas: &Replicas,
        Knowledge { memory, keyring, .. }: &Knowledge,
    ) -> Result<(), Failure> {
        let declarations: Vec<_> = self.prefixes.iter().filter_map(|prefix| memory.declaration(prefix)).collect();
        let revoked = synod_keyring::revoked_among(replicas, &declarations).await.map_err(untold)?;
        for prefix in &self.prefixes {
            match keyring.writer_of(prefix) {
                Ok(None) => self.inactive.push(prefix.clone()),
                Ok(Some(_)) if !revoked.contains(prefix) => {}
                Ok(Some(_)) => {
                    let why = "a reader was revoked, so the owner has to run `synod keyring rotate`";
                    self.due.push((prefix.clone(), why.to_owned()));
                }
                Err(why) => self.due.push((prefix.clone(), why.to_string())),
            }
        }
        Ok(())
    }

    /// The failure of a check, with its remedies.
    fn failure(&self, has_inherited: bool) -> Failure {
        let mut remedies = Vec::new();
        if has_inherited && (self.lacks_secret || self.outside > 0) {
            remedies.push(
                "this keyring may be outdated, so FIRST give its newest shares or copy to `synod keyring recover`, and \
                 check again; the rest holds only if the keyring is the newest",
            );
        }
        if !self.due.is_empty() {
            remedies.push("the report says what each prefix needs");
        }
        if !self.inactive.is_empty() {
            remedies.push("`synod keyring add --adopt` turns encryption on");
        }
        if self.plain > 0 {
            remedies.push("`synod keyring rewrite` encrypts plain values, which the replicas have seen already");
        }
        if self.unreadable + self.outside > 0 {
            remedies.push(
                "`synod audit log` shows who has written the unreadable values, and `synod undo` takes them back",
            );
        }
        Failure::new(Cause::Failed, format_args!("the check has failed; {}", remedies.join("; ")))
    }

    /// Counts the values of a page. Returns those that have to be written again, decrypted.
    fn examine(&mut self, keyring: &Keyring, page: Vec<KeyValue>, purpose: Purpose) -> Vec<KeyValue> {
        let mut outdated = Vec::new();
        for kv in page {
            self.keys += 1;
            match keyring.examine(&kv.key, &kv.value) {
                Ok(Stored::Exempt) if is_encrypted(&kv.value) => {
                    self.outside += 1;
                    self.name(&kv.key, "it looks encrypted, but this keyring has no prefix for it".to_owned());
                }
                Ok(Stored::Exempt) => {}
                // Each tenant checks its own prefixes.
                Ok(Stored::Plain) | Err(Unreadable::Withheld(_)) if !self.is_own(keyring, &kv.key) => {}
                Ok(Stored::Decrypted { is_current: true, .. }) => self.current += 1,
                Ok(Stored::Decrypted { is_current: false, value }) => {
                    self.earlier += 1;
                    outdated.push(KeyValue { value, ..kv });
                }
                Ok(Stored::Plain) => {
                    self.plain += 1;
                    if purpose != Purpose::Rewrite {
                        self.name(&kv.key, "it is not encrypted".to_owned());
                    }
                    outdated.push(kv);
                }
                Err(why) => {
                    self.unreadable += 1;
                    self.lacks_secret |= why == Unreadable::UnknownSecret;
                    self.name(&kv.key, why.to_string());
                }
            }
        }
        if purpose == Purpose::Rewrite { outdated } else { Vec::new() }
    }

    /// Whether a key lies below a prefix that is checked, and below no longer one whose secrets are withheld.
    fn is_own(&self, keyring: &Keyring, key: &[u8]) -> bool {
        self.prefixes.iter().any(|prefix| key.starts_with(prefix)) && keyring.has_secrets_for(key)
    }

    fn name(&mut self, key: &[u8], why: String) {
        if self.named.len() < NAMED_MAX {
            self.named.push((Bytes::copy_from_slice(key), why));
        }
    }

    fn total(&self) -> u64 {
        self.current + self.earlier + self.plain + self.unreadable
    }

    /// Adds to a failure how far the command has come.
    fn amend(&self, why: Failure) -> Failure {
        let Self { rewritten, .. } = self;
        let advice = if why.cause() == Cause::Unreachable { "; run the command again" } else { "" };
        why.and(format_args!("{} values were read, and {rewritten} written{advice}", self.keys))
    }

    fn report(&self, is_json: bool, purpose: Purpose) -> Result<(), Failure> {
        let Self { current, earlier, plain, unreadable, outside, named, rewritten, refused, .. } = self;
        if is_json {
            let texts = |prefixes: &[Bytes]| json!(prefixes.iter().map(|prefix| Text(prefix)).collect::<Vec<_>>());
            let keys: Vec<Value> = named.iter().map(|(key, why)| json!({ "key": Text(key), "problem": why })).collect();
            return output::print_json(&json!({
                "prefixes": texts(&self.prefixes),
                "current": current,
                "earlier": earlier,
                "plain": plain,
                "unreadable": unreadable,
                "encrypted_outside": (purpose == Purpose::CheckAllKeys).then_some(outside),
                "rewritten": rewritten,
                "refused": refused,
                "inactive_prefixes": texts(&self.inactive),
                "rotations_due": self.due.iter().map(|(prefix, _)| Text(prefix)).collect::<Vec<_>>(),
                "keys": keys,
            }));
        }
        self.print(purpose)
    }

    fn print(&self, purpose: Purpose) -> Result<(), Failure> {
        let Self { current, earlier, plain, unreadable, outside, named, rewritten, .. } = self;
        for (key, why) in named {
            say(format_args!("{}: {why}", quoted(key)))?;
        }
        for prefix in &self.inactive {
            say(format_args!("{}: this prefix is not active, so new values are plain", quoted(prefix)))?;
        }
        for (prefix, why) in &self.due {
            say(format_args!("{}: {why}", quoted(prefix)))?;
        }
        let read = format!("Read {} below {}", counted(self.total(), "value", "values"), listed(&self.prefixes));
        let kinds = format!(
            "{current} with the current secret, {earlier} with a retired one, {plain} plain, and \
             {unreadable} unreadable"
        );
        match purpose {
            Purpose::Rewrite => {
                say(format_args!("{read}, and encrypted {rewritten} anew. {current} had the current secret already."))
            }
            Purpose::Check => say(format_args!("{read}: {kinds}.")),
            Purpose::CheckAllKeys => {
                let outside = counted(*outside, "encrypted value", "encrypted values");
                say(format_args!("{read}: {kinds}. Found {outside} outside these prefixes."))?;
                if self.searched.contains(&Bytes::new()) {
                    return Ok(());
                }
                say(format_args!("This client may read only the keys below {}.", listed(&self.searched)))
            }
        }
    }
}

#[cfg(test)]
mod tests;
