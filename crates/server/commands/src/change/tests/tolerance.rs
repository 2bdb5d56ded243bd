//! No draft and no change ends the tolerance of faults, unless its options ask for that.

use super::*;

fn asking(faults: Option<u16>, faulty_operators: Option<u16>) -> Terms {
    Terms { faults, faulty_operators, ..Terms::default() }
}

/// The options that a draft of so many cards asks for. Empty if it is made.
fn demands(size: u8, terms: &Terms) -> String {
    let Err(failure) = compose((0..size).map(card).collect(), terms, None) else { return String::new() };
    failure.message().unwrap().rsplit_once("add ").unwrap().1.to_owned()
}

#[test]
fn a_draft_names_all_options_that_it_lacks() {
    assert_eq!(demands(4, &Terms::default()), "");
    assert_eq!(demands(3, &Terms::default()), "--faults 0 --faulty-operators 0");
    assert_eq!(demands(3, &asking(Some(0), None)), "--faulty-operators 0");
    assert_eq!(demands(3, &asking(None, Some(1))), "--faults 0");
    assert_eq!(demands(3, &asking(Some(0), Some(0))), "");
    assert_eq!(demands(1, &Terms::default()), "--faults 0");
    // Whoever wants all operators to approve does not expect that each of them then votes alone.
    assert_eq!(demands(4, &Terms { threshold: Some(4), ..Terms::default() }), "--faulty-operators 0");
}

#[test]
fn a_change_needs_the_options_only_if_it_ends_the_tolerance() {
    let without_dave = |terms| Edits { remove: vec![3], remove_operators: names(&["dave"]), terms, ..Edits::default() };
    let refusal = propose(&chain(4), &without_dave(Terms::default())).unwrap_err();
    assert!(refusal.ends_with("add --faults 0 --faulty-operators 0"), "{refusal}");
    propose(&chain(4), &without_dave(asking(Some(0), Some(0)))).unwrap();

    let terms = Terms { quota: "8GiB".parse().ok(), ..Terms::default() };
    propose(&chain_with(3, &asking(Some(0), Some(0))), &Edits { terms, ..Edits::default() }).unwrap();
    let second_operator = Edits { add: vec![card(1)], ..Edits::default() };
    let refusal = propose(&chain_with(1, &asking(Some(0), None)), &second_operator).unwrap_err();
    assert!(refusal.ends_with("add --faulty-operators 0"), "{refusal}");
}
