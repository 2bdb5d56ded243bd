//! Says what a proof proves, as text or as JSON.
//!
//! Keys and values are chosen by whoever made the proof. In text they stand between backticks that they cannot close,
//! so that none of them can pass for a part of the sentence.

use super::claim::{Claim, Span};
use crate::ceremony::review;
use crate::ceremony::text::say;
use crate::failure::Failure;
use crate::kv::EntryJson;
use crate::output::{self, Layout, Text};
use crate::trust::replica_with_operator;
use serde::{Serialize, Serializer};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use synod_client_logic::receipt::{Execution, ProofError, Proved, Weakness};
use synod_governance::audit::OPERATORS;
use synod_kernel::ClientId;
use synod_kernel::change::LineageError;
use synod_kernel::descriptor::{Cluster, ServiceName};
use synod_kv::{Expected, KeyValue};

/// Bytes of a value that is quoted inside the sentence, at most.
const QUOTED_BYTES_MAX: usize = 40;
/// Stands for a space in a key or a value while lines are wrapped, which could drop it. Escaped text has no such byte.
const KEPT_SPACE: &str = "\0";

/// What is reported of a proof that has verified.
#[derive(Serialize)]
pub(super) struct ProofReport<'a> {
    verified: bool,
    claim: Said<'a>,
    cluster: String,
    /// The service that executed the first request.
    service: Option<&'a str>,
    epoch: u64,
    /// The latest batch of a receipt.
    seq: u64,
    /// The replicas that signed any of the receipts.
    replicas: BTreeSet<u16>,
    /// The operator of each of these replicas.
    operators: Vec<&'a str>,
    tolerates_lies: bool,
    development: bool,
    /// Whether the trusted descriptor knows a later epoch.
    epoch_has_ended: bool,
    #[serde(skip)]
    signing: &'a Cluster,
}

/// A claim and the receipts from which it follows.
struct Said<'a>(&'a Claim, &'a [Execution]);

impl<'a> ProofReport<'a> {
    pub(super) fn new(proved: &'a Proved, claim: &'a Claim) -> Self {
        let signing = proved.signing_cluster();
        let executions = proved.executions();
        let descriptor = signing.contents();
        let replicas: BTreeSet<u16> = executions.iter().flat_map(|it| &it.signers).map(|id| id.get()).collect();
        let operator = |id: &u16| &descriptor.operators[usize::from(descriptor.replicas[usize::from(*id)].operator)];
        Self {
            verified: true,
            claim: Said(claim, executions),
            cluster: hex::encode(signing.scope().domain.cluster.as_bytes()),
            service: executions[0].cluster.service().map(ServiceName::as_str),
            epoch: signing.epoch().get(),
            seq: executions.iter().map(|execution| execution.seq.get()).max().unwrap_or_default(),
            operators: replicas.iter().map(|id| operator(id).name.as_str()).collect(),
            replicas,
            tolerates_lies: !proved.weaknesses().contains(&Weakness::SingleReplica),
            development: proved.weaknesses().contains(&Weakness::Development),
            epoch_has_ended: proved.weaknesses().contains(&Weakness::EndedEpoch),
            signing,
        }
    }

    /// Prints the sentence and its caveats.
    pub(super) fn print(&self) -> Result<(), Failure> {
        let mut names: Vec<String> = self.replicas.iter().map(|id| replica_with_operator(self.signing, *id)).collect();
        let last = names.pop().unwrap_or_default();
        let signers = match names.join(", ") {
            others if others.is_empty() => format!("Replica {last}"),
            others => format!("Replicas {others} and {last}"),
        };
        let cluster = self.signing.scope().domain.cluster;
        let epoch = self.epoch;
        let claim = self.claim.clause();
        let each = match self.claim.1.len() {
            1 => String::new(),
            count => {
                let quorum = self.signing.scope().membership.weak();
                format!(", at least {quorum} of them for each of {count} receipts,")
            }
        };
        let limit = match self.claim.0 {
            Claim::Value { .. } | Claim::Authored { .. } | Claim::Absent { .. } | Claim::Range { .. } => {
                "this is still so"
            }
            Claim::Put { .. } | Claim::Delete { .. } | Claim::Swap { .. } => "the key has not changed since",
            Claim::Executed => "any key had a value or was absent, or that nothing has changed since",
        };
        let limit = if self.claim.is_of_a_store() { limit } else { "nothing has changed since" };
        let sentence = format!(
            "{signers} of cluster {cluster}{each} signed in epoch {epoch} that {claim}; that does not prove that \
             {limit}."
        );
        output::print(&output::fitted(&sentence, output::columns()).replace(KEPT_SPACE, " "))?;
        let caveats = [
            (!self.tolerates_lies, "The cluster tolerates no lies: a single replica could have made this up."),
            (self.development, "This is a development cluster: whoever made its keys could have made this up."),
            (self.epoch_has_ended, "That epoch has ended. The proof holds only if its keys were not stolen since."),
        ];
        for (applies, caveat) in caveats {
            if applies {
                say(format_args!("\n{caveat}"))?;
            }
        }
        Ok(())
    }

    /// Prints the sentence about the claim, and then the keys, values or bytes that the sentence has no room for.
    pub(super) fn print_with_data(&self) -> Result<(), Failure> {
        self.print()?;
        let lines = self.claim.data();
        if lines.is_empty() {
            Ok(())
        } else {
            output::print(&format!("\n  {}", lines.join("\n  ").replace(KEPT_SPACE, " ")))
        }
    }
}

/// The JSON for a proof that does not verify.
pub(super) fn refusal(why: &ProofError) -> Value {
    let cause = match why {
        ProofError::NoProof | ProofError::NewerFormat(_) => "format",
        ProofError::TooLarge | ProofError::Malformed(_) | ProofError::MixedEpochs => "malformed",
        ProofError::Lineage(LineageError::OtherCluster { .. }) => "cluster",
        ProofError::Lineage(LineageError::Unproved(..)) | ProofError::BadPossession(_) => "link",
        ProofError::Lineage(LineageError::Forked(_)) => "fork",
        ProofError::Signature(_) => "signature",
        ProofError::Mismatch => "mismatch",
        ProofError::NoResults => "refused",
        ProofError::AfterEnd { .. } => "ended",
        ProofError::Weak(_) => "weak",
    };
    let mut report = json!({ "verified": false, "cause": cause, "message": why.to_string() });
    if let ProofError::Weak(refused) = why {
        report["weaknesses"] = refused.iter().map(|weakness| weakness.name()).collect();
    }
    report
}

impl Said<'_> {
    fn is_of_a_store(&self) -> bool {
        self.1.iter().any(|execution| super::claim::store(&execution.cluster).is_some())
    }

    fn clause(&self) -> String {
        match self.0 {
            Claim::Value { entry, revision } => {
                format!("key {} had {} at revision {revision}", quoted(&entry.key), named(&entry.value))
            }
            Claim::Authored { entry, revision, by } => {
                let key = quoted(&entry.key);
                let value = named(&entry.value);
                let written = entry.mod_revision.get();
                let author = match ClientId::new(by.client.key) {
                    OPERATORS => "a vote of the operators".to_owned(),
                    _ => format!("the client {},", review::entry(&by.client)),
                };
                let user = by.user.as_ref().map(|user| quoted(user.as_bytes()));
                let user = user.map(|user| format!(" (that client only claims to have acted for the user {user})"));
                let by = format!("which {author} had written at revision {written}{}", user.unwrap_or_default());
                format!("key {key} had {value} at revision {revision}, {by}")
            }
            Claim::Absent { key, revision } => format!("key {} was absent at revision {revision}", quoted(key)),
            Claim::Range { span, entries, revision } => {
                let keys = if entries.is_empty() { "no keys".to_owned() } else { counted(entries.len(), "key") };
                let exactly = if entries.is_empty() { "" } else { "exactly " };
                format!("the store had {exactly}{keys}{} at revision {revision}", within(span))
            }
            Claim::Put { key, value, revision } => {
                format!("key {} was given {} at revision {revision}", quoted(key), named(value))
            }
            Claim::Delete { key, existed: true, revision } => {
                format!("key {} was deleted at revision {revision}", quoted(key))
            }
            Claim::Delete { key, existed: false, revision } => {
                format!("key {} was to be deleted, but was absent at revision {revision}", quoted(key))
            }
            Claim::Swap { key, expected, value, swapped, revision } => {
                let key = quoted(key);
                let value = named(value);
                let condition = match expected {
                    Expected::Absent => "be absent".to_owned(),
                    Expected::Value(old) => format!("have {}", named(old)),
                    Expected::ModRevision(old) => format!("have been written last at revision {old}"),
                };
                let was = if *swapped { "was" } else { "was not" };
                format!("key {key} {was} given {value} at revision {revision}, as it {was} found to {condition}")
            }
            Claim::Executed => {
                let count = self.1.iter().map(|execution| execution.steps.len()).sum();
                let service = self.1[0].cluster.service();
                let service = service.map_or("the service".to_owned(), |name| format!("the service `{name}`"));
                format!("{service} answered {} as shown below", counted(count, "operation"))
            }
        }
    }

    fn data(&self) -> Vec<String> {
        let long = |name: &str, value: &[u8]| (!is_short(value)).then(|| format!("{name} {}", quoted(value)));
        match self.0 {
            Claim::Value { entry: KeyValue { value, .. }, .. }
            | Claim::Authored { entry: KeyValue { value, .. }, .. }
            | Claim::Put { value, .. } => long("value", value).into_iter().collect(),
            Claim::Swap { expected: Expected::Value(old), value, .. } => {
                long("value", value).into_iter().chain(long("expected", old)).collect()
            }
            Claim::Swap { value, .. } => long("value", value).into_iter().collect(),
            Claim::Absent { .. } | Claim::Delete { .. } => Vec::new(),
            Claim::Range { entries, .. } => {
                entries.iter().map(|entry| format!("{} = {}", quoted(&entry.key), quoted(&entry.value))).collect()
            }
            Claim::Executed => self.1.iter().flat_map(bytes_of).collect(),
        }
    }
}

/// A claim in JSON.
#[derive(Serialize)]
#[serde(tag = "kind", rename_all = "lowercase")]
enum ClaimJson<'a> {
    Value { entry: EntryJson<'a>, revision: u64 },
    Authored { entry: EntryJson<'a>, revision: u64, author: Value },
    Absent { key: Text<'a>, revision: u64 },
    Range { from: Text<'a>, to: Option<Text<'a>>, entries: Vec<EntryJson<'a>>, revision: u64 },
    Put { key: Text<'a>, value: Text<'a>, revision: u64 },
    Delete { key: Text<'a>, existed: bool, revision: u64 },
    Cas { key: Text<'a>, expected: Value, value: Text<'a>, swapped: bool, revision: u64 },
    Executed { requests: Vec<Value> },
}

impl Serialize for Said<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let claim = match *self.0 {
            Claim::Value { ref entry, revision } => ClaimJson::Value { entry: EntryJson::new(entry), revision },
            Claim::Authored { ref entry, revision, ref by } => {
                let key = hex::encode(by.client.key);
                let by_vote = ClientId::new(by.client.key) == OPERATORS;
                let client = (!by_vote).then_some(&by.client.name);
                let author =
                    json!({ "client": client, "client_key": key, "by_vote": by_vote, "claimed_user": by.user });
                ClaimJson::Authored { entry: EntryJson::new(entry), revision, author }
            }
            Claim::Absent { ref key, revision } => ClaimJson::Absent { key: Text(key), revision },
            Claim::Range { ref span, ref entries, revision } => {
                let from = Text(&span.from);
                let to = span.to.as_deref().map(Text);
                ClaimJson::Range { from, to, entries: entries.iter().map(EntryJson::new).collect(), revision }
            }
            Claim::Put { ref key, ref value, revision } => {
                ClaimJson::Put { key: Text(key), value: Text(value), revision }
            }
            Claim::Delete { ref key, existed, revision } => ClaimJson::Delete { key: Text(key), existed, revision },
            Claim::Swap { ref key, ref expected, ref value, swapped, revision } => {
                let expected = match expected {
                    Expected::Absent => json!({ "absent": true }),
                    Expected::Value(old) => json!({ "value": Text(old) }),
                    Expected::ModRevision(old) => json!({ "mod_revision": old.get() }),
                };
                ClaimJson::Cas { key: Text(key), expected, value: Text(value), swapped, revision }
            }
            Claim::Executed => ClaimJson::Executed { requests: self.1.iter().map(request_json).collect() },
        };
        claim.serialize(serializer)
    }
}

fn request_json(execution: &Execution) -> Value {
    let (operations, results): (Vec<_>, Vec<_>) =
        execution.steps.iter().map(|(operation, result)| (hex::encode(operation), hex::encode(result))).unzip();
    let client = hex::encode(execution.client.as_bytes());
    json!({ "client": client, "seq": execution.seq.get(), "operations": operations, "results": results })
}

/// The lines that show a request in hexadecimal digits.
fn bytes_of(execution: &Execution) -> Vec<String> {
    let mut lines = vec![format!("client    {}", hex::encode(execution.client.as_bytes()))];
    lines.push(format!("batch     {}", execution.seq));
    for (operation, result) in &execution.steps {
        for (name, bytes) in [("operation", operation), ("result", result)] {
            let rows: Vec<String> = bytes.chunks(32).map(hex::encode).collect();
            lines.push(format!("{name:9} {}", rows.join("\n            ")));
        }
    }
    lines
}

fn within(span: &Span) -> String {
    match &span.to {
        // No key is empty, so a zero byte is the least one.
        None if span.from <= b"\0"[..] => String::new(),
        _ if *span == Span::with_prefix(span.from.clone()) => format!(" with the prefix {}", quoted(&span.from)),
        None => format!(" from {} on", quoted(&span.from)),
        Some(to) if span.from <= b"\0"[..] => format!(" before {}", quoted(to)),
        Some(to) => format!(" from {} on and before {}", quoted(&span.from), quoted(to)),
    }
}

fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

fn is_short(value: &[u8]) -> bool {
    value.len() <= QUOTED_BYTES_MAX
}

fn named(value: &[u8]) -> String {
    if is_short(value) { format!("the value {}", quoted(value)) } else { format!("a value of {} bytes", value.len()) }
}

/// Bytes between backticks, escaped so that different bytes never look the same for a backslash or a backtick.
fn quoted(bytes: &[u8]) -> String {
    let pieces: Vec<String> = bytes.split(|byte| *byte == b'\\').map(|it| output::escaped(it, Layout::Cell)).collect();
    format!("`{}`", pieces.join("\\\\").replace('`', "\\x60").replace(' ', KEPT_SPACE))
}
