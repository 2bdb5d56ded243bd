//! The sound rule keeps what a client has believed, and each change of it loses something.

use std::ops::ControlFlow;
use synod_lessons::speculation::{Rule, Speculation};
use synod_lessons::{Search, Size, Verdict};

const SOUND: Speculation =
    Speculation { size: Size::new(4, 1), views: 3, values: 2, answers: 4, rule: Rule::HighestView };

fn verdict(design: Speculation) -> Verdict {
    let found =
        design.search(&mut Search { states_max: 50_000_000, watch: &mut |_| ControlFlow::Continue(()), route: &[] });
    println!("{design:?}: {} after {} states", found.verdict, found.states);
    found.verdict
}

#[test]
fn the_highest_view_is_safe_in_three_views() {
    assert_eq!(verdict(SOUND), Verdict::Safe);
}

#[test]
fn each_other_rule_forks() {
    use Rule::{AcceptancesFirst, AcceptancesWinTies, CertificatesFirst, LatestAcceptance, LongestLog, SameView};
    for rule in [CertificatesFirst, LongestLog, AcceptancesFirst, AcceptancesWinTies, SameView, LatestAcceptance] {
        assert_eq!(verdict(Speculation { rule, ..SOUND }), Verdict::Violated, "{rule:?}");
    }
}

#[test]
fn fewer_answers_than_all_prove_nothing() {
    assert_eq!(verdict(Speculation { answers: 3, ..SOUND }), Verdict::Violated);
}

#[test]
fn the_published_forks_need_the_third_view() {
    for rule in [Rule::CertificatesFirst, Rule::LongestLog] {
        assert_eq!(verdict(Speculation { rule, views: 2, ..SOUND }), Verdict::Safe, "{rule:?}");
    }
}

#[test]
#[ignore = "takes minutes"]
fn the_highest_view_is_safe_in_larger_models() {
    let seven = Speculation { size: Size::new(7, 2), answers: 7, ..SOUND };
    for design in [Speculation { views: 4, values: 3, ..SOUND }, seven] {
        assert_eq!(verdict(design), Verdict::Safe);
    }
}
