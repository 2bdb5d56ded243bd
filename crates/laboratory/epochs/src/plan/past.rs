//! The past of a restored cluster: an old cluster runs a few requests, and its last state becomes the first one.
//!
//! The rogue was the administrator of the old cluster, and the suspect its other client. The new descriptor lists
//! neither. The old cluster may have changed once, and may have been about to change again. If that change has brought
//! joint governance, a proposal is open and the suspect may be suspended.

use super::descriptors::sign;
use super::{ADMINISTRATOR, GUEST, OWNER, Owner, PARTIES, PUPPET, Plan, ROGUE, SESSION, SUSPECT};
use super::{alone, approve, client_id, draw_rights, number, register};
use crate::dice::Dice;
use crate::service::counters::{TIMERS, set_timer};
use crate::service::encryption::{self, SECRET};
use crate::service::{self, COUNTERS, Machine, store};
use bytes::Bytes;
use std::collections::BTreeSet;
use std::sync::Arc;
use synod_etcd::LeaseId;
use synod_etcd::encryption::{Declaration, EncryptionRequest};
use synod_governance::{self as governance, Action, Rights, SystemAnswer, SystemOperation};
use synod_kernel::change::{Endorsement, Successor, consent_statement};
use synod_kernel::descriptor::{ClientEntry, Cluster, Descriptor, Draft, Grant, Origin, Registry, Rules, Succession};
use synod_kernel::plain;
use synod_kernel::signature::Author;
use synod_kernel::{Batch, ClientId, Request, RequestId, Seq};
use synod_state::map::Snapshot;
use synod_state::{ReplyBody, Resolution, Service, Space};
use synod_stores::name::Store;
use synod_stores::restore::{BackedUpState, Restoration, Restored, restore};
use synod_testkit::symbolic::Referee;

/// The time of the lease that the old cluster has granted.
pub(crate) const OLD_LEASE_SECONDS: i64 = 10;

/// What a restored cluster starts from.
#[derive(Debug)]
pub(crate) struct Past {
    pub(crate) origin: Origin,
    pub(crate) state: Snapshot,
    /// The hosts whose operators have the file with that state. One of them is correct.
    pub(crate) holders: Vec<usize>,
    /// What the old cluster has counted.
    pub(crate) counters: [u64; COUNTERS as usize],
    /// The lease to which the old cluster has attached the first counter.
    pub(crate) lease: Option<LeaseId>,
    /// What the owner has declared in the old cluster.
    pub(crate) declaration: Option<Declaration>,
    /// The client of one of the old cluster's replicas, which has voted on every timer.
    pub(crate) voter: ClientId,
    /// The rights that the old cluster has given to clients, in their order. None is a revocation, also by the restore.
    pub(crate) grants: Vec<(usize, Option<Rights>)>,
}

/// The old cluster, as one service without replicas.
struct Old {
    cluster: Arc<Cluster>,
    service: Service<Machine>,
    seq: Seq,
}

impl Past {
    pub(super) fn draw(plan: &Plan, dice: &mut Dice) -> Self {
        let cluster = Arc::new(sign(draft(plan)));
        let service = Service::new(Arc::new(plan.service.machine(&cluster))).in_epoch(cluster.clone());
        let mut old = Old { cluster, service, seq: Seq::default() };
        let counters = std::array::from_fn(|_| dice.between(0, 3));
        for (counter, count) in (0..).zip(counters) {
            for number in 1..=count {
                old.execute(client_id(ROGUE), plan.service.write(counter, number));
            }
        }
        let lease = plan.service.is_etcd(plan.shapes[0].service).then_some(LeaseId::new(1));
        if let Some(lease) = lease {
            old.execute(client_id(ROGUE), store::grant(lease, OLD_LEASE_SECONDS));
            old.execute(client_id(ROGUE), store::write_with_lease(0, counters[0], lease));
        }
        let has_declarations = plan.service.has_declarations(plan.shapes[0].service);
        let declaration = has_declarations.then(|| encryption::declaration(OWNER, SECRET, 2));
        if let Some(declaration) = declaration.clone() {
            let request = EncryptionRequest::Declare { declaration, replaces: None };
            old.execute(client_id(OWNER), encryption::encoded(request));
        }
        let mut grants = old.administer(dice);
        match dice.below(3) {
            0 => old.change(old.cluster.contents().clone()),
            1 => old.govern_jointly(plan),
            _ => {}
        }
        if dice.percent(50) {
            old.announce(old.cluster.contents().clone());
        }
        let mut kept = BTreeSet::from([client_id(ROGUE)]);
        for client in
            governance::clients(&old.cluster, old.service.seal().map()).iter().filter_map(|it| number(it.client))
        {
            if client == PUPPET || (client != ROGUE && dice.percent(20)) {
                grants.push((client, None));
            } else {
                kept.insert(client_id(client));
            }
        }
        let now = dice.pick(&[1, (1 << 32) - 5, 3_000_000_000_007, Origin::SEQ_MAX.get()]);
        let store =
            if plan.service == service::Service::Store { Store::of_service(old.cluster.service()) } else { None };
        let backed_up = BackedUpState { cluster: &old.cluster, seq: Seq::default(), state: &old.service.seal() };
        let restored =
            restore(backed_up, &Restoration::keeping(backed_up, |client| kept.contains(&client), store, now));
        let Restored { seq, state, .. } = restored.expect("it is the state of that store");
        let mut map = state.to_map();
        let voter = ClientId::new(Owner::Clock(plan.hosts, 0).public());
        if store.is_none() {
            // A transfer of the first state has to take several chunks.
            for number in 0..20 {
                Space::new(&mut map).set(&[COUNTERS, number], &[number; 256]);
            }
            for timer in 0..TIMERS {
                set_timer(&mut Space::new(&mut map), timer, 0, &[voter]);
            }
        }
        let mut holders: Vec<usize> = plan.shapes[0].members.iter().map(|member| member.host).collect();
        let correct: Vec<usize> = holders.iter().copied().filter(|host| !plan.liars.contains(host)).collect();
        let certain = dice.pick(&correct);
        holders.retain(|host| *host == certain || dice.percent(25));
        let origin = Origin { seq, state: map.root() };
        Self { origin, state: map.seal(), holders, counters, lease, declaration, voter, grants }
    }
}

/// The first descriptor of the old cluster, which has the first members of the new one in all its epochs.
fn draft(plan: &Plan) -> Draft {
    let mut draft = plan.draft(0, None);
    draft.descriptor.clients.retain(|client| client.name.starts_with("replica-"));
    draft.descriptor.clients.extend([plan.entry(ROGUE), plan.entry(SUSPECT)]);
    let governance = draft.descriptor.governance.as_mut().expect("a draft has it");
    governance.administrators = vec![client_id(ROGUE)];
    governance.rules = None;
    draft
}

impl Old {
    /// Executes an operation, in the session that the rogue will also use in the new cluster.
    fn execute(&mut self, sender: ClientId, operation: Bytes) -> Option<Bytes> {
        self.seq = self.seq.next();
        let scope = self.cluster.scope();
        let id = RequestId::new(self.seq.get());
        let signer = Referee::new(0, scope.membership, []).signer(Author::Client(sender));
        let request = Request::sign(SESSION, id, vec![operation], &scope.domain, &signer).ok()?;
        let outcome = self.service.execute(self.seq, &Batch::new(vec![request])).pop()?;
        match plain::decode::<Resolution>(outcome.result).ok()?.body {
            ReplyBody::Executed(mut results) => results.pop(),
            ReplyBody::Refused(_) => None,
        }
    }

    fn govern(&mut self, operation: &SystemOperation) {
        let answer = self.execute(client_id(ROGUE), operation.encoded()).as_ref().and_then(SystemAnswer::parse);
        assert_eq!(answer, Some(SystemAnswer::Done), "the old cluster does what is planned");
    }

    /// Perhaps restricts the suspect and registers the guest and the puppet, and perhaps revokes them.
    fn administer(&mut self, dice: &mut Dice) -> Vec<(usize, Option<Rights>)> {
        let mut grants = Vec::new();
        for (number, chance) in [(SUSPECT, 70), (GUEST, 70), (PUPPET, 30)] {
            let client = client_id(number);
            let rights = draw_rights(dice);
            let is_granted = dice.percent(chance);
            if is_granted {
                grants.push((number, Some(rights.clone())));
                let action =
                    if number == SUSPECT { Action::Grant { client, rights } } else { register(number, rights) };
                if let Some(operation) = alone(action) {
                    self.govern(&operation);
                }
            }
            if (is_granted || number == SUSPECT) && dice.percent(30) {
                grants.push((number, None));
                self.govern(&SystemOperation::Revoke { client });
            }
        }
        grants
    }

    /// Adopts joint governance with all clients. An operator whose name the new cluster has too proposes and suspends.
    fn govern_jointly(&mut self, plan: &Plan) {
        let mut descriptor = self.cluster.contents().clone();
        let voters = descriptor
            .operators
            .iter()
            .zip(PARTIES..)
            .map(|(operator, number)| ClientEntry { name: operator.name.clone(), ..plan.entry(number) });
        let voters: Vec<ClientEntry> = voters.collect();
        let served =
            governance::clients(&self.cluster, self.service.seal().map()).into_iter().filter(|it| !it.is_replica);
        let grants = served.map(|it| Grant { client: it.entry(), rights: Rights { administer: false, ..it.rights } });
        let governance = descriptor.governance.as_mut().expect("a draft has it");
        governance.rules =
            Some(Rules { is_joint: true, registry: Some(Registry { grants: grants.collect() }), ..Rules::default() });
        governance.administrators = voters.iter().map(|voter| ClientId::new(voter.key)).collect();
        descriptor.clients.extend(voters);
        self.change(descriptor);
        let position = plan.shapes[0].government.position(ADMINISTRATOR).unwrap_or_default();
        let voter = client_id(PARTIES + usize::from(position));
        let epoch = self.cluster.epoch();
        let action = Action::Execute { operations: vec![plan.service.write(0, 1)] };
        self.execute(voter, SystemOperation::Propose { epoch, action, expires_ms: u64::MAX }.encoded());
        assert_eq!(self.service.system_tables().proposals().count(), 1, "the old cluster does what is planned");
        self.execute(voter, SystemOperation::Suspend { client: client_id(SUSPECT) }.encoded());
    }

    fn announce(&mut self, mut descriptor: Descriptor) -> Successor {
        descriptor.epoch += 1;
        descriptor.governance.as_mut().expect("a draft has it").succession = Some(Succession {
            cluster: self.cluster.scope().domain.cluster,
            predecessor: self.cluster.digest(),
            proposed_ms: u64::MAX,
            expires_ms: u64::MAX,
            last_seq: Seq::new(u64::MAX),
        });
        let successor =
            approve(self.cluster.contents(), Draft { descriptor, service: self.cluster.service().cloned() });
        self.govern(&SystemOperation::Announce(Box::new(successor.clone())));
        successor
    }

    fn change(&mut self, descriptor: Descriptor) {
        let successor = self.announce(descriptor);
        let digest = successor.draft.digest();
        let consents = (0..).zip(&successor.draft.descriptor.replicas).map(|(position, entry)| {
            let signature = Owner::of(entry.voting_key).secret().sign(&consent_statement(&digest));
            Endorsement { position, signature }
        });
        self.govern(&SystemOperation::Switch { successor: digest, consents: consents.collect() });
        self.cluster = Arc::new(successor.verify(&self.cluster).expect("it was announced"));
        self.service = self.service.clone().in_epoch(self.cluster.clone());
    }
}
