//! A change is found whatever happens around it, and only if it has exactly one place.
#![allow(clippy::unwrap_used)]

use super::*;

const TEXT: &str = "fn one() -> u8 { 1 + 1 }
impl<T> Trait for &path::Tally<T> { fn one(&self) -> bool { self.count(a, b) >= 2 } const fn two() -> u8 { 2 } }
fn all() -> impl Iterator<Item = u8> { 0..1 }";

fn change(function: &str, replace: &str, with: &str) -> Change {
    Change {
        file: "a.rs".to_owned(),
        function: function.to_owned(),
        replace: replace.to_owned(),
        with: with.to_owned(),
    }
}

/// The text with the changes of one mutant, and without white space.
fn planted(text: &str, changes: &[Change]) -> Result<String, String> {
    let mut source = Source::parse(text.to_owned())?;
    for change in changes {
        source.add("a", change)?;
    }
    Ok(source.planted().split_whitespace().collect())
}

#[test]
fn formatting_comments_and_neighbours_do_not_matter() {
    let weaker = [change("Tally::one", "self.count(a, b) >= 2", "true")];
    let reformed = "impl Tally { fn one(&self) -> bool { log(\"ä\"); self\n.count(a, // Why.\n b,\n)>=2 } }";
    assert_eq!(planted(reformed, &weaker).unwrap(), "implTally{fnone(&self)->bool{log(\"ä\");true}}");
    assert!(planted(TEXT, &weaker).unwrap().contains("{fnone(&self)->bool{true}"));
}

#[test]
fn an_arm_goes_with_its_comma_also_if_it_is_the_last() {
    let text = "fn f() { match x { A => 1, B => 2, } }";
    assert_eq!(planted(text, &[change("f", "A => 1,", "")]).unwrap(), "fnf(){matchx{B=>2,}}");
    assert_eq!(planted(text, &[change("f", "B => 2,", "")]).unwrap(), "fnf(){matchx{A=>1,}}");
}

#[test]
fn a_change_without_exactly_one_place_in_its_function_is_refused() {
    let error = |function, replace| planted(TEXT, &[change(function, replace, "0")]).unwrap_err();
    assert_eq!(error("one", "1"), "one in a.rs has `1` 2 times; add the code beside the right one");
    assert!(error("one", "self.count(a, b)").starts_with("one in a.rs has no `self.count(a, b)`;"));
    assert!(error("Tally::one", "coun").starts_with("Tally::one in a.rs has no `coun`;"));
    assert!(error("one", "u8").starts_with("one in a.rs has no `u8`;"));
    assert_eq!(error("two", "2"), "a.rs has no function two; it has [one, Tally::one, Tally::two, all]");
    assert_eq!(error("one", " "), "`replace` is empty");
    assert!(error("Tally::one", "count(a").contains("open bracket"));
    assert!(error("Tally::two", "2").contains("is a `const fn`"));
    assert!(error("all", "0..1").contains("hides the type"));
    let overlapping = [change("one", "1 +", ""), change("one", "+ 1", "")];
    assert_eq!(planted(TEXT, &overlapping).unwrap_err(), "two changes of one overlap");
}

#[test]
fn each_mutant_has_a_body_of_its_own_and_the_original_stays() {
    let mut source = Source::parse(TEXT.to_owned()).unwrap();
    source.add("b", &change("one", "+", "*")).unwrap();
    source.add("a", &change("one", "+", "-")).unwrap();
    let switch = switch(&[&"a".to_owned(), &"b".to_owned()]);
    let body = format!("{{ match {switch} {{ 0 => {{ 1  -  1 }} 1 => {{ 1  *  1 }} _ => {{ 1 + 1 }} }} }}");
    assert_eq!(source.woven(), TEXT.replace("{ 1 + 1 }", &body));
}
