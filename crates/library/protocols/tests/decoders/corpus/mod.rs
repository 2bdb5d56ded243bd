//! What the corpora hold: what is honestly said, damage to it, and what only a liar would say.

use crate::check::samples::signed;
use crate::harness::{Files, flipped, with_damage};
use synod_kernel::{Encode, Statement, Writer};

pub(crate) mod guard;
pub(crate) mod paxos;
pub(crate) mod pbft;

/// What an encoder without our types could put on the wire.
#[derive(Default)]
struct Forger(Writer);

impl Forger {
    fn starting_with(tags: &[u8]) -> Self {
        Self::default().raw(tags)
    }
    fn raw(mut self, bytes: &[u8]) -> Self {
        self.0.raw(bytes);
        self
    }
    fn put(self, value: &impl Encode) -> Self {
        self.raw(&value.to_bytes())
    }
    fn list<T: Encode>(mut self, items: &[T]) -> Self {
        self.0.list(items.iter());
        self
    }
    /// A certificate with these signers, each of whom did sign.
    fn certificate(mut self, statement: &impl Statement, signers: &[u16]) -> Self {
        statement.encode(&mut self.0);
        self.0.count(signers.len());
        signers.iter().fold(self, |forger, &position| {
            let signature = signed(position, statement.clone()).signature();
            forger.raw(&position.to_le_bytes()).put(&signature)
        })
    }
    /// The name of a signer and some signature.
    fn signed_by(self, position: u16) -> Self {
        self.raw(&position.to_le_bytes()).raw(&[0; 64])
    }
    fn named(self, name: &str) -> (String, Vec<u8>) {
        (name.to_owned(), self.0.into_bytes())
    }
}

/// What is honestly said, with damage to each; and again with another signature, where one stands at the end.
fn honest<T: Encode>(samples: Vec<(&'static str, T)>, signed: &[&str]) -> Files {
    let samples = samples.into_iter().map(|(name, value)| (name, value.to_bytes()));
    let files = samples.flat_map(|(name, bytes)| {
        let is_signed = signed.contains(&name);
        let forged = is_signed.then(|| (format!("forged-{name}"), flipped(&bytes, bytes.len() - 1)));
        with_damage(name, &bytes).into_iter().chain(forged)
    });
    files.collect()
}
