//! Diagrams, drawn by hand.

use synod_lessons::diagram::{COLUMNS, lines, plain};
use synod_lessons::{Counterexample, Event, Messages, Participant};

fn counterexample(events: Vec<Event>, stuck_after: Option<usize>) -> Counterexample {
    let role = |name: &str, lies| Participant { name: name.to_owned(), lies };
    let cast = vec![role("c0", false), role("r0", false), role("r1", false), role("r2", true)];
    Counterexample { cast, events, stuck_after, sentence: String::new(), meanings: Default::default() }
}

fn event(who: usize, heard: Vec<(&str, Vec<usize>)>, does: &str, says: &[&str]) -> Event {
    let heard = heard.into_iter().map(|(word, by)| Messages { word: word.to_owned(), by }).collect();
    Event { who, heard, does: does.to_owned(), says: says.iter().map(|&word| word.to_owned()).collect() }
}

#[test]
fn words_come_from_the_side_and_lies_are_marked() {
    let events = vec![
        event(0, vec![], "asks", &["request"]),
        event(2, vec![("request", vec![0])], "answers", &["yes"]),
        event(1, vec![("yes", vec![2, 3]), ("request", vec![0])], "is content", &[]),
        event(0, vec![("no", vec![3])], "believes it", &[]),
    ];
    assert_eq!(
        plain(&counterexample(events.clone(), None), COLUMNS),
        "     c0  r0  r1  r2!   r2! lies
  1  ●   │   │   │     c0 asks: “request”
  2  ○───┼──▶●   │     r1 receives “request” from c0, and answers: “yes”
  3  ○──▶●◀──○───✗     r0 receives “yes” from r1 and r2, “request” from c0, and
     │   │   │   │     is content
  4  ●◀──┼───┼───✗     c0 receives “no” from r2, and believes it
"
    );
    assert_eq!(
        plain(&counterexample(events, None), 120).lines().nth(3),
        Some("  3  ○────▶●◀────○─────✗       r0 receives “yes” from r1 and r2, “request” from c0, and is content")
    );
}

#[test]
fn where_it_is_stuck_is_said() {
    let events = vec![event(0, vec![], "asks", &[]), event(1, vec![], "answers", &[])];
    let text = plain(&counterexample(events.clone(), Some(1)), COLUMNS);
    assert_eq!(
        text.lines().nth(2),
        Some("     No progress is possible from here. What correct participants can still do:")
    );
    let text = plain(&counterexample(events, Some(2)), COLUMNS);
    assert_eq!(text.lines().last(), Some("     No correct participant can do anything any more."));
}

#[test]
fn every_liar_is_named_and_no_line_is_wider_than_asked_for() {
    let role = |name: &str, lies| Participant { name: name.to_owned(), lies };
    let cast = (1..=8).map(|number| role(&format!("r{number}"), number > 4)).collect();
    let events =
        vec![event(7, vec![("a word that is repeated", vec![0, 1, 2, 3])], "does something about it", &["so"])];
    let counterexample =
        Counterexample { cast, events, stuck_after: None, sentence: String::new(), meanings: Default::default() };
    for columns in [80, 100, 118] {
        let text = plain(&counterexample, columns);
        assert!(text.lines().all(|line| line.chars().count() <= columns), "{text}");
        let words: String = text.lines().map(|line| line.trim_start_matches(['│', ' ']).to_owned() + " ").collect();
        assert!(words.contains("r5!, r6!, r7! and r8! lie"), "{text}");
    }
    assert!(lines(&counterexample, 10).len() > 2, "a terminal may be as narrow as it likes");
}
