//! Each attack with as many corrupted replicas as are tolerated: every rule holds, and the attack has a visible effect.
//! An attack without one would test nothing.

use super::cluster::{attack, run_calm, run_short};
use std::sync::LazyLock;
use synod_attacks::pbft::catalogue;
use synod_clusters::Attack;
use synod_sim::{Count, Counters, Report};

/// Runs of each attack.
const SEEDS: u64 = 8;

/// What shows that an attack took place.
enum Mark {
    /// Honest replicas apply this rule more often than without it.
    Rule(&'static str),
    /// Without other faults, honest replicas apply this rule more often than without the attack.
    Provokes(&'static str),
    /// Without other faults, this is counted more often than without the attack.
    Costs(Count),
    /// The effect is rare, so the tests of `synod-lab` have a script for it.
    Scripted,
    /// Some messages are refused.
    Refused,
    /// Some run differs. What the attack changes also happens without it, more or less often by chance.
    OtherRun,
}

/// The counters of some runs, and their fingerprints.
struct Runs {
    counters: Counters,
    fingerprints: Vec<u64>,
}

/// The same runs with honest replicas only.
static HONEST: LazyLock<Runs> = LazyLock::new(|| run_all(Attack::NONE, run_short));

/// The same without any faults.
static CALM: LazyLock<Runs> = LazyLock::new(|| run_all(Attack::NONE, run_calm));

fn run_all(attack: Attack, run: fn(u64, u16, u16, Attack) -> Report) -> Runs {
    let mut runs = Runs { counters: Counters::default(), fingerprints: Vec::new() };
    for seed in 0..SEEDS {
        let report = run(seed, 4, 1, attack);
        assert!(report.is_good(), "{report}");
        runs.counters.merge(&report.counters);
        runs.fingerprints.push(report.fingerprint);
    }
    assert!(runs.counters.get(Count::Operations) > 0, "nothing was done at all:\n{}", runs.counters);
    runs
}

fn withstood(name: &str, mark: Mark) -> Counters {
    let Runs { counters, fingerprints } = run_all(attack(name), run_short);
    match mark {
        Mark::Rule(rule) => {
            let (with, without) = (counters.rule(rule), HONEST.counters.rule(rule));
            assert!(with > without, "{name}: {rule} {with} times, and {without} times without it:\n{counters}");
        }
        Mark::Provokes(rule) => {
            let calm = run_all(attack(name), run_calm).counters;
            let (with, without) = (calm.rule(rule), CALM.counters.rule(rule));
            assert!(with > without, "{name}: {rule} {with} times, and {without} times without it:\n{calm}");
        }
        Mark::Costs(count) => {
            let calm = run_all(attack(name), run_calm).counters;
            let (with, without) = (calm.get(count), CALM.counters.get(count));
            assert!(with > without, "{name}: {with} {}, and {without} without it:\n{calm}", count.name());
        }
        Mark::Scripted => {}
        Mark::Refused => assert!(counters.get(Count::Refused) > 0, "{name}: nothing is refused:\n{counters}"),
        Mark::OtherRun => assert_ne!(fingerprints, HONEST.fingerprints, "{name} changes nothing"),
    }
    counters
}

#[test]
fn every_attack_of_the_catalogue_is_here() {
    let tests = include_str!("withstood.rs");
    for attack in catalogue() {
        let call = format!("withstood(\"{}\", ", attack.description().name);
        assert_eq!(tests.matches(&call).count(), 1, "{} is not run, or twice", attack.description().name);
    }
}

#[test]
fn the_silent_are_replaced() {
    withstood("silent", Mark::Provokes("EnterView"));
}

#[test]
fn those_who_fall_silent_are_replaced() {
    withstood("mute-after", Mark::Provokes("Suspect"));
}

#[test]
fn whoever_has_the_network_decides_nothing_but_when() {
    withstood("schedule", Mark::Costs(Count::ViewChanges));
}

#[test]
fn those_who_were_told_different_things_and_hear_late_of_each_other_do_not_part() {
    withstood("keep-apart", Mark::Rule("Accuse"));
}

#[test]
fn what_clients_and_replicas_lie_about_together_does_no_harm() {
    // No clients lie here; they do in the laboratory's test `lying_clients`.
    withstood("conspire", Mark::Rule("Accuse"));
}

#[test]
fn whoever_is_left_in_the_dark_learns_from_others() {
    withstood("selective", Mark::Provokes("LearnDecision"));
}

#[test]
fn what_is_held_back_does_no_harm() {
    withstood("delay", Mark::Provokes("LearnDecision"));
}

#[test]
fn who_returns_from_a_pause_is_ignored_where_the_others_have_left() {
    withstood("pause", Mark::Provokes("IgnoreOtherView"));
}

#[test]
fn what_is_said_five_times_counts_once() {
    withstood("repeat", Mark::Costs(Count::Needless));
}

#[test]
fn what_is_old_or_of_another_is_ignored_when_it_is_said_again() {
    withstood("replay", Mark::Rule("IgnoreRelayed"));
}

#[test]
fn two_copies_with_one_key_get_one_quorum_at_most() {
    withstood("twins", Mark::Rule("Accuse"));
}

#[test]
fn others_remember_what_one_forgot() {
    withstood("amnesia", Mark::Provokes("Accuse"));
}

#[test]
fn a_client_that_the_primary_ignores_is_served() {
    withstood("censor", Mark::Provokes("Suspect"));
}

#[test]
fn requests_that_are_handed_to_the_wrong_replicas_happen_once() {
    withstood("misroute", Mark::Provokes("Suspect"));
}

#[test]
fn clients_do_not_believe_f_replicas() {
    withstood("lying-replies", Mark::Costs(Count::FalseAnswers));
}

#[test]
fn two_proposals_for_one_sequence_number_are_evidence() {
    withstood("equivocate", Mark::Rule("Accuse"));
}

#[test]
fn batches_that_the_primary_withholds_come_from_others() {
    withstood("withhold-proposals", Mark::Provokes("Repair"));
}

#[test]
fn proposals_at_wild_numbers_are_ignored() {
    withstood("wild-numbers", Mark::Rule("IgnoreNotPrimary"));
}

#[test]
fn odd_batches_are_refused_or_change_nothing() {
    withstood("odd-batches", Mark::Rule("IgnoreBadBatch"));
}

#[test]
fn a_primary_that_waits_to_be_suspected_does_no_harm() {
    withstood("slow-primary", Mark::Provokes("EnterView"));
}

#[test]
fn primaries_with_excuses_cost_only_time() {
    // No clients lie here; `rate.rs` gives these primaries their accomplice.
    withstood("dilute", Mark::OtherRun);
    withstood("decoy", Mark::OtherRun);
    withstood("pad-batches", Mark::OtherRun);
}

#[test]
fn primaries_that_are_busy_with_anything_but_their_clients_are_replaced() {
    withstood("invented-clients", Mark::Provokes("EnterView"));
    withstood("lag-in-turn", Mark::Provokes("EnterView"));
}

#[test]
fn votes_for_everything_decide_nothing() {
    withstood("votes-for-all", Mark::Costs(Count::Needless));
}

#[test]
fn f_replicas_that_always_suspect_move_nobody() {
    withstood("suspect-always", Mark::Rule("IgnoreOtherView"));
}

#[test]
fn suspicions_that_were_kept_cost_a_view_change_at_most() {
    // The test `lies` shows that it keeps and uses them.
    withstood("hoard-suspicions", Mark::OtherRun);
}

#[test]
fn view_change_messages_that_hide_what_prepared_lose_nothing() {
    withstood("shade-reports", Mark::Rule("Accuse"));
}

#[test]
fn a_view_that_begins_twice_decides_once() {
    withstood("two-new-views", Mark::Scripted);
}

#[test]
fn nobody_votes_against_a_decision_that_it_knows() {
    withstood("late-rival", Mark::Provokes("KeepDecision"));
}

#[test]
fn nobody_votes_below_the_stable_checkpoint_with_which_a_view_began() {
    // That it makes its proposals is tested beside the attack.
    withstood("rewrite-settled", Mark::OtherRun);
}

#[test]
fn false_checkpoints_never_get_stable() {
    withstood("false-checkpoints", Mark::Rule("Accuse"));
}

#[test]
fn bad_pieces_of_state_are_left_aside() {
    withstood("poison-state", Mark::Scripted);
}

#[test]
fn proofs_that_prove_nothing_are_refused() {
    withstood("unfounded", Mark::Refused);
}

#[test]
fn questions_without_end_are_answered_within_an_allowance() {
    // The tests in `rate` measure what that costs.
    withstood("ask-for-help", Mark::OtherRun);
}

#[test]
fn false_hints_cost_a_question() {
    withstood("false-hints", Mark::Costs(Count::Proofs));
}

#[test]
fn nobody_is_framed() {
    // One of the rules is that no honest replica is accused, and all rules hold.
    withstood("frame", Mark::Rule("IgnoreRelayed"));
}

#[test]
fn statements_that_are_off_by_one_do_no_harm() {
    withstood("nudge", Mark::Rule("IgnoreConflict"));
}

#[test]
fn statements_with_fields_of_others_do_no_harm() {
    withstood("swap", Mark::Rule("IgnoreConflict"));
}

#[test]
fn signatures_are_good_for_what_was_signed_only() {
    withstood("other-kinds", Mark::Refused);
}

#[test]
fn nobody_counts_past_the_last_view() {
    withstood("last-numbers", Mark::Refused);
}

#[test]
fn votes_for_later_views_are_kept_within_a_bound() {
    withstood("flood-later-views", Mark::Rule("IgnoreEarlyVote"));
}

#[test]
fn a_voting_key_signs_no_request() {
    // The key-value store gives replicas no client's key; etcd's does, in the laboratory's test `campaign`.
    withstood("own-keys", Mark::Refused);
}

#[test]
fn a_replica_that_asks_for_views_gets_a_few() {
    withstood("ask-for-views", Mark::Provokes("EnterView"));
}

#[test]
fn a_primary_that_leaves_a_gap_is_replaced() {
    withstood("leave-gap", Mark::Provokes("Suspect"));
}

#[test]
fn two_commits_for_one_sequence_number_are_evidence() {
    withstood("double-commit", Mark::Provokes("Accuse"));
}

#[test]
fn a_backup_that_gets_no_proposal_asks_the_voters() {
    withstood("starve-backup", Mark::Provokes("Repair"));
}

#[test]
fn primaries_that_know_the_thresholds_cost_only_time() {
    // The tests in `rate` measure how much.
    withstood("just-in-time", Mark::OtherRun);
    withstood("slow-and-mute", Mark::OtherRun);
    withstood("stutter", Mark::OtherRun);
    withstood("serve-forwarded", Mark::OtherRun);
    withstood("busy-work", Mark::OtherRun);
}
