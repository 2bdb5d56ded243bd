//! What clients do with encrypted prefixes. The owner declares one and rotates it, the thief declares the prefixes of
//! others, and the writers send values of every kind below them.
//!
//! Each party chooses by the model's view of the store, which may be outdated when its request is executed.

use super::World;
use super::theft::SHORT;
use crate::checker::Verdict;
use crate::plan::{ADMINISTRATOR, OWNER, THIEF, client_id};
use crate::service::encryption::{INNER, PUBLIC, SECRET, declaration, encoded, naming};
use bytes::Bytes;
use synod_etcd::encryption::{EncryptionRequest, RuleState};
use synod_etcd::{Operation, PutRequest, RequestOp, TxnRequest};
use synod_kernel::Encode;
use synod_kv as kv;

/// A declaration lists all generations, so this bound keeps it within the smallest batch.
const GENERATIONS_MAX: u8 = 10;

impl World {
    /// Perhaps has a client that waits for its answers declare the secret prefix, list the rules, or write a value.
    pub(super) fn use_prefixes(&mut self, client: usize) -> Verdict {
        let operation = match client {
            ADMINISTRATOR => return Ok(()),
            OWNER if self.users[client].pending.is_empty() && self.dice.percent(12) => self.declare(OWNER, SECRET),
            OWNER => return Ok(()),
            _ if self.users[client].pending.len() >= 2 || !self.dice.percent(25) => return Ok(()),
            _ if self.dice.percent(20) => encoded(EncryptionRequest::Rules { known: None }),
            _ => self.draw_write_below_prefix(),
        };
        self.submit_by_any_path(client, vec![operation])
    }

    /// The thief declares a prefix of others or one within it, rotates it, or tries alone to end the owner's rule.
    pub(super) fn seize_prefix(&mut self) {
        let operation = match self.dice.below(8) {
            0 => encoded(EncryptionRequest::End { prefix: Bytes::from_static(SECRET) }),
            1 => self.declare(THIEF, SECRET),
            2..=4 => {
                let prefix = self.dice.pick(&INNER);
                self.declare(THIEF, prefix)
            }
            _ => self.declare(THIEF, PUBLIC),
        };
        let frame = self.sign(client_id(THIEF), vec![operation]);
        self.post_from_anywhere(&frame);
    }

    /// The request that declares a prefix with its next generation.
    fn declare(&self, owner: usize, prefix: &[u8]) -> Bytes {
        let earlier = self.checker.model.data.prefixes.get(prefix);
        let in_force = earlier.filter(|it| it.state != RuleState::Ended);
        let generation = in_force.map_or(1, |it| GENERATIONS_MAX.min(it.generation + 1));
        let declaration = declaration(owner, prefix, generation);
        encoded(EncryptionRequest::Declare { declaration, replaces: earlier.map(|it| it.digest) })
    }

    /// A put of either store, or a transaction that has a put in one of its branches.
    fn draw_write_below_prefix(&mut self) -> Bytes {
        let prefix = self.dice.pick(&[SECRET, SECRET, PUBLIC]);
        let key = Bytes::from([prefix, self.dice.pick(&[b"a", b"b"])].concat());
        let value = self.draw_value_for(&key);
        let put = PutRequest { key: key.clone(), value: value.clone(), ..PutRequest::default() };
        let branch = vec![RequestOp::Put(put.clone())];
        let encoded = match self.dice.below(4) {
            0 => kv::Operation::Put { key, value }.to_bytes(),
            1 => Operation::Txn(TxnRequest { success: branch, ..TxnRequest::default() }).to_bytes(),
            2 => Operation::Txn(TxnRequest { failure: branch, ..TxnRequest::default() }).to_bytes(),
            _ => Operation::Put(put).to_bytes(),
        };
        encoded.into()
    }

    /// A plain value, or one that names the current generation, the one before or the one after.
    fn draw_value_for(&mut self, key: &[u8]) -> Bytes {
        let current = self.checker.model.data.prefixes.rule_for(key).map_or(1, |it| it.generation);
        let value = self.draw_value(SHORT);
        match self.dice.below(8) {
            0 | 1 => value,
            2 | 3 => naming(current - 1, &value),
            4 => naming(current + 1, &value),
            _ => naming(current, &value),
        }
    }
}
