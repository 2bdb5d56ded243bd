//! A cluster of four operators that govern jointly, with one first client.

use crate::governed::{Governed, client, id, public, replica, secret};
use synod_governance::{Action, Rights, SystemAnswer, SystemOperation};
use synod_kernel::Protocol;
use synod_kernel::change::Possession;
use synod_kernel::descriptor::{ClientEntry, Descriptor, Draft, Governance, Grant, OperatorEntry, Registry, Rules};
use synod_state::ReplyBody;

/// The clients with which the operators vote.
pub(crate) const ALICE: u8 = crate::governed::ADMINISTRATOR;
pub(crate) const BOB: u8 = 21;
pub(crate) const CAROL: u8 = 22;
pub(crate) const DAVE: u8 = 23;
/// The clients of the replicas.
pub(crate) const CLOCKS: [u8; 4] = [24, 25, 26, 27];
/// It may read and write everything.
pub(crate) const SHOP: u8 = 28;

pub(crate) fn grant(number: u8) -> Grant {
    Grant { client: client(number), rights: Rights::full() }
}

pub(crate) fn register(name: &str, number: u8) -> Action {
    let keys = Box::new([number, 100 + number].map(|number| Possession::prove(&secret(number))));
    Action::Register { name: name.into(), keys, rights: Rights::full() }
}

pub(crate) fn set_rules(draft: &mut Draft, is_joint: bool, grants: Option<Vec<Grant>>) {
    let registry = grants.map(|grants| Registry { grants });
    draft.descriptor.governance.as_mut().unwrap().rules = Some(Rules { is_joint, registry, ..Rules::default() });
}

impl Governed {
    pub(crate) fn joint() -> Self {
        let voters = [ALICE, BOB, CAROL, DAVE];
        let operator = |(key, voter): (u8, u8)| OperatorEntry { name: voter.to_string(), key: public(key) };
        let clock = |(at, number)| ClientEntry { name: Descriptor::replica_client_name(at), ..client(number) };
        let rules =
            Some(Rules { is_joint: true, registry: Some(Registry { grants: vec![grant(SHOP)] }), ..Rules::default() });
        Self::of(Descriptor {
            dev: false,
            epoch: 0,
            protocol: Protocol::Pbft,
            faults: 1,
            parameters: Default::default(),
            operators: (crate::governed::OPERATOR..).zip(voters).map(operator).collect(),
            replicas: (10..14).map(replica).collect(),
            clients: voters.map(client).into_iter().chain(CLOCKS.into_iter().enumerate().map(clock)).collect(),
            governance: Some(Governance { administrators: voters.map(id).into(), rules, ..Governance::usual(4, 1) }),
        })
    }

    pub(crate) fn propose(&mut self, voter: u8, action: Action) -> SystemAnswer {
        self.answer(voter, &SystemOperation::Propose { epoch: self.cluster.epoch(), action, expires_ms: 1000 })
    }

    /// Has two operators vote for an action.
    pub(crate) fn decide(&mut self, action: Action) {
        assert!(matches!(self.propose(ALICE, action.clone()), SystemAnswer::Pending(_)));
        assert_eq!(self.propose(BOB, action), SystemAnswer::Done);
    }

    /// Tries a write.
    pub(crate) fn may_write(&mut self, client: u8) -> bool {
        matches!(self.send(client, b"add"), ReplyBody::Executed(_))
    }
}
