//! Judges what correct replicas and clients do, against a model that shares no code with governance or the handover.
//!
//! The first correct replica that durably executes a batch extends the model. Everything else is compared with it.

mod agenda;
mod current_backup;
mod data;
mod history;
mod leases;
mod model;
mod prefixes;
mod restore;
mod roster;
mod self_reports;
mod shares;
mod specification;
mod timers;

use crate::plan::{CONSPIRATORS, Plan, client_id, number};
use crate::time;
use bytes::Bytes;
pub(crate) use current_backup::check_current_backup;
use history::Agreed;
pub(crate) use history::{Change, Changes, History};
pub(crate) use model::Proposal;
use model::{Model, Switch};
pub(crate) use restore::check_first_state;
pub(crate) use self_reports::SelfReports;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use synod_handover::StateName;
use synod_kernel::change::{Chain, Closing};
use synod_kernel::descriptor::Cluster;
use synod_kernel::plain;
use synod_kernel::{Batch, ClientId, Digest, Executed, ExecutionOutcome, RequestKey, Seq};
use synod_sim::checkers::Vows;
use synod_state::{ReplyBody, Resolution};

/// What has to hold in every run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rule {
    /// Correct replicas execute the same batches in the same epochs, and hold the same states.
    Agreement,
    /// Everybody follows the chain of the switches that were executed, and enough replicas hold each closed state.
    OneChain,
    /// A switch is approved, announced last, in time, consented to, and migrated.
    Legitimacy,
    /// A request is executed at most once, with the right result, and is acknowledged only if it was executed.
    ExactlyOnce,
    /// A read shows a state that has everything which was acknowledged or read before it began.
    Reads,
    /// Nothing is executed or read beyond the rights of a client.
    Rights,
    /// Under joint governance an action is carried out exactly when g+1 operators have a live ballot for it.
    Ballots,
    /// An operator suspends one client once, until that is renewed, and never another operator or a replica.
    Suspensions,
    /// Nothing that a removed operator had, or has registered, acts any more.
    Dismissal,
    /// Each correct replica holds all the keys that an accepted change names for it, and its client is served.
    Start,
    /// A timer fires when f+1 members of the current epoch have voted for that, and not before.
    Timers,
    /// A lease ends when f+1 members of the current epoch have voted for that, and not before its time has passed.
    Leases,
    /// No correct replica contradicts a vow, sends one before it is durable, or loses a durable record.
    Vows,
    /// A replica signs a closing statement only if the closed state is on its disk.
    Closing,
    /// What was signed in one epoch counts in no other, and a replica leaves only when it is not needed.
    Departure,
    /// A certified state is the model's, is of the epoch that signs it, and has all that was acknowledged before.
    Backups,
    /// After the faults end, every change completes, every request ends, every departed replica leaves, and all
    /// history expires.
    Progress,
    /// Under a retention, every change is listed with its author until its time has passed, and the log only grows.
    Attribution,
    /// An undo needs votes, and gives each key what a model of the whole history says. An erased value leaves the
    /// state, and under the edition the disks.
    Undo,
    /// An account is charged only for its own changes, its charges tell nothing about the values of others, and its
    /// clients are refused exactly when they have filled a budget.
    Budgets,
    /// Under the edition, a batch postpones exactly the requests of clients that have had their share of large results.
    Shares,
    /// Below a declared prefix a client stores exactly the values that name the accepted generation, and after a
    /// restore none until the owner declares again. Only the undo of its first declaration ends a rule.
    Encryption,
    /// Each member gets answers and has requests taken up to its allowances, and no further.
    Allowances,
    /// A replica says that it is catching up exactly when it lags, and when a peer has used up its inquiries, its
    /// views or the requests of its client.
    SelfReports,
    /// A start during which the disk stops reading deletes no file that a good start keeps.
    FailedReads,
    /// Nothing panics, and what a correct replica writes or sends can be read.
    Assertions,
    /// Each epoch is a run of the specification that is proved, and begins with the state that the link names.
    Specification,
}

/// A rule that was broken, and a sentence that says how.
pub(crate) type Violation = (Rule, String);
pub(crate) type Verdict = Result<(), Violation>;

/// What the checker of vows has found.
pub(crate) fn of_vows(finding: Result<(), synod_sim::Violation>, epoch: usize) -> Verdict {
    finding.map_err(|violation| (Rule::Vows, format!("in epoch {epoch}, {}", violation.sentence)))
}

/// The results of the operations of a request; none if it was refused or postponed.
fn results_of(outcome: &Executed) -> Vec<Bytes> {
    if outcome.fate == ExecutionOutcome::Deferred {
        return Vec::new();
    }
    match plain::decode::<Resolution>(outcome.result.clone()).expect("a result is decodable").body {
        ReplyBody::Executed(results) => results,
        ReplyBody::Refused(_) => Vec::new(),
    }
}

/// Returns a violation unless the condition holds.
macro_rules! ensure {
    ($condition:expr, $rule:ident, $($sentence:tt)*) => {
        if !$condition {
            return Err(($crate::checker::Rule::$rule, format!($($sentence)*)));
        }
    };
}
pub(crate) use ensure;

/// All that correct replicas and clients have done so far.
pub(crate) struct Checker {
    pub(crate) model: Model,
    /// None if no epoch has a retention.
    pub(crate) history: Option<History>,
    /// The sequence number of the first state: 0, unless the cluster was restored.
    pub(crate) first: Seq,
    /// For each batch after that: its epoch, its digest and its outcomes.
    batches: Vec<(usize, Digest, Vec<Executed>)>,
    roots: BTreeMap<Seq, Digest>,
    /// For each host, the newest state that it has held durably.
    held: BTreeMap<usize, Seq>,
    /// The hosts that have held each state.
    holders: BTreeMap<Seq, BTreeSet<usize>>,
    /// By epoch.
    pub(crate) vows: Vec<Vows>,
    /// What clients have believed speculatively, of batches that are not executed yet.
    pub(crate) beliefs: Vec<(RequestKey, Seq, Option<Bytes>)>,
    /// The newest batch that a client has seen the effect of.
    pub(crate) reached: Seq,
    pub(crate) specification: specification::Specification,
}

/// A batch that a replica has executed, with the outcomes of its requests.
pub(crate) struct ExecutedBatch<'a> {
    pub(crate) seq: Seq,
    pub(crate) batch: &'a Batch,
    pub(crate) outcomes: Vec<Executed>,
}

impl Checker {
    pub(crate) fn new(plan: &Plan, genesis: &Arc<Cluster>) -> Self {
        let origin = plan.past.as_ref().map(|past| (past.origin.seq, past.origin.state));
        let first = origin.map_or(Seq::default(), |(seq, _)| seq);
        let vows = plan.shapes.iter().map(|shape| Vows::new(shape.members.len())).collect();
        let (batches, held, holders) = Default::default();
        Self {
            model: Model::new(plan),
            history: plan.has_retention().then(|| History::new(plan, genesis.clone())),
            first,
            batches,
            roots: origin.into_iter().collect(),
            held,
            holders,
            vows,
            beliefs: Vec::new(),
            reached: first,
            specification: specification::Specification::default(),
        }
    }

    /// The last batch that was executed.
    pub(crate) fn last(&self) -> Seq {
        self.first.plus(self.batches.len() as u64)
    }

    /// Whether an undo has begun and has not ended.
    pub(crate) fn is_undoing(&self) -> bool {
        self.history.as_ref().is_some_and(History::is_undoing)
    }

    /// A correct replica has executed a batch, because of votes that are durable.
    pub(crate) fn executed(&mut self, plan: &Plan, now: u64, epoch: usize, executed: ExecutedBatch<'_>) -> Verdict {
        let ExecutedBatch { seq, batch, outcomes } = executed;
        let done = (epoch, batch.digest(), outcomes);
        ensure!(seq > self.first, Agreement, "batch {seq} is executed, and the first state is at {}", self.first);
        if let Some(first) = self.batches.get(self.index(seq) - 1) {
            ensure!(*first == done, Agreement, "batch {seq} was executed as {first:?} and as {done:?}");
            return Ok(());
        }
        let last = self.last();
        let current = self.model.epoch();
        ensure!(
            seq == last.next() && epoch == current,
            Agreement,
            "batch {seq} of epoch {epoch} follows batch {last}, in epoch {current}"
        );
        let agreed = Agreed { epoch, seq, date_ms: time::shown_at(now).date_ms, batch, outcomes: &done.2 };
        let undone = match &mut self.history {
            Some(history) => history.execute(plan, &agreed)?,
            None => history::Undone::new(),
        };
        self.model.execute(plan, now, &agreed, &undone)?;
        if let Some(history) = &self.history {
            self.model.agenda.compare(&history.open_proposals())?;
        }
        self.batches.push(done);
        self.check_beliefs()
    }

    /// A correct replica holds a state durably.
    pub(crate) fn holds(&mut self, host: usize, seq: Seq, root: Digest) -> Verdict {
        ensure!(
            seq <= self.last(),
            Agreement,
            "host {host} holds a state after batch {seq}, which nobody has executed"
        );
        ensure!(*self.roots.entry(seq).or_insert(root) == root, Agreement, "host {host} holds another state at {seq}");
        let expected = self.history.as_ref().and_then(|history| history.root(seq)).unwrap_or(root);
        ensure!(root == expected, Agreement, "host {host} holds a state at {seq} that the agreed batches do not make");
        self.held.entry(host).and_modify(|held| *held = seq.max(*held)).or_insert(seq);
        self.holders.entry(seq).or_default().insert(host);
        Ok(())
    }

    /// A correct replica has fetched a state, or starts an epoch with it.
    pub(crate) fn believes(&self, host: usize, seq: Seq, root: Digest) -> Verdict {
        ensure!(
            self.roots.get(&seq) == Some(&root),
            Agreement,
            "host {host} believes a state at {seq} that no correct replica has"
        );
        Ok(())
    }

    /// The statement with which an epoch has to end, if its closed state is durable anywhere.
    pub(crate) fn closing(&self, epoch: usize) -> Option<Closing> {
        let &Switch { successor, seq } = self.model.switches.get(epoch)?;
        Some(Closing { successor, seq, state: *self.roots.get(&seq)? })
    }

    /// A correct replica or client has this chain.
    pub(crate) fn follows(&mut self, plan: &Plan, chain: &Chain) -> Verdict {
        self.specification.follow(plan, chain);
        self.specification.link(chain)?;
        let Some((epoch, link)) = chain.links().iter().enumerate().next_back() else { return Ok(()) };
        let closing = link.closing();
        let expected = self.closing(epoch);
        ensure!(
            Some(closing) == expected,
            OneChain,
            "epoch {epoch} is believed to end with {closing:?}, not {expected:?}"
        );
        let holders = self.holders[&link.seq].iter().filter(|host| plan.seat(epoch, **host).is_some()).count();
        ensure!(
            holders >= plan.correct_in_quorum(epoch),
            OneChain,
            "epoch {epoch} has a link, and {holders} correct members have its closed state"
        );
        Ok(())
    }

    /// A correct replica that knows this epoch ends for good.
    pub(crate) fn leaves(&self, plan: &Plan, host: usize, epoch: usize, start: Seq) -> Verdict {
        let members = plan.shapes[epoch].members.iter();
        let holders = members.filter(|member| self.held.get(&member.host) >= Some(&start)).count();
        ensure!(
            holders >= plan.correct_in_quorum(epoch),
            Departure,
            "host {host} leaves when {holders} correct members have a state of epoch {epoch}"
        );
        Ok(())
    }

    /// A correct replica starts an epoch with a state that serves these clients, each of which may read or not.
    pub(crate) fn serves(&self, plan: &Plan, epoch: usize, seq: Seq, served: &BTreeMap<ClientId, bool>) -> Verdict {
        let shape = &plan.shapes[epoch];
        let has_clocks = shape.members.iter().all(|member| served.get(&member.clock()) == Some(&false));
        ensure!(has_clocks, Start, "in epoch {epoch} the client of a member is not served, or has rights");
        for (client, standing) in self.model.states[self.index(seq)].clients.iter().enumerate() {
            let found = served.get(&client_id(client));
            let is_gone = plan.is_dismissed(epoch) && CONSPIRATORS.contains(&client);
            ensure!(!is_gone || found.is_none(), Dismissal, "client {client} is served after its operator has left");
            let is_right = found.copied() == standing.is_served().then_some(standing.may_read());
            ensure!(is_right, Rights, "client {client} should be {standing:?} at {seq}, and may read: {found:?}");
        }
        let strangers = served.keys().filter(|client| number(**client).is_none()).count() - shape.members.len();
        ensure!(strangers == 0 || !plan.is_dismissed(epoch), Dismissal, "epoch {epoch} serves {strangers} strangers");
        Ok(())
    }

    /// A client believes that its request was executed in this batch with this result.
    pub(crate) fn acknowledged(&mut self, key: RequestKey, seq: Seq, result: Option<&Bytes>) -> Verdict {
        let known = self.model.executions.get(&key).map(|(seq, result)| (*seq, result.as_ref()));
        ensure!(
            known == Some((seq, result)),
            ExactlyOnce,
            "{key:?} is acknowledged at {seq} with {result:?}, and was executed as {known:?}"
        );
        self.reached = self.reached.max(seq);
        Ok(())
    }

    /// The same because of speculative answers: it is checked when the batch is executed.
    pub(crate) fn believed(&mut self, key: RequestKey, seq: Seq, result: Option<Bytes>) -> Verdict {
        self.reached = self.reached.max(seq);
        self.beliefs.push((key, seq, result));
        self.check_beliefs()
    }

    fn check_beliefs(&mut self) -> Verdict {
        let last = self.last();
        let due: Vec<_> = self.beliefs.extract_if(.., |(_, seq, _)| *seq <= last).collect();
        for (key, seq, result) in due {
            self.acknowledged(key, seq, result.as_ref())?;
        }
        Ok(())
    }

    /// A client believes the result of a read, which it began when `floor` was reached.
    pub(crate) fn read(&mut self, client: usize, counter: u8, floor: Seq, number: Option<u64>) -> Verdict {
        let states = || (floor.get()..).zip(self.model.states.iter().skip(self.index(floor)));
        ensure!(states().any(|(_, state)| state.may_read(client)), Rights, "client {client} reads without the right");
        let seen =
            states().find(|(_, state)| state.may_read(client) && Some(state.counters[usize::from(counter)]) == number);
        let Some((seq, _)) = seen else {
            return Err((Rule::Reads, format!("client {client} reads {number:?}, which no state from {floor} on has")));
        };
        self.reached = self.reached.max(Seq::new(seq));
        Ok(())
    }

    /// A correct replica signs the name of a state, in which its service reads these counters.
    pub(crate) fn vouches(&self, host: usize, epoch: usize, name: StateName, counters: Option<Vec<u64>>) -> Verdict {
        self.check_name(epoch, name)?;
        let expected = self.model.states[self.index(name.seq)].counters;
        ensure!(
            counters == Some(expected.to_vec()),
            Backups,
            "host {host} vouches for {counters:?} at {}, not for {expected:?}",
            name.seq
        );
        Ok(())
    }

    /// A client believes a certificate of this epoch, for a backup that it began when `floor` was reached.
    pub(crate) fn certified(&self, epoch: usize, name: StateName, floor: Seq) -> Verdict {
        ensure!(name.seq >= floor, Backups, "a backup at {} began after batch {floor} was acknowledged", name.seq);
        self.check_name(epoch, name)
    }

    fn check_name(&self, epoch: usize, StateName { seq, root }: StateName) -> Verdict {
        let is_true = seq >= self.first && self.roots.get(&seq) == Some(&root);
        ensure!(is_true, Backups, "epoch {epoch} signs a state at {seq} that no correct replica has");
        let own = self.model.switches.iter().filter(|switch| switch.seq <= seq).count();
        ensure!(own == epoch, Backups, "epoch {epoch} signs the state at {seq}, which belongs to epoch {own}");
        Ok(())
    }

    /// The newest state before this sequence number that a correct replica has held.
    pub(crate) fn state_before(&self, seq: Seq) -> Option<StateName> {
        self.roots.range(..seq).next_back().map(|(&seq, &root)| StateName { seq, root })
    }

    /// How many batches lie between the first state and this one.
    fn index(&self, seq: Seq) -> usize {
        usize::try_from(seq.minus(self.first.get()).get()).unwrap_or(usize::MAX)
    }
}
