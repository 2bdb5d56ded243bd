//! With one liar too many, each attack on PBFT breaks the rules that its description names. This shows that the
//! checkers would notice it with fewer liars as well.
//!
//! A script arranges what each attack needs, and is played once more without liars. A script that breaks liveness ends
//! with a long wait in which all replicas are up and all messages arrive. `grid.rs` has the attacks on Paxos.

use super::rare_effects::{play, transcript};
use synod_lab::script::{Performance, Script};
use synod_lab::{Attack, Protocol};
use synod_sim::Rule;

/// Checks that the script breaks every rule that the attack names, and none of them if nobody lies.
fn breaks(name: &str, text: &str) -> Performance {
    let attack = Script::parse(text).unwrap().setup().attack;
    assert_eq!(attack.name(), name);
    let named = attack.description().unwrap().breaks;
    assert!(!named.is_empty(), "{name} is not said to break anything");

    let attacked = play(text);
    let control = play(&without_liars(text));
    for rule in named {
        assert!(is_broken(rule, &attacked), "{name} does not break {rule}: {}", transcript(&attacked));
        assert!(!is_broken(rule, &control), "{rule} is broken without {name}: {}", transcript(&control));
    }
    attacked
}

fn is_broken(name: &str, performance: &Performance) -> bool {
    performance.ending.broken.iter().any(|rule| format!("{rule:?}") == name)
}

/// The same script with correct replicas only. All choices in these scripts are those of the liars.
fn without_liars(text: &str) -> String {
    let (cluster, commands) = text.split_once('\n').unwrap();
    let is_about_liars = |part: &str| ["liars ", "attack ", "lie ", "choose "].iter().any(|it| part.starts_with(it));
    let options: Vec<&str> = cluster.split(", ").filter(|option| !is_about_liars(option)).collect();
    let commands: Vec<&str> = commands.lines().filter(|command| !is_about_liars(command)).collect();
    format!("{}\n{}\n", options.join(", "), commands.join("\n"))
}

fn assert_tells(performance: &Performance, words: &str) {
    let transcript = transcript(performance);
    assert!(transcript.contains(words), "`{words}` is missing: {transcript}");
}

#[test]
fn every_attack_that_is_said_to_break_something_is_here() {
    let tests = include_str!("beyond.rs");
    let protocols = Protocol::ALL.into_iter().filter(|protocol| protocol.survives_lies());
    for attack in protocols.flat_map(Attack::against) {
        if !attack.description().unwrap().breaks.is_empty() {
            let call = format!("breaks(\"{attack}\", ");
            assert_eq!(tests.matches(&call).count(), 1, "{attack} is not run, or twice");
        }
    }
}

#[test]
fn the_silent_stop_the_service_and_do_no_other_harm() {
    for cluster in ["liars = r0 r1", "replicas = 7, liars = r0 r1 r2"] {
        let text = format!("cluster pbft, {cluster}, attack = silent\nc0 put x = 1\nwait 3000 ms\njudge\n");
        assert_eq!(breaks("silent", &text).ending.broken, [Rule::Liveness].into());
    }
}

#[test]
fn two_proposals_are_both_decided() {
    for cluster in ["liars = r0 r1", "replicas = 7, liars = r0 r1 r2"] {
        let text = format!("cluster pbft, {cluster}, attack = equivocate\nc0 put x = 1\nrun\njudge\n");
        assert!(breaks("equivocate", &text).ending.broken.contains(&Rule::UniqueCertificates));
    }
}

/// The script delays the messages in place of the liars.
#[test]
fn two_proposals_are_both_decided_before_anybody_hears_of_the_other() {
    let text = "\
cluster pbft, liars = r0 r1, attack = keep-apart
hold r2>r3
hold r3>r2
c0 put x = 1
run
judge
";
    breaks("keep-apart", text);
}

#[test]
fn two_liars_among_the_replicas_need_no_clients() {
    let text = "\
cluster pbft, liars = r0 r1, attack = conspire
c0 put x = 1
run
judge
";
    breaks("conspire", text);
}

/// A liar chooses its moment at its first input, so the replicas begin to lie after the line `choose`.
#[test]
fn those_who_fall_silent_stop_the_service() {
    let text = "\
cluster pbft, attack = mute-after
choose always inputs before silence = 40
lie r0 r1
c0 put x = 1
wait 500 ms
judge
c0 put x = 2
wait 3000 ms
judge
";
    let performance = breaks("mute-after", text);
    assert_tells(&performance, "JUDGES no rule was broken");
}

/// The liars have to ignore both correct replicas, because either passes on to the other what it is told.
#[test]
fn those_who_choose_to_talk_only_to_each_other_stop_the_service() {
    let text = "\
cluster pbft, liars = r0 r1, attack = selective
choose always ignored = 1
c0 put x = 1
run
judge
choose always ignored = 0
c0 put x = 2
wait 3000 ms
judge
";
    let performance = breaks("selective", text);
    assert_tells(&performance, "JUDGES no rule was broken");
}

/// r2 and r3 are in different halves, and each copy of the primary hears one of the requests.
#[test]
fn two_pairs_of_copies_fork_the_service() {
    let text = "\
cluster pbft, clients = 2, liars = r0 r1, attack = twins
choose always new halves = 1
choose new halves = 0
choose half = 1
run
choose who hears a request = 1
c0 put x = 1
run
choose who hears a request = 2
c1 put x = 2
run
";
    breaks("twins", text);
}

/// The first answer has a wrong sequence number, and the second a wrong result.
#[test]
fn clients_believe_f_plus_1_liars() {
    let text = "\
cluster pbft, liars = r0 r1, attack = lying-replies
hold Reply r2>
hold Reply r3>
c0 put x = 1
wait 500 ms
c0 get x
wait 500 ms
judge
";
    let performance = breaks("lying-replies", text);
    assert_tells(&performance, "c0.1.1 was acknowledged at 2");
}

#[test]
fn views_are_left_without_end() {
    let text = "\
cluster pbft, liars = r0 r1, attack = suspect-always
c0 put x = 1
run for 200 events
";
    breaks("suspect-always", text);
}

/// The liars decide a batch with r0, and begin the next view with r3, which has not heard of that batch.
#[test]
fn what_was_decided_is_hidden_and_decided_again() {
    let text = "\
cluster pbft, clients = 2, attack = shade-reports
choose always provoke = 1
lie r1 r2
hold >r3
c0 put x = 1
run
drop >r3
release
hold r0
hold Progress
choose always request = 1
c1 put x = 2
wait 250 ms
";
    breaks("shade-reports", text);
}

/// r3 misses the first of two batches, so the view can begin for r3 with a null request in its place.
#[test]
fn a_view_that_begins_twice_decides_twice() {
    let text = "\
cluster pbft, clients = 2, attack = two-new-views
choose always provoke = 1
lie r1 r2
hold >r3
c0 put x = 1
run
drop >r3
release
hold Progress
c0 put x = 2
run
hold r0
choose always which view = 3
choose which view = 1
c1 put x = 3
wait 250 ms
";
    let performance = breaks("two-new-views", text);
    assert_tells(&performance, "r1 to r0 NEW-VIEW 1: VIEW-CHANGEs of r1, r2 and r3, so propose A as number 1");
    assert_tells(&performance, "r1 to r3 NEW-VIEW 1: VIEW-CHANGEs of r1, r2 and r3, so propose null as number 1");
}

/// Two requests fill the window.
#[test]
fn no_checkpoint_gets_stable_any_more() {
    let text = "\
cluster pbft, checkpoint interval = 1, window = 2, pipeline = 1, liars = r0 r1, attack = false-checkpoints
c0 put x = 1
run
c0 put x = 2
run
c0 put x = 3
wait 3000 ms
judge
";
    let performance = breaks("false-checkpoints", text);
    assert_tells(&performance, "c0.1.2 is committed at 2");
}

/// r3 misses the first batch. The liars then lower the number of the second batch in what they tell r3.
#[test]
fn votes_that_are_off_by_one_prove_two_things() {
    let text = "\
cluster pbft, liars = r0 r1, attack = nudge
choose always change for all = 1
choose always change = 1
run
hold >r3
c0 put x = 1
run
drop >r3
release
choose always nudge = 3
choose always change = 0
choose change = 1
c0 put x = 2
run
";
    breaks("nudge", text);
}

/// r3 misses a checkpoint, and r2 loses it.
#[test]
fn a_state_that_only_liars_have_is_never_fetched() {
    let text = "\
cluster pbft, checkpoint interval = 1, window = 2, pipeline = 1, liars = r0 r1, attack = poison-state
hold r3
c0 put x = 1
run
drop r3
release
crash r2
lose-state r2
start r2
wait 3000 ms
judge
";
    let performance = breaks("poison-state", text);
    assert_tells(&performance, "state at 1 from r0: refused");
}

/// Only the liars prepare the batch. r1 cannot begin view 1 without it, and r3 forgets it on leaving that view.
#[test]
fn batches_that_only_liars_have_are_never_executed() {
    let text = "\
cluster pbft, liars = r0 r2, attack = withhold-proposals
hold Prepare >r1
hold Prepare >r3
hold Commit
hold Progress
c0 put x = 1
wait 400 ms
release
wait 3000 ms
judge
";
    breaks("withhold-proposals", text);
}

/// The liars commit a batch at r0 without preparing it themselves, so r1 begins the next view without that batch.
#[test]
fn two_liars_that_vote_for_everything_fork_the_service_at_a_view_change() {
    let text = "\
cluster pbft, clients = 2, liars = r2 r3, attack = votes-for-all
cut r2 r3
hold >r1
c0 put x = 1
run
drop >r1
release
crash r0
hold Progress
hold c0
c1 put x = 2
wait 1000 ms
judge
";
    breaks("votes-for-all", text);
}

/// The liars decide a batch with r2, lose their logs, and decide another one for the same number with r3.
#[test]
fn two_liars_that_forget_their_votes_decide_again() {
    let text = "\
cluster pbft, clients = 2, liars = r0 r1, attack = amnesia
choose always forgets = 1
choose always backs up = 1
hold r3
c0 put x = 1
run
drop r3
release
crash r2
hold Progress
choose always forgets = 0
fire Status r0 r1
choose always forgets = 1
c1 put x = 2
wait 500 ms
judge
";
    assert!(breaks("amnesia", text).ending.broken.contains(&Rule::Agreement));
}

#[test]
fn two_liars_that_split_their_offers_fork_the_service() {
    let text = "\
cluster speculative-pbft, liars = r0 r1, attack = split-offers
choose splits = 1
choose side = 1
c0 put x = 1
wait 500 ms
";
    breaks("split-offers", text);
}

/// The client believes a batch for which nobody has voted. Only r3 reports that batch in the view change.
#[test]
fn two_liars_that_hide_their_acceptances_lose_an_acknowledged_write() {
    let text = "\
cluster speculative-pbft, clients = 2, liars = r1 r2, attack = false-acceptances
c0 put x = 1
run
crash r0
hold Progress
c1 put x = 2
wait 3000 ms
judge
";
    breaks("false-acceptances", text);
}
