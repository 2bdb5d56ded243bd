//! `synod audit log`: the retained changes, as a table or as JSON.

pub(super) mod latest;

use super::arguments::Log;
use super::auditor::Auditor;
use super::words;
use crate::ceremony::connection::{interrupted, unexpected_answer};
use crate::ceremony::names::Names;
use crate::ceremony::text::{date, label, misuse, quoted, say};
use crate::failure::{Cause, Failure};
use crate::files::Spool;
use crate::output::{self, Reader, Text};
use crate::progress::ProgressLines;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::ffi::OsString;
use std::time::{Duration, Instant};
use synod_etcd::MAX_KEY_BYTES;
use synod_etcd::history::{Deed, HistoryAnswer, HistoryRequest, Revised};
use synod_governance::audit::{AuditAnswer, AuditQuestion, Entry, Event, Filter, Found, OPERATORS};
use synod_kernel::ClientId;
use synod_keyring::{Keyring, Stored, is_encrypted};

/// A search that finds nothing asks so often which revision it has reached.
const LOCATE_PAUSE: Duration = Duration::from_millis(500);

/// One change, or in a table the changes of one kind that one client has made at one revision.
#[derive(Serialize, Deserialize)]
struct Row {
    revision: u64,
    time_ms: Option<u64>,
    author: [u8; 32],
    user: Option<String>,
    phrase: String,
    fields: Value,
    /// For changes of keys: the verb, the last key in quotes, and how many keys the row stands for.
    keys: Option<(String, String, u64)>,
}

/// The rows so far.
struct Listing {
    names: Names,
    /// The rows before the last one, as JSON.
    earlier: Spool,
    last: Option<Row>,
    /// How many more rows may be added.
    room: u32,
    is_table: bool,
    /// Whether a further row was found.
    has_more: bool,
    /// The revision of the store before its first recorded change. The records from that time name the revision 0.
    first_revision: u64,
    /// Decrypts the values that are shown.
    keyring: Keyring,
    /// All changes after this revision have been searched. None as long as that is not known of any revision.
    reached: Option<u64>,
}

/// The report in JSON.
#[derive(Serialize)]
struct Report<L> {
    changes: L,
    more: bool,
    oldest_revision: Option<u64>,
}

pub(super) fn run(arguments: &Log) -> Result<(), Failure> {
    let Log { key, prefix, client, from, to, values, limit, json, source } = arguments;
    let key = key.as_ref().map(key_of).transpose()?;
    let prefix = prefix.as_ref().map(key_of).transpose()?;
    if from.zip(*to).is_some_and(|(from, to)| from > to) {
        return Err(misuse("--from must not be later than --until"));
    }
    source.ask(async |auditor| {
        if key.is_some() || prefix.is_some() || from.or(*to).is_some() {
            auditor.check_store()?;
        }
        let names = auditor.names().await?;
        let client = client.as_deref().map(|name| names.find(name)).transpose()?;
        let filter = Filter { client, prefix, from: from.unwrap_or(0), to: to.unwrap_or(u64::MAX) };
        let mut listing = Listing::new(names, *limit, !json, first_revision(auditor).await?);
        if *values {
            listing.keyring = source.keyring().await?;
        }
        let earlier_floor = auditor.status(0).await?.floor;
        let searched = listing.search(auditor, key, *values, &filter).await;
        listing.put_last_away()?;
        match searched {
            Ok(floor) if *json => listing.print_json(floor),
            Ok(floor) => listing.print(floor),
            Err(failure) if failure.cause() == Cause::Unreachable && auditor.has_store() => {
                listing.break_off(failure, &filter, earlier_floor)
            }
            Err(failure) => Err(failure),
        }
    })
}

/// The revision of the store before its first recorded change, for as long as a record from that time is retained.
async fn first_revision(auditor: &Auditor) -> Result<u64, Failure> {
    if !auditor.has_store() {
        return Ok(0);
    }
    // The store is asked first. If the log has no floor afterwards, nothing had changed by then either.
    let newest = auditor.revision().await?.get().unsigned_abs();
    Ok(auditor.status(0).await?.floor.unwrap_or(newest))
}

fn key_of(text: &OsString) -> Result<Bytes, Failure> {
    let bytes = Some(text.as_encoded_bytes()).filter(|bytes| bytes.len() <= MAX_KEY_BYTES);
    bytes.map(Bytes::copy_from_slice).ok_or_else(|| misuse(format_args!("a key has at most {MAX_KEY_BYTES} bytes")))
}

impl Listing {
    fn new(names: Names, room: u32, is_table: bool, first_revision: u64) -> Self {
        let keyring = Keyring::default();
        Self {
            names,
            earlier: Spool::default(),
            last: None,
            room,
            is_table,
            has_more: false,
            first_revision,
            keyring,
            reached: None,
        }
    }

    /// The entry with the revision that the store had at its time.
    fn dated(&self, entry: &Entry) -> Entry {
        let revision = if entry.revision == 0 { self.first_revision } else { entry.revision };
        Entry { revision, ..entry.clone() }
    }

    /// Finds the rows. Returns the revision after which all changes are still retained.
    async fn search(
        &mut self,
        auditor: &Auditor,
        key: Option<Bytes>,
        values: bool,
        filter: &Filter,
    ) -> Result<Option<u64>, Failure> {
        match key {
            Some(key) => self.read_key(auditor, key, values, filter).await?,
            None => self.read_log(auditor, filter).await?,
        }
        Ok(auditor.status(0).await?.floor)
    }

    /// Prints what was found before a timeout, and fails with the option that continues the search.
    fn break_off(mut self, timeout: Failure, filter: &Filter, floor: Option<u64>) -> Result<(), Failure> {
        let Some(reached) = self.reached else { return Err(timeout) };
        let until = reached.clamp(filter.from, filter.to);
        self.has_more = true;
        if self.is_table { self.print_table() } else { self.print_json(floor) }?;
        let so_far = format_args!(
            "the list is INCOMPLETE, because the search has only come back to revision {until}. To go on from there, \
             run the command again with --until {until}"
        );
        Err(interrupted(timeout, so_far))
    }

    /// Notes the revision that a search has reached which goes on before this record.
    async fn locate(&mut self, auditor: &Auditor, before: u64) -> Result<(), Failure> {
        let page = auditor.ask(AuditQuestion::Records { before, filter: Filter::ALL }).await?;
        let AuditAnswer::Records { records, .. } = page else { return Err(unexpected_answer()) };
        if let Some(entry) = records.first().and_then(|found| found.record.entries.last()) {
            self.reached = Some(self.dated(entry).revision);
        }
        Ok(())
    }

    async fn read_log(&mut self, auditor: &Auditor, filter: &Filter) -> Result<(), Failure> {
        let from = if filter.from <= self.first_revision { 0 } else { filter.from };
        let asked = Filter { from, ..filter.clone() };
        let mut next = Some(u64::MAX);
        let mut lines = ProgressLines::new();
        let mut located = Instant::now();
        while !self.has_more
            && let Some(before) = next
        {
            let page = auditor.try_ask(AuditQuestion::Records { before, filter: asked.clone() }).await?;
            let advice = if auditor.has_store() { "; others can ask for one key with --key" } else { "" };
            let refuse = |why| Failure::new(Cause::Failed, format_args!("{why}{advice}"));
            let page = page.map_err(refuse)?;
            let AuditAnswer::Records { records, next: rest } = page else { return Err(unexpected_answer()) };
            for found in &records {
                for entry in found.record.entries.iter().rev() {
                    let entry = self.dated(entry);
                    if filter.passes(&found.record, &entry) {
                        self.add_entry(found, &entry)?;
                    }
                }
            }
            next = rest;
            if let Some(record) = next {
                lines.tell(format_args!("searched the log back to record {record}; --from ends the search earlier"));
                // An empty page names no revision, and after a timeout it is too late to ask.
                if records.is_empty() && (self.reached.is_none() || located.elapsed() >= LOCATE_PAUSE) {
                    self.locate(auditor, record).await?;
                    located = Instant::now();
                }
            }
        }
        Ok(())
    }

    fn add_entry(&mut self, Found { number, time_ms, record }: &Found, entry: &Entry) -> Result<(), Failure> {
        let Entry { revision, cause, user, event } = entry;
        let author = *cause.unwrap_or(record.client).as_bytes();
        let verb = match event {
            Event::Put { .. } => "put".to_owned(),
            Event::LeaseEnd { causes, .. } => words::lease_end(*causes, &self.names) + ":",
            _ => words::deletion(cause.is_some()).to_owned(),
        };
        let last = self.last.as_mut().filter(|last| (last.revision, last.author) == (*revision, author));
        let same = last.and_then(|last| last.keys.as_mut()).filter(|(other, ..)| *other == verb);
        // A table has one row for all keys that an author has treated alike in one revision.
        if self.is_table
            && !self.has_more
            && let Some((_, _, count)) = same
            && let Some(key) = event.key()
        {
            *count += 1;
            if let Some(last) = &mut self.last {
                last.phrase = quoted(key);
            }
            return Ok(());
        }
        let mut fields = words::fields(event, cause.is_some(), &self.names);
        fields["record"] = json!(number);
        fields["seq"] = json!(record.seq.get());
        fields["request"] = json!({ "session": record.session.get().to_string(), "id": record.id.get() });
        let phrase = words::phrase(event, cause.is_some(), &self.names);
        let keys = event.key().map(|key| (verb, quoted(key), 1));
        self.add(Row { revision: *revision, time_ms: *time_ms, author, user: user.clone(), phrase, fields, keys })
    }

    async fn read_key(&mut self, auditor: &Auditor, key: Bytes, values: bool, filter: &Filter) -> Result<(), Failure> {
        let mut from = None;
        let mut lines = ProgressLines::new();
        loop {
            let request = HistoryRequest::Key { key: key.clone(), from, with_values: values };
            let HistoryAnswer::Key { changes, next } = auditor.ask_store(&request).await? else {
                return Err(unexpected_answer());
            };
            for change in changes {
                self.add_change(&key, change, filter)?;
            }
            from = next.filter(|next| !self.has_more && next.revision.get().unsigned_abs() >= filter.from);
            let Some(position) = from else { return Ok(()) };
            let revision = position.revision.get().unsigned_abs();
            self.reached = Some(revision);
            lines.tell(format_args!("searched the key back to revision {revision}; --from ends the search earlier"));
        }
    }

    fn add_change(&mut self, key: &Bytes, change: Revised, filter: &Filter) -> Result<(), Failure> {
        let Revised { revision, by, deed } = change;
        let revision = revision.get().unsigned_abs();
        let author = ClientId::new(by.client.key);
        let is_cause = |client| matches!(deed, Deed::LeaseEnd(causes) if causes.clients().any(|it| it == client));
        let is_wanted = filter.client.is_none_or(|client| client == author || is_cause(client));
        if !(filter.from..=filter.to).contains(&revision) || !is_wanted {
            return Ok(());
        }
        self.names.add([by.client]);
        let (phrase, mut fields) = match &deed {
            Deed::Put { bytes, value: None } => {
                (format!("put {bytes} bytes"), json!({ "kind": "put", "bytes": bytes }))
            }
            Deed::Put { bytes, value: Some(stored) } => self.describe_value(key, stored, *bytes),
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
        let author = *author.as_bytes();
        self.add(Row { revision, time_ms: by.time_ms, author, user: by.user, phrase, fields, keys: None })
    }

    /// The phrase and the fields for a put, whose value takes `bytes` bytes in the store.
    fn describe_value(&self, key: &[u8], stored: &Bytes, bytes: u64) -> (String, Value) {
        let mut fields = json!({ "kind": "put", "bytes": bytes });
        let phrase = match self.keyring.examine(key, stored) {
            Ok(Stored::Decrypted { value, .. }) => {
                fields["encrypted"] = json!(true);
                fields["value"] = json!(Text(&value));
                format!("put {}", quoted(&value))
            }
            Ok(Stored::Exempt | Stored::Plain) => {
                fields["value"] = json!(Text(stored));
                if is_encrypted(stored) {
                    fields["encrypted"] = json!(true);
                    "put a value that is encrypted".to_owned()
                } else {
                    format!("put {}", quoted(stored))
                }
            }
            Err(why) => {
                fields["encrypted"] = json!(true);
                fields["unreadable"] = json!(why.to_string());
                format!("put a value that cannot be decrypted: {why}")
            }
        };
        (phrase, fields)
    }

    fn add(&mut self, row: Row) -> Result<(), Failure> {
        self.has_more = self.room == 0;
        if !self.has_more {
            self.reached = Some(row.revision);
            self.put_last_away()?;
            // Each form shows only one of the two, and both may have a long value.
            let row =
                if self.is_table { Row { fields: Value::Null, ..row } } else { Row { phrase: String::new(), ..row } };
            self.last = Some(row);
            self.room -= 1;
        }
        Ok(())
    }

    fn put_last_away(&mut self) -> Result<(), Failure> {
        self.last.take().map_or(Ok(()), |row| self.earlier.push(&serde_json::to_vec(&row).expect("a row is JSON")))
    }

    fn print_json(self, floor: Option<u64>) -> Result<(), Failure> {
        let changes = self.earlier.listed(|row| {
            let Row { revision, time_ms, author: key, user, mut fields, .. } = serde_json::from_slice(&row).ok()?;
            let author = ClientId::new(key);
            fields["revision"] = json!(revision);
            fields["time"] = json!(time_ms.map(date));
            fields["client"] = json!(self.names.name(author));
            fields["client_key"] = json!(hex::encode(key));
            fields["by_vote"] = json!(author == OPERATORS);
            fields["claimed_user"] = json!(user);
            Some(fields)
        });
        output::print_json(&Report { changes, more: self.has_more, oldest_revision: floor })
    }

    /// The cells of the table, with its heading.
    fn cells(&self) -> impl Iterator<Item = Result<[String; 4], Failure>> {
        let rows = self.earlier.items().map(|row| {
            let row: Row = serde_json::from_slice(&row?).map_err(|error| Failure::new(Cause::Disk, error))?;
            let time = row.time_ms.map_or("just now".to_owned(), date);
            let user = row.user.map(|user| format!(", claimed for the user {}", label(&user)));
            let phrase = match row.keys {
                Some((verb, last, count @ 2..)) => format!("{verb} {count} keys, {} to {last}", row.phrase),
                Some(_) | None => row.phrase,
            };
            let client = self.names.label(ClientId::new(row.author));
            Ok([row.revision.to_string(), time, client, phrase + &user.unwrap_or_default()])
        });
        [Ok(["REVISION", "TIME", "CLIENT", "CHANGE"].map(str::to_owned))].into_iter().chain(rows)
    }

    /// The rows may not fit into memory, where [`output::grid`] would keep them all.
    fn print_table(&self) -> Result<(), Failure> {
        let widen = |widths: [usize; 3], cells: [String; 4]| [0, 1, 2].map(|at| widths[at].max(cells[at].len()));
        let [first, second, third] =
            self.cells().try_fold([0; 3], |widths, cells| cells.map(|it| widen(widths, it)))?;
        for cells in self.cells() {
            let [revision, time, client, change] = cells?;
            if output::show(&format!("{revision:>first$}  {time:second$}  {client:third$}  {change}\n"))?
                == Reader::Gone
            {
                break;
            }
        }
        Ok(())
    }

    fn print(self, floor: Option<u64>) -> Result<(), Failure> {
        if self.earlier.items().next().is_some() { self.print_table() } else { say("No such change is retained.") }?;
        match (self.has_more, floor) {
            (true, _) => say("\nThere are older changes. A higher --limit shows more, and --until begins earlier."),
            (false, Some(floor)) => say(format_args!("\nAll changes after revision {floor} are retained.")),
            (false, None) => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests;
