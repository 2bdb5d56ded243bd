//! A short campaign, which also shows that the simulator does what it is for.

use std::num::NonZero;
use synod_epochs::{Summary, run, run_with_attack};

/// The allocator of the commands. Simulations allocate a lot.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const SEEDS: u64 = 80;

/// What has to happen in these seeds, or they prove little.
const EXPECTED: &[&str] = &[
    "replace",
    "add",
    "remove",
    "rotate",
    "move",
    "faults",
    "parameters",
    "protocol",
    "service",
    "switches to a rival",
    "replicas asked about every flaw",
    "reports of steady liars",
    "denied: expired",
    "denied: no valid successor",
    "denied: not allowed",
    "denied: superseded",
    "denied: the migration panics",
    "denied: too few consents",
    "system operations passed to the service under format 1",
    "revocations",
    "requests that were not admitted",
    "requests of suspended clients dropped",
    "wrong answers noticed",
    "requests refused at execution for lack of rights",
    "requests acknowledged across a switch",
    "requests ordered again in a later epoch",
    "batches dropped behind a switch",
    "requests postponed for large results",
    "writes postponed for large results",
    "requests beyond a share without the edition",
    "timers fired",
    "timers that votes of former members did not fire",
    "leases expired",
    "leases that expire in a later epoch",
    "leases that wait for a suspended holder",
    "migrations to etcd's data model",
    "restored stores with a lease",
    "backups of the current state",
    "refunds for displaced values",
    "successors with a newcomer of a later change",
    "duplicated frames",
    "reads believed",
    "reads refused by a closed state",
    "closing statements checked against a disk",
    "crashes in the middle of a write",
    "torn logs",
    "batches read ahead",
    "trials of a migration",
    "handover connections of unknown keys",
    "partitions",
    "refused starts",
    "stale markers of an epoch",
    "spoiled logs refused",
    "starts with failing reads",
    "floods of questions",
    "floods of questions about evidence",
    "floods of a replica's own client",
    "floods of forwarded requests",
    "recoveries from a lost log",
    "fresh starts",
    "starts of liars",
    "false chunks",
    "false closing votes",
    "false links",
    "false states",
    "states fetched between instances",
    "frames of another epoch",
    "links followed by clients that slept through an epoch",
    "departures",
    "backups within an epoch",
    "backups across a switch",
    "vouchers asked of a closed state",
    "false vouchers",
    "false certificates",
    "answers of impostors",
    "restored clusters",
    "first states loaded",
    "first states fetched",
    "requests of inherited clients acknowledged",
    "clusters that govern jointly from the start",
    "restored clusters that govern jointly",
    "adoptions of joint governance",
    "ends of joint governance",
    "dismissals of an operator that has a vote",
    "dismissals of an operator that decides alone",
    "requests of a dismissed operator refused",
    "writes of the faulty operator refused",
    "decisions of the faulty operator's second client",
    "keys of newcomers registered by the faulty operator",
    "operators admitted although their key was burnt",
    "registered clients that a registry has left out",
    "decisions without the faulty operator",
    "writes by vote",
    "votes repeated",
    "votes after a decision",
    "votes after a withdrawal",
    "votes after an expiry",
    "votes after the end of an epoch",
    "withdrawals without a ballot",
    "ballots expired",
    "ballots that outlive a false time",
    "proposals for another epoch",
    "proposals beyond an operator's share",
    "proposals opened while the faulty operator's share is full",
    "requests of suspended clients refused",
    "further suspensions denied",
    "suspensions denied for their target",
    "suspensions lifted by vote",
    "suspensions renewed",
    "suspensions across a switch",
    "suspensions ended by a switch",
    "successors altered after their approval",
    "successors with replayed approvals",
    "successors without their registry",
    "successors in an earlier format",
    "successors without the edition",
    "successors with a further voter",
    "objections to a key that the replica lacks",
    "objections to a key for which the switch would not wait",
    "objections to a key that has left",
    "switches with an exchanged key denied for want of consent",
    "proposals of two faulty operators left open",
];

/// What has to happen under a retention, and what that has to meet.
const EXPECTED_OF_RETENTION: &[&str] = &[
    "recommended clusters",
    "adoptions of a retention",
    "adoptions of the edition under a retention",
    "retentions without the edition",
    "changes to the second edition",
    "batches with a shared account",
    "proposals overtaken by a decision",
    "budgets set by vote",
    "reports of correct replicas",
    "reports of liars",
    "ticks",
    "ticks in which a liar reports first",
    "seals",
    "removals of expired history",
    "values displaced at no cost to their writers",
    "values replaced by another account",
    "moves to another account",
    "values replaced by their writer from another account",
    "deltas of one client",
    "deltas between the clients of an account",
    "like values kept whole without accounts",
    "expiries charged to the account of their grant",
    "deletions that several clients have caused",
    "puts that keep the lease of another client's put",
    "leases ended by an undo",
    "undos of undos",
    "values compared with the run without the thief",
    "expiries of seals on a state on disk",
    "refusals for a budget",
    "writes after a full history has expired",
    "keys deleted by an expiry",
    "keys of others deleted by the owner of a lease",
    "hashes of passwords read",
    "undos and erasures refused for want of votes",
    "view changes during an undo",
    "crashes during an undo",
    "switches during an undo",
    "states fetched during an undo",
    "steps of an undo on a state on disk, with speculation",
    "undos with g = 2",
    "undos of one client",
    "undos of all clients",
    "undos of users",
    "undos in several steps",
    "undos beyond the retention",
    "second undos refused",
    "conflicts of an undo",
    "values erased",
    "purges of a state in memory",
    "purges of a state on disk",
    "histories that have expired",
];

/// What has to happen to encrypted prefixes.
const EXPECTED_OF_ENCRYPTION: &[&str] = &[
    "prefixes declared",
    "rotations of a prefix",
    "outdated declarations declined",
    "declarations of another owner's prefix declined",
    "declarations that overlap another owner's declined",
    "lists of rules compared",
    "values of the current generation taken",
    "values of a retired generation refused",
    "plain values and unknown generations refused",
    "values refused by an earlier epoch's rule",
    "values refused by the rule around an ended one",
    "values refused below a restored prefix",
    "restored prefixes declared again",
    "ends of a rule refused for want of votes",
    "rules ended by an undo",
    "values taken after an undo has ended a rule",
    "rotations that outlast an undo",
];

#[test]
fn clusters_change_three_times_under_faults_and_attacks_without_breaking_a_rule() {
    let summary = Summary::of(0..SEEDS, NonZero::new(2).expect("that is not zero"), &|_| true);
    assert!(summary.failures.is_empty(), "{summary}");
    let expected = EXPECTED.iter().chain(EXPECTED_OF_RETENTION).chain(EXPECTED_OF_ENCRYPTION);
    let never: Vec<_> = expected.filter(|what| summary.counts.get(*what).is_none_or(|it| *it == 0)).collect();
    assert!(never.is_empty(), "never happened: {never:?}");
    // These two are rare or need an attack that does not exist. The tests of the specification take them.
    let actions = synod_spec::Specification::built_in().actions.into_iter().map(|action| action.name);
    let common = actions.filter(|name| name != "propose_null" && name != "propose_round");
    assert_eq!(common.filter(|name| !summary.steps.contains_key(name.as_str())).collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn a_run_ends_although_two_liars_multiply_each_others_messages() {
    // This seed has two liars among seven replicas that speculate.
    let report = run_with_attack(85, "odd-rounds");
    assert_eq!(report.failure, None);
    assert!(report.counts.contains_key("messages dropped between liars"), "the seed no longer has such liars");
}

#[test]
fn a_seed_gives_the_same_run_again() {
    assert_eq!(run(1), run(1));
}
