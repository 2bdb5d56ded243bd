//! Faulty replicas: an adversary wraps correct ones, which know nothing of it.
//!
//! One adversary controls all faulty replicas. It owns their correct state machines, in [`ByzantineReplicas`]: it may
//! let them run, drop what they do, change what they say to each peer, copy them (twins), restart them without their
//! memory (amnesia) and sign with their keys. It cannot sign as anybody else, because it does not have the key. Attacks
//! themselves live in a crate of their own; the trait is here because every driver can run an adversary without knowing
//! what an attack is.
//!
//! It controls faulty clients, too. What they can do is the same for every protocol, so that is a trait of its own,
//! [`ClientAdversary`]: the adversary lets them do it, or uses their keys for an attack that takes both.

mod clients;

pub use clients::{ClientAdversary, Sent, Turn};

use crate::chooser::Chooser;
use crate::chooser::Seeded;
use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;
use bytes::Bytes;
use core::fmt;
use core::hash::{Hash, Hasher};
use core::time::Duration;
use synod_kernel::codec::Encode;
use synod_kernel::frame::Frame;
use synod_kernel::id::{Address, ReplicaId, Seq};
use synod_kernel::process::{Input, Message, Outbox, Process, Record, Status};
use synod_kernel::reply::Reply;
use synod_kernel::request::Request;
use synod_kernel::signature::Signer;
use synod_kernel::{Digest, Domain, Membership};

/// Controls all faulty replicas and clients.
pub trait Adversary<P: Process>: Clone + fmt::Debug + Hash + Send + 'static {
    /// One of the Byzantine replicas receives an input. By default it follows the protocol.
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<P>,
        at: ReplicaId,
        input: Input<P>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<P>,
    ) {
        let _ = choose;
        byzantine.behave(at, input, out);
    }

    /// The bytes that a Byzantine replica sends for a message: its encoding, by default. They may be anything, also
    /// what no type can express: receivers decode and verify them. Asked once for all receivers, and only by drivers
    /// that send bytes.
    fn write(
        &mut self,
        byzantine: &ByzantineReplicas<P>,
        at: ReplicaId,
        message: &Message<P>,
        choose: &mut dyn Chooser,
    ) -> Vec<u8> {
        let _ = (byzantine, at, choose);
        message.to_bytes()
    }

    /// There is a new network partition. Links between correct replicas of different blocks are cut, and no others. A
    /// faulty replica may run several copies of itself, one in each block: returned are the faulty replicas, each with
    /// each block that it is in. By default they reach everybody.
    fn parted(
        &mut self,
        byzantine: &ByzantineReplicas<P>,
        parting: &Parting,
        choose: &mut dyn Chooser,
    ) -> Vec<(ReplicaId, usize)> {
        let _ = (byzantine, parting, choose);
        Vec::new()
    }

    /// By how much the adversary delays something, whoever sent it: until the network is synchronous, it controls that,
    /// too. Asked for each receiver, and only by drivers that simulate the network. The default delays nothing.
    fn delay(
        &mut self,
        byzantine: &ByzantineReplicas<P>,
        link: (Address, Address),
        letter: Letter<'_, P>,
        choose: &mut dyn Chooser,
    ) -> Duration {
        let _ = (byzantine, link, letter, choose);
        Duration::ZERO
    }

    /// What a faulty client sends in its turn. The default leaves that to the clients' attack.
    fn take_turn(
        &mut self,
        byzantine: &ByzantineReplicas<P>,
        turn: &Turn<'_>,
        clients: &mut dyn ClientAdversary,
        choose: &mut dyn Chooser,
    ) -> Vec<Sent> {
        let _ = byzantine;
        clients.take_turn(turn, choose)
    }
}

/// Something that is being sent: the adversary sees everything.
#[derive(Debug)]
pub enum Letter<'a, P: Process> {
    /// From a replica to another.
    Message(&'a Message<P>),
    /// Of a client, from itself or forwarded.
    Request(&'a Request),
    /// To a client.
    Reply(&'a Reply),
}

/// A network partition: replicas reach those in their own block, and nobody else.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Parting {
    blocks: usize,
    honest: BTreeMap<ReplicaId, usize>,
}

impl Parting {
    /// The name of the decision in which block a replica is.
    pub const QUESTION: &'static str = "block";

    /// Puts each correct replica in one of so many blocks. If there is only one, there is nothing to decide.
    ///
    /// # Panics
    /// If there is no block.
    pub fn draw(blocks: usize, honest: impl IntoIterator<Item = ReplicaId>, choose: &mut dyn Chooser) -> Self {
        assert!(blocks > 0, "everybody is somewhere");
        let mut parting = Self { blocks, honest: BTreeMap::new() };
        for id in honest {
            let block = parting.draw_one(choose);
            parting.honest.insert(id, block);
        }
        parting
    }

    /// Decides the block of another replica.
    pub fn draw_one(&self, choose: &mut dyn Chooser) -> usize {
        if self.blocks == 1 { 0 } else { choose.choose(Self::QUESTION, self.blocks) }
    }

    /// How many blocks there may be.
    pub const fn blocks(&self) -> usize {
        self.blocks
    }

    /// The block of a correct replica.
    pub fn of(&self, id: ReplicaId) -> Option<usize> {
        self.honest.get(&id).copied()
    }
}

/// Lets all Byzantine replicas follow the protocol.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Honest;
impl<P: Process> Adversary<P> for Honest {}

/// Makes the key of a client from a seed. The same seed gives the same key.
pub type Inventor = Arc<dyn Fn(Digest) -> Arc<dyn Signer> + Send + Sync>;

/// The correct state machines that an adversary owns, and their keys.
#[derive(Clone)]
pub struct ByzantineReplicas<P> {
    cores: BTreeMap<ReplicaId, P>,
    signers: BTreeMap<ReplicaId, Arc<dyn Signer>>,
    /// The keys of the clients that some replicas have in their folders.
    clients: BTreeMap<ReplicaId, Arc<dyn Signer>>,
    /// Makes the keys of clients that nobody has registered.
    inventor: Option<Inventor>,
    /// Operations of the service that an attacker would like to have executed.
    operations: Arc<[Bytes]>,
    domain: Domain,
    membership: Membership,
}

impl<P: Process> ByzantineReplicas<P> {
    /// No Byzantine replicas yet.
    pub fn new(domain: Domain, membership: Membership) -> Self {
        Self {
            cores: BTreeMap::new(),
            signers: BTreeMap::new(),
            clients: BTreeMap::new(),
            inventor: None,
            operations: Arc::default(),
            domain,
            membership,
        }
    }

    /// Makes a replica faulty: its state machine and its key now belong to the adversary.
    pub fn corrupt(&mut self, id: ReplicaId, core: P, signer: Arc<dyn Signer>) {
        self.cores.insert(id, core);
        self.signers.insert(id, signer);
    }

    /// Gives the adversary the key of the client that a faulty replica has in its folder.
    pub fn give_client(&mut self, id: ReplicaId, signer: Arc<dyn Signer>) {
        self.clients.insert(id, signer);
    }

    /// The key of the client that a faulty replica has in its folder, if it has one.
    pub fn client(&self, at: ReplicaId) -> Option<&dyn Signer> {
        self.clients.get(&at).map(|signer| &**signer)
    }

    /// Lets the adversary invent keys of the kind that the cluster's clients have.
    pub fn give_inventor(&mut self, inventor: Inventor) {
        self.inventor = Some(inventor);
    }

    /// The key that a faulty replica invents under this number, if it can invent keys. Nobody has registered the key.
    pub fn invent_client(&self, at: ReplicaId, number: u64) -> Option<Arc<dyn Signer>> {
        let name = [u64::from(at.get()).to_le_bytes(), number.to_le_bytes()].concat();
        let inventor = self.inventor.as_ref()?;
        Some(inventor(Digest::of("synod invented client", &name)))
    }

    /// Tells the adversary which operations of the service would do harm.
    pub fn teach(&mut self, operations: Vec<Bytes>) {
        self.operations = operations.into();
    }

    /// The operations of the service that would do harm, as far as the adversary was told.
    pub fn operations(&self) -> &[Bytes] {
        &self.operations
    }

    /// The same replicas with other state machines: for attacks on what a wrapper contains.
    pub fn map<Q>(&self, core: impl Fn(&P) -> Q) -> ByzantineReplicas<Q> {
        ByzantineReplicas {
            cores: self.cores.iter().map(|(&id, own)| (id, core(own))).collect(),
            signers: self.signers.clone(),
            clients: self.clients.clone(),
            inventor: self.inventor.clone(),
            operations: self.operations.clone(),
            domain: self.domain,
            membership: self.membership,
        }
    }

    /// Whether this replica is faulty.
    pub fn contains(&self, id: ReplicaId) -> bool {
        self.cores.contains_key(&id)
    }

    /// The faulty replicas.
    pub fn ids(&self) -> impl Iterator<Item = ReplicaId> + '_ {
        self.cores.keys().copied()
    }

    /// The correct replicas.
    pub fn honest(&self) -> impl Iterator<Item = ReplicaId> + '_ {
        self.membership.replicas().filter(|id| !self.contains(*id))
    }

    /// Lets a Byzantine replica follow the protocol.
    ///
    /// # Panics
    /// If it is not faulty.
    pub fn behave(&mut self, at: ReplicaId, input: Input<P>, out: &mut Outbox<P>) {
        self.core(at).step(input, out);
    }

    /// A Byzantine replica's state machine, to look into or to replace.
    ///
    /// # Panics
    /// If it is not faulty.
    pub fn core(&mut self, at: ReplicaId) -> &mut P {
        self.cores.get_mut(&at).expect("an adversary asks only for cores it owns")
    }

    /// A copy of a Byzantine replica, to run beside it: twins.
    pub fn fork(&mut self, at: ReplicaId) -> P {
        self.core(at).clone()
    }

    /// Replaces a Byzantine replica by one that started from these records alone: amnesia.
    pub fn rewind(&mut self, at: ReplicaId, mut fresh: P, records: Vec<Record<P>>, out: &mut Outbox<P>) {
        fresh.step(Input::Start { records, executed: Seq::default(), state: Digest::ZERO }, out);
        *self.core(at) = fresh;
    }

    /// The key of a Byzantine replica.
    ///
    /// # Panics
    /// If it is not faulty.
    pub fn signer(&self, at: ReplicaId) -> &dyn Signer {
        &**self.signers.get(&at).expect("an adversary signs only with keys it owns")
    }

    /// What signatures are separated by.
    pub fn domain(&self) -> &Domain {
        &self.domain
    }

    /// Everybody.
    pub fn membership(&self) -> &Membership {
        &self.membership
    }
}

impl<P: fmt::Debug> fmt::Debug for ByzantineReplicas<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(&self.cores).finish()
    }
}

impl<P: Hash> Hash for ByzantineReplicas<P> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.cores.hash(state);
    }
}

/// One replica and the adversary that owns it, as a process: this is how a real node is made faulty.
#[derive(Clone, Debug, Hash)]
pub struct Corrupted<P: Process, A> {
    id: ReplicaId,
    pub(crate) byzantine: ByzantineReplicas<P>,
    adversary: A,
    chooser: Seeded,
    answers_reads: bool,
}

impl<P: Process, A: Adversary<P>> Corrupted<P, A> {
    /// Makes one replica faulty.
    pub fn new(
        id: ReplicaId,
        mut byzantine: ByzantineReplicas<P>,
        core: P,
        signer: Arc<dyn Signer>,
        adversary: A,
    ) -> Self {
        byzantine.corrupt(id, core, signer);
        Self { id, byzantine, adversary, chooser: Seeded::new(u64::from(id.get())), answers_reads: false }
    }

    /// Lets the node answer reads that are not ordered. By default it declines them, because they bypass the adversary.
    #[must_use]
    pub fn answering_reads(self) -> Self {
        Self { answers_reads: true, ..self }
    }
}

// `Corrupted` is a `Process` type of its own. Its effects are those of the core, and only their type is translated.
impl<P: Process, A: Adversary<P>> Process for Corrupted<P, A> {
    type Vow = P::Vow;
    type Fact = P::Fact;
    type Hint = P::Hint;
    type Timer = P::Timer;
    type Rule = P::Rule;
    // An adversary hears everything.
    type Settled = ();

    fn step(&mut self, input: Input<Self>, out: &mut Outbox<Self>) {
        let mut inner = Outbox::default();
        self.adversary.step(&mut self.byzantine, self.id, input.cast(), &mut self.chooser, &mut inner);
        out.append(inner.take().into_iter().map(|effect| effect.cast()));
    }

    fn rule_names() -> Vec<&'static str> {
        P::rule_names()
    }

    fn keeps_vows() -> bool {
        false
    }

    fn frame_for(hint: &P::Hint) -> Frame {
        P::frame_for(hint)
    }

    fn status(&self) -> Status {
        self.byzantine.cores[&self.id].status()
    }

    fn frontier(&self) -> Option<Seq> {
        if self.answers_reads { self.byzantine.cores[&self.id].frontier() } else { None }
    }

    fn evidence_against(&self, culprit: ReplicaId) -> Option<Vec<u8>> {
        self.byzantine.cores[&self.id].evidence_against(culprit)
    }
}
