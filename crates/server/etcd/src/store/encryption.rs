//! Keeps the declarations of encrypted prefixes, and refuses the values that they do not allow.
//!
//! The refusal is for the requests of clients. An undo, a restore and a put with `ignore_value` write values that the
//! store has had before, and are not checked.

use super::Store;
use super::allowance::{Allowance, VISIT};
use super::restricted::Restricted;
use crate::answer::Answer;
use crate::encryption::{
    ClientKeys, Declaration, Declined, EncryptionRequest, EncryptionResponse, Fingerprint, GenerationId,
    MAX_DECLARATIONS, MAX_DECLARATIONS_OF_CLIENT, Rule, RuleState, Standing, entries_covering, overlap,
};
use crate::error::Error;
use crate::operation::{Operation, RequestOp, TxnRequest};
use crate::tables::{self, DECLARATIONS, RULES, RULES_VERSION};
use alloc::boxed::Box;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::rulebook::Encryption;
use synod_kernel::{ClientId, Digest, Encode};
use synod_state::Space;

/// What the check of a declaration, or a search among all clients, counts for a client's share of a batch.
const HEAVY_WORK: usize = 50_000 * VISIT;

fn rule_entry(prefix: &[u8]) -> Vec<u8> {
    [RULES, prefix].concat()
}

fn declaration_entry(prefix: &[u8]) -> Vec<u8> {
    [DECLARATIONS, prefix].concat()
}

/// Copies the declarations of a backup into the first state of a new cluster, where they wait for their owners.
pub(super) fn restore(backup: &Space<'_>, space: &mut Space<'_>) {
    for (entry, rule) in backup.scan(RULES, Some(DECLARATIONS)) {
        let mut rule: Rule = tables::read(rule);
        if rule.state == RuleState::Open {
            rule.state = RuleState::Restored;
        }
        space.set(&entry, &rule.to_bytes());
        let entry = declaration_entry(&rule.prefix);
        space.set(&entry, &backup.value(&entry).expect("a rule has its declaration"));
    }
}

impl Store<'_, '_> {
    /// Carries out a request of the client `sender`, which has the rights `restricted` unless it has all.
    pub(super) fn encryption(
        &mut self,
        sender: ClientId,
        restricted: Option<&Restricted<'_>>,
        request: EncryptionRequest,
    ) -> Result<Answer, Error> {
        let response = match request {
            EncryptionRequest::Rules { known } => self.list_rules(known)?,
            EncryptionRequest::Fetch { prefix } => self.fetch(sender, restricted, &prefix)?,
            EncryptionRequest::Find(fingerprint) => self.find_client(fingerprint)?,
            EncryptionRequest::Standings { clients } => {
                self.tables.count_work(clients.len() * VISIT);
                EncryptionResponse::Standings(clients.into_iter().map(|client| self.standing(client)).collect())
            }
            EncryptionRequest::Declare { declaration, replaces } => {
                if sender != declaration.owner().client {
                    return Err(Error::PermissionDenied);
                }
                self.begin_heavy_work()?;
                match self.declare(&declaration, replaces) {
                    Ok(()) => EncryptionResponse::Done,
                    Err(why) => EncryptionResponse::Declined(why),
                }
            }
            EncryptionRequest::End { prefix } => self.end_rule(&prefix),
            EncryptionRequest::Remove { prefix, declaration } => self.remove_rule(&prefix, declaration),
        };
        Ok(Answer::Encryption { revision: self.revision(), response: Box::new(response) })
    }

    /// Checks the values that an operation has, in both branches of transactions.
    pub(super) fn check_values(&mut self, operation: &Operation) -> Result<(), Error> {
        match operation {
            Operation::Put(put) => self.check_value(&put.key, &put.value),
            Operation::Txn(txn) => self.check_values_of(txn),
            _ => Ok(()),
        }
    }

    fn check_values_of(&mut self, txn: &TxnRequest) -> Result<(), Error> {
        for step in txn.success.iter().chain(&txn.failure) {
            match step {
                RequestOp::Put(put) => self.check_value(&put.key, &put.value)?,
                RequestOp::Txn(nested) => self.check_values_of(nested)?,
                RequestOp::Empty | RequestOp::Range(_) | RequestOp::DeleteRange(_) => {}
            }
        }
        Ok(())
    }

    /// Checks that a value is empty, lies below no declared prefix, or names a generation that is accepted there.
    ///
    /// The refusal is one that programs without this rule can decode, because they are the ones that meet it.
    pub(super) fn check_value(&mut self, key: &[u8], value: &[u8]) -> Result<(), Error> {
        match self.rules.encryption {
            Encryption::Declared if !value.is_empty() => {}
            Encryption::Declared | Encryption::Legacy => return Ok(()),
        }
        let has_rules = || self.tables.space().last(RULES, DECLARATIONS).is_some();
        if !self.tables.setting(|settings| &mut settings.has_rules_of_encryption, has_rules) {
            return Ok(());
        }
        let mut looked_at = 0;
        let last_up_to = |bound: &[u8]| {
            let (_, rule) = self.tables.space().last(RULES, &[RULES, bound, &[0]].concat())?;
            looked_at += 1;
            let rule: Rule = tables::read(rule);
            Some((rule.prefix.clone(), rule))
        };
        let rule = entries_covering(key, last_up_to).find(|rule| rule.state != RuleState::Ended);
        self.tables.count_work(looked_at * VISIT);
        let is_allowed = rule.is_none_or(|rule| GenerationId::named_by(value).is_some_and(|id| rule.accepts(id)));
        if is_allowed { Ok(()) } else { Err(Error::PermissionDenied) }
    }

    /// All rules, in the order of their prefixes.
    pub(super) fn all_rules(&self) -> impl Iterator<Item = Rule> {
        self.tables.range(RULES, DECLARATIONS).map(|(_, rule)| tables::read(rule))
    }

    /// Ends the rule for a prefix, unless it has ended.
    pub(super) fn end_rule(&mut self, prefix: &[u8]) -> EncryptionResponse {
        let Some(rule) = self.rule(prefix) else { return EncryptionResponse::Absent };
        if rule.state != RuleState::Ended {
            self.tables.set(&rule_entry(prefix), &Rule { state: RuleState::Ended, ..rule }.to_bytes());
            self.note_change("end-encryption", prefix);
        }
        EncryptionResponse::Done
    }

    /// Removes a rule that has ended, if it still has this declaration.
    fn remove_rule(&mut self, prefix: &[u8], declaration: Digest) -> EncryptionResponse {
        let Some(rule) = self.rule(prefix) else { return EncryptionResponse::Absent };
        if rule.state != RuleState::Ended || rule.declaration != declaration {
            return EncryptionResponse::Declined(Declined::Changed);
        }
        self.tables.remove(&rule_entry(prefix));
        self.tables.remove(&declaration_entry(prefix));
        self.note_change("remove-declaration", prefix);
        EncryptionResponse::Done
    }

    fn list_rules(&mut self, known: Option<u64>) -> Result<EncryptionResponse, Error> {
        let version = self.rules_version();
        if known == Some(version) {
            return Ok(EncryptionResponse::Unchanged);
        }
        self.check_share()?;
        let rules: Vec<Rule> = self.all_rules().collect();
        self.tables.count_work(rules.len() * VISIT);
        Ok(EncryptionResponse::Rules { version, rules })
    }

    fn fetch(
        &mut self,
        sender: ClientId,
        restricted: Option<&Restricted<'_>>,
        prefix: &[u8],
    ) -> Result<EncryptionResponse, Error> {
        self.check_share()?;
        let Some(rule) = self.rule(prefix) else { return Ok(EncryptionResponse::Absent) };
        let declaration = self.declaration(prefix);
        let terms = &declaration.terms;
        self.tables.count_work((terms.generations.len() + terms.readers.len()) * VISIT);

        let has_a_right = |client: &Restricted<'_>| {
            client.rights.read.iter().chain(&client.rights.write).any(|right| overlap(right, prefix))
        };
        let is_allowed = restricted.is_none_or(has_a_right)
            || terms.readers.iter().any(|reader| reader.keys.client == sender)
            || self.tables.space().recorder().is_some_and(|recorder| recorder.may_audit());
        if is_allowed { Ok(EncryptionResponse::Declared { rule, declaration }) } else { Err(Error::PermissionDenied) }
    }

    fn find_client(&mut self, fingerprint: Fingerprint) -> Result<EncryptionResponse, Error> {
        self.begin_heavy_work()?;
        let mut clients =
            self.tables.space().system_tables().registrations(None).map(|client| ClientKeys::from(&client.entry()));
        let found = clients.find(|keys| keys.fingerprint() == fingerprint);
        Ok(found.map_or(EncryptionResponse::Absent, EncryptionResponse::Found))
    }

    fn standing(&self, client: ClientId) -> Standing {
        if self.tables.space().system_tables().is_revoked(client) {
            Standing::Revoked
        } else if self.tables.space().system_tables().suspension(client).is_active() {
            Standing::Suspended
        } else {
            Standing::Good
        }
    }

    fn declare(&mut self, declaration: &Declaration, replaces: Option<Digest>) -> Result<(), Declined> {
        if !declaration.is_valid() {
            return Err(Declined::Invalid);
        }
        let terms = &declaration.terms;
        let owner = declaration.owner();
        let earlier = self.rule(&terms.prefix);
        // The owner has built on the declaration that it has read, and must not overwrite one that it has not seen.
        if earlier.as_ref().map(|rule| rule.declaration) != replaces {
            return Err(Declined::Changed);
        }
        let (declared_by, declared_at) = match earlier.filter(|rule| rule.state != RuleState::Ended) {
            Some(rule) if declaration.may_follow(&self.declaration(&terms.prefix)) => {
                (rule.declared_by, rule.declared_at)
            }
            Some(_) => return Err(Declined::Outranked),
            None => {
                self.check_room_for(&terms.prefix, owner)?;
                (owner.client, self.revision())
            }
        };
        let rule = Rule {
            prefix: terms.prefix.clone(),
            state: RuleState::Open,
            accepted: terms.accepted.clone(),
            declaration: declaration.digest(),
            owner,
            recovery_key: terms.succession.recovery_key(),
            founding: terms.succession.founding(),
            declared_by,
            declared_at,
        };
        self.tables.set(&rule_entry(&terms.prefix), &rule.to_bytes());
        self.tables.set(&declaration_entry(&terms.prefix), &declaration.to_bytes());
        self.note_change("declare-encryption", &terms.prefix);
        Ok(())
    }

    /// Checks that an owner may declare a prefix that has no rule, or one that has ended.
    fn check_room_for(&self, prefix: &Bytes, owner: ClientKeys) -> Result<(), Declined> {
        let others: Vec<Rule> = self.all_rules().filter(|rule| rule.prefix != prefix).collect();
        let is_foreign = |rule: &&Rule| rule.state != RuleState::Ended && rule.owner != owner;
        if others.iter().filter(is_foreign).any(|rule| overlap(&rule.prefix, prefix)) {
            return Err(Declined::Overlaps);
        }
        let own = others.iter().filter(|rule| rule.declared_by == owner.client).count();
        let is_full = others.len() >= MAX_DECLARATIONS || own >= MAX_DECLARATIONS_OF_CLIENT;
        if is_full { Err(Declined::TooMany) } else { Ok(()) }
    }

    /// Postpones the request of a client that has had its share of this batch.
    fn check_share(&self) -> Result<(), Error> {
        if self.allowance == Allowance::Spent { Err(Error::Postponed) } else { Ok(()) }
    }

    /// Postpones a request unless it is ordered, and its client has some of its share of this batch left.
    fn begin_heavy_work(&mut self) -> Result<(), Error> {
        if self.allowance != Allowance::Large {
            return Err(Error::Postponed);
        }
        self.tables.count_work(HEAVY_WORK);
        Ok(())
    }

    fn note_change(&mut self, action: &str, prefix: &[u8]) {
        let version = self.rules_version() + 1;
        self.tables.set(RULES_VERSION, &version.to_bytes());
        self.note_setting(None, action, prefix.to_vec());
    }

    fn rules_version(&self) -> u64 {
        self.tables.get(RULES_VERSION).map_or(0, tables::read)
    }

    fn rule(&self, prefix: &[u8]) -> Option<Rule> {
        self.tables.get(&rule_entry(prefix)).map(tables::read)
    }

    fn declaration(&self, prefix: &[u8]) -> Declaration {
        tables::read(self.tables.get(&declaration_entry(prefix)).expect("a rule has its declaration"))
    }
}
