//! A service of one's own in simulated clusters: a bank, and banks with the defects that replication does not forgive.
#![allow(clippy::unwrap_used)]

use bytes::Bytes;
use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::SystemTime;
use synod_clusters::draw::between;
use synod_clusters::{Alone, Attack, Model, Protocol, Report, Rule, ServiceUnderTest, Setup};
use synod_sim::panics;
use synod_state::{Context, Space, StateMachine};
use synod_testkit::chooser::{Chooser, Seeded};

/// Accounts of the bank, and what each has at first.
const ACCOUNTS: u8 = 4;
const BALANCE: u64 = 100;
/// Seeds within which a defect is found.
const SEEDS: u64 = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Defect {
    None,
    /// It counts what it has done in a field, which is empty again after a restart.
    CountsOutsideItsSpace,
    /// It answers in the order of a map whose hashes are random.
    ListsInRandomOrder,
    ReadsTheClock,
    /// Whoever pays himself gets richer.
    MakesMoney,
}

struct Bank(Defect);

struct Counter {
    defect: Defect,
    served: AtomicU64,
}

fn balance(space: &Space<'_>, account: u8) -> u64 {
    space.get(&[account]).map_or(BALANCE, |balance| u64::from_le_bytes(balance.as_ref().try_into().unwrap()))
}

impl StateMachine for Counter {
    /// Moves an amount from one account to another, and returns what is left.
    fn apply(&self, space: &mut Space<'_>, _: &Context, operation: &Bytes) -> Bytes {
        let [from, to, amount] = operation[..] else { return Bytes::from_static(b"what?") };
        let (before, received) = (balance(space, from), balance(space, to) + u64::from(amount));
        let Some(left) = before.checked_sub(amount.into()) else { return Bytes::from_static(b"too much") };
        if from != to || self.defect == Defect::MakesMoney {
            space.set(&[from], &left.to_le_bytes());
            space.set(&[to], &received.to_le_bytes());
        }
        let more = match self.defect {
            Defect::None | Defect::MakesMoney => Vec::new(),
            Defect::CountsOutsideItsSpace => self.served.fetch_add(1, Ordering::Relaxed).to_le_bytes().to_vec(),
            Defect::ListsInRandomOrder => {
                (0..16).map(|key| (key, ())).collect::<HashMap<u8, ()>>().into_keys().collect()
            }
            Defect::ReadsTheClock => {
                SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap().as_nanos().to_le_bytes().to_vec()
            }
        };
        [&left.to_le_bytes()[..], &more].concat().into()
    }
}

impl ServiceUnderTest for Bank {
    fn machine(&self) -> Box<dyn StateMachine> {
        Box::new(Counter { defect: self.0, served: AtomicU64::new(0) })
    }

    fn model(&self) -> Box<dyn Model> {
        Box::new(Alone::new(self.machine()).with_invariant(|space| {
            let money: u64 = (0..ACCOUNTS).map(|account| balance(space, account)).sum();
            assert_eq!(money, BALANCE * u64::from(ACCOUNTS), "money was made or lost");
        }))
    }

    fn operation(&self, _: usize, _: u64, choose: &mut dyn Chooser) -> Bytes {
        let mut account = |question| u8::try_from(between(choose, question, 0, u64::from(ACCOUNTS) - 1)).unwrap();
        let (from, to) = (account("from"), account("to"));
        Bytes::from(vec![from, to, u8::try_from(between(choose, "amount", 1, 50)).unwrap()])
    }
}

fn run(protocol: Protocol, attack: &str, defect: Defect, seed: u64) -> Report {
    let replicas = protocol.usual_replicas();
    let members = protocol.membership(replicas, protocol.most_faults(replicas)).unwrap();
    let setup = Setup::draw(protocol, members, Attack::named(attack, protocol).unwrap(), members.tolerated(), seed);
    let service: Arc<dyn ServiceUnderTest> = Arc::new(Bank(defect));
    setup.run_on(&service, setup.owed(), &mut Seeded::new(seed))
}

/// The first violation that a defect causes.
fn found(defect: Defect) -> (Rule, String) {
    panics::watch();
    let failure = (0..SEEDS).find_map(|seed| run(Protocol::Pbft, "none", defect, seed).failure);
    let violation = failure.unwrap_or_else(|| panic!("{defect:?} is not found in {SEEDS} seeds")).violation;
    (violation.rule, violation.sentence)
}

#[test]
fn a_sound_service_is_the_same_with_every_protocol_and_under_attack() {
    for protocol in Protocol::ALL {
        for (seed, attack) in ["none", "silent", "replay"].into_iter().enumerate() {
            let report = run(protocol, attack, Defect::None, seed as u64);
            assert!(report.is_good(), "{protocol} with the attack {attack}: {report}");
        }
    }
}

#[test]
fn what_is_kept_outside_the_space_is_found() {
    assert_eq!(found(Defect::CountsOutsideItsSpace).0, Rule::Results);
}

#[test]
fn a_random_order_is_found() {
    assert_eq!(found(Defect::ListsInRandomOrder).0, Rule::Results);
}

#[test]
fn a_clock_is_found() {
    assert_eq!(found(Defect::ReadsTheClock).0, Rule::Results);
}

#[test]
fn an_invariant_that_does_not_hold_is_reported_with_its_message() {
    let (rule, sentence) = found(Defect::MakesMoney);
    assert_eq!(rule, Rule::Results);
    assert!(sentence.contains("services.rs:") && sentence.contains("money was made or lost"), "{sentence}");
}
