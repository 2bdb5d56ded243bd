//! Which prefixes are declared to be encrypted, and which values the store may take below them.
//!
//! The model changes only with declarations and undos. So a rule that a switch, a restart, a transfer or a restore has
//! lost or altered shows in the next write below its prefix, and in the next list of the rules.

use super::data::Executed;
use super::roster::Standing;
use super::{Verdict, ensure};
use crate::plan::{OWNER, Plan, client_id};
use crate::service::encryption::{SECRET, naming};
use crate::service::store::{is_denial, is_full};
use bytes::Bytes;
use std::collections::BTreeMap;
use synod_etcd::encryption::{Declaration, EncryptionRequest, EncryptionResponse, Rule, RuleState};
use synod_etcd::history::{HistoryAnswer, HistoryRequest, Undo};
use synod_etcd::{Answer, Error, Operation, Request, RequestOp, Revision, TxnRequest};
use synod_kernel::{Digest, plain};
use synod_kv as kv;

/// The declared prefixes after the last operation.
#[derive(Default)]
pub(crate) struct Prefixes {
    declared: BTreeMap<Bytes, Declared>,
    /// What has happened, for the counts of a run.
    pub(super) events: Vec<&'static str>,
}

/// The newest declaration of a prefix.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Declared {
    pub(crate) owner: usize,
    /// The generation that is accepted. It is also the number of the declaration.
    pub(crate) generation: u8,
    pub(crate) digest: Digest,
    pub(crate) state: RuleState,
    /// The revisions of the store at the first declaration, and at this one.
    first_at: Revision,
    last_at: Revision,
    epoch: usize,
}

impl Prefixes {
    pub(super) fn new(plan: &Plan) -> Self {
        let mut prefixes = Self::default();
        if let Some(declaration) = plan.past.as_ref().and_then(|past| past.declaration.as_ref()) {
            let declared = Declared::new(OWNER, declaration, Revision::default(), 0);
            prefixes.declared.insert(Bytes::from_static(SECRET), Declared { state: RuleState::Restored, ..declared });
        }
        prefixes
    }

    pub(crate) fn get(&self, prefix: &[u8]) -> Option<Declared> {
        self.declared.get(prefix).copied()
    }

    /// The declaration of the longest prefix of a key that is in force, or else any that has ended.
    pub(crate) fn rule_for(&self, key: &[u8]) -> Option<Declared> {
        self.around(key).max_by_key(|it| it.state != RuleState::Ended)
    }

    /// The declarations for the prefixes of a key, with the shortest prefix first.
    fn around(&self, key: &[u8]) -> impl Iterator<Item = Declared> {
        self.declared.iter().filter(move |(prefix, _)| key.starts_with(prefix)).map(|(_, declared)| *declared)
    }

    /// Whether another owner has a rule in force within a prefix or around it.
    fn is_taken(&self, prefix: &[u8], owner: usize) -> bool {
        let mut foreign = self.declared.iter().filter(|(_, it)| it.owner != owner && it.state != RuleState::Ended);
        foreign.any(|(other, _)| other.starts_with(prefix) || prefix.starts_with(other))
    }

    /// Checks the result of an operation that a store at the level of declarations has executed, and applies it.
    pub(super) fn apply(&mut self, epoch: usize, executed: &Executed<'_>) -> Verdict {
        // Other checkers judge the refusals for a budget, and those for lack of rights.
        let Some(result) = executed.result.filter(|result| !is_full(result)) else { return Ok(()) };
        if executed.standing != Standing::Writer && is_denial(result) {
            return Ok(());
        }
        let Some(client) = executed.client else {
            self.follow_vote(executed.operation, result);
            return Ok(());
        };
        if let Ok(kv::Operation::Put { key, value }) = kv::Operation::parse(executed.operation) {
            let is_taken = matches!(plain::decode(result.clone()), Ok(kv::Answer::Put { .. }));
            return self.check_write(epoch, &key, &value, is_taken, result);
        }
        let answer = Answer::parse(result).ok();
        match Request::parse(executed.operation).map(|request| request.operation) {
            Ok(Operation::Put(put)) => {
                self.check_write(epoch, &put.key, &put.value, matches!(answer, Some(Answer::Put(_))), result)
            }
            Ok(Operation::Txn(txn)) => self.check_txn(epoch, &txn, matches!(answer, Some(Answer::Txn(_))), result),
            // The client has had its share of this batch.
            Ok(Operation::Encryption(_)) if answer == Some(Answer::Refused(Error::Postponed)) => Ok(()),
            Ok(Operation::Encryption(request)) => self.check_request(epoch, client, *request, answer),
            _ => Ok(()),
        }
    }

    /// A transaction of a run has one put, which decides its fate whether or not its branch is taken.
    fn check_txn(&mut self, epoch: usize, txn: &TxnRequest, is_taken: bool, result: &Bytes) -> Verdict {
        for step in txn.success.iter().chain(&txn.failure) {
            match step {
                RequestOp::Put(put) => self.check_write(epoch, &put.key, &put.value, is_taken, result)?,
                RequestOp::Txn(nested) => self.check_txn(epoch, nested, is_taken, result)?,
                RequestOp::Empty | RequestOp::Range(_) | RequestOp::DeleteRange(_) => {}
            }
        }
        Ok(())
    }

    fn check_write(&mut self, epoch: usize, key: &Bytes, value: &Bytes, is_taken: bool, result: &Bytes) -> Verdict {
        let Some(declared) = self.rule_for(key) else { return Ok(()) };
        let names = |generation| value.starts_with(&naming(generation, &[]));
        let (is_allowed, event) = match declared.state {
            RuleState::Ended => (true, "values taken after an undo has ended a rule"),
            RuleState::Restored => (false, "values refused below a restored prefix"),
            RuleState::Open if names(declared.generation) => (true, "values of the current generation taken"),
            RuleState::Open if (1..declared.generation).any(names) => (false, "values of a retired generation refused"),
            RuleState::Open => (false, "plain values and unknown generations refused"),
        };
        let is_right = if is_allowed { is_taken } else { is_denial(result) };
        ensure!(is_right, Encryption, "a put of {value:?} at {key:?} gets {result:?} under {declared:?}");
        self.events.push(event);
        self.events
            .extend((!is_allowed && declared.epoch < epoch).then_some("values refused by an earlier epoch's rule"));
        if !is_allowed && self.around(key).last().is_some_and(|innermost| innermost.state == RuleState::Ended) {
            self.events.push("values refused by the rule around an ended one");
        }
        Ok(())
    }

    fn check_request(
        &mut self,
        epoch: usize,
        client: usize,
        request: EncryptionRequest,
        answer: Option<Answer>,
    ) -> Verdict {
        let Some(Answer::Encryption { revision, response }) = answer else {
            let is_end = matches!(request, EncryptionRequest::End { .. });
            ensure!(is_end, Encryption, "client {client} gets {answer:?} for {request:?}");
            self.events.push("ends of a rule refused for want of votes");
            return Ok(());
        };
        match (request, *response) {
            (EncryptionRequest::Rules { .. }, EncryptionResponse::Rules { rules, .. }) => self.check_list(&rules),
            (EncryptionRequest::Declare { declaration, replaces }, response) => {
                let new = Declared::new(client, &declaration, revision, epoch);
                self.declare(declaration.terms.prefix, new, replaces, &response)
            }
            (request, response) => {
                Err((super::Rule::Encryption, format!("client {client} gets {response:?} for {request:?}")))
            }
        }
    }

    fn check_list(&mut self, rules: &[Rule]) -> Verdict {
        let listed: Vec<_> = rules.iter().map(|rule| (&rule.prefix, rule.state, rule.declaration)).collect();
        let expected: Vec<_> = self.declared.iter().map(|(prefix, it)| (prefix, it.state, it.digest)).collect();
        ensure!(listed == expected, Encryption, "the store lists the rules {listed:?}, not {expected:?}");
        self.events.push("lists of rules compared");
        Ok(())
    }

    fn declare(
        &mut self,
        prefix: Bytes,
        new: Declared,
        replaces: Option<Digest>,
        response: &EncryptionResponse,
    ) -> Verdict {
        let earlier = self.get(&prefix);
        let in_force = earlier.filter(|it| it.state != RuleState::Ended);
        let (is_allowed, event) = match in_force {
            _ if replaces != earlier.map(|it| it.digest) => (false, "outdated declarations declined"),
            None if self.is_taken(&prefix, new.owner) => (false, "declarations that overlap another owner's declined"),
            None => (true, "prefixes declared"),
            Some(old) if old.owner != new.owner => (false, "declarations of another owner's prefix declined"),
            Some(old) if old.generation >= new.generation => (false, "outdated declarations declined"),
            Some(old) if old.state == RuleState::Restored => (true, "restored prefixes declared again"),
            Some(_) => (true, "rotations of a prefix"),
        };
        let is_done = *response == EncryptionResponse::Done;
        ensure!(is_done == is_allowed, Encryption, "{new:?} gets {response:?} after {earlier:?}");
        if is_done {
            let first_at = in_force.unwrap_or(new).first_at;
            self.declared.insert(prefix, Declared { first_at, ..new });
        }
        self.events.push(event);
        Ok(())
    }

    /// Follows an operation that the operators have decided. An undo ends rules in its first step.
    fn follow_vote(&mut self, operation: &Bytes, result: &Bytes) {
        let request = HistoryRequest::parse(operation);
        let Some((undo, _)) = request.as_ref().and_then(HistoryRequest::begins) else { return };
        if !matches!(HistoryAnswer::parse(result), Some(HistoryAnswer::Progress(_))) {
            return;
        }
        for (prefix, declared) in self.declared.iter_mut().filter(|(_, it)| it.state != RuleState::Ended) {
            let is_concerned = undo.client == Some(client_id(declared.owner)) && prefix.starts_with(&undo.prefix);
            if is_concerned && spans(undo, declared.first_at) {
                declared.state = RuleState::Ended;
                self.events.push("rules ended by an undo");
            } else if is_concerned && spans(undo, declared.last_at) {
                self.events.push("rotations that outlast an undo");
            }
        }
    }
}

impl Declared {
    fn new(owner: usize, declaration: &Declaration, revision: Revision, epoch: usize) -> Self {
        let generation = u8::try_from(declaration.terms.number).expect("a run has few generations");
        let digest = declaration.digest();
        Self { owner, generation, digest, state: RuleState::Open, first_at: revision, last_at: revision, epoch }
    }
}

/// Whether an undo takes back what was done while the store was at this revision.
fn spans(undo: &Undo, revision: Revision) -> bool {
    revision >= undo.to && undo.until.is_none_or(|until| revision <= until)
}
