//! The clocks: the clients with which replicas vote on timers. They vote at random, so that votes wait at each switch.
//!
//! A correct replica votes with its key of the epoch that it runs. A liar also uses its keys of earlier and later
//! epochs, tries to write and to govern with them, and lies about the time. Nobody here waits for an answer, because
//! the model checks every outcome. Correct replicas vote on leases in `leases`, and report the time in `reports`.

use super::{End, Event, Frame, MILLISECOND, World, epoch_of};
use crate::plan::CHANGES;
use crate::service::Service;
use crate::service::counters::{TIMERS, vote};
use crate::service::store::draw_lease_operation;
use bytes::Bytes;
use synod_governance::SystemOperation;
use synod_kernel::signature::Author;
use synod_kernel::{ClientId, Encode, Request, RequestId, SessionId};

/// Requests in a session of a client that waits for no answers. They fit into its window, however many get lost.
const SESSION_REQUESTS: u64 = 48;

impl World {
    /// Some replica has its turn to vote, until the last change is made and the last fault is over.
    pub(super) fn on_clock(&mut self) {
        if self.is_healed() && self.checker.model.epoch() == CHANGES {
            return;
        }
        let pause = self.dice.between(MILLISECOND, 200 * MILLISECOND);
        self.after(pause, Event::Clock);
        let host = self.dice.below(self.hosts.len());
        let (epoch, keys_of) = match self.hosts[host].running() {
            _ if !self.is_correct(host) => (epoch_of(&self.longest), self.dice.below(CHANGES + 1)),
            Some(running) => (running.epoch, running.epoch),
            None => return,
        };
        // With format 1 every client has all rights, so a service takes no votes.
        if epoch == 0 && self.plan.is_format_1 {
            return;
        }
        let Some((_, member)) = self.plan.seat(keys_of, host) else { return };
        let timer = u8::try_from(self.dice.below(TIMERS.into())).unwrap_or_default();
        let is_joint = self.plan.shapes[epoch].government.is_joint();
        let operation = match self.dice.below(8) {
            _ if self.is_correct(host) => None,
            0 if self.plan.service == Service::Store => Some(draw_lease_operation(0, &mut self.dice)),
            0 | 1 => Some(self.draw_write()),
            2..=4 if is_joint => Some(SystemOperation::Expire { now_ms: u64::MAX }.encoded()),
            5 if is_joint => Some(self.draw_intrigue().encoded()),
            _ => None,
        };
        let model = &self.checker.model;
        let operations = match (operation, self.plan.service) {
            (Some(operation), _) => vec![operation],
            (None, Service::Counters) => vec![vote(timer, model.timers.renewal(timer))],
            (None, Service::Store) if self.is_correct(host) => Vec::new(),
            (None, Service::Store) => model.data.leases.votes().iter().map(|it| it.to_bytes().into()).collect(),
        };
        for operation in operations {
            let frame = self.sign(member.clock(), vec![operation]);
            self.post(host, epoch, &frame);
        }
    }

    /// The next request of a client that waits for no answers.
    pub(super) fn sign(&mut self, client: ClientId, operations: Vec<Bytes>) -> Frame {
        let sent = *self.posted.entry(client).and_modify(|sent| *sent += 1).or_default();
        let session = SessionId::new(1 + sent / SESSION_REQUESTS);
        let id = RequestId::new(1 + sent % SESSION_REQUESTS);
        let signer = self.referee.signer(Author::Client(client));
        let request = Request::sign(session, id, operations, &self.longest.current().scope().domain, &signer);
        Frame::Request(client, request.expect("the operations are few and short").to_bytes().into())
    }

    /// A session in which no request of a client was or will be signed by `sign`.
    pub(super) fn new_session(&mut self, client: ClientId) -> SessionId {
        let sent = self.posted.entry(client).or_default();
        let session = *sent / SESSION_REQUESTS + 2;
        *sent = session * SESSION_REQUESTS - 1;
        SessionId::new(session)
    }

    /// Sends a request whose client waits for no answers from some host to all members of the newest epoch.
    pub(super) fn post_from_anywhere(&mut self, frame: &Frame) {
        let host = self.dice.below(self.hosts.len());
        self.post(host, epoch_of(&self.longest), frame);
    }

    /// Sends a request whose client waits for no answers from a host to all members of an epoch.
    pub(super) fn post(&mut self, host: usize, epoch: usize, frame: &Frame) {
        for position in 0..self.plan.shapes[epoch].members.len() {
            self.send_to_member(End::Host(host), epoch, position, frame.clone());
        }
    }
}
