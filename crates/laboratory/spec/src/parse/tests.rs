//! What the parser makes of a text, and what it refuses.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::smt;

const HEAD: &str =
    "type t type u relation p(X:t) relation q(X:t, Y:t) relation r(X:u) relation a relation b relation c\n";

fn read(text: &str) -> Result<Specification, SyntaxError> {
    Specification::read("main", &|name| (name == "main").then(|| format!("{HEAD}{text}")))
}

fn formula(text: &str) -> Formula {
    read(&format!("{text}\n")).unwrap().invariants.remove(0).formula
}

fn same(left: &str, right: &str) {
    assert_eq!(formula(&format!("invariant [i] {left}")), formula(&format!("invariant [i] {right}")), "{left}");
}

#[test]
fn operators_bind_as_in_ivy() {
    same("~a & b | c -> a", "(((~a) & b) | c) -> a");
    same("a -> b", "~a | b");
    same("a <-> b", "(a -> b) & (b -> a)");
    same("p(X) & X <= Y", "p(X) & (X < Y | X = Y)");
    same("p(X) & X ~= Y", "p(X) & ~(X = Y)");
    same("a & exists X. p(X) | b", "a & (exists X. (p(X) | b))");
}

#[test]
fn a_free_variable_stands_for_all_values() {
    same("q(X,Y)", "forall X,Y. q(X,Y)");
    same("p(X)", "~(exists X. ~p(X))");
}

#[test]
fn a_definition_captures_no_variable() {
    let expanded = formula("relation d(X:t) = exists Y. q(X,Y)\ninvariant [i] d(Y)");
    let text = "(not (exists (($Y/t $t)) (not (exists (($Y.1/t $t)) ($q!0 $Y/t $Y.1/t)))))";
    assert_eq!(smt::before_step(&expanded), text);
}

#[test]
fn an_assignment_sees_the_assignments_before_it() {
    let text = "action s(x:t) = { p(x) := a; } after s { q(x,Y) := p(Y); p(X) := ~p(X); } invariant [i] p(X)";
    let specification = read(text).unwrap();
    let expected = [
        "(define-fun $p!1 (($Argument.0/t $t)) Bool (ite (and true true (= $Argument.0/t $x/t)) $a!0 \
         ($p!0 $Argument.0/t)))",
        "(define-fun $q!1 (($Argument.0/t $t) ($Y/t $t)) Bool (ite (and true true (= $Argument.0/t $x/t)) ($p!1 $Y/t) \
         ($q!0 $Argument.0/t $Y/t)))",
        "(define-fun $p!2 (($X/t $t)) Bool (ite (and true true ) (not ($p!1 $X/t)) ($p!1 $X/t)))",
        "(declare-const $X/t $t)",
        "(assert (not ($p!2 $X/t)))",
    ];
    assert_eq!(
        smt::breaks(&specification.actions[0], &specification.invariants[0].formula).lines().collect::<Vec<_>>(),
        expected
    );
}

#[test]
fn each_mistake_is_refused_with_its_cause() {
    let deep = format!("invariant [i] {}a", "(".repeat(10_000));
    for (text, cause) in [
        ("invariant [i] p(X) & r(X)", "X is a t, and not a u"),
        ("invariant [i] p(x)", "x is no parameter"),
        ("invariant [i] X = Y", "is not known yet"),
        ("invariant [i] exists X. a", "the sort of X is not known"),
        ("invariant [i] a -> b -> c", "expected a name, found ->"),
        ("invariant [i] nothing(X)", "nothing is no relation"),
        ("invariant [i] a invariant [i] b", "there is a statement i already"),
        ("invariant [i] a ≠ b", "has no meaning here"),
        ("invariant [i] q(X)", "takes 2 arguments"),
        ("invariant [i] (a", "found the end of the file"),
        ("# Follows from: i\ninvariant [i] a", "i is no earlier invariant"),
        ("axiom [x] a action s = { a := false; }", "mentions a, which is assigned"),
        ("action s(x:t) = { q(X,X) := a; }", "each variable once"),
        ("action s(x:t) = { p(x) := p(X); }", "each variable once"),
        ("action s = { a := exists X. p(X); }", "no quantifier"),
        ("action s = { a := b; require [late] a; }", "require is no relation"),
        ("action s(X:t) = { }", "cannot be called X"),
        ("relation d(X:t) = exists X. p(X)", "binds a parameter"),
        ("relation d = p(X)", "has a free variable"),
        ("action init = { }", "there is a step init already"),
        ("after nothing { }", "nothing is no action"),
        ("include main", "there is a file main already"),
        ("include other", "cannot read other.ivy"),
        ("function f", "begins no declaration"),
        (&deep, "nested more than"),
    ] {
        let error = read(text).unwrap_err();
        assert!(error.sentence.contains(cause), "{text}: {error}");
    }
}

#[test]
fn the_proof_changes_no_rule_and_no_promise() {
    for (proof, later, cause) in [
        ("axiom [x] a", "", "cannot have `axiom`"),
        ("action t = { }", "", "cannot have `action`"),
        ("after s { a := false; }", "", "cannot both assign a"),
        ("relation past", "invariant [i] past", "past belongs to the proof"),
        ("relation past relation d = past", "action t = { require [g] d; }", "d belongs to the proof"),
        ("relation d = a", "action t = { require [g] d; }", "d belongs to the proof"),
        ("relation d = a", "relation e = d invariant [i] e", "d belongs to the proof"),
        ("relation past", "after s { a := past; }", "past belongs to the proof"),
    ] {
        let main = format!("{HEAD} action s = {{ }} include proof_of_it {later}");
        let file = |name: &str| Some(if name == "main" { main.clone() } else { proof.to_owned() });
        assert!(Specification::read("main", &file).unwrap_err().sentence.contains(cause), "{proof}");
    }
}

#[test]
fn a_file_from_windows_reads_the_same() {
    let text = |end: &str, mark: &str| format!("{mark}#lang ivy1.7{end}relation a{end}# Why.{end}invariant [i] a{end}");
    let read = |text: String| Specification::read("main", &|_| Some(text.clone())).unwrap().invariants.remove(0);
    let (plain, other) = (read(text("\n", "")), read(text("\r\n", "\u{feff}")));
    assert_eq!((plain.comment, plain.formula), (other.comment, other.formula));
}

#[test]
fn a_cycle_of_quantifiers_is_refused() {
    let check = |text: &str| crate::fragment::check(&read(text).unwrap());
    assert!(check("invariant [loop] p(X) -> (exists Y. q(X,Y))").unwrap_err().contains("from t to t in loop"));
    // The negation of this invariant has the cycle.
    assert!(check("invariant [i] exists X. forall Y. q(X,Y)").is_err());
    assert_eq!(check("invariant [i] r(Z) -> (exists X,Y. q(X,Y) & r(Z))"), Ok(()));
}
