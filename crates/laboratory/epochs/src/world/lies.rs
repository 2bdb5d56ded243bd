//! What liars answer about epochs and backups. They can sign with their own keys, and know every successor.

use super::{End, World, epoch_of};
use crate::plan::{Owner, WORKER};
use synod_attacks::Attack;
use synod_handover::{Answer, Consent, Question, Report, StateCertificate, StateName, Voucher};
use synod_kernel::change::{Closing, Endorsement, Link, Successor, consent_statement};
use synod_kernel::descriptor::Cluster;
use synod_kernel::{Digest, Epoch, Protocol, Seq, Signature};
use synod_protocols::pbft;
use synod_state::Space;

impl World {
    /// The attack of a liar that starts an instance of this protocol.
    pub(super) fn choose_attack(&mut self, protocol: Protocol) -> Attack<pbft::Replica> {
        let attacks = synod_attacks::pbft::catalogue_of(protocol);
        let preferred = attacks.iter().find(|attack| Some(attack.description().name) == self.preferred_attack);
        preferred.copied().unwrap_or_else(|| self.dice.pick(&attacks))
    }

    /// What a liar says in place of the truth. None if it is silent.
    pub(super) fn lie(&mut self, host: usize, asker: End, question: &Question, truth: Answer) -> Option<Answer> {
        match (question, truth) {
            (Question::Consent(successor), _) => self.false_consent(host, successor),
            (Question::Survey { epoch, wants_states }, Answer::Report(mut report)) if self.plan.has_steady_liars => {
                report.link = None;
                report.vote = None;
                report.epoch = *epoch;
                report.states = wants_states.then(|| self.false_state(host, asker)).flatten().into_iter().collect();
                self.count("reports of steady liars");
                Some(Answer::Report(report))
            }
            (_, chunk @ Answer::Chunk(_)) if self.plan.has_steady_liars => Some(chunk),
            _ if self.dice.percent(25) => None,
            (Question::Survey { epoch, .. }, Answer::Report(mut report)) => {
                self.falsify(host, asker, usize::try_from(epoch.get()).ok()?, &mut report);
                Some(Answer::Report(report))
            }
            (Question::Vouch { at_least }, _) if self.dice.percent(80) => {
                self.false_vouchers(host, *at_least).map(Answer::Vouchers)
            }
            (_, Answer::Chunk(Some(chunk))) if self.dice.percent(30) => {
                let mut bytes = chunk.to_vec();
                let place = self.dice.below(chunk.len());
                bytes[place] ^= 1;
                self.count("false chunks");
                Some(Answer::Chunk(Some(bytes.into())))
            }
            (_, truth) => Some(truth),
        }
    }

    /// A liar consents to anything without a state, or sends a useless signature, or nothing. A newcomer that never
    /// consents blocks its change by design, so it gives in when the world has healed.
    fn false_consent(&mut self, host: usize, successor: &Successor) -> Option<Answer> {
        let epoch = usize::try_from(successor.draft.descriptor.epoch).ok()?;
        let (position, member) = self.plan.seat(epoch, host)?;
        let is_needed = self.is_healed() && self.plan.newcomers(epoch).any(|(other, _)| other == position);
        let signature = match self.dice.below(if is_needed { 1 } else { 4 }) {
            0 | 1 => Owner::Voting(host, member.rotations).secret().sign(&consent_statement(&successor.draft.digest())),
            2 => Signature([7; 64]),
            _ => return None,
        };
        Some(Answer::Consent(Consent { endorsement: Endorsement { position, signature }, trial: None }))
    }

    fn falsify(&mut self, host: usize, asker: End, epoch: usize, report: &mut Report) {
        match self.dice.below(12) {
            0 => {
                report.link = self.false_link(host, epoch);
                self.count("false links");
            }
            1 | 2 => {
                let position = u16::try_from(self.dice.below(self.plan.shapes[epoch].members.len())).unwrap_or(0);
                let signature = report.vote.map_or(Signature([7; 64]), |vote| vote.signature);
                report.link = None;
                report.vote = Some(Endorsement { position, signature });
                self.count("false closing votes");
            }
            3..=5 => {
                report.states = self.false_state(host, asker).into_iter().collect();
                report.link = None;
                report.epoch = Epoch::new(epoch as u64);
                self.count("false states");
            }
            6 | 7 => {
                report.link = None;
                report.vote = None;
                report.epoch = Epoch::new(epoch as u64);
                report.state_epoch = Epoch::new(u64::MAX);
            }
            8 => report.epoch = Epoch::new(u64::MAX),
            _ => {}
        }
    }

    /// A link to any successor of an epoch that only liars have signed, each perhaps many times.
    fn false_link(&mut self, host: usize, epoch: usize) -> Option<Link> {
        let follows = |successor: &&Successor| successor.draft.descriptor.epoch == epoch as u64 + 1;
        let candidates: Vec<&Successor> = self.successors.iter().filter(follows).collect();
        let successor = Successor::clone(candidates.get(self.dice.below(candidates.len().max(1)))?);
        let cluster = self.longest.clusters().get(epoch)?;
        let state = Digest::of("a false state", &epoch_of(&self.hosts[host].chain).to_le_bytes());
        let closing = Closing { successor: successor.draft.digest(), seq: self.checker.last(), state };
        let votes = self.false_votes(epoch, &closing.digest(cluster), self.plan.shapes[epoch].strong())?;
        Some(Link { successor, seq: closing.seq, state, votes })
    }

    /// The signatures of the liars of an epoch. To make up the number, one may be repeated or put in other names.
    fn false_votes(&mut self, epoch: usize, statement: &Digest, needed: usize) -> Option<Vec<Endorsement>> {
        let seats = self.plan.liars.iter().filter_map(|liar| self.plan.seat(epoch, *liar));
        let sign = |(position, member): (u16, crate::plan::Member)| {
            let signature = Owner::Voting(member.host, member.rotations).secret().sign(statement);
            Endorsement { position, signature }
        };
        let mut votes: Vec<Endorsement> = seats.map(sign).collect();
        votes.sort_by_key(|vote| vote.position);
        let first = *votes.first()?;
        Some(match self.dice.below(3) {
            0 => vec![first; needed],
            1 => (0..).take(needed).map(|position| Endorsement { position, ..first }).collect(),
            _ => votes,
        })
    }

    /// The certificate in a file that liars pass off as a backup.
    pub(super) fn false_certificate(&mut self, cluster: &Cluster, seq: Seq) -> Option<StateCertificate> {
        let name = invented(seq);
        let epoch = usize::try_from(cluster.epoch().get()).ok()?;
        let votes = self.false_votes(epoch, &name.statement(cluster), cluster.scope().membership.weak())?;
        self.count("false certificates");
        Some(StateCertificate { name, votes })
    }

    /// A liar signs an old state, the closed one, or one that all liars invent, and perhaps several times.
    pub(super) fn false_vouchers(&mut self, host: usize, at_least: Seq) -> Option<Vec<Voucher>> {
        let chain = &self.users[WORKER].chain;
        let (_, member) = self.plan.seat(epoch_of(chain), host)?;
        let closed = self.checker.closing(epoch_of(chain)).map(|it| StateName { seq: it.seq, root: it.state });
        let name = self.dice.pick(&[self.checker.state_before(at_least), closed, None]).unwrap_or(invented(at_least));
        let signature = Owner::Voting(host, member.rotations).secret().sign(&name.statement(chain.current()));
        self.count("false vouchers");
        Some(vec![Voucher { name, signature }; self.dice.pick(&[1, 3])])
    }

    /// Makes up a state, and keeps it, so that its chunks prove themselves. It is the newest of all, or stands in for
    /// the one from which the epoch starts. A liar may also serve it under the true name of that one.
    fn false_state(&mut self, host: usize, asker: End) -> Option<StateName> {
        let process = self.hosts[host].process.as_mut()?;
        let chain = process.coordinator.chain();
        let mut map = process.executor.service().seal().to_map();
        Space::new(&mut map).set(b"made up", &[]);
        let last = self.checker.last();
        let state = map.seal();
        let seq = self.dice.pick(&[last, last.plus(100), chain.current().start()]);
        let origin = chain.origin().filter(|origin| origin.seq == seq && self.dice.percent(40));
        process.false_states.insert(asker, [(seq, state.clone())].into());
        Some(StateName { seq, root: origin.map_or(state.root(), |origin| origin.state) })
    }
}

/// The name of a state that nobody has.
fn invented(seq: Seq) -> StateName {
    StateName { seq, root: Digest::of("a false state", &seq.get().to_le_bytes()) }
}
