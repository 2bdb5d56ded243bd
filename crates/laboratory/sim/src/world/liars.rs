//! Lying clients. Each has its turn now and then, from the start until every honest client is served, so that no honest
//! client is served only because they have stopped.
//!
//! They send what they like to whom they like. It is decoded and verified like every message, and a replica knows whose
//! channel it came through, so a request in another client's name is refused. A request that a lying client signed
//! itself is valid, and may be executed; the checkers decide whether that was right. Nobody checks what the lying
//! clients are answered.

use super::node::Node;
use super::{Action, World};
use crate::checkers::{Rule, Violation};
use crate::counters::Count;
use crate::draw::between;
use crate::options::MILLISECOND;
use crate::scenario::Scenario;
use crate::transcript::{Event, Location};
use std::sync::Arc;
use synod_kernel::signature::{Author, Check, Signature, Verifier};
use synod_kernel::{Address, Encode, ReplicaId, Request, View};
use synod_testkit::adversary::{Adversary, ClientAdversary, Sent, Turn};
use synod_testkit::chooser::Chooser;

/// Turns that each of them has until everything heals, on average.
const TURNS: u64 = 32;
/// Between two turns of any lying client a replica has time for this many tasks of the longest kind, on average.
/// Replicas look up every request, and again if it waits: if lying clients sent more than replicas can handle,
/// unanswered requests would be no mistake of the protocol.
const TASKS: u64 = 8;

/// What the lying clients do, and what they did.
#[derive(Debug)]
pub(crate) struct Liars {
    /// Their attack. None if they say nothing.
    attack: Option<Box<dyn ClientAdversary>>,
    /// Turns that they had.
    turns: u64,
    /// Requests of theirs that verified.
    signed: u64,
}

impl Liars {
    pub(super) fn new(attack: Option<Box<dyn ClientAdversary>>) -> Self {
        Self { attack, turns: 0, signed: 0 }
    }
}

impl<S: Scenario> World<S> {
    /// Gives each corrupted replica the key of a lying client, if the scenario asks for that.
    pub(super) fn enlist_accomplices(&mut self) {
        if !self.scenario.colludes() {
            return;
        }
        for (host, client) in self.setting.options.corrupt.iter().zip(self.setting.lying_clients()) {
            self.byzantine.give_client(*host, Arc::new(self.referee.signer(Author::Client(*client))));
            self.checkers.reference.surrender(*client);
        }
    }

    /// From whom a request comes that this replica sends. An accomplice sends its requests on its own connections.
    pub(super) fn sender_of(&self, at: ReplicaId, request: &Request) -> Address {
        let client = request.key().client;
        let is_accomplice = self.scenario.colludes() && self.setting.lying_clients().contains(&client);
        if is_accomplice && self.byzantine.contains(at) { Address::Client(client) } else { Address::Replica(at) }
    }

    /// Plans the first turn of each lying client.
    pub(super) fn plan_lies(&mut self, choose: &mut dyn Chooser) {
        if self.liars.attack.is_some() {
            let honest = self.setting.honest_clients();
            for client in honest..self.setting.clients.len() {
                self.plan_lie(client, choose);
            }
        }
    }

    fn plan_lie(&mut self, client: usize, choose: &mut dyn Chooser) {
        let options = &self.setting.options;
        let breath = TASKS * options.speed.task_max * options.load.liars as u64;
        let pause_max = 2 * (options.heal_at / TURNS).max(breath).max(MILLISECOND);
        let pause = between(choose, "pause of a liar", 1, pause_max);
        self.schedule.plan(self.now.saturating_add(pause), Action::Lie { client });
    }

    /// A lying client has its turn.
    pub(super) fn on_lie(&mut self, client: usize, choose: &mut dyn Chooser) -> Result<(), Violation> {
        if self.is_served() {
            return Ok(());
        }
        let primary = self.setting.options.membership.primary(self.view());
        self.liars.turns += 1;
        let operations = [0, 1].map(|which| self.scenario.operation(client, 2 * self.liars.turns + which, choose));
        let turn = Turn {
            signer: &self.referee.signer(Author::Client(self.setting.clients[client])),
            domain: &self.setting.scope.domain,
            membership: &self.setting.options.membership,
            accomplices: &self.setting.options.corrupt,
            primary,
            operations: &operations,
        };
        let Some(clients) = self.liars.attack.as_deref_mut() else { return Ok(()) };
        let sent = self.adversary.take_turn(&self.byzantine, &turn, clients, choose);
        for lie in sent {
            self.send_lie(client, lie, choose)?;
        }
        self.plan_lie(client, choose);
        Ok(())
    }

    fn send_lie(&mut self, client: usize, sent: Sent, choose: &mut dyn Chooser) -> Result<(), Violation> {
        self.counters.add(Count::Lies);
        let Sent { to, bytes } = sent;
        let id = self.setting.clients[client];
        let from = Address::Client(id);
        let Some(request) = self.receive::<Request>(from, bytes, None)? else { return Ok(()) };
        if request.key().client != id {
            self.refuse_all(from, "it is in another's name");
            return Ok(());
        }
        self.violations.record(self.check_signature(&request))?;
        self.liars.signed += 1;
        let submission = (client, self.liars.signed);
        if self.checkers.reference.submit(submission, &request) == submission {
            self.asked += 1;
        }
        let Some(to) = to else {
            self.note(Location::Client(client), Event::World("SIGNS", format!("{request:?}, and only liars see it")));
            return Ok(());
        };
        self.note(Location::Client(client), Event::Submitted(to, request.clone()));
        self.carry(from, to, &request, choose);
        Ok(())
    }

    /// Verifies a request without its decoder, which is code under test and decides which signatures are verified.
    fn check_signature(&self, request: &Request) -> Result<(), Violation> {
        let signature = Signature(*request.to_bytes().last_chunk().expect("a request ends with its signature"));
        let check = Check { author: Author::Client(request.key().client), digest: request.digest(), signature };
        let forged = |_| Violation::of(Rule::Validity, format!("{request:?} is taken, and its client did not sign it"));
        self.referee.verify(&[check]).map_err(forged)
    }

    /// The highest view that an honest replica was seen in.
    fn view(&self) -> View {
        let view = |id: ReplicaId| match &self.nodes[id.index()] {
            Node::Honest(honest) => honest.view,
            Node::Byzantine(_) => View::default(),
        };
        self.honest().map(view).max().unwrap_or_default()
    }
}
