//! An adversary whose type is chosen at run time.

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::fmt;
use core::hash::{Hash, Hasher};
use core::time::Duration;
use synod_kernel::{Address, Input, Message, Outbox, Process, ReplicaId};
use synod_testkit::adversary::{Adversary, ByzantineReplicas, ClientAdversary, Letter, Parting, Sent, Turn};
use synod_testkit::chooser::Chooser;

/// Any adversary, as a single type, for drivers that offer many of them.
pub struct Attacker<P>(Box<dyn DynAdversary<P>>);

impl<P: Process> Attacker<P> {
    /// Wraps this adversary.
    pub fn new(adversary: impl Adversary<P>) -> Self {
        Self(Box::new(adversary))
    }
}

/// The methods of an adversary, in a form that allows trait objects.
trait DynAdversary<P: Process>: Send {
    fn dyn_step(
        &mut self,
        byzantine: &mut ByzantineReplicas<P>,
        at: ReplicaId,
        input: Input<P>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<P>,
    );
    fn dyn_write(
        &mut self,
        byzantine: &ByzantineReplicas<P>,
        at: ReplicaId,
        message: &Message<P>,
        choose: &mut dyn Chooser,
    ) -> Vec<u8>;
    fn dyn_parted(
        &mut self,
        byzantine: &ByzantineReplicas<P>,
        parting: &Parting,
        choose: &mut dyn Chooser,
    ) -> Vec<(ReplicaId, usize)>;
    fn dyn_delay(
        &mut self,
        byzantine: &ByzantineReplicas<P>,
        link: (Address, Address),
        letter: Letter<'_, P>,
        choose: &mut dyn Chooser,
    ) -> Duration;
    fn dyn_take_turn(
        &mut self,
        byzantine: &ByzantineReplicas<P>,
        turn: &Turn<'_>,
        clients: &mut dyn ClientAdversary,
        choose: &mut dyn Chooser,
    ) -> Vec<Sent>;
    fn dyn_clone(&self) -> Box<dyn DynAdversary<P>>;
    fn dyn_fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result;
    fn dyn_hash(&self, hasher: &mut dyn Hasher);
}

impl<P: Process, A: Adversary<P>> DynAdversary<P> for A {
    fn dyn_step(
        &mut self,
        byzantine: &mut ByzantineReplicas<P>,
        at: ReplicaId,
        input: Input<P>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<P>,
    ) {
        self.step(byzantine, at, input, choose, out);
    }

    fn dyn_write(
        &mut self,
        byzantine: &ByzantineReplicas<P>,
        at: ReplicaId,
        message: &Message<P>,
        choose: &mut dyn Chooser,
    ) -> Vec<u8> {
        self.write(byzantine, at, message, choose)
    }

    fn dyn_parted(
        &mut self,
        byzantine: &ByzantineReplicas<P>,
        parting: &Parting,
        choose: &mut dyn Chooser,
    ) -> Vec<(ReplicaId, usize)> {
        self.parted(byzantine, parting, choose)
    }

    fn dyn_delay(
        &mut self,
        byzantine: &ByzantineReplicas<P>,
        link: (Address, Address),
        letter: Letter<'_, P>,
        choose: &mut dyn Chooser,
    ) -> Duration {
        self.delay(byzantine, link, letter, choose)
    }

    fn dyn_take_turn(
        &mut self,
        byzantine: &ByzantineReplicas<P>,
        turn: &Turn<'_>,
        clients: &mut dyn ClientAdversary,
        choose: &mut dyn Chooser,
    ) -> Vec<Sent> {
        self.take_turn(byzantine, turn, clients, choose)
    }

    fn dyn_clone(&self) -> Box<dyn DynAdversary<P>> {
        Box::new(self.clone())
    }

    fn dyn_fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }

    fn dyn_hash(&self, mut hasher: &mut dyn Hasher) {
        self.hash(&mut hasher);
    }
}

impl<P: Process> Adversary<P> for Attacker<P> {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<P>,
        at: ReplicaId,
        input: Input<P>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<P>,
    ) {
        self.0.dyn_step(byzantine, at, input, choose, out);
    }

    fn write(
        &mut self,
        byzantine: &ByzantineReplicas<P>,
        at: ReplicaId,
        message: &Message<P>,
        choose: &mut dyn Chooser,
    ) -> Vec<u8> {
        self.0.dyn_write(byzantine, at, message, choose)
    }

    fn parted(
        &mut self,
        byzantine: &ByzantineReplicas<P>,
        parting: &Parting,
        choose: &mut dyn Chooser,
    ) -> Vec<(ReplicaId, usize)> {
        self.0.dyn_parted(byzantine, parting, choose)
    }

    fn delay(
        &mut self,
        byzantine: &ByzantineReplicas<P>,
        link: (Address, Address),
        letter: Letter<'_, P>,
        choose: &mut dyn Chooser,
    ) -> Duration {
        self.0.dyn_delay(byzantine, link, letter, choose)
    }

    fn take_turn(
        &mut self,
        byzantine: &ByzantineReplicas<P>,
        turn: &Turn<'_>,
        clients: &mut dyn ClientAdversary,
        choose: &mut dyn Chooser,
    ) -> Vec<Sent> {
        self.0.dyn_take_turn(byzantine, turn, clients, choose)
    }
}

impl<P: Process> Clone for Attacker<P> {
    fn clone(&self) -> Self {
        // `self.0.clone()` would clone the box, and wrap it in another one.
        Self((*self.0).dyn_clone())
    }
}

impl<P: Process> fmt::Debug for Attacker<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.dyn_fmt(f)
    }
}

impl<P: Process> Hash for Attacker<P> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.dyn_hash(state);
    }
}
