//! `synod keyring check` and `rewrite`, which go through all current values below the prefixes of a keyring.
//!
//! They read page by page, each at the newest revision. So no compaction can stop them, and they see every key that
//! exists for as long as they run.

use super::arguments::{Check, Reading, Rewrite};
use super::expect_prefixes;
use crate::ceremony::connection;
use crate::ceremony::text::{now_ms, quoted, say, unusable};
use crate::failure::{Cause, Failure};
use crate::files::metrics::{self, Gauge};
use crate::output::{self, Text};
use crate::progress::ProgressLines;
use crate::session::block_on;
use crate::snapshot::summary::counted;
use bytes::Bytes;
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;
use synod_etcd::{
    Answer, Compare, CompareResult, CompareTarget, Error, KeyRange, KeyValue, Operation, PutRequest, RangeRequest,
    RangeResponse, RequestOp, TxnRequest,
};
use synod_gateway::{Backend, BackendError, Cluster};
use synod_keyring::{Keyring, ShareError, Stored};
use tokio::task::JoinSet;
use tokio::time::timeout;

/// Keys that a report names, at most. It counts all of them.
const NAMED_MAX: usize = 100;
/// Values that are being written again at a time, at most.
const WRITES_MAX: usize = 16;

/// The replicas, which are asked without any gateway.
#[derive(Clone)]
struct Store {
    cluster: Arc<Cluster>,
    patience: Duration,
}

/// What the values were when they were read.
#[derive(Default)]
struct Findings {
    current: u64,
    /// Encrypted with another generation than the one that encrypts now.
    earlier: u64,
    plain: u64,
    unreadable: u64,
    /// The first keys that need attention, each with the reason.
    named: Vec<(Bytes, String)>,
    rewritten: u64,
    /// The values that the store has refused to take again.
    refused: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose {
    Check,
    Rewrite,
}

pub(super) fn check(Check { reading, metrics_file }: &Check) -> Result<(), Failure> {
    if let Some(path) = metrics_file {
        // A check that has never come to its end has to raise the alert, too.
        metrics::initialize(path, &gauges(0, 0))?;
    }
    let (keyring, findings) = block_on(survey(reading, Purpose::Check))?;
    let inactive = inactive_prefixes(&keyring);
    let problems = findings.plain + findings.unreadable + inactive.len() as u64;
    if let Some(path) = metrics_file {
        metrics::write(path, &gauges(now_ms() / 1000, problems))?;
    }
    findings.report(reading.json, &inactive)?;
    if problems == 0 {
        return Ok(());
    }
    let mut remedies = Vec::new();
    if !inactive.is_empty() {
        remedies.push("`synod keyring activate` turns encryption on");
    }
    if findings.plain > 0 {
        remedies.push("`synod keyring rewrite` encrypts plain values, which the replicas have seen already");
    }
    if findings.unreadable > 0 {
        remedies
            .push("`synod audit log` shows who has written the unreadable values, and `synod undo` takes them back");
    }
    Err(Failure::new(Cause::Failed, remedies.join("; ")))
}

pub(super) fn rewrite(Rewrite { reading }: &Rewrite) -> Result<(), Failure> {
    let (keyring, findings) = block_on(survey(reading, Purpose::Rewrite))?;
    findings.report(reading.json, &inactive_prefixes(&keyring))?;
    if !reading.json {
        say(format_args!("Encrypted {} anew.", counted(findings.rewritten, "value", "values")))?;
    }
    let left = findings.unreadable + findings.refused;
    if left > 0 {
        return Err(Failure::new(
            Cause::Failed,
            format_args!("{} could not be written", counted(left, "value", "values")),
        ));
    }
    Ok(())
}

fn gauges(seconds: u64, problems: u64) -> [Gauge; 2] {
    let help = "Values that the last check found plain or unreadable, and prefixes that were not active";
    [
        Gauge { name: "synod_keyring_check_timestamp_seconds", help: "When the last check ended", value: seconds },
        Gauge { name: "synod_keyring_check_problems", help, value: problems },
    ]
}

/// The prefixes below which new values are written in the clear.
fn inactive_prefixes(keyring: &Keyring) -> Vec<&str> {
    keyring.prefixes().into_iter().filter(|prefix| keyring.writer_of(prefix.as_bytes()).is_none()).collect()
}

/// Examines every current value below the prefixes.
async fn survey(reading: &Reading, purpose: Purpose) -> Result<(Keyring, Findings), Failure> {
    let folder = connection::open(&reading.folder.path()?).await?;
    let keyring = expect_prefixes(Keyring::of(&folder)?, folder.path())?;
    if !keyring.is_whole() {
        return Err(unusable(folder.path(), ShareError::NotWhole));
    }
    if purpose == Purpose::Rewrite && !inactive_prefixes(&keyring).is_empty() {
        return Err(unusable(folder.path(), "a prefix is not active; run `synod keyring activate` first"));
    }
    let cluster = Cluster::connect(&folder).await.map_err(|behind| Failure::new(Cause::Unverified, behind))?;
    let store = Store { cluster: Arc::new(cluster), patience: reading.timeout };

    let mut findings = Findings::default();
    let mut lines = ProgressLines::new();
    for mut range in outermost_ranges(&keyring) {
        loop {
            let page = store.page(&range).await.map_err(|why| findings.amend(why))?;
            let outdated = findings.examine(&keyring, page.kvs, purpose);
            store.rewrite(&keyring, outdated, &mut findings).await.map_err(|why| findings.amend(why))?;
            lines.tell(format_args!("{} values so far", findings.total()));
            let Some(next) = page.next else { break };
            range.key = next;
        }
    }
    Ok((keyring, findings))
}

/// The keys below the prefixes, as ranges that do not overlap.
fn outermost_ranges(keyring: &Keyring) -> Vec<KeyRange> {
    let mut outermost: Vec<&str> = Vec::new();
    for prefix in keyring.prefixes() {
        if !outermost.last().is_some_and(|outer| prefix.starts_with(outer)) {
            outermost.push(prefix);
        }
    }
    let range = |prefix: &str| match prefix.as_bytes().split_last() {
        // No byte of UTF-8 is 255.
        Some((last, before)) => {
            KeyRange { key: prefix.as_bytes().to_vec().into(), range_end: [before, &[last + 1]].concat().into() }
        }
        None => KeyRange { key: Bytes::from_static(b"\0"), range_end: Bytes::from_static(b"\0") },
    };
    outermost.into_iter().map(range).collect()
}

impl Store {
    /// The answer of the store, which may be a refusal.
    async fn call(&self, operation: Operation) -> Result<Answer, Failure> {
        let answer = timeout(self.patience, self.cluster.call(operation.into())).await;
        match answer.unwrap_or(Err(BackendError::NoQuorum)) {
            Ok(answer) => Ok(answer),
            Err(BackendError::TooLarge) => Ok(Answer::Refused(Error::RequestTooLarge)),
            Err(BackendError::ShutOut) => Err(connection::shut_out()),
            Err(why @ (BackendError::NoQuorum | BackendError::Unknown)) => Err(Failure::new(Cause::Unreachable, why)),
            Err(why) => Err(Failure::new(Cause::Failed, why)),
        }
    }

    /// The first keys of a range.
    async fn page(&self, range: &KeyRange) -> Result<RangeResponse, Failure> {
        match self.call(Operation::Range(RangeRequest { range: range.clone(), ..RangeRequest::default() })).await? {
            Answer::Range(page) => Ok(page),
            Answer::Refused(why) => Err(refusal(why, &range.key)),
            _ => Err(connection::unexpected_answer()),
        }
    }

    /// Encrypts these decrypted values anew, and counts those that nobody has changed since they were read.
    async fn rewrite(
        &self,
        keyring: &Keyring,
        outdated: Vec<KeyValue>,
        findings: &mut Findings,
    ) -> Result<(), Failure> {
        for group in outdated.chunks(WRITES_MAX) {
            let mut writes = JoinSet::new();
            for KeyValue { key, value, mod_revision, .. } in group {
                let value = keyring.encrypt(key, value.clone()).map_err(|why| Failure::new(Cause::Internal, why))?;
                let put = PutRequest { key: key.clone(), value, ignore_lease: true, ..PutRequest::default() };
                let target = CompareTarget::Mod(*mod_revision);
                let unchanged = Compare { range: KeyRange::one(key.clone()), result: CompareResult::Equal, target };
                let txn = TxnRequest { compare: vec![unchanged], success: vec![RequestOp::Put(put)], failure: vec![] };
                let store = self.clone();
                let key = key.clone();
                writes.spawn(async move { (key, store.call(Operation::Txn(txn)).await) });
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
        }
        Ok(())
    }
}

fn refusal(why: Error, key: &[u8]) -> Failure {
    Failure::new(Cause::Failed, format_args!("the store has refused at the key {}: {why}", quoted(key)))
}

impl Findings {
    /// Counts the values of a page. Returns those that have to be written again, decrypted.
    fn examine(&mut self, keyring: &Keyring, page: Vec<KeyValue>, purpose: Purpose) -> Vec<KeyValue> {
        let mut outdated = Vec::new();
        for kv in page {
            match keyring.examine(&kv.key, &kv.value) {
                Ok(Stored::Exempt) => {}
                Ok(Stored::Decrypted { is_current: true, .. }) => self.current += 1,
                Ok(Stored::Decrypted { is_current: false, value }) => {
                    self.earlier += 1;
                    outdated.push(KeyValue { value, ..kv });
                }
                Ok(Stored::Plain) => {
                    self.plain += 1;
                    if purpose == Purpose::Check {
                        self.name(&kv.key, "it is not encrypted".to_owned());
                    }
                    outdated.push(kv);
                }
                Err(why) => {
                    self.unreadable += 1;
                    self.name(&kv.key, why.to_string());
                }
            }
        }
        if purpose == Purpose::Rewrite { outdated } else { Vec::new() }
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
        why.and(format_args!("{} values were read, and {rewritten} written; run the command again", self.total()))
    }

    fn report(&self, is_json: bool, inactive: &[&str]) -> Result<(), Failure> {
        let Self { current, earlier, plain, unreadable, named, rewritten, refused } = self;
        if is_json {
            let keys: Vec<Value> = named.iter().map(|(key, why)| json!({ "key": Text(key), "problem": why })).collect();
            return output::print_json(&json!({
                "current": current,
                "earlier": earlier,
                "plain": plain,
                "unreadable": unreadable,
                "rewritten": rewritten,
                "refused": refused,
                "inactive_prefixes": inactive,
                "keys": keys,
            }));
        }
        for (key, why) in named {
            say(format_args!("{}: {why}", quoted(key)))?;
        }
        for prefix in inactive {
            say(format_args!("{}: this prefix is not active, so new values are plain", quoted(prefix.as_bytes())))?;
        }
        say(format_args!(
            "Read {}: {current} with the current secret, {earlier} with another secret of the keyring, {plain} plain, \
             and {unreadable} unreadable.",
            counted(self.total(), "value", "values")
        ))
    }
}
