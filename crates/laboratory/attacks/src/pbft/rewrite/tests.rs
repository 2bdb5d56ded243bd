//! The number of messages is bounded.
#![allow(clippy::unwrap_used)]

use super::*;
use alloc::sync::Arc;
use synod_kernel::descriptor::Parameters;
use synod_kernel::signature::Author;
use synod_kernel::{Digest, Domain, Epoch, Faults, Membership, Scope};
use synod_protocols::pbft::{Config, Timer};
use synod_testkit::chooser::Seeded;
use synod_testkit::symbolic::Referee;

#[test]
fn whoever_makes_it_speak_hears_no_more_than_others() {
    let (at, membership) = (ReplicaId::new(0), Membership::new(4, Faults::Byzantine(1)).unwrap());
    let domain = Domain { cluster: Digest::of("test", b"cluster"), epoch: Epoch::new(0) };
    let scope = Scope { domain, membership, window: Parameters::default().window };
    let signer = Arc::new(Referee::new(0, membership, []).signer(Author::Replica(at)));
    let mut byzantine = ByzantineReplicas::new(domain, membership);
    byzantine.corrupt(at, Replica::new(Config::of(scope, Parameters::default(), signer.clone())), signer);

    let batches = BTreeMap::from([(Seq::new(1), Batch::new(vec![]))]);
    let lies = BTreeMap::from([(View::new(0), Lies { batches, times: 0 })]);
    let mut liar = RewriteSettled { lies, ..RewriteSettled::default() };
    let (mut choose, mut proposals) = (Seeded::new(0), 0);
    for _ in 0..100 * TIMES_MAX {
        let mut out = Outbox::default();
        liar.step(&mut byzantine, at, Input::Timeout(Timer::Status), &mut choose, &mut out);
        let is_lie =
            |effect: &Effect<Replica>| matches!(effect, Effect::Send { message: Message::Vow(Vow::PrePrepare(_)), .. });
        proposals += out.take().into_iter().filter(is_lie).count();
    }
    assert_eq!(proposals, 3 * TIMES_MAX as usize, "each of three victims is told so many times");
}
