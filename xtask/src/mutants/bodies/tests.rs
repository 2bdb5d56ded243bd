//! Bodies of mutants stand side by side, and what needs a build of its own is recognised.
#![allow(clippy::unwrap_used)]

use super::*;

const TEXT: &str =
    "const A: u8 = 1;\nfn one() -> u8 { 1 }\nimpl B { const fn two() -> u8 { 2 } fn three(&self) { four() } }\n";

#[test]
fn each_mutant_has_a_body_of_its_own_and_the_original_stays() {
    let mut source = Source::parse(TEXT.to_owned()).unwrap();
    let first = source.difference(&TEXT.replace("{ 1 }", "{ 7 }")).unwrap();
    let second = source.difference(&TEXT.replace("{ 1 }", "{ 8 }").replace("four()", "five()")).unwrap();
    source.add(1, first);
    source.add(2, second);
    let switch = format!("{{ match {} {{", super::ACTIVE);
    let woven = TEXT
        .replace("{ 1 }", &format!("{switch} 1 => {{ 7 }} 2 => {{ 8 }} _ => {{ 1 }} }} }}"))
        .replace("{ four() }", &format!("{switch} 2 => {{ five() }} _ => {{ four() }} }} }}"));
    assert_eq!(source.woven(), woven);
}

#[test]
fn what_is_more_than_another_body_needs_a_build_of_its_own() {
    let source = Source::parse(TEXT.to_owned()).unwrap();
    assert_eq!(source.difference(TEXT), Some(Vec::new()));
    for (old, new) in
        [("u8 = 1", "u8 = 2"), ("{ 2 }", "{ 3 }"), ("one() ->", "one(a: u8) ->"), ("fn one", "fn six() {} fn one")]
    {
        assert_eq!(source.difference(&TEXT.replace(old, new)), None, "{new}");
    }
    let hidden = "fn all() -> impl Iterator<Item = u8> { 0..1 }";
    let source = Source::parse(hidden.to_owned()).unwrap();
    assert_eq!(source.difference(&hidden.replace("0..1", "0..=1")), None, "of another type");
}
