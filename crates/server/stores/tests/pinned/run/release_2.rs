//! The further steps of clusters with the edition 2028 or with level 4. Those of earlier rules draw nothing here.

use super::Run;
use crate::cluster::{GUESTS, Party, WRITERS, id, possessions, public, secret};
use crate::operations;
use bytes::Bytes;
use synod_etcd::encryption::{
    ClientKeys, EncryptionRequest, EncryptionResponse, Generation, GenerationId, MARKER, Rule, Sealed, Succession,
    Terms, VALUE_VERSION,
};
use synod_etcd::{Answer, EventsRequest, KeyRange, Operation, Position, PutRequest, RangeRequest};
use synod_governance::{Action, Rights};
use synod_kernel::descriptor::Edition;
use synod_kernel::ed25519::Ed25519Signer;
use synod_kernel::{Digest, Encode};

/// The prefix that is declared to be encrypted, and the party whose key recovers its secrets.
const SECRETS: &str = "s/";
const RECOVERY: Party = 77;

impl Run {
    pub(super) fn has_rules_of_release_2(&self) -> bool {
        self.cluster.verified.contents().edition() == Some(Edition::E2028) || self.service().ends_with("/level-4")
    }

    pub(super) fn step_of_release_2(&mut self) {
        match self.dice.below(40) {
            0..8 => self.update(),
            8..10 => self.read_the_past(),
            10 => self.share_account(),
            11 => self.declare(),
            12..15 => self.put_secret(),
            15 if self.dice.once_in(4) => self.end_rule(),
            _ => {}
        }
    }

    fn put(&mut self, sender: Party, key: Bytes, value: Vec<u8>) {
        let put = PutRequest { key, value: value.into(), ..PutRequest::default() };
        self.cluster.call(sender, Operation::Put(put).to_bytes());
    }

    /// Writes one key several times, with values that differ in a few bytes. That makes chains of deltas.
    fn update(&mut self) {
        let sender = self.sender();
        let key = operations::key(&mut self.dice);
        let mut value: Vec<u8> = (0..=250).cycle().step_by(7).take(600).collect();
        for _ in 0..self.dice.pick(&[1, 2, 3, 40]) {
            let position = usize::try_from(self.dice.below(500)).unwrap();
            let removed = self.dice.pick(&[0, 1, 2]);
            value.splice(position..position + removed, self.dice.pick(&["", "x", "inserted"]).bytes());
            self.put(sender, key.clone(), value.clone());
        }
    }

    fn read_the_past(&mut self) {
        let revision = self.operations().revision();
        let range = KeyRange { key: "a".into(), range_end: "c".into() };
        let events = EventsRequest { range: range.clone(), from: Position::first(revision), prev_kv: true };
        let list = RangeRequest { range, revision, ..RangeRequest::default() };
        for operation in [Operation::Range(list), Operation::RetainedEvents(events)] {
            self.cluster.read(WRITERS[0], &operation.to_bytes().into());
        }
    }

    /// Lets a client join an account, or leave one.
    fn share_account(&mut self) {
        let account = self.dice.pick(&[Some("shop"), Some("shop"), Some("blog"), None]).map(str::to_owned);
        // Under the earlier edition, a client that names an account is refused.
        let rights = Rights { account, ..Rights::full() };
        let guest = self.dice.pick(&GUESTS);
        let action = match self.dice.below(3) {
            0 => Action::Register { name: format!("guest-{guest}"), keys: possessions(guest), rights },
            1 => Action::Grant { client: id(guest), rights },
            _ => Action::Grant { client: id(self.dice.pick(&WRITERS[1..])), rights },
        };
        self.vote_for(&action);
    }

    fn rule(&self) -> Option<Rule> {
        let Answer::Encryption { response, .. } = self.inspect(&EncryptionRequest::Rules { known: None }.into())?
        else {
            return None;
        };
        let EncryptionResponse::Rules { mut rules, .. } = *response else { return None };
        rules.pop()
    }

    /// Declares the prefix with some generations. A later declaration may be older, or of another owner.
    fn declare(&mut self) {
        let owner = self.dice.pick(&[WRITERS[0], WRITERS[0], WRITERS[1]]);
        let signer = Ed25519Signer::client(secret(owner));
        let keys = ClientKeys { client: id(owner), transport_key: public(owner + 100) };
        let generations = self.dice.pick(&[1, 2, 3_u8]);
        let generation = |number| Generation { digest: Digest([number; 32]), for_recovery: Sealed([number; 80]) };
        let terms = Terms {
            prefix: SECRETS.into(),
            succession: Succession::found(keys, &signer, &secret(RECOVERY)),
            number: generations.into(),
            generations: (1..=generations).map(generation).collect(),
            accepted: vec![GenerationId([generations; 8])],
            readers: Vec::new(),
            secrets: Bytes::new(),
        };
        let replaces = self.rule().map(|rule| rule.declaration);
        let declare = EncryptionRequest::Declare { declaration: terms.sign(&signer), replaces };
        self.cluster.call(owner, Operation::from(declare).to_bytes());
        let fetch = Operation::from(EncryptionRequest::Fetch { prefix: SECRETS.into() });
        let reader = self.sender();
        self.cluster.read(reader, &fetch.to_bytes().into());
    }

    /// Writes a plain value below the prefix, or one that names some generation.
    fn put_secret(&mut self) {
        let generation = self.dice.pick(&[1, 2, 3]);
        let encrypted = [MARKER, &[VALUE_VERSION], &[generation; 8], b"ciphertext"].concat();
        let value = if self.dice.once_in(4) { b"plain".to_vec() } else { encrypted };
        let sender = self.sender();
        let key = format!("{SECRETS}{}", self.dice.below(3));
        self.put(sender, key.into(), value);
    }

    fn end_rule(&mut self) {
        self.vote_to_execute(&Operation::from(EncryptionRequest::End { prefix: SECRETS.into() }));
        if let Some(Rule { declaration, .. }) = self.rule() {
            self.vote_to_execute(&Operation::from(EncryptionRequest::Remove { prefix: SECRETS.into(), declaration }));
        }
    }
}
