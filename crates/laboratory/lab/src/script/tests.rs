//! Typing errors, and transcripts that change.
#![allow(clippy::unwrap_used)]

use super::Script;
use super::command::ONLY_OF_SEEDS;
use crate::{Attack, Protocol, Setup};

const BEGINNING: &str = "# One puts.\n\ncluster pbft\nc0 put x = 1\nrun\n----\n";

#[test]
fn what_only_seeds_have_is_an_option_of_theirs() {
    let members = Protocol::Pbft.membership(4, 1).unwrap();
    let numbers = Setup::draw(Protocol::Pbft, members, Attack::NONE, 0, 0).numbers();
    for name in ONLY_OF_SEEDS {
        assert!(numbers.iter().any(|number| number.name == name), "no option is called `{name}`");
    }
}

/// The error for a script that cannot be parsed or performed.
fn refused(text: &str) -> String {
    Script::parse(text).and_then(|script| script.play()).unwrap_err().to_string()
}

#[test]
fn a_slip_of_the_pen_is_refused_with_its_line_and_what_was_meant() {
    let cases = [
        ("", "line 1: the first command has to be `cluster`"),
        ("run", "line 1: the first command has to be `cluster`"),
        ("# old\rcluster pbft\rrun\r", "line 1: it has a carriage return without a line feed"),
        ("cluster pbtf", "line 1: there is no protocol `pbtf`; did you mean `pbft`?"),
        ("cluster pbft, liars = r0, attack = silnet", "line 1: there is no attack `silnet`; did you mean `silent`?"),
        ("cluster pbft, liars = r0", "line 1: `attack = NAME` and `liars = r0 …` go together"),
        ("cluster pbft, replicas = 3, faults = 1", "line 1: "),
        ("cluster pbft, windwo = 4", "line 1: there is no option `windwo`; did you mean `window`?"),
        ("cluster pbft, clients = 0", "line 1: `clients = 0`: it has to be between 1 and 64"),
        ("cluster pbft, window = 1", "line 1: "),
        ("cluster pbft, crash every = 5", "line 1: `crash every` is for seeds; in a script you say what happens"),
        ("cluster pbft\n\ndeliever Commit", "line 3: there is no command `deliever`; did you mean `deliver`?"),
        ("cluster pbft\nc1 get x", "line 2: there is no `c1` in this cluster"),
        ("cluster pbft\nhold r0>r4", "line 2: there is no `r4` in this cluster"),
        ("cluster pbft\nc0 put x", "line 2: no operation is written like `put x`"),
        ("cluster pbft\nwait 3 s", "line 2: `wait 100 ms, or up to a day` is how it is written"),
        ("cluster pbft\nfire Status", "line 2: `fire Status r1 r2` is how it is written"),
    ];
    for (text, said) in cases {
        let refused = refused(text);
        assert!(refused.starts_with(said), "{text}: {refused}");
    }
}

#[test]
fn what_cannot_happen_is_refused_with_what_could() {
    let cases = [
        (
            "hold Commit\nc0 get x\nrun\ndeliver Comit",
            "line 10: nothing like `Comit` is in flight; there are: Commit r0>r1, ",
        ),
        ("drop", "line 7: nothing like `` is in flight"),
        ("fire Statsu r1", "line 7: nothing like `Statsu r1` is armed; there are: Status"),
        ("hold Comit\nc0 get x\nrun", "line 7: nothing like `Comit` is ever held; there are: Commit "),
        ("choose what = 1", "line 7: nothing like `what` is ever asked"),
        ("lose-state r1", "line 7: nothing like `r1` is down"),
    ];
    for (commands, said) in cases {
        let refused = refused(&format!("{}\n{commands}", BEGINNING.replace("----\n", "")));
        assert!(refused.starts_with(said), "{commands}: {refused}");
    }
}

#[test]
fn a_transcript_that_changes_is_noticed_and_can_be_written_anew() {
    let empty = Script::parse(BEGINNING.strip_suffix("----\n").unwrap()).unwrap();
    let performance = empty.play().unwrap();
    assert_eq!(empty.difference(&performance), None, "nothing was written yet");
    let written = empty.rewritten(&performance).unwrap();
    let script = Script::parse(&written).unwrap();
    assert_eq!((script.difference(&performance), script.with(&performance)), (None, written.clone()));

    let changed = Script::parse(&written.replace("executes  1: put x = 1", "executes  1: put x = 2")).unwrap();
    let difference = changed.difference(&performance).unwrap();
    assert!(difference.expected.as_ref().unwrap().ends_with("put x = 2"), "{difference}");
    assert_eq!(written.lines().nth(difference.line - 1), difference.found.as_deref());
    assert_eq!(changed.rewritten(&performance), Ok(written));
}

#[test]
fn a_transcript_that_is_cut_anywhere_is_known_as_such() {
    let script = Script::parse(BEGINNING).unwrap();
    let performance = script.play().unwrap();
    assert!(script.is_cut_short(&performance), "nothing came yet");
    let whole = script.with(&performance);
    let whole = whole.trim_end();
    assert!(!Script::parse(whole).unwrap().is_cut_short(&performance));
    let begins = whole.find("----\n").unwrap() + "----\n".len();
    for (end, _) in whole.char_indices().filter(|(index, _)| *index >= begins) {
        assert!(Script::parse(&whole[..end]).unwrap().is_cut_short(&performance), "{}", &whole[..end]);
    }
    let other = Script::parse(&whole.replace("put x", "get x").replacen("get x", "put x", 1)).unwrap();
    assert!(other.difference(&performance).is_some() && !other.is_cut_short(&performance), "it is another one");
}

#[test]
fn another_verdict_is_not_written_down() {
    let fork = "cluster pbft, liars = r0 r1, attack = equivocate\nc0 put x = 1\nrun\n----\n";
    let script = Script::parse(fork).unwrap();
    let performance = script.play().unwrap();
    let written = script.rewritten(&performance).unwrap();
    assert!(written.contains("BROKEN    Agreement: "), "{written}");
    let innocent: String =
        written.lines().filter(|line| !line.contains("Agreement")).map(|line| line.to_owned() + "\n").collect();
    Script::parse(&innocent).unwrap().rewritten(&performance).unwrap_err();
}

/// A script whose messages are as the code prints them. It may be deleted once the protocol itself behaves differently
/// in it.
const OLDER: &str = include_str!("tests/older.txt");

#[test]
fn what_an_older_version_wrote_down_still_comes_out() {
    let script = Script::parse(OLDER).unwrap();
    let performance = script.play().unwrap();
    assert_eq!(script.difference(&performance), None);
    let renewed = script.with(&performance);
    assert!(renewed.contains("PRE-PREPARE A as number 1 in view 0   [accept pre-prepare]"), "{renewed}");
    assert!(Script::parse(&OLDER.replace("digest: A", "digest: B")).unwrap().difference(&performance).is_some());
}
