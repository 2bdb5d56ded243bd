//! A voter is shown an erasure only if the proposal does nothing else.

use super::*;

fn operations(values: &[(&'static str, i64)]) -> Vec<Bytes> {
    let request = |(key, revision): &(&'static str, i64)| HistoryRequest::Erase {
        key: (*key).into(),
        revision: Revision::new(*revision),
    };
    values.iter().map(|value| request(value).to_bytes().into()).collect()
}

#[test]
fn nothing_hides_behind_the_first_value_of_an_erasure() {
    let honest = operations(&[("a", 9), ("a", 4), ("a", 2)]);
    let phrase = Erasure::of(&honest).map(|erasure| erasure.phrase());
    assert!(phrase.is_some_and(|phrase| phrase.contains("`a` got at revisions 9, 4 and 2,")));

    let with_step = [honest, vec![HistoryRequest::Step.to_bytes().into()]].concat();
    let with_other_key = operations(&[("a", 9), ("b", 4)]);
    let with_later_value = operations(&[("a", 4), ("a", 9)]);
    for hiding in [with_step, with_other_key, with_later_value, Vec::new()] {
        assert_eq!(Erasure::of(&hiding), None);
    }
}
