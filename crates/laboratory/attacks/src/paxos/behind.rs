//! Runs the attacks on Paxos against guarded replicas.
//!
//! Guarded replicas accept only signed messages in their own format. The guard of the corrupted replica produces them:
//! it believes everything, and does not reveal what it can prove.

use synod_kernel::{Effect, Input, Message, Outbox, ReplicaId};
use synod_protocols::guard::{Guarded, Hint};
use synod_protocols::paxos::Replica;
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

/// An attack on Paxos, translated for guarded replicas.
#[derive(Clone, Debug, Hash)]
pub struct Behind<A> {
    adversary: A,
    /// The unguarded cores of the corrupted replicas, once they exist.
    cores: Option<ByzantineReplicas<Replica>>,
}

impl<A> Behind<A> {
    /// Translates this attack.
    pub fn new(adversary: A) -> Self {
        Self { adversary, cores: None }
    }
}

impl<A: Default> Default for Behind<A> {
    fn default() -> Self {
        Self::new(A::default())
    }
}

impl<A: Adversary<Replica>> Adversary<Guarded<Replica>> for Behind<A> {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Guarded<Replica>>,
        at: ReplicaId,
        input: Input<Guarded<Replica>>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Guarded<Replica>>,
    ) {
        let Self { adversary, cores } = self;
        let cores = cores.get_or_insert_with(|| byzantine.map(|guarded| guarded.core().clone()));
        // A script may corrupt further replicas during the run.
        if cores.ids().ne(byzantine.ids()) {
            let mut all = byzantine.map(|guarded| guarded.core().clone());
            for id in byzantine.ids() {
                if cores.contains(id) {
                    *all.core(id) = cores.fork(id);
                }
            }
            *cores = all;
        }
        let mut said = Outbox::default();
        byzantine
            .core(at)
            .step_by(input, &mut said, &mut |_, input, out| adversary.step(cores, at, input, choose, out));
        out.append(said.take().into_iter().filter(|effect| !is_evidence(effect)));
    }
}

/// Whether an effect sends evidence. The corrupted replica's own guard has the best evidence against it.
fn is_evidence(effect: &Effect<Guarded<Replica>>) -> bool {
    matches!(effect, Effect::Send { message: Message::Hint(Hint::Evidence(_)), .. })
}
