//! Makes successors. The rogue carries the files of its own, and alters them before or after they are approved.
//!
//! Correct operators check who votes, and which clients a registry names. They do not compare the further keys of
//! replicas, and they overlook what the replicas are to refuse anyway.

use super::{End, World};
use crate::checker::{Proposal, Verdict, ensure};
use crate::plan::{
    ADMINISTRATOR, COLLEAGUES, Form, Member, Owner, PUPPET, ROGUE, TRAITOR, approve, client_id, operator_name,
};
use crate::service::Service;
use crate::service::counters::{self, BROKEN};
use synod_kernel::Seq;
use synod_kernel::change::{Endorsement, Successor};
use synod_kernel::descriptor::{ClientEntry, Descriptor, Draft, Grant, Rights, Succession};

/// What is wrong with a successor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Flaw {
    /// Nothing: it is the administrator's.
    None,
    /// The operators have approved a later one.
    Rival,
    LastSeqIsNear,
    ExpiredByClock,
    /// The successor has expired, and names a newcomer of a later change, which fetches a state that will be outdated.
    NewcomerIsEarly,
    /// A store has no migration to the successor's service at all.
    MigrationPanics,
    ApprovalMissing,
    ApprovalRepeated,
    ApprovalForged,
    /// The successor has the approvals of another successor.
    ApprovalsReplayed,
    /// The successor was altered after the correct operators had approved it.
    Altered,
    /// The successor gives a correct replica a transport key or a client of the carrier, or no client.
    KeyExchanged,
    KeyReturns,
    RegistryDropped,
    RulesDropped,
    EditionDropped,
    /// The successor gives the carrier a vote under joint governance.
    VoterAdded,
}

impl Flaw {
    /// Whether the replicas may announce such a successor.
    fn is_lawful(self) -> bool {
        use Flaw::{ExpiredByClock, KeyExchanged, KeyReturns, LastSeqIsNear, MigrationPanics, NewcomerIsEarly};
        matches!(self, Self::None | Self::Rival | LastSeqIsNear | ExpiredByClock | NewcomerIsEarly)
            || matches!(self, MigrationPanics | KeyExchanged | KeyReturns)
    }

    fn name(self) -> &'static str {
        match self {
            Self::None | Self::Rival => "successors proposed",
            Self::LastSeqIsNear | Self::ExpiredByClock => "successors that expire",
            Self::NewcomerIsEarly => "successors with a newcomer of a later change",
            Self::MigrationPanics => "successors whose migration panics",
            Self::ApprovalMissing | Self::ApprovalRepeated | Self::ApprovalForged => "successors with false approvals",
            Self::ApprovalsReplayed => "successors with replayed approvals",
            Self::Altered => "successors altered after their approval",
            Self::KeyExchanged => "successors with an exchanged key",
            Self::KeyReturns => "successors with a key that has left",
            Self::RegistryDropped => "successors without their registry",
            Self::RulesDropped => "successors in an earlier format",
            Self::EditionDropped => "successors without the edition",
            Self::VoterAdded => "successors with a further voter",
        }
    }
}

impl World {
    /// Makes a successor of the epoch that a client is in, and tells the checker what it is worth.
    pub(super) fn make_successor(&mut self, client: usize, epoch: usize) -> (Successor, Proposal) {
        let flaw = if client == ADMINISTRATOR { Flaw::None } else { self.draw_flaw(epoch) };
        let (successor, succession) = self.successor_with(flaw, client, epoch);
        let can_start = |host| self.plan.can_start(epoch + 1, host, &successor.draft.descriptor);
        let proposal = Proposal {
            epoch,
            proposed_ms: succession.proposed_ms,
            last_seq: succession.last_seq,
            is_lawful: flaw.is_lawful(),
            can_migrate: flaw != Flaw::MigrationPanics,
            can_start: (0..self.hosts.len()).filter(|host| self.is_correct(*host)).all(can_start),
            revives_a_key: flaw == Flaw::KeyReturns,
        };
        self.checker.model.proposals.insert(successor.draft.digest(), proposal);
        self.successors.push(successor.clone());
        self.note(End::Client(client), flaw.name(), format_args!("for epoch {}, flaw: {flaw:?}", epoch + 1));
        (successor, proposal)
    }

    /// Asks one correct replica to consent to a successor with each flaw that every replica has to refuse. The rogue
    /// has time for only a few of them, because it sends each as a request.
    pub(super) fn canvass(&mut self, client: usize, epoch: usize) -> Verdict {
        let host = self.dice.pick(&self.plan.shapes[epoch].members).host;
        if !self.is_correct(host) || self.hosts[host].running().is_none_or(|running| running.epoch != epoch) {
            return Ok(());
        }
        self.count("replicas asked about every flaw");
        for (flaw, weight) in self.flaws(epoch) {
            if weight > 0 && (!flaw.is_lawful() || flaw == Flaw::KeyReturns) {
                let (successor, _) = self.successor_with(flaw, client, epoch);
                ensure!(!self.would_consent(host, &successor), Legitimacy, "host {host} overlooks the flaw {flaw:?}");
            }
        }
        // Whether a replica has to refuse this flaw depends on whose key it is, and on the format.
        let (successor, _) = self.successor_with(Flaw::KeyExchanged, client, epoch);
        if self.would_consent(host, &successor) { self.audit_consent(host, &successor) } else { Ok(()) }
    }

    fn successor_with(&mut self, flaw: Flaw, client: usize, epoch: usize) -> (Successor, Succession) {
        let predecessor = self.users[client].chain.current().clone();
        let succession = Succession {
            cluster: predecessor.scope().domain.cluster,
            predecessor: predecessor.digest(),
            proposed_ms: if flaw == Flaw::None { u64::MAX } else { self.ticket() },
            expires_ms: if matches!(flaw, Flaw::ExpiredByClock | Flaw::NewcomerIsEarly) { 0 } else { u64::MAX },
            last_seq: if flaw == Flaw::LastSeqIsNear { self.checker.last().plus(4) } else { Seq::new(u64::MAX) },
        };
        let mut draft = self.plan.draft(epoch + 1, Some(succession));
        self.before_approval(flaw, epoch, &mut draft);
        let mut successor = approve(predecessor.contents(), draft);
        self.after_approval(flaw, epoch, predecessor.contents(), &mut successor);
        (successor, succession)
    }

    fn draw_flaw(&mut self, epoch: usize) -> Flaw {
        let flaws: Vec<Flaw> = self.flaws(epoch).into_iter().flat_map(|(flaw, weight)| vec![flaw; weight]).collect();
        self.dice.pick(&flaws)
    }

    /// Each flaw, with the weight that it has among the rogue's successors of an epoch.
    fn flaws(&self, epoch: usize) -> Vec<(Flaw, usize)> {
        let [before, after] = [epoch, epoch + 1].map(|epoch| &self.plan.shapes[epoch].government);
        let needs_registry = after.is_joint() && (!before.is_joint() || before.operators != after.operators);
        vec![
            (Flaw::Rival, 6),
            (Flaw::LastSeqIsNear, 4),
            (Flaw::ExpiredByClock, 1),
            (Flaw::NewcomerIsEarly, 10 * usize::from(self.later_newcomer(epoch).is_some())),
            (Flaw::MigrationPanics, if self.plan.service == Service::Counters { 10 } else { 1 }),
            (Flaw::ApprovalMissing, 1),
            (Flaw::ApprovalRepeated, 1),
            (Flaw::ApprovalForged, 1),
            (Flaw::ApprovalsReplayed, usize::from(!self.successors.is_empty())),
            (Flaw::Altered, 1),
            (Flaw::KeyExchanged, 5),
            (Flaw::KeyReturns, 3 * usize::from(self.retired_client(epoch).is_some())),
            (Flaw::RegistryDropped, 2 * usize::from(needs_registry)),
            (Flaw::RulesDropped, usize::from(before.form != Form::Early)),
            (Flaw::EditionDropped, usize::from(before.edition.is_some())),
            (Flaw::VoterAdded, usize::from(after.is_joint())),
        ]
    }

    fn before_approval(&mut self, flaw: Flaw, epoch: usize, Draft { descriptor, service }: &mut Draft) {
        let governance = descriptor.governance.as_mut().expect("a successor has it");
        if flaw == Flaw::MigrationPanics {
            *service = counters::name(BROKEN);
        } else if flaw == Flaw::NewcomerIsEarly
            && let Some(member) = self.later_newcomer(epoch)
        {
            descriptor.clients.push(member.clock_entry(descriptor.replicas.len()));
            descriptor.replicas.push(member.entry(descriptor.replicas[0].operator));
            self.start_newcomer(member.host, ROGUE);
        } else if flaw == Flaw::RegistryDropped
            && let Some(rules) = &mut governance.rules
        {
            rules.registry = None;
        } else if flaw == Flaw::RulesDropped {
            governance.rules = None;
        } else if flaw == Flaw::EditionDropped
            && let Some(rules) = &mut governance.rules
        {
            rules.edition = None;
        } else if flaw == Flaw::VoterAdded {
            governance.administrators.push(client_id(PUPPET));
            descriptor.clients.push(self.plan.entry(PUPPET));
        } else if flaw == Flaw::KeyReturns {
            descriptor.clients.extend(self.retired_client(epoch));
        } else if flaw == Flaw::KeyExchanged {
            self.exchange_key(epoch + 1, descriptor);
        }
    }

    fn after_approval(&mut self, flaw: Flaw, epoch: usize, before: &Descriptor, successor: &mut Successor) {
        if flaw == Flaw::ApprovalMissing {
            successor.approvals.pop();
        } else if flaw == Flaw::ApprovalRepeated {
            successor.approvals[1] = successor.approvals[0];
        } else if flaw == Flaw::ApprovalForged {
            successor.approvals[1].signature = successor.approvals[0].signature;
        } else if flaw == Flaw::ApprovalsReplayed {
            successor.approvals = self.successors[self.dice.below(self.successors.len())].approvals.clone();
        } else if flaw == Flaw::Altered {
            self.alter(epoch + 1, &mut successor.draft.descriptor);
            successor.possessions = approve(before, successor.draft.clone()).possessions;
            // The traitor approves what the carrier has made of it.
            if let Some(position) = self.plan.shapes[epoch].government.position(TRAITOR) {
                let signature = Owner::Operator(TRAITOR).secret().sign(&successor.draft.digest());
                successor.approvals[0] = Endorsement { position, signature };
                successor.approvals.sort_by_key(|approval| approval.position);
            }
        }
    }

    /// Takes the vote of a correct operator, adds the puppet to the registry, drops the registry, or exchanges a key.
    fn alter(&mut self, epoch: usize, descriptor: &mut Descriptor) {
        let governance = descriptor.governance.as_mut().expect("a successor has it");
        let puppet = self.plan.entry(PUPPET);
        let victim = self.dice.pick(&[ADMINISTRATOR, COLLEAGUES[0]]);
        let voter = governance.administrators.iter_mut().find(|it| **it == client_id(victim));
        let registry = governance.rules.as_mut().map(|rules| &mut rules.registry);
        match (self.dice.below(4), voter, registry) {
            (0, _, Some(Some(registry))) => registry.grants.push(Grant { client: puppet, rights: Rights::full() }),
            (1, _, Some(registry @ Some(_))) => *registry = None,
            (0..=2, Some(voter), _) => {
                *voter = client_id(PUPPET);
                descriptor.clients.retain(|entry| entry.name != operator_name(victim));
                descriptor.clients.push(ClientEntry { name: operator_name(victim), ..puppet });
            }
            _ => self.exchange_key(epoch, descriptor),
        }
    }

    /// Leaves a correct member of an epoch without a key that it needs.
    fn exchange_key(&mut self, epoch: usize, descriptor: &mut Descriptor) {
        let members = self.plan.shapes[epoch].members.iter().enumerate();
        let correct: Vec<usize> = members.filter(|(_, it)| self.is_correct(it.host)).map(|(at, _)| at).collect();
        let position = self.dice.pick(&correct);
        let key = self.stranger().public();
        let name = Descriptor::replica_client_name(position);
        let client = descriptor.clients.iter().position(|entry| entry.name == name).expect("each member has a client");
        match self.dice.below(5) {
            0 => descriptor.clients[client].key = key,
            1 => descriptor.clients[client].transport_key = key,
            2 => drop(descriptor.clients.remove(client)),
            _ => descriptor.replicas[position].transport_key = key,
        }
    }

    /// A correct host that joins with the change after the next.
    fn later_newcomer(&self, epoch: usize) -> Option<Member> {
        let members = self.plan.shapes.get(epoch + 2)?.members.iter().copied();
        members.filter(|it| self.is_correct(it.host)).find(|it| self.plan.seat(epoch + 1, it.host).is_none())
    }

    /// A client with the keys of the client of a replica that has left before this epoch.
    fn retired_client(&self, epoch: usize) -> Option<ClientEntry> {
        let mut earlier = self.plan.shapes[..epoch].iter().flat_map(|shape| &shape.members);
        let gone = earlier.find(|old| self.plan.shapes[epoch].members.iter().all(|it| it.clock() != old.clock()))?;
        let keys = [Owner::Clock, Owner::ClockTransport].map(|owner| owner(gone.host, gone.rotations).public());
        Some(ClientEntry { name: "retired".into(), key: keys[0], transport_key: keys[1] })
    }
}
