//! Prints the outcome of a key-value operation, as text or as JSON.

use super::Kv;
use crate::failure::{Cause, Failure};
use crate::files::Spool;
use crate::output::{self, Layout, Text};
use crate::session::{MAYBE_RESTORED, SUSPENDED, Session};
use serde::{Serialize, Serializer};
use std::borrow::Cow;
use std::io::{self, IsTerminal};
use std::ops::Not;
use synod_kernel::request::MAX_RESULT_BYTES;
use synod_kernel::{Decode, Encode, Malformed, Reader, Writer, plain, wire};
use synod_kv::{Answer, KeyValue, Operation};
use synod_state::Refusal;

/// Bytes of a value that a sentence quotes, at most.
const QUOTED_BYTES_MAX: usize = 256;

/// An answer that f+1 replicas have signed.
pub(super) struct Verified<T = Answer> {
    /// The answer.
    pub(super) answer: T,
    /// The sequence number of its batch.
    pub(super) seq: u64,
    /// The replicas that signed it.
    pub(super) replicas: Vec<u16>,
}

/// Reports the outcome of one operation.
pub(super) struct KvReport<'a> {
    /// The command line.
    pub(super) arguments: &'a Kv,
    /// The operation that was sent.
    pub(super) operation: &'a Operation,
}

#[derive(Serialize)]
struct Json<'a> {
    outcome: &'static str,
    #[serde(flatten)]
    result: Option<ResultJson<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    message: Option<String>,
    /// The sequence number of the batch.
    #[serde(skip_serializing_if = "Option::is_none")]
    seq: Option<u64>,
    /// The replicas that signed the answer.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    replicas: Vec<u16>,
}

#[derive(Serialize)]
#[serde(tag = "operation", rename_all = "lowercase")]
enum ResultJson<'a> {
    Put { revision: u64 },
    Get { entry: Option<EntryJson<'a>>, revision: u64 },
    Del { existed: bool, revision: u64 },
    Range(Range<'a>),
    Cas { swapped: bool, current: Option<EntryJson<'a>>, revision: u64 },
}

/// All pages of a range.
#[derive(Serialize)]
pub(super) struct Range<'a> {
    /// Each is an encoded [`Entry`].
    #[serde(serialize_with = "list_entries")]
    pub(super) entries: &'a Spool,
    pub(super) more: bool,
    pub(super) revision: u64,
}

fn list_entries<S: Serializer>(entries: &Spool, serializer: S) -> Result<S::Ok, S::Error> {
    entries.listed(|entry| plain::decode::<Entry>(entry.into()).ok()).serialize(serializer)
}

/// A key in a spool. In etcd's data model it can be longer than the encoding of a [`KeyValue`] allows.
pub(super) struct Entry {
    pub(super) kv: KeyValue,
    pub(super) has_lease: bool,
}

wire!(struct Entry { kv: with(write_entry, read_entry), has_lease });

fn write_entry(entry: &KeyValue, writer: &mut Writer) {
    writer.bytes(&entry.key);
    writer.bytes(&entry.value);
    entry.create_revision.encode(writer);
    entry.mod_revision.encode(writer);
    entry.version.encode(writer);
}

fn read_entry(reader: &mut Reader<'_>) -> Result<KeyValue, Malformed> {
    Ok(KeyValue {
        key: reader.bytes("key", MAX_RESULT_BYTES)?,
        value: reader.bytes("value", MAX_RESULT_BYTES)?,
        create_revision: Decode::decode(reader)?,
        mod_revision: Decode::decode(reader)?,
        version: Decode::decode(reader)?,
    })
}

impl Serialize for Entry {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        EntryJson { lease: self.has_lease, ..EntryJson::new(&self.kv) }.serialize(serializer)
    }
}

/// A key with its value and its revisions, in JSON.
#[derive(Serialize)]
pub(crate) struct EntryJson<'a> {
    key: Text<'a>,
    value: Text<'a>,
    create_revision: u64,
    mod_revision: u64,
    version: u64,
    /// Only a range tells this.
    #[serde(skip_serializing_if = "Not::not")]
    lease: bool,
}

impl<'a> EntryJson<'a> {
    pub(crate) fn new(entry: &'a KeyValue) -> Self {
        Self {
            key: Text(&entry.key),
            value: Text(&entry.value),
            create_revision: entry.create_revision.get(),
            mod_revision: entry.mod_revision.get(),
            version: entry.version,
            lease: false,
        }
    }
}

impl<'a> ResultJson<'a> {
    /// `None` for an operation that was not carried out, and for a page of a range.
    fn new(answer: &'a Answer) -> Option<Self> {
        Some(match answer {
            Answer::Put { revision } => Self::Put { revision: revision.get() },
            Answer::Value { entry, revision } => {
                Self::Get { entry: entry.as_ref().map(EntryJson::new), revision: revision.get() }
            }
            Answer::Deleted { existed, revision } => Self::Del { existed: *existed, revision: revision.get() },
            Answer::Swapped { revision } => Self::Cas { swapped: true, current: None, revision: revision.get() },
            Answer::NotSwapped { current, revision } => {
                Self::Cas { swapped: false, current: current.as_ref().map(EntryJson::new), revision: revision.get() }
            }
            Answer::Range { .. } | Answer::Invalid(_) => return None,
        })
    }
}

/// Formats bytes to quote them in a sentence.
pub(super) fn quoted(bytes: &[u8]) -> String {
    format!("`{}`", output::escaped(bytes, Layout::Cell))
}

/// A value in a sentence. A long one would fill the terminal, and hide the sentence.
fn described(value: &[u8]) -> String {
    if value.len() <= QUOTED_BYTES_MAX { quoted(value) } else { format!("a value of {} bytes", value.len()) }
}

/// Reports a whole range as JSON, with the failure that its caller has found in it.
pub(super) fn tell_range(verified: Verified<Range<'_>>, failure: Option<Failure>) -> Result<(), Failure> {
    let Verified { answer, seq, replicas } = verified;
    let result = Some(ResultJson::Range(answer));
    let message = failure.as_ref().and_then(Failure::message).map(str::to_owned);
    output::print_json(&Json { outcome: "committed", result, message, seq: Some(seq), replicas })?;
    failure.map_or(Ok(()), Err)
}

impl KvReport<'_> {
    /// Reports an answer that enough replicas have signed.
    pub(super) fn verified(&self, verified: Verified) -> Result<(), Failure> {
        let failure = self.failure(&verified.answer);
        let Verified { answer, seq, replicas } = verified;
        if self.arguments.json {
            let message = failure.as_ref().and_then(Failure::message).map(str::to_owned);
            let result = ResultJson::new(&answer);
            output::print_json(&Json { outcome: "committed", result, message, seq: Some(seq), replicas })?;
        } else {
            print(&answer, self.arguments)?;
        }
        failure.map_or(Ok(()), Err)
    }

    /// The failure that an answer reports, if any, such as an absent key.
    fn failure(&self, answer: &Answer) -> Option<Failure> {
        let sentence = match (answer, self.operation) {
            (Answer::Value { entry: None, revision }, Operation::Get { key }) => {
                format!("key {} is absent, as of revision {revision}", quoted(key))
            }
            (Answer::NotSwapped { current: None, .. }, _) => "not written: the key is absent".to_owned(),
            (Answer::NotSwapped { current: Some(entry), .. }, _) => format!(
                "not written: the key holds {}, last written at revision {}",
                described(&entry.value),
                entry.mod_revision
            ),
            (Answer::Invalid(why), _) => format!("the store refused: {why}"),
            _ => return None,
        };
        Some(Failure::new(Cause::Failed, sentence))
    }

    /// The failure for an operation that the store has not carried out, as enough replicas have signed.
    pub(super) fn refused(&self, why: Failure, seq: u64, replicas: Vec<u16>) -> Failure {
        if self.arguments.json {
            let message = why.message().map(str::to_owned);
            let report = Json { outcome: "committed", result: None, message, seq: Some(seq), replicas };
            if let Err(failure) = output::print_json(&report) {
                return failure;
            }
        }
        why
    }

    /// The failure for a request that the cluster refused, as enough replicas have signed.
    pub(super) fn rejected(&self, refusal: Refusal) -> Failure {
        match refusal {
            Refusal::SessionEvicted { .. } | Refusal::Stale { .. } | Refusal::ResultForgotten { .. } => {
                let sentence = format!("{}; the cluster says: {refusal}", self.doubt());
                self.without_result("unknown", Cause::Unreachable, sentence)
            }
            Refusal::SessionNeverOpened { .. } | Refusal::TooFarAhead | Refusal::DifferentBody => {
                let sentence = format!("the cluster refused the request: {refusal}");
                self.without_result("rejected", Cause::Failed, sentence)
            }
        }
    }

    /// The failure for a request that was never sent.
    pub(super) fn unavailable(&self, session: &Session) -> Failure {
        if session.client.is_suspended() {
            return self.without_result("rejected", Cause::Failed, format!("{SUSPENDED}, so the request was not sent"));
        }
        let members = session.cluster().scope().membership;
        let size = members.size();
        let needed = members.strong();
        let reached = session.client.connected().len();
        let cause = match reached {
            0 => "no replica could be reached".to_owned(),
            reached if reached < needed => {
                format!("{needed} of the {size} replicas are needed, but only {reached} could be reached")
            }
            reached => format!("{reached} of the {size} replicas are connected, but too few of them answered"),
        };
        let sentence = format!(
            "{cause} within {:?}: the request was not sent, so nothing was written; are the replicas running? \
             `{} status --dir {}` tells",
            self.arguments.timeout,
            output::program(),
            output::typed(&self.arguments.dir)
        );
        let sentence = if reached == 0 { format!("{sentence}; {MAYBE_RESTORED}") } else { sentence };
        self.without_result("unavailable", Cause::Unreachable, sentence)
    }

    /// What an unknown outcome means for this operation.
    pub(super) fn doubt(&self) -> &'static str {
        match self.operation {
            Operation::Get { .. } | Operation::Range { .. } => "nothing was read",
            Operation::Put { .. } | Operation::Delete { .. } | Operation::CompareAndSwap { .. } => {
                "THE OUTCOME IS UNKNOWN: the write may have happened, or may yet happen; read the key before you \
                 write it again"
            }
        }
    }

    /// The failure for a request that too few replicas answered, perhaps because their disks are full.
    pub(super) fn unknown(&self, full_disks: Option<String>) -> Failure {
        let meaning = self.doubt();
        let sentence = format!(
            "too few replicas answered alike within {:?}, so {meaning}; `{} status --dir {}` tells how the \
             cluster is",
            self.arguments.timeout,
            output::program(),
            output::typed(&self.arguments.dir)
        );
        let sentence = full_disks.into_iter().fold(sentence, |sentence, full| format!("{full}; {sentence}"));
        self.without_result("unknown", Cause::Unreachable, sentence)
    }

    fn without_result(&self, outcome: &'static str, cause: Cause, sentence: String) -> Failure {
        if self.arguments.json {
            let message = Some(sentence.clone());
            let report = Json { outcome, result: None, message, seq: None, replicas: Vec::new() };
            if let Err(failure) = output::print_json(&report) {
                return failure;
            }
        }
        Failure::new(cause, sentence)
    }
}

/// Prints an answer as text: just the value, where the operation reads one.
fn print(answer: &Answer, arguments: &Kv) -> Result<(), Failure> {
    match answer {
        Answer::Put { revision } | Answer::Swapped { revision } => {
            output::print(&format!("written at revision {revision}"))
        }
        // With --raw the output is exactly the stored bytes, except on a terminal, where a line end keeps the prompt
        // apart.
        Answer::Value { entry: Some(entry), .. } if arguments.raw && !io::stdout().is_terminal() => {
            output::show_bytes(&entry.value).map(drop)
        }
        Answer::Value { entry: Some(entry), .. } => {
            output::print_bytes(&Style::of(arguments).show(&entry.value, Layout::Lines))
        }
        Answer::Deleted { existed: true, revision } => output::print(&format!("deleted at revision {revision}")),
        Answer::Deleted { existed: false, .. } => output::print("absent already, nothing to delete"),
        // The keys of a range are printed page by page.
        Answer::Range { .. } | Answer::Value { entry: None, .. } | Answer::NotSwapped { .. } | Answer::Invalid(_) => {
            Ok(())
        }
    }
}

/// How to print bytes that others have stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Style {
    /// Unchanged.
    Raw,
    /// Escaped, so that they cannot control a terminal.
    Escaped,
}

impl Style {
    /// Escaped on a terminal, unless `--raw` is given; unchanged elsewhere.
    pub(super) fn of(arguments: &Kv) -> Self {
        if arguments.raw || !io::stdout().is_terminal() { Self::Raw } else { Self::Escaped }
    }

    /// The bytes to print.
    pub(super) fn show(self, bytes: &[u8], layout: Layout) -> Cow<'_, [u8]> {
        match self {
            Self::Raw => Cow::Borrowed(bytes),
            Self::Escaped => Cow::Owned(output::escaped(bytes, layout).into_bytes()),
        }
    }
}

#[cfg(test)]
mod tests;
