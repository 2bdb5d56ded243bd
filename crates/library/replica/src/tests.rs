//! The worst case of a replica's memory, and what an operator is told of it.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_kernel::Faults;

const MIB: u64 = 1 << 20;

/// The terms of a development cluster of the edition, which lists a client for each of four operators and each replica.
fn edition(faults: u16) -> Terms {
    let (protocol, members) = (Protocol::SpeculativePbft, Membership::new(3 * faults + 1, Faults::Byzantine(faults)));
    let members = members.unwrap();
    let (parameters, clients) = (Parameters::suited_to(protocol, &members), usize::from(members.size()) + 4);
    Terms { protocol, parameters, members, clients, has_edition: true }
}

fn least(terms: &Terms, budget: Option<u64>) -> u64 {
    MemoryPlan::within(None, None, None, budget).least_limit_bytes(|plan| terms.memory_max(plan))
}

/// The figures that docs/auditing/bounds.md states.
#[test]
fn the_least_limits_are_published() {
    let figures = [None, Some(256 * MIB)].map(|budget| [1, 2, 4].map(|faults| least(&edition(faults), budget) / MIB));
    assert_eq!(figures, [[4672, 6464, 10_624], [3776, 5120, 8192]]);
}

#[test]
fn a_limit_that_is_too_small_is_named_with_the_least_that_would_do() {
    let terms = edition(1);
    for budget in [None, Some(16 * MIB), Some(8192 * MIB)] {
        let least = least(&terms, budget);
        let shortage = |limit| terms.shortage(&MemoryPlan::within(Some(limit), None, None, budget));
        assert_eq!(shortage(least), None);
        for limit in [256 * MIB, least - 64 * MIB] {
            let said = shortage(limit).unwrap();
            assert!(said.starts_with(&format!("`memory_limit` is {} MiB,", limit / MIB)), "{said}");
            assert!(said.contains(&format!("; {} MiB would do", least / MIB)), "{said}");
        }
    }
    assert_eq!(terms.shortage(&MemoryPlan::UNLIMITED), None);
}

#[test]
fn a_limit_that_honest_loads_may_exceed_has_its_own_warning() {
    let is_hopeless = |(limit, budget): (u64, Option<u64>)| {
        let plan = MemoryPlan::within(Some(limit * MIB), None, None, budget.map(|mebibytes| mebibytes * MIB));
        edition(1).shortage(&plan).unwrap().contains("even honest loads")
    };
    assert_eq!([(256, None), (128, None), (1024, Some(4096))].map(is_hopeless), [false, true, true]);
}
