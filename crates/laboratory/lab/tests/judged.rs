//! The verdicts on scripts and the errors in them, which have to be the same in a terminal and in a picture.

use synod_lab::picture::{PictureBudget, Run};
use synod_lab::script::{NORMAL_CASE, Script};

/// The sentence of each broken rule. The transcript and the picture have to agree on them.
fn broken(text: &str) -> Vec<String> {
    let script = Script::parse(text).unwrap();
    let performance = script.play().unwrap();
    let recording = script.record(PictureBudget::WITHOUT_CLOCK).unwrap();
    assert_eq!(performance.ending.broken.len(), recording.broken.len(), "{text}");
    // A transcript breaks long sentences into lines.
    let told = performance.lines().flat_map(str::split_whitespace).collect::<Vec<_>>().join(" ");
    for broken in &recording.broken {
        assert!(told.contains(&broken.sentence), "{text}: {told}");
    }
    recording.broken.into_iter().map(|broken| broken.sentence).collect()
}

#[test]
fn a_replica_that_is_down_is_not_behind() {
    for protocol in ["pbft", "linear-pbft", "speculative-pbft", "byzantine-paxos", "paxos", "guarded-paxos"] {
        for outage in ["crash r0", "crash r2", "power-cut r2"] {
            let text = format!("cluster {protocol}\nrun\n{outage}\nc0 put x = 1\nsettle\njudge");
            assert_eq!(broken(&text), [""; 0], "{text}");
        }
    }
}

#[test]
fn a_replica_that_has_started_again_has_to_catch_up() {
    let restarted = "cluster pbft\ncrash r3\nc0 put x = 1\nsettle\njudge\nstart r3";
    assert_eq!(broken(&format!("{restarted}\njudge")), ["replica 3 ends at 0, and others at 1"]);
    assert_eq!(broken(&format!("{restarted}\nsettle\njudge")), [""; 0]);
}

#[test]
fn the_verdict_says_that_too_many_are_down() {
    let no_quorum = ["more than f = 1 replicas are down, so no quorum of 3 is left"];
    assert_eq!(broken("cluster pbft\ncrash r2 r3\nc0 put x = 1\nsettle\njudge"), no_quorum);
    assert_eq!(broken("cluster pbft\nc0 put x = 1\nrun\ncrash r2 r3\nsettle\njudge"), no_quorum);
    assert_eq!(
        broken("cluster pbft, liars = r2, attack = silent\ncrash r3\nc0 put x = 1\nsettle\njudge"),
        ["more than f = 1 replicas are down or lie, so no progress is promised"]
    );
}

#[test]
fn the_largest_cluster_of_a_picture_gets_its_verdict() {
    assert_eq!(broken("cluster pbft, replicas = 13\ncrash r0 r1 r2 r3\nc0 put x = 1\nsettle\njudge"), [""; 0]);
}

#[test]
fn a_wait_that_is_too_long_to_draw_is_judged_and_ends_the_picture() {
    let stuck = "cluster pbft, replicas = 7, liars = r5 r6, attack = silent\ncrash r4\nc0 put x = 1\nsettle\njudge";
    assert_eq!(broken(stuck), ["more than f = 2 replicas are down or lie, so no progress is promised"]);
    let error = Run::of_text(&format!("{stuck}\nrun"), PictureBudget::WITHOUT_CLOCK).unwrap_err();
    assert!(error.contains("line 6: a picture has at most"), "{error}");
}

#[test]
fn a_cluster_without_a_quorum_is_not_waited_for_and_can_go_on() {
    let stuck = "cluster pbft, replicas = 7\ncrash r4 r5 r6\nc0 put x = 1\nsettle";
    assert_eq!(broken(&format!("{stuck}\njudge")), ["more than f = 2 replicas are down, so no quorum of 5 is left"]);
    assert_eq!(broken(&format!("{stuck}\nstart r4\nsettle\njudge")), [""; 0]);
}

#[test]
fn held_messages_do_not_make_the_wait_endless() {
    assert_eq!(broken("cluster pbft, replicas = 7\nhold Commit\nc0 put x = 1\nsettle\njudge").len(), 1);
}

#[test]
fn a_command_that_comes_too_late_or_twice_is_refused() {
    let endings = [
        "run\nhold Commit r0>r1",
        "cut r0 r1\nmend r0 r2",
        "cut r0 r1\ncut r1 r0",
        "crash r3\ncrash r2 r3",
        "choose a = 1\nchoose a = 2",
    ];
    for ending in endings {
        let text = format!("cluster pbft\nc0 put x = 1\n{ending}\nrun\njudge");
        assert_eq!(Script::parse(&text).unwrap().play().unwrap_err().line, 4, "{text}");
    }
}

#[test]
fn a_command_without_effect_is_refused_with_its_line() {
    for command in ["hold Comit r0>r1", "hold rl", "hold r1 r2", "choose foo = 1", "start r1", "crash r3", "maybe run"]
    {
        for end in ["", "release"] {
            let text = format!("cluster pbft\ncrash r3\nhold Commit\n{command}\nc0 put x = 1\nrun\n{end}");
            let error = Script::parse(&text).and_then(|script| script.play()).unwrap_err();
            assert_eq!(error.line, 4, "{text}");
            let of_picture = Run::of_text(&text, PictureBudget::WITHOUT_CLOCK).unwrap_err();
            assert!(of_picture.ends_with(&error.to_string()), "{text}: {of_picture}");
        }
    }
}

#[test]
fn maybe_lets_a_command_be_without_effect_and_does_not_weaken_it() {
    let text = "cluster pbft\nmaybe choose foo = 1\nmaybe hold ViewChange\nc0 put x = 1\nrun\njudge";
    assert_eq!(broken(text), [""; 0]);
    assert_eq!(broken(&text.replace("ViewChange", "Commit")).len(), 1);
}

#[test]
fn the_line_of_an_error_counts_comments_and_transcripts() {
    let text = format!("{NORMAL_CASE}\ndeliver Comit");
    let error = Run::of_text(&text, PictureBudget::WITHOUT_CLOCK).unwrap_err();
    assert!(error.contains(&format!("line {}: ", text.lines().count())), "{error}");
    let error = Run::of_text("# Too many.\ncluster pbft, replicas = 14", PictureBudget::WITHOUT_CLOCK).unwrap_err();
    assert!(error.contains("line 2: "), "{error}");
}
