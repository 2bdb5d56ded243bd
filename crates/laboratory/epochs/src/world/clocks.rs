//! The clocks: the clients with which replicas vote on timers. They vote at random, so that votes wait at each switch.
//!
//! A correct replica votes with its key of the epoch that it runs. A liar also uses its keys of earlier and later
//! epochs, and tries to write with them. No clock waits for an answer, because the model checks every outcome.

use super::{End, Event, Frame, MILLISECOND, World, epoch_of};
use crate::plan::{CHANGES, SESSION};
use crate::service::{ADD, TIMERS, vote};
use synod_kernel::signature::Author;
use synod_kernel::{Encode, Request, RequestId};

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
        let has_clocks = epoch > 0 || !self.plan.is_format_1;
        let Some((_, member)) = self.plan.seat(keys_of, host).filter(|_| has_clocks) else { return };
        let timer = u8::try_from(self.dice.below(TIMERS.into())).unwrap_or_default();
        let operation = match !self.is_correct(host) && self.dice.percent(25) {
            true => vec![ADD, self.draw_counter()].into(),
            false => vote(timer, self.checker.model.timers.renewal(timer)),
        };
        let (clock, signer) = (member.clock(), self.referee.signer(Author::Client(member.clock())));
        let id = RequestId::new(*self.votes.entry(clock).and_modify(|sent| *sent += 1).or_insert(1));
        let request = Request::sign(SESSION, id, vec![operation], &self.longest.current().scope().domain, &signer);
        let frame = Frame::OfClock(clock, request.expect("one short operation").to_bytes().into());
        for position in 0..self.plan.shapes[epoch].members.len() {
            self.send_to_member(End::Host(host), (epoch, position), frame.clone());
        }
    }
}
