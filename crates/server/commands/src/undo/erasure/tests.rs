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

fn erasure(key: &'static str, revisions: &[i64]) -> Erasure {
    Erasure { key: key.into(), revisions: revisions.iter().copied().map(Revision::new).collect() }
}

#[test]
fn a_waiting_proposal_stands_for_an_erasure_only_if_it_has_the_same_key_and_all_its_values() {
    let own = erasure("a", &[9, 4]);
    assert!(erasure("a", &[9, 4, 2]).covers(&own));
    assert!(!erasure("b", &[9, 4]).covers(&own));
    assert!(!erasure("a", &[9, 2]).covers(&own));
}

#[test]
fn an_erasure_fails_if_the_store_has_refused_all_its_values() {
    let expired = Bytes::from(HistoryAnswer::Refused(HistoryError::NoSuchValue).to_bytes());
    let done = Bytes::from(HistoryAnswer::Erased { compacted: Revision::new(10) }.to_bytes());
    let both = erasure("a", &[9, 4]);
    let mut erased = Erased::default();
    assert!(erased.add(&both, &[expired.clone(), expired.clone()]).is_err());
    assert_eq!(erased.add(&both, &[done, expired]), Ok(()));
    assert_eq!(erased.revisions, [Revision::new(9)]);
}
