//! Draws system operations, whether or not the cluster's terms allow them.

use crate::cluster::{CLOCKS, Cluster, GUESTS, Party, Terms, VOTERS, WRITERS, id, possessions};
use crate::dice::Dice;
use crate::operations;
use bytes::Bytes;
use synod_governance::audit::{AuditQuestion, Filter, Sighting, TickReport};
use synod_governance::{Action, BudgetChange, Rights, SystemOperation};
use synod_kernel::descriptor::Budget;
use synod_kernel::{ClientId, Digest, Seq};

/// Mostly a guest, so that the first clients can go on writing.
fn subject(dice: &mut Dice) -> ClientId {
    let others = [WRITERS[2], VOTERS[3], CLOCKS[3]];
    id(if dice.once_in(8) { dice.pick(&others) } else { dice.pick(&GUESTS) })
}

fn rights(dice: &mut Dice) -> Rights {
    let prefix = |dice: &mut Dice| Bytes::from(dice.pick(&["", "a/", "b/1"]));
    Rights {
        read: dice.some(3, prefix),
        write: dice.some(3, prefix),
        administer: dice.once_in(10),
        users: dice.once_in(8),
        snapshots: dice.once_in(8),
        logins: dice.once_in(8),
        budget: dice.maybe(8, |_| Budget { live_bytes: 5_000, history_bytes: 20_000 }),
        account: None,
    }
}

pub(crate) fn action(dice: &mut Dice) -> Action {
    let size = |dice: &mut Dice| dice.pick(&[2_000, 10_000_000]);
    match dice.below(16) {
        0..5 => {
            let guest = dice.pick(&GUESTS);
            Action::Register { name: format!("guest-{guest}"), keys: possessions(guest), rights: rights(dice) }
        }
        5..8 => Action::Grant { client: subject(dice), rights: rights(dice) },
        8 if dice.once_in(3) => Action::Revoke { client: subject(dice) },
        8..12 => Action::Resume { client: subject(dice) },
        12 => Action::Renew { operator: format!("party-{}", dice.pick(&VOTERS)) },
        _ => {
            let change = BudgetChange { live_bytes: dice.maybe(2, size), history_bytes: dice.maybe(2, size) };
            Action::Budget { client: subject(dice), change }
        }
    }
}

/// The operation by which one administrator carries an action out where that needs no votes.
pub(crate) fn alone(action: Action) -> SystemOperation {
    match action {
        Action::Register { name, keys, rights } => SystemOperation::Register { name, keys, rights },
        Action::Grant { client, rights } => SystemOperation::Grant { client, rights },
        Action::Revoke { client } => SystemOperation::Revoke { client },
        _ => SystemOperation::Clients { after: None },
    }
}

fn question(dice: &mut Dice, now_ms: u64) -> AuditQuestion {
    let seal = dice.below(200);
    match dice.below(6) {
        0 => AuditQuestion::Status { seal, after: Digest::ZERO },
        1 => AuditQuestion::Seals { before: u64::MAX },
        2 => {
            let client = dice.maybe(2, |dice| id(dice.pick(&WRITERS)));
            let filter = Filter { client, prefix: dice.maybe(2, operations::key), from: dice.below(50), to: u64::MAX };
            AuditQuestion::Records { before: dice.pick(&[30, u64::MAX]), filter }
        }
        3 => AuditQuestion::Accounts { after: None },
        4 => AuditQuestion::Usage { after: None, now_ms },
        _ => AuditQuestion::Timed { seal, after: Digest::ZERO, sighting: Sighting::default() },
    }
}

/// A replica's report on the current tick.
pub(crate) fn tick(dice: &mut Dice, cluster: &Cluster, elapsed_ms: u64, now_ms: u64) -> SystemOperation {
    SystemOperation::Tick(TickReport {
        epoch: cluster.verified.epoch(),
        tick: cluster.service.audit_log().tick(),
        elapsed_ms: elapsed_ms + dice.below(1000),
        records: if dice.once_in(6) { dice.below(100) } else { u64::MAX },
        date_ms: now_ms + dice.below(1000),
    })
}

/// Any system operation but a switch, and its sender.
pub(crate) fn any(dice: &mut Dice, cluster: &Cluster, now_ms: u64) -> (Party, SystemOperation) {
    let open: Vec<Digest> =
        cluster.service.system_tables().proposals().map(|it| it.digest(&cluster.verified)).collect();
    let proposal = if open.is_empty() { Digest::ZERO } else { dice.pick(&open) };
    let erasure = cluster.service.system_tables().erasure().map_or(Seq::new(0), |erasure| erasure.seq);
    let expires_ms = now_ms + 100_000;
    let (senders, operation) = match dice.below(22) {
        0 | 1 => (VOTERS, alone(action(dice))),
        2 | 3 => {
            (VOTERS, SystemOperation::Propose { epoch: cluster.verified.epoch(), action: action(dice), expires_ms })
        }
        4 => (VOTERS, SystemOperation::Vote { proposal, expires_ms }),
        5 => (VOTERS, SystemOperation::Withdraw { proposal }),
        6 => (VOTERS, SystemOperation::Suspend { client: subject(dice) }),
        7 => (VOTERS, SystemOperation::Agenda { after: Bytes::new() }),
        8 => (VOTERS, SystemOperation::Names { after: String::new() }),
        9 => (VOTERS, SystemOperation::Seal),
        10..14 => (VOTERS, SystemOperation::Audit(question(dice, now_ms))),
        14 => {
            // With too few approvals, the answer tells whether the successor's format is known.
            let terms = dice.pick(&[Terms::Registry, Terms::Individual, Terms::Joint, Terms::Retained, Terms::Edition]);
            (VOTERS, SystemOperation::Announce(Box::new(cluster.successor(terms, "etcd", 1))))
        }
        15 | 16 => (CLOCKS, SystemOperation::Expire { now_ms }),
        17..20 => (CLOCKS, SystemOperation::Scrub { erasure }),
        20 => (CLOCKS, SystemOperation::Report { records: dice.below(300), now_ms }),
        _ => (CLOCKS, tick(dice, cluster, 0, now_ms)),
    };
    let strangers = [WRITERS[0], GUESTS[0], VOTERS[0], CLOCKS[0]];
    let sender = if dice.once_in(5) { dice.pick(&strangers) } else { dice.pick(&senders) };
    (sender, operation)
}
