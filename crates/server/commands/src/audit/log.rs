//! `synod audit log`: the retained changes, as a table or as JSON.

use super::arguments::Log;
use super::auditor::Auditor;
use super::words;
use crate::ceremony::connection::unexpected_answer;
use crate::ceremony::names::Names;
use crate::ceremony::text::{date, label, misuse, quoted, say};
use crate::failure::{Cause, Failure};
use crate::output::{self, Text};
use bytes::Bytes;
use serde_json::{Value, json};
use std::ffi::OsString;
use synod_etcd::MAX_KEY_BYTES;
use synod_etcd::history::{Deed, HistoryAnswer, HistoryRequest, Revised};
use synod_governance::audit::{AuditAnswer, AuditQuestion, Entry, Event, Filter, Found, OPERATORS};
use synod_kernel::ClientId;

/// One change, or in a table the changes of one kind that one client has made at one revision.
struct Row {
    revision: u64,
    time_ms: Option<u64>,
    author: ClientId,
    user: Option<String>,
    phrase: String,
    fields: Value,
    /// For changes of keys: the verb, the last key, and how many keys the row stands for.
    keys: Option<(String, Bytes, u64)>,
}

/// The rows so far.
struct Listing {
    names: Names,
    rows: Vec<Row>,
    limit: usize,
    is_table: bool,
    /// Whether a further row was found.
    has_more: bool,
}

pub(super) fn run(arguments: &Log) -> Result<(), Failure> {
    let Log { key, prefix, client, from, to, values, limit, json, source } = arguments;
    let (key, prefix) = (key.as_ref().map(key_of).transpose()?, prefix.as_ref().map(key_of).transpose()?);
    if from.zip(*to).is_some_and(|(from, to)| from > to) {
        return Err(misuse("--from must not be later than --to"));
    }
    source.ask(async |auditor| {
        if key.is_some() || prefix.is_some() || from.or(*to).is_some() {
            auditor.check_store()?;
        }
        let names = auditor.names().await?;
        let client = client.as_deref().map(|name| names.find(name)).transpose()?;
        let filter = Filter { client, prefix, from: from.unwrap_or(0), to: to.unwrap_or(u64::MAX) };
        let mut listing = Listing { names, rows: Vec::new(), limit: *limit as usize, is_table: !json, has_more: false };
        match key {
            Some(key) => listing.read_key(auditor, key, *values, &filter).await?,
            None => listing.read_log(auditor, &filter).await?,
        }
        let floor = auditor.status(0).await?.floor;
        if *json { listing.print_json(floor) } else { listing.print(floor) }
    })
}

fn key_of(text: &OsString) -> Result<Bytes, Failure> {
    let bytes = Some(text.as_encoded_bytes()).filter(|bytes| bytes.len() <= MAX_KEY_BYTES);
    bytes.map(Bytes::copy_from_slice).ok_or_else(|| misuse(format_args!("a key has at most {MAX_KEY_BYTES} bytes")))
}

impl Listing {
    async fn read_log(&mut self, auditor: &Auditor, filter: &Filter) -> Result<(), Failure> {
        let mut next = Some(u64::MAX);
        while let Some(before) = next.filter(|_| !self.has_more) {
            let page = auditor.try_ask(AuditQuestion::Records { before, filter: filter.clone() }).await?;
            let refuse =
                |why| Failure::new(Cause::Failed, format_args!("{why}; others can ask for one key with --key"));
            let page = page.map_err(refuse)?;
            let AuditAnswer::Records { records, next: rest } = page else { return Err(unexpected_answer()) };
            for found in &records {
                let entries = found.record.entries.iter().rev();
                entries.filter(|entry| filter.passes(&found.record, entry)).for_each(|it| self.add_entry(found, it));
            }
            next = rest;
        }
        Ok(())
    }

    fn add_entry(&mut self, Found { number, time_ms, record }: &Found, entry: &Entry) {
        let (Entry { revision, cause, user, event }, author) = (entry, entry.cause.unwrap_or(record.client));
        let verb = match event {
            Event::Put { .. } => "put".to_owned(),
            Event::LeaseEnd { causes, .. } => words::lease_end(*causes, &self.names) + ":",
            _ => words::deletion(cause.is_some()).to_owned(),
        };
        let last = self.rows.last_mut().filter(|last| (last.revision, last.author) == (*revision, author));
        let same = last.and_then(|last| last.keys.as_mut()).filter(|(other, ..)| *other == verb);
        if let Some(((_, _, count), key)) = same.zip(event.key()).filter(|_| self.is_table && !self.has_more) {
            *count += 1;
            self.rows.last_mut().into_iter().for_each(|last| last.phrase = quoted(key));
            return;
        }
        let mut fields = words::fields(event, cause.is_some(), &self.names);
        (fields["record"], fields["seq"]) = (json!(number), json!(record.seq.get()));
        fields["request"] = json!({ "session": record.session.get().to_string(), "id": record.id.get() });
        let (phrase, keys) = (words::phrase(event, cause.is_some(), &self.names), event.key().cloned());
        let keys = keys.map(|key| (verb, key, 1));
        self.add(Row { revision: *revision, time_ms: *time_ms, author, user: user.clone(), phrase, fields, keys });
    }

    async fn read_key(&mut self, auditor: &Auditor, key: Bytes, values: bool, filter: &Filter) -> Result<(), Failure> {
        let mut from = None;
        loop {
            let request = HistoryRequest::Key { key: key.clone(), from, with_values: values };
            let HistoryAnswer::Key { changes, next } = auditor.ask_store(&request).await? else {
                return Err(unexpected_answer());
            };
            changes.into_iter().for_each(|change| self.add_change(&key, change, filter));
            from = next.filter(|next| !self.has_more && next.revision.get().unsigned_abs() >= filter.from);
            if from.is_none() {
                return Ok(());
            }
        }
    }

    fn add_change(&mut self, key: &Bytes, Revised { revision, by, deed }: Revised, filter: &Filter) {
        let (revision, author) = (revision.get().unsigned_abs(), ClientId::new(by.client.key));
        let is_cause = |client| matches!(deed, Deed::LeaseEnd(causes) if causes.clients().any(|it| it == client));
        let is_wanted = filter.client.is_none_or(|client| client == author || is_cause(client));
        if !(filter.from..=filter.to).contains(&revision) || !is_wanted {
            return;
        }
        self.names.add([by.client]);
        let (phrase, mut fields) = match &deed {
            Deed::Put { bytes, value: None } => {
                (format!("put {bytes} bytes"), json!({ "kind": "put", "bytes": bytes }))
            }
            Deed::Put { bytes, value: Some(value) } => {
                (format!("put {}", quoted(value)), json!({ "kind": "put", "bytes": bytes, "value": Text(value) }))
            }
            Deed::Erased => ("put a value that is erased".to_owned(), json!({ "kind": "put", "erased": true })),
            Deed::LeaseEnd(causes) => {
                (words::lease_end(*causes, &self.names), words::lease_end_fields(*causes, &self.names))
            }
            Deed::Delete | Deed::Expire => {
                let word = words::deletion(deed == Deed::Expire);
                (word.to_owned(), json!({ "kind": word }))
            }
        };
        fields["key"] = json!(Text(key));
        self.add(Row { revision, time_ms: by.time_ms, author, user: by.user, phrase, fields, keys: None });
    }

    fn add(&mut self, row: Row) {
        self.has_more = self.rows.len() == self.limit;
        self.rows.extend((!self.has_more).then_some(row));
    }

    fn print_json(self, floor: Option<u64>) -> Result<(), Failure> {
        let change = |Row { revision, time_ms, author, user, mut fields, .. }| {
            let name = self.names.name(author);
            (fields["revision"], fields["time"]) = (json!(revision), json!(time_ms.map(date)));
            (fields["client"], fields["client_key"]) = (json!(name), json!(hex::encode(author.as_bytes())));
            (fields["by_vote"], fields["claimed_user"]) = (json!(author == OPERATORS), json!(user));
            fields
        };
        let changes: Vec<Value> = self.rows.into_iter().map(change).collect();
        output::print_json(&json!({ "changes": changes, "more": self.has_more, "oldest_revision": floor }))
    }

    fn print(self, floor: Option<u64>) -> Result<(), Failure> {
        let cells = |row: &Row| {
            let time = row.time_ms.map_or("just now".to_owned(), date);
            let user = row.user.as_ref().map(|user| format!(", claimed for the user {}", label(user)));
            let phrase = match &row.keys {
                Some((verb, last, count @ 2..)) => format!("{verb} {count} keys, {} to {}", row.phrase, quoted(last)),
                Some(_) | None => row.phrase.clone(),
            };
            [row.revision.to_string(), time, self.names.label(row.author), phrase + &user.unwrap_or_default()]
        };
        let heading = ["REVISION", "TIME", "CLIENT", "CHANGE"].map(str::to_owned);
        let rows: Vec<[String; 4]> = [heading].into_iter().chain(self.rows.iter().map(cells)).collect();
        let [first, second, third] = [0, 1, 2].map(|at| rows.iter().map(|row| row[at].len()).max().unwrap_or(0));
        let line = |[revision, time, client, change]: &[String; 4]| {
            format!("{revision:>first$}  {time:second$}  {client:third$}  {change}\n")
        };
        match self.rows.is_empty() {
            true => say("No such change is retained.")?,
            false => output::print(&rows.iter().map(line).collect::<String>())?,
        }
        match (self.has_more, floor) {
            (true, _) => say("\nThere are older changes. A higher --limit shows more, and --to begins earlier."),
            (false, Some(floor)) => say(format_args!("\nAll changes after revision {floor} are retained.")),
            (false, None) => Ok(()),
        }
    }
}
