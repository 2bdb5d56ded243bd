//! A cluster of four operators that govern jointly, with one first client.

use crate::governed::{Governed, client, id, public, replica, secret};
use synod_governance::audit::{AuditAnswer, AuditQuestion, Status, TickReport, Timing};
use synod_governance::{Action, Rights, SystemAnswer, SystemOperation};
use synod_kernel::change::Possession;
use synod_kernel::descriptor::{ClientEntry, Descriptor, Draft, Governance, Grant, OperatorEntry, Registry, Rules};
use synod_kernel::{Digest, Protocol, Seq};
use synod_state::{ReplyBody, Service, StateMachine};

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

    /// The same new cluster with another service.
    #[allow(dead_code, reason = "the tests of the store use it")]
    pub(crate) fn running<M: StateMachine>(self, machine: M) -> Governed<M> {
        Governed { service: Service::new(machine.into()).in_epoch(self.cluster.clone()), cluster: self.cluster, seq: 0 }
    }
}

impl<M: StateMachine> Governed<M> {
    /// Goes through a change of the rules.
    pub(crate) fn change_rules(&mut self, change: impl FnOnce(&mut Rules)) {
        let last_seq = Seq::new(self.seq + 50);
        self.change(|draft| {
            let governance = draft.descriptor.governance.as_mut().unwrap();
            governance.succession.as_mut().unwrap().last_seq = last_seq;
            change(governance.rules.as_mut().unwrap());
        });
    }

    /// Where the log and the cluster's clock stand.
    pub(crate) fn timed(&mut self) -> (Status, Timing) {
        let question = AuditQuestion::Timed { seal: 0, after: Digest::ZERO, sighting: Default::default() };
        let question = SystemOperation::Audit(question).encoded();
        let result = self.service.read_by(id(ALICE), Default::default(), &question, &mut |_, _, _, _| None).unwrap();
        let Some(SystemAnswer::Audit(AuditAnswer::Timed(status, timing))) = SystemAnswer::parse(&result) else {
            panic!()
        };
        (status, timing)
    }

    /// A report on the current tick and all records.
    pub(crate) fn tick_report(&mut self, elapsed_ms: u64, date_ms: u64) -> TickReport {
        TickReport { epoch: self.cluster.epoch(), tick: self.timed().1.tick, elapsed_ms, records: u64::MAX, date_ms }
    }

    /// Three replicas end the current tick.
    pub(crate) fn tick(&mut self, elapsed_ms: u64, date_ms: u64) {
        let report = SystemOperation::Tick(self.tick_report(elapsed_ms, date_ms));
        CLOCKS[..3].iter().for_each(|clock| drop(self.answer(*clock, &report)));
        self.finish_work();
    }

    /// A replica reports until no work waits for that.
    pub(crate) fn finish_work(&mut self) {
        while self.timed().0.is_busy {
            let report = self.tick_report(0, 0);
            self.answer(CLOCKS[0], &SystemOperation::Tick(report));
        }
    }

    /// Lets so many seconds pass in ticks of a minute, while all wall clocks show this date.
    pub(crate) fn pass_at(&mut self, seconds: u64, date_ms: u64) {
        (0..seconds / 60).for_each(|_| self.tick(60_000, date_ms));
    }

    #[allow(dead_code, reason = "the tests of the store use it")]
    pub(crate) fn pass(&mut self, seconds: u64) {
        self.pass_at(seconds, 0);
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
