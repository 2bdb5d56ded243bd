//! `synod kv range`: reads every key of a range, page by page.
//!
//! A store with etcd's data model can be read as it was at one revision, so its pages fit together, whoever writes
//! meanwhile.
//!
//! A page is one answer, which has a bounded number of keys and bytes. It is printed when it has arrived, and only if
//! each of its lines would be parsed as the same key and value. A key with a lease must not pass for one without,
//! because an import would then make a lock last for ever.

use super::arguments::RangeArguments;
use super::report::{Entry, KvReport, Range, Style, Verified, quoted, tell_range};
use super::{Kv, ask, ask_in, bytes, check, encryption, json, nonsense, text};
use crate::failure::{Cause, Failure};
use crate::files::Spool;
use crate::output::{self, Layout, Reader};
use crate::session::{self, Session};
use crate::stderr::tell;
use crate::store::store_of;
use bytes::Bytes;
use std::collections::BTreeSet;
use synod_etcd::{KeyRange, LeaseId, Pieces, RangeRequest, RangeResponse};
use synod_kernel::Encode;
use synod_kv::{Answer, KeyValue, Operation, Revision};
use synod_stores::name::Store;

/// The output format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Form {
    /// All keys in one JSON report.
    KvReport,
    /// One line of JSON for each key.
    Json,
    /// One line of text for each key.
    Text(Style),
}

/// The progress of reading a range.
struct Reading<'a> {
    arguments: &'a Kv,
    form: Form,
    /// The first key that was not read yet.
    from: Bytes,
    /// The key to stop before.
    to: Option<Bytes>,
    /// The revision at which a store with etcd's data model is read: that of the first page.
    at: synod_etcd::Revision,
    /// How many more keys to read; `None` for no limit.
    wanted: Option<u32>,
    /// Whether keys with a lease are printed as if they had none.
    drops_leases: bool,
    /// The keys of the last page that have a lease.
    leased: BTreeSet<Bytes>,
    /// How many keys were printed so far.
    printed: u64,
    /// The entries for the report at the end.
    kept: Spool,
}

/// Reads and prints the range, or as many keys as the limit allows.
pub(super) fn run(arguments: &Kv, wanted: &RangeArguments) -> Result<(), Failure> {
    let form = match (arguments.json, wanted.jsonl) {
        (true, true) => return Err(Failure::new(Cause::Usage, "range: either --json or --jsonl, not both")),
        (true, false) => Form::KvReport,
        (false, true) => Form::Json,
        (false, false) => Form::Text(Style::of(arguments)),
    };
    let from = bytes(&wanted.from);
    let to = wanted.to.as_ref().map(bytes);
    if let Some(to) = to.as_ref().filter(|to| from > *to) {
        let sentence =
            format!("range: FROM {} comes after TO {}; name the smaller key first", quoted(&from), quoted(to));
        return Err(Failure::new(Cause::Usage, sentence));
    }
    let drops_leases = wanted.without_leases;
    let wanted = (wanted.limit > 0).then_some(wanted.limit);
    let reading = Reading {
        arguments,
        form,
        from,
        to,
        at: synod_etcd::Revision::default(),
        wanted,
        drops_leases,
        leased: BTreeSet::new(),
        printed: 0,
        kept: Spool::default(),
    };
    check(&reading.page())?;
    if reading.from.is_empty() && reading.to.is_none() && wanted.is_none() && form != Form::KvReport {
        tell!("note: an export has no leases, revisions or users; for a backup, use `synod snapshot save`");
    }
    session::block_on(async {
        let session = Session::open(&arguments.dir, arguments.timeout).await?;
        reading.run(&session).await
    })
}

impl Reading<'_> {
    /// The operation that reads the next page.
    fn page(&self) -> Operation {
        Operation::Range { from: self.from.clone(), to: self.to.clone(), limit: self.wanted.unwrap_or(0) }
    }

    async fn run(mut self, session: &Session) -> Result<(), Failure> {
        let keyring = session.keyring()?;
        let mut first = None;
        loop {
            let operation = self.page();
            let verified = match store_of(&session.cluster())? {
                Store::KeyValue => ask(session, self.arguments, &operation).await,
                Store::Etcd => self.ask_etcd(session, &operation).await,
            };
            let verified = verified.map_err(|why| self.amend(why))?;
            let report = KvReport { arguments: self.arguments, operation: &operation };
            let Verified { answer: Answer::Range { mut entries, more, revision }, seq, replicas } = verified else {
                return report.verified(verified).and(Err(nonsense()));
            };
            encryption::decrypt(session, &keyring, &mut entries).await.map_err(|why| self.amend(why))?;
            let count = u32::try_from(entries.len()).unwrap_or(u32::MAX);
            self.wanted = self.wanted.map(|wanted| wanted.saturating_sub(count));
            if let Some(last) = entries.last() {
                // The key with a zero byte appended is the next possible key.
                self.from = [&last.key[..], &[0]].concat().into();
            } else if more {
                return Err(nonsense());
            }
            if self.take(entries)? == Reader::Gone {
                return Ok(());
            }
            if more && self.wanted != Some(0) {
                first = first.or(Some(revision));
                continue;
            }
            let mixed = first.filter(|first| *first != revision).map(|first| mixed(first, revision));
            if self.form == Form::KvReport {
                let answer = Range { entries: &self.kept, more, revision: revision.get() };
                return tell_range(Verified { answer, seq, replicas }, mixed);
            }
            if more {
                tell!("there is more, after {}", quoted(&self.from[..self.from.len() - 1]));
            }
            return mixed.map_or(Ok(()), Err);
        }
    }

    /// Reads the next page from a store with etcd's data model.
    async fn ask_etcd(&mut self, session: &Session, operation: &Operation) -> Result<Verified, Failure> {
        // In its notation these two ends mean something else, and here there is no key before them.
        if self.to.as_ref().is_some_and(|to| *to <= b"\0"[..]) {
            return ask(session, self.arguments, operation).await;
        }
        let all = Bytes::from_static(b"\0");
        let key = if self.from.is_empty() { all.clone() } else { self.from.clone() };
        let range = KeyRange { key, range_end: self.to.clone().unwrap_or(all) };
        let limit = self.wanted.map_or(0, u64::from);
        let request = RangeRequest { range, limit, revision: self.at, ..RangeRequest::default() };
        let Verified { answer, mut seq, mut replicas } = self.ask_page(session, operation, &request).await?;
        let mut pieces = Pieces::new(&request, answer);
        // Pages without keys say nothing yet, and full ones do not say whether there are more.
        while let Some(rest) = pieces.rest()
            && (pieces.size().0 == 0 || (pieces.size().0 as u64 == limit && !rest.count_only))
        {
            let next = self.ask_page(session, operation, &rest).await?;
            seq = next.seq;
            replicas = next.replicas;
            pieces.add(next.answer);
        }
        let RangeResponse { revision, kvs, more, next, .. } = pieces.finish();
        if !self.drops_leases {
            self.leased = kvs.iter().filter(|kv| kv.lease != LeaseId::NONE).map(|kv| kv.key.clone()).collect();
        }
        // All further pages are read at the revision of the first, so that together they show one state.
        if self.at.get() <= 0 {
            self.at = revision;
        }
        let more = more || next.is_some();
        let revision = Revision::new(self.at.get().unsigned_abs());
        Ok(Verified {
            answer: Answer::Range { entries: kvs.into_iter().map(entry).collect(), more, revision },
            seq,
            replicas,
        })
    }

    async fn ask_page(
        &self,
        session: &Session,
        operation: &Operation,
        request: &RangeRequest,
    ) -> Result<Verified<RangeResponse>, Failure> {
        let encoded = synod_etcd::Operation::Range(request.clone()).to_bytes().into();
        let report = KvReport { arguments: self.arguments, operation };
        ask_in(session, report, encoded, |result| match synod_etcd::Answer::parse(result) {
            Ok(synod_etcd::Answer::Range(response)) => Some(response),
            _ => None,
        })
        .await
    }

    /// Prints a page, or keeps it for the report.
    fn take(&mut self, entries: Vec<KeyValue>) -> Result<Reader, Failure> {
        let count = entries.len() as u64;
        let mut page = Vec::new();
        for kv in entries {
            let has_lease = self.leased.contains(&kv.key);
            let entry = Entry { kv, has_lease };
            match self.form {
                Form::KvReport => self.kept.push(&entry.to_bytes())?,
                Form::Json => {
                    let record = json::Record { key: entry.kv.key.into(), value: entry.kv.value.into(), has_lease };
                    page.extend(json::line(&record).into_bytes());
                }
                Form::Text(style) => page.extend(text_line(&entry, style).map_err(|why| self.amend(why))?),
            }
        }
        if self.form == Form::KvReport {
            return Ok(Reader::Listens);
        }
        let reader = output::show_bytes(&page)?;
        self.printed += count;
        Ok(reader)
    }

    /// Adds to a failure how many keys were printed before it.
    fn amend(&self, why: Failure) -> Failure {
        match self.printed {
            0 => why,
            printed => why.and(format_args!("keys printed before that: {printed}")),
        }
    }
}

/// The line of text for a key. Unless it is escaped for a terminal, an import has to read the same key from it.
fn text_line(Entry { kv, has_lease }: &Entry, style: Style) -> Result<Vec<u8>, Failure> {
    if style == Style::Raw {
        let refuse = |why: &str| Err(Failure::new(Cause::Usage, format_args!("key {}: {why}", quoted(&kv.key))));
        if let Some(obstacle) = text::obstacle(&kv.key, &kv.value) {
            return refuse(&format!("a line of text cannot represent {obstacle}; --jsonl can"));
        }
        if *has_lease {
            return refuse("a line of text cannot represent its lease; --jsonl can, and --without-leases omits it");
        }
    }
    let key = style.show(&kv.key, Layout::Cell);
    let value = style.show(&kv.value, Layout::Cell);
    Ok([&key[..], b"\t", &value, b"\n"].concat())
}

/// A key as the key-value store shows it.
pub(crate) fn entry(kv: synod_etcd::KeyValue) -> KeyValue {
    let synod_etcd::KeyValue { key, create_revision, mod_revision, version, value, .. } = kv;
    let [create_revision, mod_revision] =
        [create_revision, mod_revision].map(|revision| Revision::new(revision.get().unsigned_abs()));
    KeyValue { key, value, create_revision, mod_revision, version: version.get().unsigned_abs() }
}

fn mixed(first: Revision, last: Revision) -> Failure {
    let sentence = format!(
        "all keys were read, but not at one time: the store went from revision {first} to {last} meanwhile, so the \
         output may mix old and new values; read them again when nobody writes"
    );
    Failure::new(Cause::Failed, sentence)
}
