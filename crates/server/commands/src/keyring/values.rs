//! `synod keyring check` and `rewrite`, which go through all current values below the prefixes of a keyring.
//!
//! They read page by page, each at the newest revision. So no compaction can stop them, and they see every key that
//! exists for as long as they run.

use super::arguments::{Check, Reading, Rewrite};
use super::{expect_prefixes, listed};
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
use synod_folders::ClientFolder;
use synod_gateway::{Backend, BackendError, Cluster};
use synod_keyring::{Keyring, ShareError, Stored, Unreadable, is_encrypted};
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
    /// The prefixes whose keys are read.
    searched: Vec<Bytes>,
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

pub(super) fn check(Check { reading, metrics_file, all_keys }: &Check) -> Result<(), Failure> {
    if let Some(path) = metrics_file {
        // A check that has never come to its end has to raise the alert, too.
        metrics::initialize(path, &gauges(0, 0))?;
    }
    let purpose = if *all_keys { Purpose::CheckAllKeys } else { Purpose::Check };
    let (keyring, findings) = block_on(survey(reading, purpose))?;
    let inactive = inactive_prefixes(&keyring);
    let problems = findings.plain + findings.unreadable + findings.outside + inactive.len() as u64;
    if let Some(path) = metrics_file {
        metrics::write(path, &gauges(now_ms() / 1000, problems))?;
    }
    findings.report(reading.json, &keyring, purpose)?;
    if problems == 0 {
        return Ok(());
    }
    let mut remedies = Vec::new();
    if findings.lacks_secret || findings.outside > 0 {
        remedies.push(
            "this keyring may be outdated, so FIRST get the newest copy with `synod keyring import` or the newest \
             shares with `synod keyring recover`, and check again; the rest holds only if the keyring is the newest",
        );
    }
    if !inactive.is_empty() {
        remedies.push("`synod keyring activate` turns encryption on");
    }
    if findings.plain > 0 {
        remedies.push("`synod keyring rewrite` encrypts plain values, which the replicas have seen already");
    }
    if findings.unreadable + findings.outside > 0 {
        remedies
            .push("`synod audit log` shows who has written the unreadable values, and `synod undo` takes them back");
    }
    Err(Failure::new(Cause::Failed, format_args!("the check has failed; {}", remedies.join("; "))))
}

pub(super) fn rewrite(Rewrite { reading }: &Rewrite) -> Result<(), Failure> {
    let (keyring, findings) = block_on(survey(reading, Purpose::Rewrite))?;
    findings.report(reading.json, &keyring, Purpose::Rewrite)?;
    let left = findings.unreadable + findings.refused;
    if left > 0 {
        return Err(Failure::new(
            Cause::Failed,
            format_args!(
                "{} not rewritten; `synod keyring check` says what to do",
                counted(left, "value was", "values were")
            ),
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
    // Other clients may have activated a waiting generation, whose values would go back to the secret before it.
    let is_all_active = keyring.generations().iter().all(|generation| generation.is_active);
    if purpose == Purpose::Rewrite && !is_all_active {
        let why = "a secret is not active yet; once every client has imported it, run `synod keyring activate` at \
                   each of them, and then this command";
        return Err(unusable(folder.path(), why));
    }
    let cluster = Cluster::connect(&folder).await.map_err(|behind| Failure::new(Cause::Unverified, behind))?;
    let store = Store { cluster: Arc::new(cluster), patience: reading.timeout };

    let mut prefixes: Vec<Bytes> = keyring.prefixes().iter().map(|it| Bytes::copy_from_slice(it.as_bytes())).collect();
    if purpose == Purpose::CheckAllKeys {
        prefixes.extend(readable_prefixes(&folder, reading.timeout).await?);
    }
    let searched = outermost(prefixes);
    let mut findings = Findings { searched: searched.clone(), ..Findings::default() };
    let mut lines = ProgressLines::new();
    for mut range in searched.iter().map(range_below) {
        loop {
            let page = store.page(&range).await.map_err(|why| findings.amend(why))?;
            let outdated = findings.examine(&keyring, page.kvs, purpose);
            store.rewrite(&keyring, outdated, &mut findings).await.map_err(|why| findings.amend(why))?;
            lines.tell(format_args!("{} values so far", findings.keys));
            let Some(next) = page.next else { break };
            range.key = next;
        }
    }
    Ok((keyring, findings))
}

/// The prefixes that a client may read.
async fn readable_prefixes(folder: &ClientFolder, patience: Duration) -> Result<Vec<Bytes>, Failure> {
    if folder.cluster().contents().governance.is_none() {
        return Ok(vec![Bytes::new()]);
    }
    let clients = connection::clients(&connection::connect(folder, patience).await?).await?;
    let own = clients.into_iter().find(|it| it.client == folder.id()).ok_or_else(connection::shut_out)?;
    Ok(own.rights.read)
}

/// Those prefixes that lie below no other one.
fn outermost(mut prefixes: Vec<Bytes>) -> Vec<Bytes> {
    prefixes.sort();
    prefixes.dedup_by(|inner, outer| inner.starts_with(outer));
    prefixes
}

/// The keys that begin with a prefix.
fn range_below(prefix: &Bytes) -> KeyRange {
    // This is the least key, and as the end of a range it means that there is no end.
    let zero = Bytes::from_static(b"\0");
    let range_end = match prefix.iter().rposition(|byte| *byte < u8::MAX) {
        Some(last) => [&prefix[..last], &[prefix[last] + 1]].concat().into(),
        None => zero.clone(),
    };
    KeyRange { key: if prefix.is_empty() { zero } else { prefix.clone() }, range_end }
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
            self.keys += 1;
            match keyring.examine(&kv.key, &kv.value) {
                Ok(Stored::Exempt) if is_encrypted(&kv.value) => {
                    self.outside += 1;
                    self.name(&kv.key, "it looks encrypted, but this keyring has no prefix for it".to_owned());
                }
                Ok(Stored::Exempt) => {}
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
        why.and(format_args!("{} values were read, and {rewritten} written; run the command again", self.keys))
    }

    fn report(&self, is_json: bool, keyring: &Keyring, purpose: Purpose) -> Result<(), Failure> {
        let Self { current, earlier, plain, unreadable, outside, named, rewritten, refused, .. } = self;
        let inactive = inactive_prefixes(keyring);
        if is_json {
            let keys: Vec<Value> = named.iter().map(|(key, why)| json!({ "key": Text(key), "problem": why })).collect();
            return output::print_json(&json!({
                "prefixes": keyring.prefixes(),
                "current": current,
                "earlier": earlier,
                "plain": plain,
                "unreadable": unreadable,
                "encrypted_outside": (purpose == Purpose::CheckAllKeys).then_some(outside),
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
        let read = format!("Read {} below {}", counted(self.total(), "value", "values"), listed(&keyring.prefixes()));
        let kinds = format!(
            "{current} with the current secret, {earlier} with another secret of the keyring, {plain} plain, and \
             {unreadable} unreadable"
        );
        match purpose {
            Purpose::Rewrite => {
                say(format_args!("{read}, and encrypted {rewritten} anew. {current} had the current secret already."))
            }
            Purpose::Check if keyring.covers(b"") => say(format_args!("{read}: {kinds}.")),
            Purpose::Check => say(format_args!(
                "{read}: {kinds}. No other key was checked, and this client writes all others in the clear. \
                 --all-keys looks for prefixes that this keyring lacks."
            )),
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
