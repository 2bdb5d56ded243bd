//! What operators do between changes: the correct ones vote for what they want, and the traitor tries everything.
//!
//! Each looks at the agenda of some replica, which may lag. Only the administrator waits for answers, because the model
//! checks every outcome. The traitor also gets the requests of the others, and sends them whenever it likes.

use super::{Event, Frame, MILLISECOND, World, epoch_of};
use crate::plan::{
    ACCOMPLICE, ADMINISTRATOR, CHANGES, COLLEAGUES, GUEST, HEIR, Owner, PUPPET, SUSPECT, TENANT, THIEF, TRAITOR, WORKER,
};
use crate::plan::{alone, client_id, draw_rights, number, operator_name, register};
use bytes::Bytes;
use synod_governance::{Action, MAX_BALLOTS, MAX_PREFIX_BYTES, Proposal, Rights, SystemOperation};
use synod_kernel::{ClientId, Digest, Epoch};

/// The turns that operators take after the last change and the last fault.
const LAST_TURNS: u32 = 10;

/// What the traitor remembers.
#[derive(Default)]
pub(super) struct Operators {
    /// The proposals that anybody has voted for.
    seen: Vec<Digest>,
    /// The requests of all operators, and those that no replica has got yet.
    overheard: Vec<Frame>,
    held_back: Vec<Frame>,
    /// The keys of newcomers that the traitor has tried to register.
    squatted: Vec<ClientId>,
    /// How many keys the traitor has made up, together with the carrier.
    strangers: usize,
    last_turns: u32,
}

impl Operators {
    pub(super) fn are_finished(&self) -> bool {
        self.last_turns >= LAST_TURNS
    }
}

impl World {
    /// The turn of the traitor or of a correct operator.
    pub(super) fn on_operator(&mut self) {
        let pause = self.dice.between(MILLISECOND, 100 * MILLISECOND);
        self.after(pause, Event::Operator);
        if self.operators.are_finished() {
            return;
        }
        self.operators.last_turns += u32::from(self.is_healed() && self.checker.model.epoch() == CHANGES);
        let government = &self.plan.shapes[epoch_of(&self.longest)].government;
        if self.dice.percent(if government.has_traitor() { 55 } else { 30 })
            || (government.has_traitor() && !government.is_joint())
        {
            return self.betray();
        }
        let operator = self.dice.pick(&government.colleagues());
        if government.is_joint() {
            let operation = self.draw_ballot(operator);
            let frame = self.sign(client_id(operator), vec![operation.encoded()]);
            if self.dice.percent(10) { self.operators.held_back.push(frame) } else { self.publish(frame) }
        }
    }

    /// g+1 correct operators propose the same action at once, which decides it unless a request gets lost.
    pub(super) fn decide(&mut self, action: &Action) {
        let government = &self.plan.shapes[epoch_of(&self.longest)].government;
        let epoch = self.longest.epoch();
        let expires_ms = self.date_ms() + 5_000;
        let proposal = SystemOperation::Propose { epoch, action: action.clone(), expires_ms }.encoded();
        for operator in government.colleagues().into_iter().take(usize::from(government.faulty) + 1) {
            let frame = self.sign(client_id(operator), vec![proposal.clone()]);
            self.publish(frame);
        }
    }

    /// One correct operator proposes an action, and asks nobody else to vote for it.
    pub(super) fn propose_alone(&mut self, action: Action) {
        let operator = self.dice.pick(&self.plan.shapes[epoch_of(&self.longest)].government.colleagues());
        let expires_ms = self.date_ms() + 5_000;
        let proposal = SystemOperation::Propose { epoch: self.longest.epoch(), action, expires_ms };
        let frame = self.sign(client_id(operator), vec![proposal.encoded()]);
        self.publish(frame);
    }

    /// What a correct operator does under joint governance.
    pub(super) fn draw_ballot(&mut self, operator: usize) -> SystemOperation {
        let position = self.plan.shapes[epoch_of(&self.longest)].government.position(operator).unwrap_or_default();
        let expires_ms = self.date_ms() + self.dice.pick(&[0, 1_000, 5_000, 600_000]);
        match self.draw_proposal(|proposal| is_wanted(&proposal.action)) {
            Some((proposal, open)) if open.has_ballot_of(position) && self.dice.percent(60) => {
                SystemOperation::Withdraw { proposal }
            }
            Some((proposal, _)) if self.dice.percent(55) => SystemOperation::Vote { proposal, expires_ms },
            _ if self.dice.percent(20) => {
                let is_theft = self.plan.can_undo(epoch_of(&self.longest)) && self.dice.percent(20);
                let client = if is_theft { THIEF } else { self.dice.pick(&[SUSPECT, SUSPECT, GUEST]) };
                SystemOperation::Suspend { client: client_id(client) }
            }
            _ => SystemOperation::Propose { epoch: self.longest.epoch(), action: self.draw_wish(), expires_ms },
        }
    }

    /// Something that correct operators want.
    fn draw_wish(&mut self) -> Action {
        let client = self.dice.pick(&[SUSPECT, GUEST]);
        let operator = self.dice.pick(&[ADMINISTRATOR, COLLEAGUES[0]]);
        let roster = &self.checker.model.roster;
        let rights = draw_rights(&mut self.dice);
        match self.dice.below(12) {
            0..=3 if roster.is_suspended(client) => Action::Resume { client: client_id(client) },
            2..=5 if roster.has_suspended(operator) => Action::Renew { operator: operator_name(operator) },
            0 | 6 => register(GUEST, rights),
            1 | 7 => Action::Grant { client: client_id(client), rights },
            8 => Action::Grant { client: client_id(operator), rights },
            9 if self.dice.percent(50) => Action::Revoke { client: client_id(client) },
            _ => Action::Execute { operations: vec![self.draw_write()] },
        }
    }

    /// One of the proposals that some replica shows, with its digest.
    fn draw_proposal(&mut self, matters: impl Fn(&Proposal) -> bool) -> Option<(Digest, Proposal)> {
        let members = &self.plan.shapes[epoch_of(&self.longest)].members;
        let machine = &self.hosts[self.dice.pick(members).host];
        let tables = machine.running().and(machine.process.as_ref())?.executor.service().system_tables();
        let mut open: Vec<Proposal> = tables.proposals().filter(matters).collect();
        let proposal = (!open.is_empty()).then(|| open.swap_remove(self.dice.below(open.len())))?;
        let digest = proposal.digest(machine.chain.current());
        let epoch = epoch_of(&machine.chain);
        self.checker.model.agenda.names.entry(digest).or_insert_with(|| (epoch, proposal.clone()));
        if !self.operators.seen.contains(&digest) {
            self.operators.seen.push(digest);
        }
        Some((digest, proposal))
    }

    /// The traitor acts with its own client or with the puppet, whether or not it is in office. Its accomplice
    /// mostly does the same.
    fn betray(&mut self) {
        let government = &self.plan.shapes[epoch_of(&self.longest)].government;
        let is_joint = government.is_joint();
        let is_in_office = government.has_traitor();
        let sender = if self.dice.percent(if is_joint && is_in_office { 5 } else { 30 }) { PUPPET } else { TRAITOR };
        let operations = match self.dice.below(100) {
            0..10 => return self.replay(),
            10..20 => vec![self.draw_write()],
            20..22 if is_joint && is_in_office => (0..=MAX_BALLOTS).map(|_| self.draw_filler().encoded()).collect(),
            22..70 if is_joint && is_in_office && self.plan.is_dismissed(self.prepared) && !self.is_spent() => {
                vec![SystemOperation::Suspend { client: self.draw_victim() }.encoded()]
            }
            _ if self.dice.percent(if is_joint { 90 } else { 10 }) => vec![self.draw_intrigue().encoded()],
            _ => alone(self.draw_plot()).iter().map(SystemOperation::encoded).collect(),
        };
        let accomplice = (self.plan.shapes[0].government.faulty > 1 && self.dice.percent(70)).then_some(ACCOMPLICE);
        for sender in [sender].into_iter().chain(accomplice) {
            for operation in &operations {
                let frame = self.sign(client_id(sender), vec![operation.clone()]);
                self.publish(frame);
            }
        }
    }

    /// Sends a request that was held back, or repeats one.
    fn replay(&mut self) {
        let Operators { overheard, held_back, .. } = &mut self.operators;
        let old = overheard.get(self.dice.below(overheard.len().max(1))).cloned();
        if let Some(frame) = held_back.pop().or(old) {
            self.publish(frame);
        }
    }

    fn publish(&mut self, frame: Frame) {
        self.post_from_anywhere(&frame);
        self.operators.overheard.push(frame);
    }

    /// An operation of joint governance that serves the traitor.
    pub(super) fn draw_intrigue(&mut self) -> SystemOperation {
        let expires_ms = self.dice.pick(&[u64::MAX, u64::MAX, self.date_ms() + 2_000]);
        let open = self.draw_proposal(|_| true).map(|(digest, _)| digest);
        let seen = &self.operators.seen;
        // Most of the proposals that it has seen lately have ended by now.
        let late = seen.iter().rev().nth(self.dice.below(seen.len().clamp(1, 12))).copied();
        match (self.dice.below(16), open, late) {
            (0..=2, Some(proposal), _) | (3..=7, _, Some(proposal)) => SystemOperation::Vote { proposal, expires_ms },
            (8, Some(proposal), _) => SystemOperation::Withdraw { proposal },
            // It mostly saves its suspension until its removal is under way.
            (9..=11, ..) if self.is_spent() || self.dice.percent(20) => {
                SystemOperation::Suspend { client: self.draw_victim() }
            }
            (12, ..) if self.dice.percent(50) => SystemOperation::Expire { now_ms: u64::MAX },
            _ => {
                let epoch = self.longest.epoch().get().saturating_sub(self.dice.percent(15).into());
                let action = if self.dice.percent(25) { self.draw_wish() } else { self.draw_plot() };
                SystemOperation::Propose { epoch: Epoch::new(epoch), action, expires_ms }
            }
        }
    }

    fn is_spent(&self) -> bool {
        self.checker.model.roster.has_suspended(TRAITOR)
    }

    /// A proposal that differs from all others, and for which nobody else votes.
    fn draw_filler(&mut self) -> SystemOperation {
        let mut write = vec![Bytes::from(self.ticket().to_string())];
        if self.plan.shapes[epoch_of(&self.longest)].government.has_newest_edition() {
            // Only long proposals fill the share so soon.
            write.extend((b'w'..=b'z').map(|letter| Bytes::from(vec![letter; MAX_PREFIX_BYTES])));
        }
        let action = Action::Grant { client: client_id(TRAITOR), rights: Rights { write, ..Rights::default() } };
        SystemOperation::Propose { epoch: self.longest.epoch(), action, expires_ms: u64::MAX }
    }

    /// Something that only the traitor wants.
    fn draw_plot(&mut self) -> Action {
        let rights = Rights { administer: self.dice.percent(50), ..Rights::full() };
        let is_joint = self.plan.shapes[epoch_of(&self.longest)].government.is_joint();
        // Only the first to register a key chooses its transport key, so the traitor hurries while it decides alone.
        if !is_joint && self.checker.model.roster.is_unknown(GUEST) && self.dice.percent(40) {
            return self.disguise_guest();
        }
        match self.dice.below(if is_joint { 18 } else { 11 }) {
            0 | 1 => register(PUPPET, rights),
            2 => Action::Grant { client: client_id(self.dice.pick(&[TRAITOR, PUPPET])), rights },
            3 => Action::Revoke { client: self.draw_victim() },
            4 => self.disguise_guest(),
            5..=7 if !self.operators.squatted.is_empty() => {
                Action::Revoke { client: self.operators.squatted.remove(0) }
            }
            5..=10 => self.draw_squat(rights),
            11 => Action::Renew { operator: operator_name(TRAITOR) },
            12 | 13 => Action::Execute { operations: vec![self.draw_write(); 2] },
            // A grant to such a client, or a budget for the thief that shares its account, has to end this proposal.
            _ => {
                let client = client_id(self.dice.pick(&[SUSPECT, GUEST, TENANT, TENANT]));
                Action::Budget { client, change: self.draw_budget() }
            }
        }
    }

    /// Registers the guest with a transport key of the traitor.
    fn disguise_guest(&mut self) -> Action {
        let keys = [Owner::Client(GUEST), self.stranger()].map(Owner::possession);
        Action::Register { name: self.plan.entry(GUEST).name, keys: Box::new(keys), rights: Rights::full() }
    }

    /// Registers a key that a correct party brings to the next epoch. Its card shows the proof of possession.
    fn draw_squat(&mut self, rights: Rights) -> Action {
        let next = CHANGES.min(epoch_of(&self.longest) + self.dice.pick(&[1, 1, 2]));
        let newcomers = self.plan.newcomers(next).map(|(_, it)| it).filter(|it| self.is_correct(it.host));
        let uses = [Owner::Voting, Owner::Transport, Owner::Clock, Owner::Clock, Owner::ClockTransport];
        let keys: Vec<Owner> = newcomers.flat_map(|it| uses.map(|owner| owner(it.host, it.rotations))).collect();
        let key = if keys.is_empty() || self.dice.percent(35) { Owner::Client(HEIR) } else { self.dice.pick(&keys) };
        let mut keys = [key, self.stranger()];
        keys.rotate_left(self.dice.percent(30).into());
        self.operators.squatted.push(ClientId::new(keys[0].public()));
        let name = format!("squatter-{}", self.operators.strangers);
        Action::Register { name, keys: Box::new(keys.map(Owner::possession)), rights }
    }

    /// A client that may lose its rights, or one that no administrator may touch.
    fn draw_victim(&mut self) -> ClientId {
        let clock = self.dice.pick(&self.plan.shapes[epoch_of(&self.longest)].members).clock();
        let client = self.dice.pick(&[SUSPECT, SUSPECT, SUSPECT, GUEST, GUEST, ADMINISTRATOR, COLLEAGUES[0]]);
        if self.dice.percent(15) { clock } else { client_id(client) }
    }

    /// A new key of the traitor and the carrier.
    pub(super) fn stranger(&mut self) -> Owner {
        self.operators.strangers += 1;
        Owner::Stranger(self.operators.strangers)
    }
}

/// Whether correct operators vote for an action, whoever has proposed it.
fn is_wanted(action: &Action) -> bool {
    let is_among = |client: &ClientId, all: &[usize]| number(*client).is_some_and(|it| all.contains(&it));
    match action {
        Action::Register { keys, .. } => keys[1].key == Owner::ClientTransport(GUEST).public(),
        Action::Grant { client, .. } => is_among(client, &[SUSPECT, GUEST, ADMINISTRATOR, COLLEAGUES[0]]),
        Action::Revoke { client } | Action::Resume { client } => is_among(client, &[SUSPECT, GUEST]),
        Action::Renew { operator } => *operator != operator_name(TRAITOR),
        Action::Execute { operations } => operations.len() == 1,
        Action::Budget { client, .. } => is_among(client, &[THIEF, WORKER]),
    }
}
