//! Asks a cluster about its state again and again, and follows it through its epochs.
//!
//! Nothing is ordered for that, except one read if the cluster seems to have lost writes and cannot be read otherwise.
//! For the page, which stays open unattended, not even that read is ordered. `--ordered-read` adds another one,
//! and so does a single report on a protocol that orders all reads.

use super::assessment::{Assessment, Writes};
use super::budgets::Budgets;
use super::culprits::{Culprits, Proofs};
use super::decisions::Decisions;
use super::encryption::Encrypted;
use super::governance::{Governance, find_backup_client};
use super::implementations::Implementations;
use super::overview::Overview;
use super::rates::Rates;
use super::releases::Releases;
use super::sampling::{Answer, Said, sample};
use super::stall::{STALL, Standstills};
use super::table::{self, Shown, Vitals};
use super::waits::Waits;
use crate::audit::LatestChanges;
use crate::ceremony::text::label;
use crate::clocks::Clocks;
use crate::failure::Failure;
use crate::session::{Newest, Session};
use crate::store::level;
use crate::store::store_of;
use crate::store::usage::{self, QuotaUsage};
use bytes::Bytes;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};
use synod_client::FIRST_READ_PAUSE;
use synod_client_logic::Outcome;
use synod_etcd::AlarmKind;
use synod_governance::SystemOperation;
use synod_kernel::Encode;
use synod_kernel::descriptor::Cluster;
use synod_kv::Operation;
use synod_stores::name::{Store, StoreName};
use synod_stores::quota::status_question;

/// The key that is read to measure the latency. It need not exist.
const PROBED_KEY: Bytes = Bytes::from_static(b"synod-status-probe");
/// How many reads a single report makes to find a liar. Busy replicas answer only some of them from the same state.
const COMPARED_READS: usize = 4;
/// The pause between two reads of the audit log, whose answers are much larger than the others.
const CHANGES_PAUSE: Duration = Duration::from_secs(5);
/// The pause between two questions for the list of clients, each of which is ordered.
const CLIENTS_PAUSE: Duration = Duration::from_secs(600);

/// A client that only looks, and what it has seen last.
pub struct Observer {
    dir: PathBuf,
    timeout: Duration,
    session: Session,
    /// The cluster in the epoch of the last answers.
    cluster: Arc<Cluster>,
    /// The last answer of every replica.
    pub(super) last: Vec<Answer>,
    proofs: Proofs,
    standstills: Standstills,
    /// Whether a report was made. Since then, other programs with this key may have opened newer sessions.
    has_reported: bool,
    /// Whether a client may save backups, and when that was asked.
    backup_client: Option<(Option<bool>, Instant)>,
    /// The end of the audit log, for the page.
    changes: LatestChanges,
    /// When to read the audit log again.
    changes_due: Instant,
}

/// Whether a report may have a read ordered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reads {
    MayBeOrdered,
    NeverOrdered,
}

/// What follows from one round of answers. [`Shown`] explains the fields.
pub(super) struct Findings {
    pub(super) assessment: Assessment,
    pub(super) newest: Option<Newest>,
    untold: Vec<&'static str>,
    addresses: Vec<String>,
    vitals: Vec<Option<Vitals>>,
    quota: Option<QuotaUsage>,
    alarms: Vec<AlarmKind>,
    budgets: Budgets,
    level: Option<u32>,
    encrypted: Encrypted,
    releases: Releases,
    implementations: Implementations,
    culprits: Culprits,
    governance: Governance,
    clocks: Clocks,
    waits: Waits,
}

/// What came of a read that is not ordered.
#[derive(Clone, Copy, Debug)]
pub(super) enum Probe {
    /// The protocol has no such reads, or the service is not one of synod's stores.
    Impossible,
    /// Too few replicas agreed in time.
    Unanswered,
    /// It was verified after this time.
    Took(Duration),
}

impl Observer {
    /// Connects with the keys in a client's folder. `timeout` is how long to wait for the answer of a replica.
    pub async fn open(dir: &Path, timeout: Duration) -> Result<Self, Failure> {
        let session = Session::observe(dir, timeout).await?;
        let cluster = session.cluster();
        Ok(Self {
            dir: dir.to_owned(),
            timeout,
            session,
            cluster,
            last: Vec::new(),
            proofs: Proofs::default(),
            standstills: Standstills::default(),
            has_reported: false,
            backup_client: None,
            changes: LatestChanges::Unknown,
            changes_due: Instant::now(),
        })
    }

    /// The failure of a client whose key the replicas refuse, if they do.
    pub fn refusal_of_key(&self) -> Option<Failure> {
        self.session.refusal_of_key()
    }

    /// How long a silent replica may delay an overview: `sample` and `conclude` each wait for that replica.
    pub(super) fn delay_max(&self) -> Duration {
        self.timeout.saturating_mul(2)
    }

    /// Finds out all that the page shows, and has nothing ordered. Rates are those since the previous call.
    pub(super) async fn overview(&mut self) -> Overview {
        let answers = self.sample(self.timeout).await;
        let probe = self.probe().await;
        let mut findings = self.conclude(answers, Reads::NeverOrdered).await;
        if !findings.assessment.has_quorum() && self.cluster.contents().retention().is_some() {
            self.changes = LatestChanges::Unknown;
        } else if Instant::now() >= self.changes_due {
            self.changes = LatestChanges::ask(&self.session.client).await;
            self.changes_due = Instant::now() + CHANGES_PAUSE;
        }
        if matches!(self.changes, LatestChanges::Unknown) {
            findings.untold.push("the history");
        }
        Overview::new(&self.cluster, &findings, &self.last, probe, self.changes.clone())
    }

    /// Queries every replica, and does so again if the cluster turns out to have changed.
    pub(super) async fn sample(&mut self, timeout: Duration) -> Vec<Answer> {
        self.session.read_newest();
        loop {
            let cluster = self.session.cluster();
            let answers = sample(&self.session.client, &cluster, timeout).await;
            if cluster.epoch() != self.cluster.epoch() || self.last.is_empty() {
                self.last = answers.iter().map(|_| Err("not asked yet".to_owned())).collect();
                self.standstills = Standstills::default();
            }
            self.cluster = cluster;
            if self.session.cluster().epoch() == self.cluster.epoch() {
                self.note_waiting(&answers);
                return answers;
            }
        }
    }

    fn note_waiting(&mut self, answers: &[Answer]) {
        let mut waiting = Vec::new();
        for (replica, answer) in self.cluster.scope().membership.replicas().zip(answers) {
            if let Ok(Said { status, .. }) = answer
                && status.protocol.pending > 0
            {
                waiting.push((replica, status.usage.executed.requests));
            }
        }
        self.standstills.observe(waiting, Instant::now());
    }

    /// Whether the cluster stands still, and was not watched for long enough to tell a stall from a slow batch.
    pub(super) fn may_be_stalled(&self) -> bool {
        let duration = self.standstills.duration(&self.cluster.scope().membership);
        !duration.is_zero() && duration < STALL
    }

    /// Makes a few reads that are not ordered. The client compares the answers, and counts the wrong ones.
    pub(super) async fn compare_reads(&self) {
        // The reads would fail, and the client would then not try those of the report.
        if self.assess(&self.last).writes() == Writes::Stopped {
            return;
        }
        for _ in 0..COMPARED_READS {
            match self.probe().await {
                Probe::Took(_) => {}
                Probe::Impossible => return,
                // The client now declines reads for a moment, and the report needs some.
                Probe::Unanswered => return tokio::time::sleep(FIRST_READ_PAUSE).await,
            }
        }
    }

    /// The same with one read that is ordered. The error says why there was none.
    pub(super) async fn compare_ordered_read(&mut self) -> Result<(), &'static str> {
        let read = if store_of(&self.cluster).is_ok() {
            probing_read()
        } else if self.cluster.contents().governance.is_some() {
            // Any operation of the service itself could change it.
            SystemOperation::Clients { after: None }.encoded()
        } else {
            return Err("this program knows no read of the cluster's service");
        };
        let assessment = self.assess(&self.last);
        if assessment.writes() != Writes::Ordered {
            return Err("the cluster cannot order it now");
        }
        if self.has_fallen_behind(&assessment, Reads::NeverOrdered).await != Some(false) {
            return Err("it would take a sequence number, and could hide that writes are lost");
        }
        self.has_reported = true;
        match self.session.client.read(vec![read]).await {
            Ok(Outcome::Committed { .. }) => Ok(()),
            Ok(_) | Err(_) => Err("it got no result in time; try a longer --timeout"),
        }
    }

    /// What the answers say about the cluster as a whole.
    pub(super) fn assess(&self, answers: &[Answer]) -> Assessment {
        let words = answers.iter().map(|answer| answer.clone().map(|said| said.status.protocol)).collect();
        let usages = answers.iter().map(|answer| answer.as_ref().ok().map(|said| &said.status.usage));
        let disks = answers.iter().map(|answer| answer.as_ref().ok()?.disk).collect();
        let helped = answers.iter().map(|answer| answer.as_ref().is_ok_and(|said| said.can_deletion_help)).collect();
        let fetched = answers.iter().map(|answer| answer.as_ref().ok()?.fetched).collect();
        let connected: Vec<Vec<_>> =
            usages.map(|usage| usage.into_iter().flat_map(table::connected).collect()).collect();
        let scope = self.cluster.scope();
        let mut assessment = Assessment::new(&scope.membership, scope.window, words, &connected);
        let saying = |flag: fn(&Said) -> bool| {
            scope.membership.replicas().filter(|id| answers[id.index()].as_ref().is_ok_and(flag)).collect()
        };
        assessment.erasing = saying(|said| said.is_erasing);
        assessment.cleaning = saying(|said| said.is_cleaning);
        let descriptor = self.cluster.contents();
        let operators = descriptor.replicas.iter().map(|entry| &descriptor.operators[usize::from(entry.operator)]);
        assessment.operators = operators.map(|operator| label(&operator.name)).collect();
        assessment.has_retention = self.cluster.contents().retention().is_some();
        assessment.is_stalled = self.standstills.duration(&scope.membership) >= STALL;
        assessment.with_disks(disks, helped).with_fetched(fetched).with_wrong_answers(self.wrong_answers())
    }

    /// How many wrong answers each replica has given in the epoch of the last sample.
    fn wrong_answers(&self) -> Vec<u64> {
        let counts = self.session.client.wrong_answers();
        // In a later epoch, a position may name another replica.
        if self.session.cluster().epoch() == self.cluster.epoch() { counts } else { Vec::new() }
    }

    /// Asks for all else that a report has, and computes the rates since the previous answers.
    pub(super) async fn conclude(&mut self, answers: Vec<Answer>, reads: Reads) -> Findings {
        let quota = QuotaUsage::ask(&self.session.client, &self.cluster).await;
        let is_etcd = store_of(&self.cluster).is_ok_and(|known| known == Store::Etcd);
        let has_levels = quota.is_some() && is_etcd;
        let level = if has_levels { level::ask(&self.session.client).await } else { None };
        let vitals = answers.iter().zip(&self.last).map(|(new, old)| vitals(new, old)).collect();
        let (alarms, encrypted, budgets, mut governance, implementations, releases, clocks, waits, ()) = tokio::join!(
            async { if has_levels { usage::raised_alarms(&self.session.client).await } else { None } },
            async { if has_levels { Encrypted::ask(&self.session.client).await } else { None } },
            Budgets::ask(&self.session.client, &self.cluster),
            Governance::ask(&self.session.client, &self.cluster, &self.dir),
            Implementations::ask(&self.session.client, &self.cluster, self.timeout),
            Releases::ask(&self.session, &self.cluster, &answers, self.timeout),
            Clocks::ask(&self.session.client, self.timeout),
            Waits::ask(&self.session.client, self.timeout),
            self.proofs.ask(&self.session, &answers, self.timeout),
        );
        let mut assessment = self.assess(&answers);
        let culprits = self.proofs.against(&self.cluster, &self.dir);
        assessment.proved_faulty = culprits.replicas();
        let addresses = self.cluster.contents().replicas.iter().map(|entry| entry.address.clone()).collect();
        self.last = answers;
        let is_behind = self.has_fallen_behind(&assessment, reads).await;
        // An ordered question takes a sequence number, which could hide that writes are lost.
        if reads == Reads::MayBeOrdered && is_behind == Some(false) && assessment.writes() == Writes::Ordered {
            self.look_for_backup_client().await;
        }
        governance.has_backup_client = self.backup_client.and_then(|(is_there, _)| is_there);
        let newest = (is_behind == Some(true)).then(|| self.session.newest.clone());
        let has_quota = StoreName::parse(self.cluster.service()).and_then(StoreName::quota).is_some();
        let questions = [
            (matches!(governance.decisions, Decisions::Unknown), "the proposals and suspensions"),
            (has_quota && quota.is_none(), "the use of the quota"),
            (is_etcd && alarms.is_none(), "the alarms"),
            (is_etcd && level.is_none(), "the level"),
            (has_levels && encrypted.is_none(), "the encrypted prefixes"),
            (budgets.are_unknown, "the budgets"),
            (is_behind.is_none(), "whether acknowledged writes are lost"),
        ];
        let untold = questions.into_iter().filter_map(|(is_untold, what)| is_untold.then_some(what)).collect();
        self.has_reported = true;
        Findings {
            assessment,
            newest,
            untold,
            addresses,
            vitals,
            quota,
            alarms: alarms.unwrap_or_default(),
            budgets,
            level,
            encrypted: encrypted.unwrap_or_default(),
            releases,
            implementations,
            culprits,
            governance,
            clocks,
            waits,
        }
    }

    /// Adds the use of the quota and the alarms if the protocol answers no read without ordering it. Otherwise the
    /// report would miss that such a store refuses writes.
    pub(super) async fn order_questions(&self, findings: &mut Findings) {
        let has_quota = StoreName::parse(self.cluster.service()).and_then(StoreName::quota).is_some();
        if self.cluster.contents().protocol.is_pbft() || !has_quota || findings.assessment.writes() != Writes::Ordered {
            return;
        }
        // An ordered question takes a sequence number, which could hide that writes are lost.
        if self.has_fallen_behind(&findings.assessment, Reads::NeverOrdered).await != Some(false) {
            return;
        }
        let outcome = self.session.client.read(vec![status_question(), usage::alarms_question()]).await;
        if let Ok(Outcome::Committed { results, .. }) = outcome
            && let [status, alarms] = &results[..]
        {
            findings.quota = QuotaUsage::told(status);
            findings.alarms = usage::alarms_told(alarms).unwrap_or_default();
        }
    }

    async fn look_for_backup_client(&mut self) {
        if self.backup_client.is_none_or(|(_, asked)| asked.elapsed() >= CLIENTS_PAUSE) {
            let is_there = find_backup_client(&self.session.client, self.cluster.contents()).await;
            self.backup_client = Some((is_there, Instant::now()));
        }
    }

    /// Whether it is proved that acknowledged writes are lost. None if they may be, and no read has settled it.
    ///
    /// What replicas have executed is only a reason to look: after a restart they have to commit the end of their logs
    /// again, and a speculative answer comes before the commit. But a verified read sees every acknowledged write.
    async fn has_fallen_behind(&self, assessment: &Assessment, reads: Reads) -> Option<bool> {
        let Session { client, newest, .. } = &self.session;
        if newest.is_behind() {
            return Some(true);
        }
        if !assessment.may_lack(newest.seq()) || store_of(&self.cluster).is_err() {
            return Some(false);
        }
        if let Some(found) = client.query(probing_read()).await {
            return Some(newest.is_lost_at(found.seq));
        }
        // An ordered read takes one of the lost sequence numbers. If it were executed only after this command has given
        // up, it would hide a loss.
        if reads == Reads::NeverOrdered || assessment.writes() != Writes::Ordered {
            return None;
        }
        // An inquiry about the session may take a lost sequence number before the read does, so a new client sends
        // none. An older client needs the inquiry: its session may be over, and a refused read takes a number, too.
        let read = probing_read();
        let outcome = if self.has_reported { client.read(vec![read]).await } else { client.probe(read).await };
        let Ok(Outcome::Committed { seq, .. }) = outcome else { return None };
        Some(newest.vouched(seq.get()).is_err())
    }

    /// Makes one read that is not ordered.
    pub(super) async fn probe(&self) -> Probe {
        if !self.cluster.contents().protocol.is_pbft() || store_of(&self.cluster).is_err() {
            return Probe::Impossible;
        }
        let begun = Instant::now();
        let found = self.session.client.query(probing_read()).await;
        found.map_or(Probe::Unanswered, |_| Probe::Took(begun.elapsed()))
    }
}

impl Findings {
    /// The data of a report.
    pub(super) fn shown(&self) -> Shown<'_> {
        Shown {
            assessment: &self.assessment,
            addresses: &self.addresses,
            vitals: &self.vitals,
            newest: self.newest.as_ref(),
            quota: self.quota,
            alarms: &self.alarms,
            budgets: &self.budgets,
            level: self.level,
            encrypted: self.encrypted.clone(),
            releases: self.releases.clone(),
            implementations: self.implementations.clone(),
            culprits: &self.culprits,
            governance: self.governance.clone(),
            clocks: &self.clocks,
            waits: &self.waits,
            untold: &self.untold,
        }
    }
}

fn probing_read() -> Bytes {
    Operation::Get { key: PROBED_KEY }.to_bytes().into()
}

fn vitals(new: &Answer, old: &Answer) -> Option<Vitals> {
    let usage = new.as_ref().ok()?.status.usage.clone();
    let rates = old.as_ref().ok().and_then(|old| Rates::between(&old.status.usage, &usage));
    Some(Vitals { usage, rates })
}
