//! In random histories, no correct client uses a secret that a thief has after it was shut out.
//!
//! The replicas side with the thieves, and show any declaration that was ever signed. A client that has seen a
//! declaration has to stay safe from all who were shut out before it. Honest replicas would show it the newest.

use super::*;
use std::collections::BTreeSet;
use synod_testkit::chooser::{Chooser, Seeded};

const PARTIES: u8 = 12;
/// The client that is never stolen.
const GATEWAY: usize = 0;

struct History {
    parties: Vec<Party>,
    key: RecoveryKey,
    /// The position of the owner. All later parties are unused so far.
    owner: usize,
    /// Each declaration of a correct owner, with the parties that had been shut out by then.
    correct: Vec<(Declaration, BTreeSet<usize>)>,
    /// All declarations, with those of the thieves.
    all: Vec<Declaration>,
}

impl History {
    fn new() -> Self {
        let parties: Vec<Party> = (1..=PARTIES).map(Party::new).collect();
        let key = RecoveryKey::generate();
        let first = parties[5].declare("s/", &key, &parties[..5].iter().collect::<Vec<_>>());
        Self { parties, key, owner: 5, correct: vec![(first.clone(), BTreeSet::new())], all: vec![first] }
    }

    /// The owner rotates, with or without a thief, or is replaced with the shares.
    fn amend(&mut self, choose: &mut Seeded) -> Declaration {
        let (latest, mut thieves) = self.correct.last().unwrap().clone();
        let owner = &self.parties[self.owner];
        let next = match choose.choose("change", 3) {
            0 if self.owner + 1 < self.parties.len() => {
                thieves.insert(self.owner);
                self.owner += 1;
                let readers: Vec<&Party> =
                    (0..5).filter(|it| !thieves.contains(it)).map(|it| &self.parties[it]).collect();
                self.parties[self.owner].recover(&latest, &self.key, &readers)
            }
            1 => {
                let thief = 1 + choose.choose("thief", 4);
                thieves.insert(thief);
                owner.amend(&latest, |draft| draft.shut_out(&self.parties[thief].keys()))
            }
            _ => owner.amend(&latest, Draft::rotate),
        };
        self.correct.push((next.clone(), thieves));
        self.all.push(next.clone());
        next
    }

    /// A thief signs what it can: it goes on with a declaration that it has owned, or founds a succession.
    fn forge(&mut self, choose: &mut Seeded) -> Option<Declaration> {
        let thieves = Vec::from_iter(self.correct.last().unwrap().1.clone());
        let thief = &self.parties[*thieves.get(choose.choose("thief", thieves.len().max(1)))?];
        let owned = self.all.iter().rfind(|it| it.owner() == thief.keys());
        let forged = match owned.filter(|_| choose.choose("goes on", 2) == 0) {
            Some(owned) => thief.amend(owned, Draft::rotate),
            None => thief.declare("s/", &RecoveryKey::generate(), &[&self.parties[GATEWAY]]),
        };
        self.all.push(forged.clone());
        Some(forged)
    }

    /// Whether a party can decrypt a value with any declaration.
    fn reads(&self, party: usize, stored: &Bytes) -> bool {
        self.all.iter().any(|declaration| {
            let mut memory = Memory::default();
            memory.insist_on(declaration.clone());
            Keyring::new(&memory, &self.parties[party].identity, &[]).decrypt(b"s/k", stored).is_ok()
        })
    }
}

#[tokio::test]
async fn replicas_and_thieves_together_cannot_bring_a_secret_back() {
    let mut writes = [0, 0];
    for seed in 0..12 {
        let choose = &mut Seeded::new(seed);
        let mut history = History::new();
        let replicas = Replicas::default();
        replicas.take(&history.all[0]);
        let follower = history.parties[GATEWAY].following(&history.parties[history.owner]);
        replicas.tell(&follower).await;
        let mut seen = 0;
        for _ in 0..15 {
            let shown = match choose.choose("step", 3) {
                0 => Some(history.amend(choose)),
                1 => history.forge(choose),
                _ => Some(history.all[choose.choose("earlier", history.all.len())].clone()),
            };
            let Some(shown) = shown else { continue };
            replicas.force(&shown);
            seen = seen.max(history.correct.iter().position(|(it, _)| *it == shown).unwrap_or(0));

            let written = replicas.tell(&follower).await.keyring.encrypt(b"s/k", "value".into());
            assert!(written.is_ok() || shown != history.correct.last().unwrap().0, "seed {seed}");
            writes[usize::from(written.is_ok())] += 1;
            let Ok(stored) = written else { continue };
            assert!(crate::is_encrypted(&stored), "seed {seed}");
            assert!(!history.correct[seen].1.iter().any(|thief| history.reads(*thief, &stored)), "seed {seed}");
        }
    }
    assert!(writes.iter().all(|count| *count > 30), "{writes:?}");
}
