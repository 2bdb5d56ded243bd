//! A replica that sees f+1 votes for something that it lacks asks those voters at once.

use crate::speculation::{parameters, speculative};
use crate::support::{CLIENT, Cluster, hint, vow};
use synod_kernel::{Address, Input};
use synod_protocols::pbft::{Hint, Rule, Timer, Vow};

/// Replica 3 hears nothing from the primary, which sends no COMMIT either.
fn starve(cluster: &mut Cluster) {
    cluster.lose(|from, to, message| from == 0 && (to == 3 || matches!(vow(message), Some(Vow::Commit(_)))));
}

#[test]
fn a_backup_gets_a_proposal_from_those_who_have_voted_for_it() {
    for mut cluster in [Cluster::new(4, 1), Cluster::speculative(parameters())] {
        starve(&mut cluster);
        cluster.run(1..=3);
        cluster.assert_executed(1..4, &[1, 2, 3]);
        assert_eq!(cluster.applied(3, Rule::Repair), 3);
    }
}

#[test]
fn a_backup_gets_a_round_and_its_batches_from_those_who_have_voted_for_it() {
    let mut cluster = Cluster::speculative(parameters());
    starve(&mut cluster);
    for number in 1..=2 {
        let request = speculative(&cluster, number, 1);
        cluster.step(0, Input::Request { from: Address::Client(CLIENT), request });
    }
    cluster.fire(0, Timer::Round);
    cluster.deliver_all();
    cluster.assert_executed(1..4, &[1, 2]);
}

#[test]
fn the_vote_of_one_replica_makes_nobody_ask() {
    let mut cluster = Cluster::new(4, 1);
    cluster.lose(|from, to, _| to == 3 && from != 1);
    cluster.run([1]);
    assert_eq!(cluster.applied(3, Rule::Repair), 0);
}

#[test]
fn a_backup_whose_question_was_lost_gets_the_proposal_with_the_repeated_votes() {
    let mut cluster = Cluster::new(4, 1);
    cluster.lose(|from, to, message| {
        let is_question = matches!(hint(message), Some(Hint::Fetch(_)));
        is_question || from == 0 && (to == 3 || matches!(vow(message), Some(Vow::Commit(_))))
    });
    cluster.run([1]);
    cluster.assert_executed(1..4, &[]);
    starve(&mut cluster);
    cluster.tick(3);
    cluster.assert_executed(1..4, &[1]);
}

#[test]
fn a_request_that_a_backup_forwards_has_its_round_without_a_timer() {
    let mut cluster = Cluster::speculative(parameters());
    let request = speculative(&cluster, 1, 1);
    for at in 0..4 {
        cluster.step(at, Input::Request { from: Address::Client(CLIENT), request: request.clone() });
    }
    cluster.deliver_all();
    cluster.assert_executed(0..4, &[1]);
}
