//! Assesses the state of the cluster from the answers of its replicas.
//!
//! A faulty replica may say anything about itself and others. So a view or sequence number counts as reached when f+1
//! replicas have reached it, and a replica counts as accused when f+1 replicas accuse it. Whether a write can be
//! ordered depends on which replicas are connected: see [`Links`].

use super::links::{Circle, Links};
use std::collections::{BTreeMap, BTreeSet};
use synod_kernel::{Digest, Membership, ReplicaId, ReplicaState, Seq, Status, View};
use synod_net::status::{DiskReport, Fetched};

/// The status that a replica reported, or why it did not answer.
pub(crate) type Word = Result<Status, String>;

/// The state of a cluster.
pub(crate) struct Assessment {
    membership: Membership,
    /// How many batches apart replicas may be and still vote on the same sequence numbers: the window L.
    window: u64,
    words: Vec<Word>,
    links: Links,
    view: Option<View>,
    executed: Seq,
    /// The replicas with which a write is ordered, or the strongest such set if it is not strong enough.
    circle: Circle,
    writes: Writes,
    /// What the replicas report of their disks, as far as they do.
    disks: Vec<Option<DiskReport>>,
    /// Whether each says that deleting keys can relieve its disk.
    helped: Vec<bool>,
    /// How far they have fetched a state.
    fetched: Vec<Option<Fetched>>,
    /// The replicas against which there is verified evidence.
    pub(crate) proved_faulty: Vec<ReplicaId>,
    /// The replicas that say that they may still have a value that was erased.
    pub(crate) erasing: Vec<ReplicaId>,
    /// The replicas that say that they are freeing space with checkpoints.
    pub(crate) cleaning: Vec<ReplicaId>,
    /// The name of each replica's operator, fit for printing.
    pub(crate) operators: Vec<String>,
    /// Whether a retention keeps what is deleted.
    pub(crate) has_retention: bool,
    /// How many wrong answers each replica has given this command in this epoch.
    wrong_answers: Vec<u64>,
    /// Whether f+1 replicas have said for a while that requests wait, and have executed none.
    pub(crate) is_stalled: bool,
}

/// Whether a write that is sent now would be ordered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Writes {
    /// It is ordered.
    Ordered,
    /// Not in the current view, but the write triggers a view change, after which it is ordered.
    AfterViewChange,
    /// It is not ordered unless something changes.
    Stopped,
}

/// What part a replica takes in ordering.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Standing {
    /// It votes in the current view, is connected to enough others, and is not accused.
    TakesPart,
    /// It would vote, but is not connected to enough of the voting replicas.
    CutOff,
    /// It has left the current view before the others, and votes again as soon as f others leave it, too.
    Waits,
    /// It answers, but is in an earlier view, changing views, or fetching state.
    StandsBy,
    /// f+1 replicas hold evidence against it.
    Accused,
    /// It does not answer.
    Unreachable,
}

impl Assessment {
    /// Assesses the answers of all replicas, given in order. `connected` has, for each replica, the peers to which it
    /// reports a connection in both directions.
    pub(crate) fn new(membership: &Membership, window: u64, words: Vec<Word>, connected: &[Vec<ReplicaId>]) -> Self {
        let answers = || words.iter().filter_map(|word| word.as_ref().ok());
        let view = vouched(membership, answers().map(|status| status.view));
        let executed = vouched(membership, answers().map(|status| status.executed)).unwrap_or_default();
        let links = Links::new(membership, connected);
        let mut assessment = Self {
            proved_faulty: Vec::new(),
            membership: *membership,
            window,
            view,
            executed,
            words,
            links,
            circle: Circle::default(),
            writes: Writes::Stopped,
            disks: Vec::new(),
            helped: Vec::new(),
            fetched: Vec::new(),
            erasing: Vec::new(),
            cleaning: Vec::new(),
            operators: Vec::new(),
            has_retention: false,
            wrong_answers: Vec::new(),
            is_stalled: false,
        };
        (assessment.circle, assessment.writes) = assessment.order();
        assessment
    }

    /// Adds what each replica reports of its disk, and whether deleting keys can relieve that disk.
    pub(crate) fn with_disks(self, disks: Vec<Option<DiskReport>>, helped: Vec<bool>) -> Self {
        Self { disks, helped, ..self }
    }

    /// The same with how far the replicas have fetched a state, in order.
    pub(crate) fn with_fetched(self, fetched: Vec<Option<Fetched>>) -> Self {
        Self { fetched, ..self }
    }

    /// Adds how many wrong answers each replica has given, in order.
    pub(crate) fn with_wrong_answers(self, wrong_answers: Vec<u64>) -> Self {
        Self { wrong_answers, ..self }
    }

    /// How many answers of a replica to this command f+1 others have contradicted.
    pub(crate) fn wrong_answers(&self, id: ReplicaId) -> u64 {
        self.wrong_answers.get(id.index()).copied().unwrap_or_default()
    }

    /// The replicas that have given this command a wrong answer. They may still vote, but nobody can count on that.
    /// There are none if the command cannot tell who lies.
    pub(crate) fn liars(&self) -> impl Iterator<Item = ReplicaId> {
        let can_tell = !self.has_too_many_faulty();
        self.membership.replicas().filter(move |id| can_tell && self.wrong_answers(*id) > 0)
    }

    /// The replicas that are outvoted, accused or proved faulty.
    pub(crate) fn suspects(&self) -> Vec<ReplicaId> {
        let is_suspect =
            |id: &ReplicaId| self.wrong_answers(*id) > 0 || self.is_accused(*id) || self.proved_faulty.contains(id);
        self.membership.replicas().filter(is_suspect).collect()
    }

    /// Whether more than f replicas are faulty. f+1 replicas can then outvote and accuse correct ones, so only verified
    /// evidence tells who is faulty.
    pub(crate) fn has_too_many_faulty(&self) -> bool {
        self.suspects().len() > self.faults()
    }

    /// How far a replica has fetched a state, if it has a piece of one.
    pub(crate) fn fetched(&self, id: ReplicaId) -> Option<Fetched> {
        *self.fetched.get(id.index())?
    }

    /// The replicas that say that they have lost votes or fetch a state, and which of the two.
    pub(crate) fn under_repair(&self) -> impl Iterator<Item = (ReplicaId, ReplicaState)> {
        use ReplicaState::{Recovering, Transfer, TransferAndViewChange};
        let words = self.membership.replicas().zip(&self.words);
        let states = words.filter_map(|(id, word)| Some((id, word.as_ref().ok()?.replica_state()?)));
        states.filter(|(_, state)| matches!(state, Recovering | Transfer | TransferAndViewChange))
    }

    /// The disks that the replicas report.
    pub(crate) fn disks(&self) -> impl Iterator<Item = (ReplicaId, DiskReport)> {
        self.membership.replicas().zip(&self.disks).filter_map(|(id, disk)| Some((id, (*disk)?)))
    }

    /// Whether replicas take writes: they stop when more disks are full than replicas may be faulty.
    pub(crate) fn have_disk_space(&self) -> bool {
        self.disks().filter(|(_, disk)| disk.is_full).count() <= self.faults()
    }

    /// Whether deleting keys makes the replicas take writes again: it relieves the full disk of an honest replica, and
    /// leaves too few others full.
    pub(crate) fn can_deletion_help(&self) -> bool {
        let full = self.disks().filter(|(_, disk)| disk.is_full);
        let (helped, others): (Vec<_>, Vec<_>) = full.partition(|(id, _)| self.helped.get(id.index()) == Some(&true));
        helped.len() > self.faults() && others.len() <= self.faults()
    }

    /// The replicas with which a write would be ordered now, and whether they are enough.
    ///
    /// Replicas notice only at the next write that their primary is gone, so until then they report a normal state.
    /// During a view change it is unknown whether the change will succeed.
    fn order(&self) -> (Circle, Writes) {
        let voters = || self.membership.replicas().filter(|id| self.votes(*id));
        let of_primary = self.primary().map_or_else(Circle::default, |primary| self.links.circle(primary, voters()));
        if of_primary.strength >= self.needed() {
            return (of_primary, Writes::Ordered);
        }
        // Among equals, a replica that reaches nobody is the one that is cut off.
        let circles = voters().map(|id| (self.links.circle(id, voters()), self.links.reached_by(id).count()));
        let now = circles.max_by_key(|(circle, links)| (circle.strength, *links)).unwrap_or_default().0;
        let is_enough = self.circles_after_view_change(&[]).any(|circle| circle.strength >= self.needed());
        (now, if is_enough { Writes::AfterViewChange } else { Writes::Stopped })
    }

    /// For each replica that will vote in the next view, its circle if it were the primary and the `absent` were gone.
    fn circles_after_view_change(&self, absent: &[ReplicaId]) -> impl Iterator<Item = Circle> {
        let will_vote = move |id: &ReplicaId| !absent.contains(id) && (self.votes(*id) || self.waits(*id));
        let voters = move || self.membership.replicas().filter(will_vote);
        voters().map(move |primary| self.links.circle(primary, voters()))
    }

    /// Whether writes have stopped only because the accused do not count. They may still vote, if they choose to.
    pub(crate) fn may_accused_help(&self) -> bool {
        let may_vote = |id: &ReplicaId| self.votes(*id) || self.waits(*id) || self.standing(*id) == Standing::Accused;
        let voters: Vec<ReplicaId> = self.membership.replicas().filter(may_vote).collect();
        let can_lead = |id: &ReplicaId| self.links.circle(*id, voters.iter().copied()).strength >= self.needed();
        self.writes == Writes::Stopped && voters.iter().any(can_lead)
    }

    /// The answers of the replicas, in order.
    pub(crate) fn words(&self) -> impl Iterator<Item = (ReplicaId, &Word)> {
        self.membership.replicas().zip(&self.words)
    }

    /// The highest view that at least one honest replica has reached; the first view if too few answer.
    pub(crate) fn view(&self) -> View {
        self.view.unwrap_or_default()
    }

    /// The primary of that view; `None` if too few replicas answer.
    pub(crate) fn primary(&self) -> Option<ReplicaId> {
        self.view.map(|view| self.membership.primary(view))
    }

    /// The highest sequence number that at least one honest replica has executed; 0 if too few answer.
    pub(crate) fn executed(&self) -> Seq {
        self.executed
    }

    /// The other replicas to which a replica is connected, as both ends say.
    pub(crate) fn reached_by(&self, id: ReplicaId) -> impl Iterator<Item = ReplicaId> {
        self.links.reached_by(id)
    }

    /// Whether a write would be ordered.
    pub(crate) fn writes(&self) -> Writes {
        self.writes
    }

    /// How many batches a replica is behind a sequence number that at least one honest replica has executed.
    pub(crate) fn lag(&self, status: &Status) -> u64 {
        self.executed.get().saturating_sub(status.executed.get())
    }

    /// What part a replica takes in ordering.
    pub(crate) fn standing(&self, id: ReplicaId) -> Standing {
        match &self.words[id.index()] {
            Err(_) => Standing::Unreachable,
            Ok(_) if self.is_accused(id) => Standing::Accused,
            Ok(_) if self.votes(id) && self.circle.contains(id) => Standing::TakesPart,
            Ok(_) if self.votes(id) => Standing::CutOff,
            Ok(_) if self.waits(id) => Standing::Waits,
            Ok(_) => Standing::StandsBy,
        }
    }

    /// Whether a replica votes in the current view, if its messages arrive.
    fn votes(&self, id: ReplicaId) -> bool {
        self.is_in(id, |status| {
            let votes = matches!(status.replica_state(), Some(ReplicaState::Normal | ReplicaState::Diverging { .. }));
            votes && Some(status.view) >= self.view && self.lag(status) <= self.window
        })
    }

    /// Whether a replica has left the current view before the others.
    fn waits(&self, id: ReplicaId) -> bool {
        self.is_in(id, |status| {
            status.replica_state() == Some(ReplicaState::ViewChange) && Some(status.view) > self.view
        })
    }

    fn is_in(&self, id: ReplicaId, condition: impl Fn(&Status) -> bool) -> bool {
        !self.is_accused(id) && self.words[id.index()].as_ref().is_ok_and(condition)
    }

    fn is_accused(&self, id: ReplicaId) -> bool {
        self.accusers(id).len() >= self.membership.weak()
    }

    /// The replicas that f+1 replicas accuse, whether they answer or not.
    pub(crate) fn accused(&self) -> impl Iterator<Item = ReplicaId> {
        self.membership.replicas().filter(|id| self.is_accused(*id))
    }

    /// The replicas that report evidence against a replica.
    pub(crate) fn accusers(&self, id: ReplicaId) -> Vec<ReplicaId> {
        let accuses = |word: &Word| word.as_ref().is_ok_and(|status| status.accused.contains(&id));
        self.words().filter(|(_, word)| accuses(word)).map(|(accuser, _)| accuser).collect()
    }

    /// Replicas whose service computes another state than the others' do, with the number of checkpoints that differ
    /// and the number of those compared, as they report themselves.
    pub(crate) fn diverging(&self) -> Vec<(ReplicaId, u8, u8)> {
        let counts = |(id, word): (ReplicaId, &Word)| match word.as_ref().ok()?.replica_state()? {
            ReplicaState::Diverging { differing, checkpoints } => Some((id, differing, checkpoints)),
            _ => None,
        };
        self.words().filter_map(counts).collect()
    }

    /// Replicas that say that another process runs with their key.
    pub(crate) fn running_twice(&self) -> impl Iterator<Item = ReplicaId> {
        let runs = |word: &Word| word.as_ref().is_ok_and(|it| it.replica_state() == Some(ReplicaState::RunsTwice));
        self.words().filter(move |(_, word)| runs(word)).map(|(id, _)| id)
    }

    /// Replicas that may have forgotten votes, if they are too many to recover: each needs a quorum of others.
    pub(crate) fn stuck(&self) -> Vec<ReplicaId> {
        let recovers = |word: &Word| word.as_ref().is_ok_and(|it| it.replica_state() == Some(ReplicaState::Recovering));
        let recovering: Vec<ReplicaId> = self.words().filter(|(_, word)| recovers(word)).map(|(id, _)| id).collect();
        let is_stuck = recovering.len() > 1 && self.size() - recovering.len() < self.needed();
        if is_stuck { recovering } else { Vec::new() }
    }

    /// Whether a quorum answers, and no honest replica is known to have executed this batch. That proves no loss.
    pub(crate) fn may_lack(&self, seq: u64) -> bool {
        self.has_quorum() && self.executed.get() < seq
    }

    /// How many replicas answer.
    pub(crate) fn answering(&self) -> usize {
        self.words.iter().filter(|word| word.is_ok()).count()
    }

    /// How many replicas have this standing.
    pub(crate) fn count(&self, standing: Standing) -> usize {
        self.with_standing(standing).len()
    }

    /// The replicas that have this standing.
    pub(crate) fn with_standing(&self, standing: Standing) -> Vec<ReplicaId> {
        self.membership.replicas().filter(|id| self.standing(*id) == standing).collect()
    }

    /// How many faulty replicas the cluster was made to tolerate: f.
    pub(crate) fn faults(&self) -> usize {
        usize::from(self.membership.tolerated())
    }

    /// The size of the quorum that is needed to read or write.
    pub(crate) fn needed(&self) -> usize {
        self.membership.strong()
    }

    /// How many replicas there are.
    pub(crate) fn size(&self) -> usize {
        self.words.len()
    }

    /// Whether a quorum of replicas answers.
    pub(crate) fn has_quorum(&self) -> bool {
        self.answering() >= self.needed()
    }

    /// How many more replicas may fail, in any way, before the service stops for good. That is limited by the quorum,
    /// and by f as the number of faulty replicas. A replica that waits in a later view counts as available, because the
    /// others join it after one more failure.
    ///
    /// k more may fail if more than k replicas have, as primary, a circle whose strength exceeds the quorum by k: after
    /// the failures one of these primaries is left, and each member of its circle has lost at most k connections.
    pub(crate) fn tolerates(&self) -> usize {
        if self.writes == Writes::Stopped {
            return 0;
        }
        let suspects = self.suspects();
        let diverges = |id: &ReplicaId| self.diverging().iter().any(|(diverging, ..)| diverging == id);
        let is_faulty = |id: &ReplicaId| suspects.contains(id) || diverges(id);
        let faulty: Vec<ReplicaId> = self.membership.replicas().filter(is_faulty).collect();
        let faults_left = self.faults().saturating_sub(faulty.len());
        // A faulty replica that votes today can fall silent at any time.
        let strengths: Vec<usize> = self.circles_after_view_change(&faulty).map(|circle| circle.strength).collect();
        let can_lead_after = |failures: usize| strengths.iter().filter(|s| **s >= self.needed() + failures).count();
        (0..=faults_left).rev().find(|failures| can_lead_after(*failures) > *failures).unwrap_or_default()
    }

    /// Whether more than f replicas have used up their window, so that nothing is ordered until a checkpoint is stable.
    /// Replicas that trust each other do not wait for one another's checkpoints.
    pub(crate) fn awaits_checkpoint(&self) -> bool {
        let ahead = |status: &Status| status.executed.get().saturating_sub(status.checkpoint.get());
        let ahead = vouched(&self.membership, self.words.iter().flatten().map(ahead));
        // One slow replica and a liar hold up nobody.
        let stable = vouched(&self.membership, self.words.iter().flatten().map(|status| status.checkpoint));
        let is_used_up = self.executed.get().saturating_sub(stable.unwrap_or_default().get()) >= self.window;
        self.membership.weak() > 1 && is_used_up && ahead.is_some_and(|ahead| ahead >= self.window)
    }

    /// Checkpoints for which replicas report different states.
    pub(crate) fn diverged(&self) -> Vec<Seq> {
        let checkpoints: BTreeSet<Seq> = self.words.iter().flatten().map(|status| status.checkpoint).collect();
        checkpoints.into_iter().filter(|checkpoint| self.states_at(*checkpoint).len() > 1).collect()
    }

    /// The replicas that report another state at this checkpoint than f+1 others. None unless one state has so many,
    /// and at most f replicas contradict it.
    pub(crate) fn outvoted(&self, checkpoint: Seq) -> Option<Vec<ReplicaId>> {
        let (vouched, others): (Vec<_>, Vec<_>) =
            self.states_at(checkpoint).into_values().partition(|replicas| replicas.len() >= self.membership.weak());
        let outvoted = others.concat();
        (vouched.len() == 1 && outvoted.len() <= self.faults() && !self.has_too_many_faulty()).then_some(outvoted)
    }

    /// Who reports which state at a checkpoint. A replica that knows none reports zeros.
    fn states_at(&self, checkpoint: Seq) -> BTreeMap<Digest, Vec<ReplicaId>> {
        let mut states: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (id, status) in self.words().filter_map(|(id, word)| Some((id, word.as_ref().ok()?))) {
            if status.checkpoint == checkpoint && status.digest != Digest::ZERO {
                states.entry(status.digest).or_default().push(id);
            }
        }
        states
    }
}

/// The largest value that at least f+1 replicas have reached; `None` if fewer answer.
pub(super) fn vouched<T: Ord>(membership: &Membership, values: impl Iterator<Item = T>) -> Option<T> {
    let mut values: Vec<T> = values.collect();
    values.sort_unstable();
    values.into_iter().rev().nth(membership.weak() - 1)
}

#[cfg(test)]
mod tests;
