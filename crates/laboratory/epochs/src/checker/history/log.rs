//! Follows the audit log after each batch, as a witness would that missed nothing, and that knew the true time.

use super::Agreed;
use super::changes::{Author, Change};
use super::reference::Reference;
use crate::checker::{Verdict, Violation, ensure};
use crate::plan::Plan;
use std::collections::BTreeMap;
use synod_etcd::Revision;
use synod_governance::audit::VoteOutcome;
use synod_governance::audit::{
    AuditAnswer, AuditQuestion, Event, Filter, OPERATORS, Record, Seal, Sighting, Status, Timing, account_id,
};
use synod_governance::{Action, BudgetChange};
use synod_kernel::descriptor::Retention;
use synod_kernel::{ClientId, Digest, RequestKey};

/// The audit log after the last batch.
#[derive(Default)]
pub(super) struct Log {
    /// All records that there ever were.
    records: Vec<Written>,
    /// How many records have expired.
    expired: usize,
    newest_seal: Option<Seal>,
    /// Under the edition, the cluster's clock once it runs.
    clock: Option<Timing>,
    /// The most by which the cluster's clock has been behind the date at the end of a tick.
    lag_ms: Option<i128>,
    /// How many records there were before the batch in which the current tick began.
    records_before_tick: u64,
    /// Whether the log had work left, such as expired records to remove, after the last batch and before it.
    is_busy: bool,
    pub(super) was_busy: bool,
    /// For each client, how many entries it has ever sent or caused.
    pub(super) entries: BTreeMap<ClientId, u64>,
    /// What has happened, for the counts of a run.
    pub(super) events: Vec<&'static str>,
}

/// What is remembered of a record.
struct Written {
    digest: Digest,
    /// The revision of the service after the record.
    revision: u64,
    /// The date at which a correct replica first ran the record's batch.
    date_ms: u64,
}

/// What one batch has done to the log.
#[derive(Default)]
pub(super) struct News {
    records: Vec<Record>,
    pub(super) has_expiry: bool,
}

/// The operators have decided which account pays for a client.
pub(super) struct Move {
    /// The request that has cast the last vote.
    pub(super) vote: RequestKey,
    pub(super) client: ClientId,
    pub(super) account: ClientId,
}

impl Log {
    /// The newest revision whose record has expired.
    pub(super) fn expired_revision(&self) -> Revision {
        Revision::new(self.records[..self.expired].last().map_or(0, |record| record.revision).cast_signed())
    }

    pub(super) fn tick(&self) -> u64 {
        self.clock.map_or(0, |clock| clock.tick)
    }

    pub(super) fn remainder(&self) -> Option<String> {
        let records = self.records.len();
        let sealed = self.newest_seal.map_or(0, |seal| seal.records);
        (self.expired < records)
            .then(|| format!("of {records} records, {sealed} are sealed and {} expire", self.expired))
    }

    /// Checks what a batch has appended, sealed and let expire. A correct replica has first run it at `begun_ms`.
    pub(super) fn read(
        &mut self,
        plan: &Plan,
        agreed: &Agreed<'_>,
        reference: &Reference,
        begun_ms: u64,
    ) -> Result<News, Violation> {
        let Some(retention) = plan.shapes[agreed.epoch].government.retention else { return Ok(News::default()) };
        let seal = self.newest_seal.map_or(0, |seal| seal.records);
        let AuditAnswer::Status(status) = reference.ask(AuditQuestion::Status { seal, after: Digest::ZERO }) else {
            panic!("a question for the status has another answer");
        };
        self.was_busy = std::mem::replace(&mut self.is_busy, status.is_busy);
        let known = self.records.len() as u64;
        let records = list(reference, known, &status, self.records.last());
        for record in &records {
            self.append(agreed, record, begun_ms)?;
        }
        let is_whole = (status.records, status.last) == (self.records.len() as u64, self.last());
        ensure!(is_whole, Attribution, "the log lists {} records, and its status is {status:?}", self.records.len());
        let before = self.clock;
        if plan.shapes[agreed.epoch].government.edition.is_some() {
            self.check_clock(agreed, reference, begun_ms, known)?;
        }
        self.check_seals(agreed, reference, &status, before)?;
        let has_expiry = status.expired != self.expired as u64;
        if has_expiry {
            self.expire(agreed, retention, reference, &status)?;
        }
        Ok(News { records, has_expiry })
    }

    fn last(&self) -> Digest {
        self.records.last().map_or(Digest::ZERO, |record| record.digest)
    }

    fn append(&mut self, agreed: &Agreed<'_>, record: &Record, date_ms: u64) -> Verdict {
        ensure!(record.previous == self.last(), Attribution, "a record does not name the one before it: {record:?}");
        let is_source = |request: &synod_kernel::Request| {
            let key = request.key();
            (key.session, key.id) == (record.session, record.id) && [key.client, OPERATORS].contains(&record.client)
        };
        let is_true = record.seq == agreed.seq && agreed.batch.requests().iter().any(is_source);
        ensure!(is_true, Attribution, "batch {} has no request for {record:?}", agreed.seq);
        for client in record.entries.iter().flat_map(|entry| [Some(record.client), entry.cause]).flatten() {
            *self.entries.entry(client).or_default() += 1;
        }
        let revision = record.entries.last().map_or(0, |entry| entry.revision);
        self.records.push(Written { digest: record.digest(), revision, date_ms });
        Ok(())
    }

    /// Between the ends of two ticks, the cluster's clock advances by at most the time that has really passed. The end
    /// of a tick dates all records from before its beginning. There were `known` records before this batch.
    fn check_clock(&mut self, agreed: &Agreed<'_>, reference: &Reference, begun_ms: u64, known: u64) -> Verdict {
        let question = AuditQuestion::Timed { seal: 0, after: Digest::ZERO, sighting: Sighting::default() };
        let AuditAnswer::Timed(_, clock) = reference.ask(question) else {
            panic!("a question for the clock has another answer");
        };
        if clock.tick > self.tick() {
            let lag_at = |date_ms: u64| i128::from(date_ms) - i128::from(clock.time_ms);
            let gained_ms = self.lag_ms.map_or(0, |lag_ms| lag_ms - lag_at(agreed.date_ms));
            ensure!(gained_ms <= 0, Attribution, "the cluster's clock gains {gained_ms} ms in tick {}", self.tick());
            let dated = clock.dated;
            let due = std::mem::replace(&mut self.records_before_tick, known);
            ensure!(dated >= due, Attribution, "tick {} dates only {dated} of {due} older records", self.tick());
            self.clock = Some(clock);
            self.lag_ms = self.lag_ms.max(Some(lag_at(begun_ms)));
            self.events.push("ticks");
        }
        Ok(())
    }

    /// Each new seal extends the one before. Its time lies after the time that the clock had `before` this batch, or
    /// without the edition between the writing of its records and now.
    fn check_seals(
        &mut self,
        agreed: &Agreed<'_>,
        reference: &Reference,
        status: &Status,
        before: Option<Timing>,
    ) -> Verdict {
        let known = self.newest_seal;
        ensure!(status.named == known, Attribution, "{known:?} has been replaced by {:?}", status.named);
        if status.newest == known {
            return Ok(());
        }
        let AuditAnswer::Seals(seals) = reference.ask(AuditQuestion::Seals { before: u64::MAX }) else {
            panic!("a question for seals has another answer");
        };
        let new: Vec<Seal> = seals.into_iter().take_while(|seal| Some(*seal) != known).collect();
        for seal in new.into_iter().rev() {
            let previous = self.newest_seal.map_or(Digest::ZERO, |seal| seal.digest());
            let last = usize::try_from(seal.records).ok().and_then(|records| self.records.get(records.checked_sub(1)?));
            let Some(last) = last.filter(|last| last.digest == seal.last && seal.previous == previous) else {
                return Err((crate::Rule::Attribution, format!("{seal:?} does not extend {:?}", self.newest_seal)));
            };
            let times = match self.clock {
                Some(clock) => before.map_or(0, |before| before.time_ms + 1)..=clock.time_ms,
                None => last.date_ms..=agreed.date_ms,
            };
            ensure!(times.contains(&seal.time_ms), Attribution, "{seal:?} should have a time in {times:?}");
            self.newest_seal = Some(seal);
            self.events.push("seals");
        }
        Ok(())
    }

    /// Only records expire that have lasted for the retention, and all others are still listed.
    fn expire(&mut self, agreed: &Agreed<'_>, retention: Retention, reference: &Reference, status: &Status) -> Verdict {
        let expired = usize::try_from(status.expired).unwrap_or(usize::MAX);
        let is_in_order = (self.expired..=self.records.len()).contains(&expired);
        ensure!(is_in_order, Attribution, "{} records had expired, and now {expired} have", self.expired);
        let lasted_ms = agreed.date_ms - self.records[expired - 1].date_ms;
        ensure!(
            lasted_ms >= retention.seconds * 1000,
            Attribution,
            "record {} expires after {lasted_ms} ms, under a retention of {} s",
            expired - 1,
            retention.seconds
        );
        let listed = list(reference, 0, status, None);
        let is_kept = listed.iter().map(Record::digest).eq(self.records[expired..].iter().map(|it| it.digest));
        ensure!(is_kept, Attribution, "the log does not list the records from {expired} on as they were written");
        self.expired = expired;
        self.events.push("expiries of seals");
        Ok(())
    }
}

impl News {
    /// The budgets that the operators have set in the batch, in order. The agenda's checker judges their votes.
    pub(super) fn budget_changes(&self) -> impl Iterator<Item = (ClientId, BudgetChange)> {
        self.records.iter().flat_map(|record| &record.entries).filter_map(|entry| match entry.event {
            Event::Vote { action: Action::Budget { client, change }, verdict: VoteOutcome::Done, .. } => {
                Some((client, change))
            }
            _ => None,
        })
    }

    /// The accounts that the grants of the batch give their clients, in order.
    pub(super) fn moves(&self) -> Vec<Move> {
        let mut moves = Vec::new();
        for record in &self.records {
            let vote = RequestKey { client: record.client, session: record.session, id: record.id };
            for entry in &record.entries {
                if let Event::Vote { action: Action::Grant { client, rights }, verdict: VoteOutcome::Done, .. } =
                    &entry.event
                {
                    let account = rights.account.as_deref().map_or(*client, account_id);
                    moves.push(Move { vote, client: *client, account });
                }
            }
        }
        moves
    }

    /// Checks that the new records list exactly the changes of keys that the batch has made, each with its author.
    pub(super) fn check_lists(&self, changes: &[Change]) -> Verdict {
        let mut listed = BTreeMap::new();
        for record in &self.records {
            for entry in &record.entries {
                let author = Author { client: entry.cause.unwrap_or(record.client), user: entry.user.clone() };
                listed.extend(entry.event.key().map(|key| ((entry.revision, key), author)));
            }
        }
        for Change { revision, key, author, .. } in changes {
            let found = listed.remove(&(revision.get().unsigned_abs(), key));
            ensure!(found == *author, Attribution, "{key:?} at revision {revision} is by {author:?}, not by {found:?}");
        }
        ensure!(listed.is_empty(), Attribution, "the log has changes that were not made: {listed:?}");
        Ok(())
    }
}

/// The retained records from the number `first` on, the oldest first. `previous` is the record before them, if known.
fn list(reference: &Reference, first: u64, status: &Status, previous: Option<&Written>) -> Vec<Record> {
    let filter = Filter { from: previous.map_or(0, |record| record.revision), ..Filter::ALL };
    let mut all = Vec::new();
    let mut end = Some(status.records);
    while let Some(before) = end.filter(|end| *end > first) {
        let question = AuditQuestion::Records { before, filter: filter.clone() };
        let AuditAnswer::Records { records, next } = reference.ask(question) else {
            panic!("a question for records has another answer");
        };
        all.extend(records.into_iter().filter(|found| found.number >= first).map(|found| found.record));
        end = next;
    }
    all.reverse();
    all
}
