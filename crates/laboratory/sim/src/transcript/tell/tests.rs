//! Shortened lines.

use super::{LINE_MAX, applied, in_words, shortened, terse};

#[test]
fn numbers_are_bare_and_names_are_said_once() {
    let line = " 1.000 r0  to *      Prepare(Prepare { view: View(0), seq: Seq(12), digest: 90d982b3 }@2)   [Prepared]";
    let told = " 1.000 r0  to *      Prepare { view: 0, seq: 12, digest: 90d982b3 }@2   [Prepared]";
    assert_eq!(terse(line), told);
    assert_eq!(terse(told), told);
    assert_eq!(terse("timer     Request(c0.1.1, View(3))"), "timer     Request(c0.1.1, 3)");
    assert_eq!(terse("a NewView(x) and a Seq(y)"), "a NewView(x) and a Seq(y)");
}

#[test]
fn what_is_too_long_is_cut_and_keeps_its_rules() {
    let short = shortened("ä".repeat(500), "   [execute]");
    assert!(short.ends_with("…   [execute]") && short.starts_with('ä'));
    assert!(short.chars().count() < LINE_MAX + 20);
    assert_eq!(shortened("short ".to_owned(), ""), "short");
}

#[test]
fn rules_are_said_as_one_would_say_them() {
    let names = ["AcceptPrePrepare", "Execute", "ProposeNoOp", "SendNewView"].map(in_words);
    assert_eq!(names, ["accept pre-prepare", "execute", "propose no-op", "send new view"]);
    assert_eq!((applied(&[Some(1)]).as_str(), applied(&[] as &[u8]).as_str()), ("   [some(1)]", ""));
}
