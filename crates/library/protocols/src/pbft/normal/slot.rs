//! The votes for one sequence number, and what they prove.
//!
//! Votes are those of the current view; certificates outlive views. The predicates are the paper's, asked anew
//! whenever something was added, so the order in which messages arrive cannot matter.

use crate::pbft::message::Hint;
use crate::pbft::speculation::round::{Certified, Round};
use crate::pbft::statement::{Acceptance, Commit, Prepare};
use alloc::collections::BTreeSet;
use synod_kernel::{Certificate, Digest, Equivocation, Membership, ReplicaId, Signed, Tally, View};

/// Everything about one sequence number above the last stable checkpoint.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Slot {
    /// What the primary of the current view proposed here, once accepted.
    proposal: Option<Signed<Prepare>>,
    /// The batch that the primary offered here without a signature, by itself or in a round.
    offered: Option<Digest>,
    /// The batch that the primary proposed, if f+1 peers have told this replica at its start that they have accepted
    /// it.
    late_offer: Option<Digest>,
    /// The primary's round that ends here. The proposal and the votes may name that round in place of a batch.
    round: Option<Round>,
    /// Prepares of the current view, the proposal among them.
    prepares: Tally<Prepare>,
    /// Commits of the current view.
    commits: Tally<Commit>,
    /// The digest that a strong quorum of commits names, if this replica has neither a batch nor a round with that
    /// digest.
    unknown: Option<Digest>,
    /// Whether this replica has asked voters for what they have voted for.
    has_asked: bool,
    /// The prepared certificate of the highest view.
    prepared: Option<Certified<Prepare>>,
    /// Proof that a batch is committed here, in whatever view.
    committed: Option<Certified<Commit>>,
    /// What was accepted last, in whatever view. Only replicas that speculate keep that.
    accepted: Option<Acceptance>,
}

#[allow(clippy::result_large_err, reason = "evidence is rare")]
impl Slot {
    /// Counts a PREPARE. Fails if its author voted for another batch before: that is evidence.
    pub(crate) fn count_prepare(&mut self, vote: Signed<Prepare>) -> Result<(), Equivocation<Prepare>> {
        self.prepares.cast(vote)
    }

    /// Counts a COMMIT. Fails if its author committed to another batch before: that is evidence.
    pub(crate) fn count_commit(&mut self, vote: Signed<Commit>) -> Result<(), Equivocation<Commit>> {
        self.commits.cast(vote)
    }

    /// Accepts what the primary of the current view proposes, which is its vote as well.
    ///
    /// # Panics
    /// If a vote of the primary for another batch was counted.
    pub(crate) fn set_proposal(&mut self, proposal: Signed<Prepare>) {
        self.prepares.cast(proposal.clone()).expect("the primary's only vote for this sequence number");
        self.proposal = Some(proposal);
    }

    /// Notes what the primary of `view` offers, unless something else stands. Returns whether this batch stands now.
    pub(crate) fn offer(&mut self, view: View, digest: Digest) -> bool {
        if self.offered.is_none() {
            // A replica accepts one batch at a number in a view, so what it has accepted goes before any offer.
            self.offered = Some(self.accepted_in(view).unwrap_or(digest));
        }
        self.offered == Some(digest)
    }

    /// Notes that f+1 peers have accepted the batch that is proposed.
    pub(crate) fn note_late_offer(&mut self) {
        self.late_offer = self.proposed();
    }

    /// Notes the round that ends here.
    pub(crate) fn note_round(&mut self, round: Round) {
        self.round = Some(round);
    }

    /// Notes that a batch is accepted here.
    pub(crate) fn note_accepted(&mut self, acceptance: Acceptance) {
        self.accepted = Some(acceptance);
    }

    /// What was accepted last.
    pub(crate) fn accepted(&self) -> Option<Acceptance> {
        self.accepted
    }

    /// The batch that was accepted in this view.
    pub(crate) fn accepted_in(&self, view: View) -> Option<Digest> {
        let accepted = self.accepted?;
        if accepted.view == view { Some(accepted.digest) } else { None }
    }

    /// The round that ends here, if the proposal names it.
    pub(crate) fn round(&self) -> Option<&Round> {
        let round = self.round.as_ref()?;
        if self.signed() == Some(round.digest()) { Some(round) } else { None }
    }

    /// The batch that was offered here, unless the primary has proposed it by itself, with a signature.
    pub(crate) fn offered(&self) -> Option<Digest> {
        if self.offered == self.signed() { None } else { self.offered }
    }

    /// What the proposal names: a batch or a round.
    pub(crate) fn signed(&self) -> Option<Digest> {
        self.proposal.as_ref().map(|vote| vote.statement().digest)
    }

    /// Forgets what belonged to the view that was left. Certificates stay, and so does what was accepted.
    pub(crate) fn leave_view(&mut self) {
        self.proposal = None;
        self.offered = None;
        self.late_offer = None;
        self.round = None;
        self.unknown = None;
        self.has_asked = false;
        self.prepares = Tally::default();
        self.commits = Tally::default();
    }

    /// What the primary of the current view proposed.
    pub(crate) fn proposal(&self) -> Option<&Signed<Prepare>> {
        self.proposal.as_ref()
    }

    /// The message that shows the proposal to a peer, with its round if it has one.
    pub(crate) fn shown_proposal(&self) -> Option<Hint> {
        let vote = self.proposal.clone()?;
        match self.round() {
            Some(round) => Some(Hint::Round { vote, round: round.clone() }),
            None => Some(Hint::Proposal(vote)),
        }
    }

    /// The batch that the primary has offered here, or else what its proposal names.
    pub(crate) fn proposed(&self) -> Option<Digest> {
        self.offered.or(self.signed())
    }

    /// The batch that is committed here, or else what the primary has [proposed](Self::proposed).
    pub(crate) fn decided_or_proposed(&self) -> Option<Digest> {
        self.decided().or(self.proposed())
    }

    /// The PREPARE of one replica in the current view.
    pub(crate) fn prepare_of(&self, id: ReplicaId) -> Option<&Signed<Prepare>> {
        self.prepares.vote_of(id)
    }

    /// The COMMIT of one replica in the current view.
    pub(crate) fn commit_of(&self, id: ReplicaId) -> Option<&Signed<Commit>> {
        self.commits.vote_of(id)
    }

    /// Whose PREPARE or COMMIT in the current view is for this batch or round.
    pub(crate) fn voters(&self, digest: Digest) -> BTreeSet<ReplicaId> {
        let prepared = self.prepares.votes().filter(|vote| vote.statement().digest == digest).map(Signed::signer);
        let committed = self.commits.votes().filter(|vote| vote.statement().digest == digest).map(Signed::signer);
        prepared.chain(committed).collect()
    }

    /// Whether this replica has asked the voters for what it lacks here.
    pub(crate) fn has_asked(&self) -> bool {
        self.has_asked
    }

    /// Notes that this replica has asked the voters for what it lacks here.
    pub(crate) fn note_asked(&mut self) {
        self.has_asked = true;
    }

    /// Whose PREPARE in the current view is for another batch than this.
    pub(crate) fn dissenters(&self, digest: Digest) -> impl Iterator<Item = ReplicaId> + '_ {
        self.prepares.votes().filter(move |vote| vote.statement().digest != digest).map(Signed::signer)
    }

    /// prepared(m, v, n, i) for the current view, if it holds and was not noted yet: the proposal and a strong
    /// quorum of prepares that agree with it. [PBFT-OSDI99 §4.2]
    pub(crate) fn newly_prepared(&self, view: View, members: &Membership) -> Option<Certificate<Prepare>> {
        if self.prepared.as_ref().is_some_and(|proof| proof.view() >= view) {
            return None;
        }
        let proposal = self.proposal.as_ref()?;
        self.prepares.certificate(proposal.statement(), members)
    }

    /// committed-local(m, v, n, i), if it holds and was not noted yet. [PBFT-OSDI99 §4.2]
    ///
    /// Deviation: a strong quorum of commits suffices, without this replica having prepared: each of them vouches
    /// for a durable prepared certificate, and f+1 of them come from correct replicas.
    pub(crate) fn newly_committed(&self, members: &Membership) -> Option<Certificate<Commit>> {
        if self.committed.is_some() || self.commits.votes().len() < members.strong() {
            return None;
        }
        self.commits.votes().find_map(|vote| self.commits.certificate(vote.statement(), members))
    }

    /// Notes that a batch is prepared here, unless the slot has a certificate of the same or a later view. Returns
    /// whether the certificate was taken.
    pub(crate) fn note_prepared(&mut self, proof: Certified<Prepare>) -> bool {
        let is_new = self.prepared.as_ref().is_none_or(|known| known.view() < proof.view());
        if is_new {
            self.prepared = Some(proof);
        }
        is_new
    }

    /// Notes that something with this digest is committed here. Returns whether that is new.
    pub(crate) fn note_unknown(&mut self, digest: Digest) -> bool {
        let is_new = self.unknown.is_none();
        self.unknown = Some(digest);
        is_new
    }

    /// Notes that a batch is committed here.
    pub(crate) fn note_committed(&mut self, proof: Certified<Commit>) {
        self.committed = Some(proof);
    }

    /// The prepared certificate of the highest view.
    pub(crate) fn prepared(&self) -> Option<&Certified<Prepare>> {
        self.prepared.as_ref()
    }

    /// The proof that a batch is committed here.
    pub(crate) fn committed(&self) -> Option<&Certified<Commit>> {
        self.committed.as_ref()
    }

    /// The batch that is committed here.
    pub(crate) fn decided(&self) -> Option<Digest> {
        self.committed.as_ref().map(Certified::batch)
    }

    /// Whether another batch than this is committed here.
    pub(crate) fn is_decided_otherwise(&self, digest: Digest) -> bool {
        self.decided().is_some_and(|decided| decided != digest)
    }

    /// The batch for which no more prepares of the current view are needed: it is prepared, and nobody voted otherwise.
    pub(crate) fn stale_prepares(&self, view: View) -> Option<Digest> {
        let proof = self.prepared.as_ref()?;
        if proof.view() != view {
            return None;
        }
        let digest = proof.voted_here()?;
        // After a vote for another batch, a vote that agrees may be its author's second one, and so be evidence.
        let is_unanimous = self.dissenters(digest).next().is_none();
        if is_unanimous { Some(digest) } else { None }
    }

    /// The batch for which no more commits are needed: it is committed, and nobody voted otherwise.
    pub(crate) fn stale_commits(&self) -> Option<Digest> {
        let digest = self.committed.as_ref()?.voted_here()?;
        let is_unanimous = self.commits.votes().all(|vote| vote.statement().digest == digest);
        if is_unanimous { Some(digest) } else { None }
    }

    /// What a strong quorum has committed, if this replica has neither a batch nor a round with that digest.
    pub(crate) fn unknown(&self) -> Option<Digest> {
        self.unknown
    }

    /// Whether this replica has accepted a batch here, has voted for it or has a certificate for it, or may have
    /// answered for it before it lost a part of its log.
    pub(crate) fn is_bound_to(&self, own: ReplicaId, digest: Digest) -> bool {
        let accepted = self.accepted.map(|acceptance| acceptance.digest);
        let voted = self.prepare_of(own).map(|vote| vote.statement().digest);
        let prepared = self.prepared.as_ref().map(Certified::batch);
        [accepted, voted, prepared, self.late_offer].contains(&Some(digest))
    }

    /// Every batch that something here names.
    pub(crate) fn digests(&self) -> impl Iterator<Item = Digest> + '_ {
        let accepted = self.accepted.map(|acceptance| acceptance.digest);
        let prepared = self.prepared.as_ref().map(Certified::batch);
        let committed = self.decided().or(self.unknown);
        [self.offered, self.signed(), accepted, prepared, committed].into_iter().flatten()
    }
}
