//! Long random histories, compared with the model.

use super::audit::audit;
use super::*;
use crate::SortTarget as Target;
use crate::model::Model;
use alloc::collections::BTreeMap;
use synod_testkit::chooser::{Chooser, Seeded};

/// Makes operations that often have something to do with each other.
pub(super) struct Workload {
    pub(super) chooser: Seeded,
    pub(super) now: i64,
}

impl Workload {
    pub(super) fn below(&mut self, options: usize) -> usize {
        self.chooser.choose("workload", options)
    }

    pub(super) fn is(&mut self, one_in: usize) -> bool {
        self.below(one_in) == 0
    }

    fn key(&mut self) -> Bytes {
        let position = self.below(8);
        text(["a", "ab", "b", "b\0", "ba", "c", "~", "\0"][position])
    }

    pub(super) fn value(&mut self) -> Bytes {
        let position = self.below(4);
        text(["", "x", "yy", "a longer value than the others"][position])
    }

    pub(super) fn range(&mut self) -> KeyRange {
        let range_end = match self.below(6) {
            0 | 1 => Bytes::new(),
            2 => text("\0"),
            _ => self.key(),
        };
        KeyRange { key: self.key(), range_end }
    }

    /// Mostly a revision near the current one.
    pub(super) fn revision(&mut self) -> Revision {
        Revision::new(match self.below(12) {
            0 => -1,
            1 => self.now + 1,
            _ => (self.now - self.below(40) as i64).max(0),
        })
    }

    fn rarely_revision(&mut self) -> Revision {
        if self.is(6) { self.revision() } else { Revision::new(0) }
    }

    fn lease(&mut self) -> LeaseId {
        LeaseId::new(self.below(5) as i64 + 1)
    }

    pub(super) fn read(&mut self) -> RangeRequest {
        RangeRequest {
            range: self.range(),
            limit: if self.is(2) { self.below(4) as u64 } else { 0 },
            revision: if self.is(2) { self.revision() } else { Revision::new(0) },
            sort_order: [SortOrder::None, SortOrder::Ascend, SortOrder::Descend][self.below(3)],
            sort_target: [Target::Key, Target::Version, Target::Create, Target::Mod, Target::Value][self.below(5)],
            keys_only: self.is(5),
            count_only: self.is(8),
            min_mod_revision: self.rarely_revision(),
            max_mod_revision: self.rarely_revision(),
            min_create_revision: self.rarely_revision(),
            max_create_revision: self.rarely_revision(),
        }
    }

    fn write(&mut self) -> PutRequest {
        let (ignore_value, ignore_lease) = (self.is(8), self.is(8));
        PutRequest {
            key: self.key(),
            value: if ignore_value { Bytes::new() } else { self.value() },
            lease: if !ignore_lease && self.is(3) { self.lease() } else { LeaseId::NONE },
            prev_kv: self.is(3),
            ignore_value,
            ignore_lease,
        }
    }

    fn deletion(&mut self) -> DeleteRangeRequest {
        DeleteRangeRequest { range: self.range(), prev_kv: self.is(2) }
    }

    fn compare(&mut self) -> Compare {
        let results = [CompareResult::Equal, CompareResult::Greater, CompareResult::Less, CompareResult::NotEqual];
        let result = results[self.below(4)];
        let target = match self.below(5) {
            0 => CompareTarget::Version(Version::new(self.below(3) as i64)),
            1 => CompareTarget::Create(self.revision()),
            2 => CompareTarget::Mod(self.revision()),
            3 => CompareTarget::Value(self.value()),
            _ => CompareTarget::Lease(LeaseId::new(self.below(4) as i64)),
        };
        Compare { range: self.range(), result, target }
    }

    fn txn(&mut self, depth: usize) -> TxnRequest {
        let compare = (0..self.below(3)).map(|_| self.compare()).collect();
        let mut branch = || {
            (0..self.below(4))
                .map(|_| match self.below(if depth > 0 { 8 } else { 6 }) {
                    0 => RequestOp::Range(self.read()),
                    1 => RequestOp::DeleteRange(self.deletion()),
                    2..6 => RequestOp::Put(self.write()),
                    _ => RequestOp::Txn(self.txn(depth - 1)),
                })
                .collect()
        };
        TxnRequest { compare, success: branch(), failure: branch() }
    }

    pub(super) fn operation(&mut self, renewals: i64) -> Operation {
        match self.below(24) {
            0..6 => Operation::Put(self.write()),
            6..8 => Operation::DeleteRange(self.deletion()),
            8..12 => Operation::Range(self.read()),
            12..16 => Operation::Txn(self.txn(2)),
            16 => Operation::LeaseGrant { id: self.lease(), ttl: Seconds::new(self.below(9) as i64) },
            17 => match self.below(3) {
                0 => Operation::LeaseRevoke { id: self.lease() },
                1 => Operation::LeaseTimeToLive { id: self.lease(), keys: self.is(2) },
                _ => Operation::Leases { after: Renewal::new(renewals - self.below(9) as i64) },
            },
            18 => Operation::LeaseRenew { ids: (0..self.below(3)).map(|_| self.lease()).collect() },
            19 | 20 => {
                let renewal = Renewal::new(renewals - self.below(5) as i64);
                Operation::LeaseExpired { id: self.lease(), renewal }
            }
            21 if self.is(3) => Operation::Compact { revision: self.revision() },
            _ => {
                let (range, from) = (self.range(), Position::first(self.revision()));
                Operation::Events(EventsRequest { range, from, prev_kv: self.is(2) })
            }
        }
    }
}

/// How often something happened, by its name.
pub(super) type Seen = BTreeMap<&'static str, u32>;

/// What an answer shows to have been tried.
pub(super) fn name(answer: &Answer) -> &'static str {
    match answer {
        Answer::Refused(why) => why.text(),
        Answer::Range(response) if response.more => "range with more",
        Answer::Range(_) => "range",
        Answer::Put(_) => "put",
        Answer::DeleteRange(response) if response.deleted > 1 => "deletion of several keys",
        Answer::DeleteRange(_) => "deletion",
        Answer::Txn(response) if response.succeeded => "txn that succeeds",
        Answer::Txn(_) => "txn that fails",
        Answer::Compact { .. } => "compaction",
        Answer::LeaseGrant { .. } => "grant",
        Answer::LeaseRevoke { .. } => "revocation",
        Answer::LeaseRenew { .. } => "renewal",
        Answer::LeaseTimeToLive { .. } => "time to live",
        Answer::Leases { .. } => "leases",
        Answer::LeaseExpired { vote: Vote::Counted, .. } => "vote",
        Answer::LeaseExpired { vote: Vote::Ended, .. } => "expiry",
        Answer::LeaseExpired { vote: Vote::Void, .. } => "void vote",
        Answer::Events(_) => "events",
        Answer::EventsCompacted { .. } => "events that are compacted",
        Answer::Status { .. } => "status",
        Answer::Hash(_) => "hash",
        Answer::Alarms { .. } => "alarms",
        Answer::Level(_) => "level",
        Answer::LeaseKeys { .. } => "keys of a lease",
        Answer::Sweep { .. } => "sweep",
        Answer::Gateways { .. } => "gateways",
        Answer::Encryption { .. } => "encryption",
        Answer::Auth { .. } => "users and roles",
        Answer::ReadableEvents { .. } => "readable events",
    }
}

/// Compares so many operations of one history.
fn compare(seed: u64, operations: usize, seen: &mut Seen) {
    let (mut world, mut model) = (World::default(), Model::new(CLOCKS, 2));
    let mut workload = Workload { chooser: Seeded::new(seed), now: 1 };
    for step in 0..operations {
        // A third of the histories has an edition from the start, and a third adopts one halfway. All of those end with
        // the newest.
        let edition = if step < operations * 2 / 3 { Edition::E2027 } else { Edition::NEWEST };
        world.edition = (step >= operations * (seed % 3) as usize / 2).then_some(edition);
        // Half of them reach the newest level on the way, where the clients of replicas may only vote.
        let is_newest = seed.is_multiple_of(2) && step >= operations / 3;
        if is_newest {
            world = world.at(Level::NEWEST);
        }
        workload.now = model.now();
        let operation = workload.operation(model.renewals());
        let is_vote = matches!(operation, Operation::LeaseExpired { .. });
        let client = if workload.is(9) || (is_newest && !is_vote) { ALICE } else { CLOCKS[workload.below(4)] };
        let before = operation.is_read_only().then(|| world.map.root());
        let expected = model.answer(client, &operation);
        assert_eq!(world.run_as(client, &operation), expected, "seed {seed}, step {step}: {operation:?}");
        *seen.entry(name(&expected)).or_default() += 1;
        if let Some(before) = before {
            assert_eq!(world.map.root(), before, "reads change nothing");
        }
        if let (Operation::Range(request), Answer::Range(expected)) = (&operation, &expected)
            && let Some((pieces, response)) = in_pieces(&mut world, request)
        {
            assert_eq!(response, *expected, "{pieces} pieces of {request:?}");
            *seen.entry("range in pieces").or_default() += u32::from(pieces > 1);
        }
        if step % 100 == 0 {
            audit(&world.map);
        }
    }
    audit(&world.map);
}

/// Reads a range with a small capacity for each answer, and says how many it took; `None` if that cannot be done.
fn in_pieces(world: &mut World, request: &RangeRequest) -> Option<(u32, RangeResponse)> {
    let mut ask = |request: &RangeRequest| match world.within(220, &Operation::Range(request.clone())) {
        Answer::Range(response) => Some(response),
        Answer::Refused(Error::AnswerTooLarge) => None,
        other => panic!("{other:?}"),
    };
    let (mut count, mut pieces) = (1, Pieces::new(request, ask(&request.first())?));
    while let Some(rest) = pieces.rest() {
        pieces.add(ask(&rest)?);
        count += 1;
    }
    Some((count, pieces.finish()))
}

#[test]
fn every_history_is_answered_as_the_model_answers_it() {
    let mut seen = Seen::new();
    (0..60).for_each(|seed| compare(seed, 300, &mut seen));
    assert!(seen.len() == 26 && seen.values().all(|count| *count > 5), "everything was tried: {seen:#?}");
}

#[test]
#[ignore = "the same for longer"]
fn every_long_history_is_answered_as_the_model_answers_it() {
    (1000..1500).for_each(|seed| compare(seed, 1000, &mut Seen::new()));
}
