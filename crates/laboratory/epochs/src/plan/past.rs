//! The past of a restored cluster: an old cluster runs a few requests, and its last state becomes the first one.
//!
//! The rogue was the administrator of the old cluster, and the suspect its other client. The new descriptor lists
//! neither. The old cluster may have changed once, and may have been about to change again.

use super::{GUEST, Owner, Plan, ROGUE, SESSION, SUSPECT, client_id, draw_rights, register_guest, sign};
use crate::dice::Dice;
use crate::service::{ADD, COUNTERS, Counters, TIMERS, set_timer};
use bytes::Bytes;
use std::sync::Arc;
use synod_kernel::change::{Endorsement, Successor, consent_statement};
use synod_kernel::descriptor::{Cluster, Draft, Origin, Succession};
use synod_kernel::signature::Author;
use synod_kernel::symbolic::Referee;
use synod_kernel::{Batch, ClientId, Request, RequestId, Seq};
use synod_state::governance::{self, Rights, SystemAnswer, SystemOperation};
use synod_state::map::Snapshot;
use synod_state::{ReplyBody, Resolution, Service, Space, plain};

/// What a restored cluster starts from.
#[derive(Debug)]
pub(crate) struct Past {
    pub(crate) origin: Origin,
    pub(crate) state: Snapshot,
    /// The hosts whose operators have the file with that state. One of them is correct.
    pub(crate) holders: Vec<usize>,
    /// What the old cluster has counted.
    pub(crate) counters: [u64; COUNTERS as usize],
    /// The client of one of its replicas, which has voted on every timer.
    pub(crate) voter: ClientId,
    /// The rights that it has given to clients, in their order. None is a revocation.
    pub(crate) grants: Vec<(usize, Option<Rights>)>,
}

/// The old cluster, as one service without replicas.
struct Old {
    cluster: Arc<Cluster>,
    service: Service<Counters>,
    seq: Seq,
}

impl Past {
    pub(super) fn draw(plan: &Plan, dice: &mut Dice) -> Self {
        let cluster = Arc::new(sign(draft(plan, 0, None)));
        let service = Service::new(Arc::new(Counters::of(&cluster))).in_epoch(cluster.clone());
        let mut old = Old { cluster, service, seq: Seq::default() };
        let counters = std::array::from_fn(|_| dice.between(0, 3));
        for (counter, count) in (0..).zip(counters) {
            (0..count).for_each(|_| drop(old.execute(vec![ADD, counter].into())));
        }
        let grants = old.administer(dice);
        if dice.percent(50) {
            let successor = old.announce(plan);
            old.switch(plan, &successor);
        }
        if dice.percent(50) {
            old.announce(plan);
        }
        let kept = (0..super::CLIENTS).map(client_id).collect();
        let mut map = governance::restored(&old.cluster, &old.service.seal(), &kept);
        // A transfer of the first state has to take several chunks.
        (0..20).for_each(|number| Space::new(&mut map).set(&[COUNTERS, number], &[number; 256]));
        let voter = ClientId::new(Owner::Clock(plan.hosts, 0).public());
        (0..TIMERS).for_each(|timer| set_timer(&mut Space::new(&mut map), timer, 0, &[voter]));
        let seq = dice.pick(&[Seq::new(1), Seq::new((1 << 32) - 5), Seq::new(3_000_000_000_007), Origin::SEQ_MAX]);
        let mut holders: Vec<usize> = plan.shapes[0].members.iter().map(|member| member.host).collect();
        let correct: Vec<usize> = holders.iter().copied().filter(|host| !plan.liars.contains(host)).collect();
        let certain = dice.pick(&correct);
        holders.retain(|host| *host == certain || dice.percent(25));
        Self { origin: Origin { seq, state: map.root() }, state: map.seal(), holders, counters, voter, grants }
    }
}

/// A descriptor of the old cluster, which has the first members of the new one in all its epochs.
fn draft(plan: &Plan, epoch: u64, succession: Option<Succession>) -> Draft {
    let mut draft = plan.draft(0, succession);
    draft.descriptor.epoch = epoch;
    draft.descriptor.clients.retain(|entry| [ROGUE, SUSPECT].map(|it| Owner::Client(it).public()).contains(&entry.key));
    draft.descriptor.governance.iter_mut().for_each(|governance| governance.administrators = vec![client_id(ROGUE)]);
    draft
}

impl Old {
    /// Executes an operation of the rogue, in the session that it will also use in the new cluster.
    fn execute(&mut self, operation: Bytes) -> Option<Bytes> {
        self.seq = self.seq.next();
        let (scope, id) = (self.cluster.scope(), RequestId::new(self.seq.get()));
        let signer = Referee::new(0, scope.membership, []).signer(Author::Client(client_id(ROGUE)));
        let request = Request::sign(SESSION, id, vec![operation], &scope.domain, &signer).ok()?;
        let outcome = self.service.execute(self.seq, &Batch::new(vec![request])).pop()?;
        match plain::decode::<Resolution>(outcome.result).ok()?.body {
            ReplyBody::Executed(mut results) => results.pop(),
            ReplyBody::Refused(_) => None,
        }
    }

    fn govern(&mut self, operation: &SystemOperation) {
        let answer = self.execute(operation.encoded()).as_ref().and_then(SystemAnswer::parse);
        assert_eq!(answer, Some(SystemAnswer::Done), "the old cluster does what is planned");
    }

    /// Perhaps restricts the suspect and registers the guest, and perhaps revokes either.
    fn administer(&mut self, dice: &mut Dice) -> Vec<(usize, Option<Rights>)> {
        let mut grants = Vec::new();
        for number in [SUSPECT, GUEST] {
            let (client, rights, is_granted) = (client_id(number), draw_rights(dice), dice.percent(70));
            if is_granted {
                grants.push((number, Some(rights.clone())));
                let is_new = number == GUEST;
                self.govern(&if is_new { register_guest(rights) } else { SystemOperation::Grant { client, rights } });
            }
            if (is_granted || number == SUSPECT) && dice.percent(40) {
                grants.push((number, None));
                self.govern(&SystemOperation::Revoke { client });
            }
        }
        grants
    }

    fn announce(&mut self, plan: &Plan) -> Successor {
        let succession = Succession {
            cluster: self.cluster.scope().domain.cluster,
            predecessor: self.cluster.digest(),
            proposed_ms: u64::MAX,
            expires_ms: u64::MAX,
            last_seq: Seq::new(u64::MAX),
        };
        let draft = draft(plan, self.cluster.epoch().next().get(), Some(succession));
        let successor = Successor { possessions: Vec::new(), ..plan.approve(0, draft) };
        self.govern(&SystemOperation::Announce(Box::new(successor.clone())));
        successor
    }

    fn switch(&mut self, plan: &Plan, successor: &Successor) {
        let digest = successor.draft.digest();
        let consents = (0..).zip(&plan.shapes[0].members).map(|(position, member)| {
            let signature = Owner::Voting(member.host, member.rotations).secret().sign(&consent_statement(&digest));
            Endorsement { position, signature }
        });
        self.govern(&SystemOperation::Switch { successor: digest, consents: consents.collect() });
        self.cluster = Arc::new(successor.verify(&self.cluster).expect("it was announced"));
        self.service = self.service.clone().in_epoch(self.cluster.clone());
    }
}
