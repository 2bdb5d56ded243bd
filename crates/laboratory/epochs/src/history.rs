//! A thief with a key that has all rights does its worst to a store with a retention, and the operators undo it.
//!
//! One replica lies about the time, correct reports are held back, and one operator tries to undo alone. These rules
//! are decided at execution, so the run has one real service and no protocol. Some runs with changes have a retention.

mod model;
mod parties;
mod store;

use crate::campaign::{Failure, SeedReport};
use crate::checker::{Rule, Verdict, ensure};
use crate::dice::Dice;
use model::Model;
use std::collections::BTreeMap;
use store::Store;
use synod_governance::SystemOperation;
use synod_kernel::ClientId;
use synod_sim::panics::caught;

/// The retention, in milliseconds.
const RETENTION_MS: u64 = 100_000;
const TURNS: u32 = 100;

/// One run.
struct Theft {
    dice: Dice,
    store: Store,
    model: Model,
    /// The true time, in milliseconds. Correct clocks show it.
    now_ms: u64,
    /// Reports of correct replicas that a faulty primary holds back.
    held_back: Vec<(ClientId, SystemOperation)>,
    counts: BTreeMap<&'static str, u64>,
    story: Vec<String>,
}

/// Simulates one seed.
pub(crate) fn run(seed: u64) -> SeedReport {
    let mut dice = Dice::new(!seed);
    let (store, (model, held_back, counts, story)) = (Store::new(dice.pick(&[3, 20, 10_000])), Default::default());
    let mut theft = Theft { dice, store, model, now_ms: 1 << 40, held_back, counts, story };
    let verdict = caught(|| Ok(theft.play())).unwrap_or_else(|panic| Err((Rule::Assertions, panic.sentence)));
    let story = theft.story.split_off(theft.story.len().saturating_sub(30));
    let failure = verdict.err().map(|(rule, sentence)| Failure { seed, rule, sentence, story });
    SeedReport { counts: theft.counts, steps: BTreeMap::new(), failure }
}

impl Theft {
    fn play(&mut self) -> Verdict {
        self.enable_logins()?;
        for _ in 0..TURNS {
            self.now_ms += self.dice.pick(&[1, 100, 1000, 10_000]);
            match self.dice.below(20) {
                0..=3 => self.work()?,
                4..=10 => self.steal()?,
                11..=14 => self.report()?,
                15 => self.expire_lease()?,
                16 => self.erase()?,
                17 | 18 => self.undo()?,
                _ => self.audit()?,
            }
        }
        self.audit()?;
        self.let_all_expire()
    }

    fn count(&mut self, what: &'static str, has_happened: bool) {
        *self.counts.entry(what).or_default() += u64::from(has_happened);
    }

    /// History goes by itself, and each client gets its budget back.
    fn let_all_expire(&mut self) -> Verdict {
        self.write_new_key();
        let used_bytes = self.store.used_bytes();
        self.compact_and_sweep()?;
        for _ in 0..3 {
            self.now_ms += RETENTION_MS;
            for replica in 0..3 {
                let report = SystemOperation::Report { records: self.store.status().records, now_ms: self.now_ms };
                self.govern(store::clock(replica), &report)?;
            }
        }
        self.compact_and_sweep()?;
        let left = self.store.used_bytes();
        ensure!(
            left == used_bytes,
            Budgets,
            "{used_bytes} bytes have counted for the quota, and {left} are no history"
        );
        let (status, accounts) = (self.store.status(), self.store.accounts());
        ensure!(status.expired == status.records, Attribution, "records outlast their time: {status:?}");
        let has_keys = |client| self.model.live_bytes(ClientId::new(client)) > 0 || self.model.has_leases();
        let kept = accounts.iter().find(|it| it.history_bytes > 0 || !has_keys(it.client.key));
        ensure!(kept.is_none(), Budgets, "all history has expired, and something is still charged: {kept:?}");
        self.count("histories that have expired", true);
        Ok(())
    }
}
