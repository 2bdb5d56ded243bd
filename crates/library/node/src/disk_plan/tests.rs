//! The disk that operators are told to provide.

use super::*;
use crate::fixture::Site;
use synod_governance::audit::BudgetUsage;
use synod_kernel::descriptor::ClientEntry;

/// A client that writes, and has used 100 bytes of each of its budgets of 1000.
fn writer(account: Option<&str>) -> Usage {
    let budget = BudgetUsage { used_bytes: 100, budget_bytes: 1000, growth_bytes_per_day: 0, full_in_seconds: None };
    Usage {
        client: ClientEntry { name: "shop".to_owned(), key: [1; 32], transport_key: [2; 32] },
        account: account.map(str::to_owned),
        writes: true,
        is_suspended: false,
        live: budget,
        history: budget,
        displacer: None,
    }
}

#[test]
fn a_shared_account_counts_once_if_any_of_its_clients_writes() {
    let reader = Usage { writes: false, ..writer(Some("shared")) };
    let usages = [reader, writer(Some("shared")), writer(None), writer(Some("shared")), writer(None)];
    assert_eq!(growth_left_bytes(&usages, Some(5000)), growth_bytes(5000 - 3 * 100, 3 * 900));
}

#[test]
fn the_log_grows_with_the_number_of_replicas_beyond_four() {
    let mut descriptor = Site::new().made.cluster.contents().clone();
    let entry = descriptor.replicas[0].clone();
    for (replicas, gibibytes) in [(1, 10), (4, 10), (10, 25)] {
        descriptor.replicas = vec![entry.clone(); replicas];
        assert_eq!(log_bytes(&descriptor), gibibytes << 30);
    }
}
