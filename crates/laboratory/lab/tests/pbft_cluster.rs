//! Whole clusters of PBFT replicas with real clients, logs and the key-value store: a few seeds of each kind, for every
//! build. `synod sim` runs any number.

use synod_kernel::{Faults, Membership};
use synod_lab::script::Script;
use synod_lab::{Attack, Protocol, Setup, Trial, run_seed};
use synod_sim::{Count, Counters, Options, Rule};

/// How many seeds a test runs. Campaigns run more.
const SEEDS_MIN: usize = 3;
const SEEDS_MAX: usize = 30;

fn trial(seed: u64, replicas: u16, corrupt: u16, attack: &str) -> Trial {
    let membership = Membership::new(replicas, Faults::Byzantine((replicas - 1) / 3)).unwrap();
    let attack = Attack::named(attack, Protocol::Pbft).unwrap();
    let trial = run_seed(&Setup::draw(Protocol::Pbft, membership, attack, corrupt, seed));
    assert_eq!(trial.defect, None, "seed {seed}");
    trial
}

fn survives(seeds: u64, replicas: u16, corrupt: u16, attack: &str) -> Counters {
    let mut counters = Counters::default();
    for seed in 0..seeds {
        let Trial { report, .. } = trial(seed, replicas, corrupt, attack);
        assert!(report.is_good(), "{report}");
        counters.merge(&report.counters);
    }
    counters
}

#[test]
fn four_replicas_survive_crashes_power_cuts_and_every_network() {
    let expected = [
        Count::Operations,
        Count::ViewChanges,
        Count::CrashesInStep,
        Count::CrashesInDisk,
        Count::PowerCuts,
        Count::Checkpoints,
        Count::Compactions,
        Count::Audits,
        Count::Needless,
        Count::Proofs,
        Count::Installations,
        Count::Overtakings,
        Count::ReadAhead,
        Count::Pauses,
        Count::ClockJumps,
        Count::SlowDisks,
        Count::DiskFailures,
    ];
    survived_until_seen(|_| true, &expected);
}

/// Runs seeds with options that are `wanted`, until all counts in `seen` are above zero, but at least [`SEEDS_MIN`].
fn survived_until_seen(wanted: impl Fn(&Options) -> bool, seen: &[Count]) -> Counters {
    let membership = Membership::new(4, Faults::Byzantine(1)).unwrap();
    let mut counters = Counters::default();
    let seeds = (0..).filter(|&seed| wanted(&Options::draw(seed, membership, 0)));
    for (run, seed) in seeds.take(SEEDS_MAX).enumerate() {
        if run >= SEEDS_MIN && seen.iter().all(|&count| counters.get(count) > 0) {
            return counters;
        }
        let Trial { report, .. } = trial(seed, 4, 0, "none");
        assert!(report.is_good(), "{report}");
        counters.merge(&report.counters);
    }
    let missing: Vec<&str> = seen.iter().filter(|&&count| counters.get(count) == 0).map(|count| count.name()).collect();
    assert!(missing.is_empty(), "none of {missing:?} in these seeds:\n{counters}");
    counters
}

#[test]
fn clusters_that_tolerate_nobody_wait_for_whoever_is_away() {
    // Not 3f+1 replicas: here state transfers and view changes meet replicas that are down for a while.
    for (replicas, faults, seeds) in [(3, 0, 0..6), (5, 0, 0..4), (10, 1, 0..2)] {
        let membership = Membership::new(replicas, Faults::Byzantine(faults)).unwrap();
        for seed in seeds {
            let trial = run_seed(&Setup::draw(Protocol::Pbft, membership, Attack::NONE, 0, seed));
            assert_eq!((trial.defect, trial.report.is_good()), (None, true), "{replicas} {seed}: {}", trial.report);
        }
    }
}

#[test]
fn links_that_are_cut_slow_or_come_and_go_are_survived() {
    let kinds = [Count::Cut, Count::Pairs, Count::GrayLinks, Count::Flapping];
    survived_until_seen(|options| options.faults.partition_every > 0, &kinds);
}

#[test]
fn copies_that_start_from_what_a_power_cut_leaves_contradict_nobody() {
    survived_until_seen(|options| options.trial_restart_every > 0, &[Count::TrialRestarts]);
}

#[test]
fn copies_of_replicas_do_what_the_replicas_do() {
    survived_until_seen(|options| options.repeat_steps, &[Count::Repeats]);
}

#[test]
fn damaged_and_old_disks_of_as_many_as_are_tolerated_harm_nobody_else() {
    let often = |options: &Options| !options.frail.is_empty() && options.faults.crash_every > 0;
    survived_until_seen(often, &[Count::Damages, Count::OldDisks, Count::Refusals]);
}

#[test]
fn a_state_that_is_lost_to_a_bad_disk_is_fetched_from_others_while_one_of_them_lies() {
    let text = "\
cluster pbft, checkpoint interval = 1, window = 2, pipeline = 1, liars = r0, attack = poison-state
c0 put x = 1
run
c0 put x = 2
run
crash r3
lose-state r3
hold Chunk r1>r3
hold Chunk r2>r3
start r3
wait 500 ms
release
wait 500 ms
judge
";
    let performance = Script::parse(text).unwrap().play().unwrap();
    assert!(performance.ending.is_checked && performance.ending.broken.is_empty());
    for event in ["state at 2 from r0: refused", "[finish transfer]"] {
        assert!(performance.lines().any(|line| line.contains(event)), "{event}");
    }
}

#[test]
fn replicas_that_lose_their_logs_contradict_nothing_and_vote_again() {
    let alone = |options: &Options| options.faults.lost_log > 0 && options.frail.is_empty();
    survived_until_seen(alone, &[Count::LostLogs, Count::Remembered]);
}

#[test]
fn replicas_find_out_that_their_disks_are_older_copies() {
    let old = |options: &Options| options.faults.damage > 0 && options.faults.crash_every > 0;
    survived_until_seen(old, &[Count::OldDisks, Count::Forgot]);
}

#[test]
fn a_changed_bit_in_a_log_is_noticed_or_tears_what_was_written_last() {
    // Any other effect violates a rule.
    let counters = survived_until_seen(|options| options.faults.crash_every > 0, &[Count::NoticedDamages]);
    let (trials, noticed) = (counters.get(Count::LogDamageTrials), counters.get(Count::NoticedDamages));
    assert!(0 < noticed && noticed < trials, "{counters}");
}

#[test]
fn bits_that_change_in_memory_harm_nobody_else_and_a_wrong_state_is_replaced() {
    let alone = |options: &Options| options.faults.flip_every > 0 && options.faults.damage == 0;
    survived_until_seen(alone, &[Count::Flips, Count::Repairs]);
}

#[test]
fn clients_that_forget_what_they_asked_are_refused_or_told_apart() {
    let longest = |options: &Options| options.load.forgetful && options.load.clients == 1;
    survived_until_seen(longest, &[Count::Rejections]);
}

#[test]
fn programs_that_share_a_key_find_a_session_whatever_their_clocks_say_and_none_is_refused() {
    // A request that is refused, or executed twice, violates a rule.
    survived_until_seen(|options| options.load.programs > 0, &[Count::SessionsLeft]);
}

#[test]
fn disks_that_are_slow_from_beginning_to_end_cost_time_and_nothing_else() {
    survived_until_seen(|options| options.speed.sync_min > 1, &[]);
}

#[test]
fn nothing_that_replicas_are_told_is_lost_on_them() {
    survived_until_seen(|options| options.redeliver_every > 0, &[Count::Redeliveries]);
}

#[test]
fn views_in_which_no_vote_arrives_change_nothing_that_was_decided() {
    survived_until_seen(|options| options.faults.churn_every > 0, &[Count::Churns]);
}

#[test]
fn disks_that_fail_syncs_and_reads_or_are_full_cost_time_and_nothing_else() {
    survived_until_seen(|options| options.faults.disk_every > 0, &[Count::DiskFailures]);
}

#[test]
fn the_others_finish_while_those_that_can_be_done_without_stay_away() {
    survived_until_seen(|options| options.outsiders && options.frail.is_empty(), &[Count::Outsiders]);
}

#[test]
fn a_silent_replica_is_survived() {
    survives(10, 4, 1, "silent");
}

#[test]
fn an_equivocating_replica_is_survived_and_accused() {
    let counters = survives(10, 4, 1, "equivocate");
    assert!(counters.rule("Accuse") > 0, "nobody noticed:\n{counters}");
}

#[test]
fn one_silent_replica_too_many_stalls_the_service_and_does_no_other_harm() {
    for seed in 0..20 {
        let Trial { report, .. } = trial(seed, 4, 2, "silent");
        assert!(report.is_good(), "{report}");
        let broken: Vec<&Rule> = report.tolerated.keys().collect();
        assert_eq!(broken, [&Rule::Liveness], "seed {seed}");
    }
}

#[test]
fn the_same_seed_is_the_same_run() {
    let [one, other] = [(); 2].map(|()| trial(3, 4, 1, "equivocate").report);
    assert_eq!((one.fingerprint, one.counters), (other.fingerprint, other.counters));
}

#[test]
fn a_load_says_so_if_it_has_not_timed_the_waits() {
    for (measures, expected) in [(0, "no wait was timed"), (1, "the longest wait is")] {
        let script = Script::parse(&format!("cluster pbft, measuring clients = {measures}\nload 10 ms\n")).unwrap();
        let transcript = script.with(&script.play().unwrap());
        assert!(transcript.contains(expected), "{transcript}");
    }
}

#[test]
fn a_primary_that_stops_the_service_before_anything_was_measured_loses_its_view() {
    let cluster = "cluster speculative-pbft, liars = r0, attack = pattern, clients = 2, outstanding = 1, \
                   pause at most = 0, measuring clients = 1, widen = 300000, view timeout in ms = 1000, \
                   status interval in ms = 250, delay at least = 10000, delay at most = 10200, audit every = 0";
    let stop = "move propose 1 small invented requests\nmove wait 750 ms\n".repeat(4);
    let text =
        format!("{cluster}\n{stop}move serve everybody\nmove wait 60000 ms\ntell nothing\nload 6000 ms\nstate\n");
    let script = Script::parse(&text).unwrap();
    let transcript = script.with(&script.play().unwrap());
    assert!(transcript.contains("normal, view 1"), "{transcript}");
}

#[test]
fn a_backup_gets_no_requests_of_invented_keys_ordered() {
    let text = "cluster pbft, liars = r3, attack = pattern\nmove send 1 small invented requests to all\n\
                tell nothing\nwait 1000 ms\nstate\n";
    let script = Script::parse(text).unwrap();
    let transcript = script.with(&script.play().unwrap());
    assert!(transcript.contains("view 0, executed 0"), "{transcript}");
}
