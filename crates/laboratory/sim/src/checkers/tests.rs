//! Which violations end a run.
#![allow(clippy::unwrap_used)]

use super::{Rule, Violation, Violations};

#[test]
fn an_expected_rule_ends_the_run_and_another_is_kept() {
    let mut violations = Violations::expecting([Rule::Agreement]);
    assert_eq!(violations.record(Ok(())), Ok(()));
    let agreement = Violation::of(Rule::Agreement, "two".to_owned());
    assert_eq!(violations.record(Err(agreement.clone())), Err(agreement));
    for sentence in ["first", "second"] {
        violations.record(Err(Violation::of(Rule::Liveness, sentence.to_owned()))).unwrap();
    }
    let tolerated: Vec<_> = violations.tolerated().iter().collect();
    assert_eq!(tolerated, [(&Rule::Liveness, &"first".to_owned())]);
}
