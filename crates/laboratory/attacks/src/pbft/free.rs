//! Everything that corrupted replicas can send in a small world, for exhaustive exploration.
//!
//! There is no strategy: the corrupted replicas send whatever they can sign by now, and every replica may receive each
//! of these messages at any time, or never. They vote for every batch in every phase and view, ask for every view with
//! every valid view-change message, and start the views that they lead with every V that they can put together.
//! Messages that an honest replica could not decode are left out, because they change nothing. [PBFT-OSDI99 §4.2–4.4]

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::sync::Arc;
use alloc::vec::Vec;
use synod_kernel::certificate::Weak;
use synod_kernel::{
    Batch, Certificate, Digest, Domain, Membership, Message, ReplicaId, Seq, Signed, Signer, Statement, Tally, View,
};
use synod_protocols::pbft::{
    Commit, Hint, JustifiedViewChange, NewView, PrePrepare, Prepare, Replica, Suspect, ViewChange, Vow,
};

/// What the corrupted replicas have: keys, and batches of requests that clients signed.
#[derive(Clone)]
pub struct Free {
    /// The domain of all signatures.
    pub domain: Domain,
    /// The members of the cluster.
    pub membership: Membership,
    /// The corrupted replicas and their keys.
    pub signers: BTreeMap<ReplicaId, Arc<dyn Signer>>,
    /// The batches that they may propose and vote for.
    pub batches: Vec<Batch>,
    /// The sequence numbers that they may use, in ascending order.
    pub places: Vec<Seq>,
    /// The last view that they may use.
    pub last_view: View,
}

/// What honest replicas have sent so far, sorted by its use.
#[derive(Default)]
struct Heard {
    prepares: Vec<Signed<Prepare>>,
    commits: Vec<Signed<Commit>>,
    suspicions: Vec<Signed<Suspect>>,
    view_changes: Vec<Signed<ViewChange>>,
    /// Batches that some replica has asked for.
    wanted: BTreeSet<Digest>,
}

impl Heard {
    fn hear(&mut self, message: &Message<Replica>) {
        match message {
            Message::Vow(Vow::PrePrepare(proposal)) => self.prepares.push(proposal.vote().clone()),
            Message::Vow(Vow::Prepare(vote)) => self.prepares.push(vote.clone()),
            Message::Vow(Vow::Commit(vote)) => self.commits.push(vote.clone()),
            Message::Vow(Vow::ViewChange(justified)) => self.view_changes.push(justified.vote().clone()),
            Message::Vow(Vow::NewView(message)) => {
                self.prepares.extend(message.statement().proposals().iter().cloned())
            }
            Message::Hint(Hint::Suspect(vote)) => self.suspicions.push(vote.clone()),
            Message::Hint(Hint::Fetch(digest)) => {
                self.wanted.insert(*digest);
            }
            Message::Vow(Vow::Checkpoint(_)) | Message::Hint(_) => {}
        }
    }
}

impl Free {
    /// Passes everything that can be sent after receiving `heard` to `say`.
    pub fn speak<'a>(
        &self,
        heard: impl Iterator<Item = &'a Message<Replica>>,
        say: &mut dyn FnMut(ReplicaId, Message<Replica>),
    ) {
        let mut all = Heard::default();
        for message in heard {
            all.hear(message);
        }
        let mut view = View::default();
        loop {
            self.vote(view, &all, say);
            self.leave_for(view, &all, say);
            if view == self.last_view {
                return;
            }
            view = view.next();
        }
    }

    /// The digests that can be voted for in a view. In the first view nobody proposes a null batch.
    fn digests(&self, view: View) -> impl Iterator<Item = Digest> + '_ {
        let null = (view > View::default()).then(|| Batch::null().digest());
        self.batches.iter().map(Batch::digest).chain(null)
    }

    fn sign<S: Statement>(&self, statement: S, signer: &Arc<dyn Signer>) -> Signed<S> {
        Signed::sign(statement, &self.domain, &**signer)
    }

    /// Proposals, votes in both phases, certificates that they complete together with the votes of others, and batches.
    fn vote(&self, view: View, heard: &Heard, say: &mut dyn FnMut(ReplicaId, Message<Replica>)) {
        for (&id, signer) in &self.signers {
            for &seq in &self.places {
                for batch in &self.batches {
                    let vote = self.sign(Prepare { view, seq, digest: batch.digest() }, signer);
                    say(
                        id,
                        Message::Vow(if self.membership.primary(view) == id {
                            Vow::PrePrepare(PrePrepare::new(vote, batch.clone()))
                        } else {
                            Vow::Prepare(vote)
                        }),
                    );
                    if let Some(certificate) = self.proof(&Commit { view, seq, digest: batch.digest() }, &heard.commits)
                    {
                        say(id, Message::Hint(Hint::Decided { certificate, batch: batch.clone(), more: false }));
                    }
                }
                for digest in self.digests(view) {
                    say(id, Message::Vow(Vow::Commit(self.sign(Commit { view, seq, digest }, signer))));
                }
                let null = Prepare { view, seq, digest: Batch::null().digest() };
                if view > View::default() && self.membership.primary(view) != id {
                    say(id, Message::Vow(Vow::Prepare(self.sign(null, signer))));
                }
            }
            for batch in self.batches.iter().filter(|batch| heard.wanted.contains(&batch.digest())) {
                say(id, Message::Hint(Hint::Body(batch.clone())));
            }
            say(id, Message::Hint(Hint::Suspect(self.sign(Suspect { view }, signer))));
        }
    }

    /// A certificate for a statement with the votes of all who signed it and of the corrupted replicas.
    fn proof<S: Statement>(&self, statement: &S, heard: &[Signed<S>]) -> Option<Certificate<S>> {
        let mut tally = Tally::default();
        let own = self.signers.values().map(|signer| self.sign(statement.clone(), signer));
        for vote in heard.iter().filter(|vote| vote.statement() == statement).cloned().chain(own) {
            // A vote that is cast twice counts once.
            let _ = tally.cast(vote);
        }
        tally.certificate(statement, &self.membership)
    }

    /// Every view-change message for a view, and every NEW-VIEW for it if a corrupted replica leads it.
    fn leave_for(&self, view: View, heard: &Heard, say: &mut dyn FnMut(ReplicaId, Message<Replica>)) {
        let Some(before) = view.get().checked_sub(1).map(View::new) else { return };
        let mut suspicions = Tally::<Suspect, Weak>::default();
        let of_view = heard.suspicions.iter().filter(|vote| vote.statement().view == before).cloned();
        let own = self.signers.values().map(|signer| self.sign(Suspect { view: before }, signer));
        for vote in of_view.chain(own) {
            // A vote that is cast twice counts once.
            let _ = suspicions.cast(vote);
        }
        let Some(proof) = suspicions.certificate(&Suspect { view: before }, &self.membership) else { return };
        let mut by_signer: BTreeMap<ReplicaId, Vec<Signed<ViewChange>>> = BTreeMap::new();
        for view_change in heard.view_changes.iter().filter(|view_change| view_change.statement().view() == view) {
            by_signer.entry(view_change.signer()).or_default().push(view_change.clone());
        }
        for (&id, signer) in &self.signers {
            for view_change in self.possible_view_changes(view, heard) {
                let vote = self.sign(view_change, signer);
                by_signer.entry(id).or_default().push(vote.clone());
                if let Ok(justified) = JustifiedViewChange::new(vote, proof.clone()) {
                    say(id, Message::Vow(Vow::ViewChange(justified)));
                }
            }
        }
        let primary = self.membership.primary(view);
        if let Some(signer) = self.signers.get(&primary) {
            for view_changes in quorums(&by_signer, self.membership.strong()) {
                if let Some(message) = self.start(view, view_changes, signer) {
                    say(primary, Message::Vow(Vow::NewView(message)));
                }
            }
        }
    }

    /// What the corrupted replicas can report as prepared: at each sequence number nothing, or one batch with a
    /// certificate.
    fn possible_view_changes(&self, view: View, heard: &Heard) -> Vec<ViewChange> {
        let mut claims = alloc::vec![Vec::new()];
        for &seq in &self.places {
            let proofs = self.prepared(seq, view, heard);
            let with = |claim: &Vec<_>| {
                let longer = |proof: &Certificate<Prepare>| claim.iter().cloned().chain([proof.clone()]).collect();
                proofs.iter().map(longer).collect::<Vec<_>>()
            };
            let longer: Vec<_> = claims.iter().flat_map(with).collect();
            claims.extend(longer);
        }
        claims.into_iter().filter_map(|claim| ViewChange::new(view, None, claim, &self.membership).ok()).collect()
    }

    /// Every prepared certificate for a sequence number, in any view before this one.
    fn prepared(&self, seq: Seq, before: View, heard: &Heard) -> Vec<Certificate<Prepare>> {
        let mut proofs = Vec::new();
        let mut view = View::default();
        while view < before {
            let proof = |digest| self.proof(&Prepare { view, seq, digest }, &heard.prepares);
            proofs.extend(self.digests(view).filter_map(proof));
            view = view.next();
        }
        proofs
    }

    fn start(
        &self,
        view: View,
        view_changes: Vec<Signed<ViewChange>>,
        signer: &Arc<dyn Signer>,
    ) -> Option<Signed<NewView>> {
        let proposals = NewView::wanted_of(view, &view_changes, &self.membership)?
            .into_iter()
            .map(|vote| self.sign(vote, signer))
            .collect();
        let message = NewView::new(view, view_changes, proposals, &self.membership).ok()?;
        Some(self.sign(message, signer))
    }
}

/// Every choice of one view-change message each of `needed` members, in the order of the members.
fn quorums(by_signer: &BTreeMap<ReplicaId, Vec<Signed<ViewChange>>>, needed: usize) -> Vec<Vec<Signed<ViewChange>>> {
    let mut chosen = alloc::vec![Vec::new()];
    for of_member in by_signer.values() {
        let with = chosen.iter().filter(|so_far| so_far.len() < needed).flat_map(|so_far| {
            of_member.iter().map(move |view_change| {
                let mut longer = so_far.clone();
                longer.push(view_change.clone());
                longer
            })
        });
        let with: Vec<_> = with.collect();
        chosen.extend(with);
    }
    chosen.retain(|so_far| so_far.len() == needed);
    chosen
}
