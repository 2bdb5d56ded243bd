//! The search writes scripts that can be read and run again.
#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn every_move_that_the_search_draws_is_parsed_as_it_is_printed() {
    let choose = &mut Seeded::new(1);
    for _ in 0..200 {
        let cluster = Cluster::draw(&[Protocol::Pbft], choose);
        let repertoire = Repertoire::draw(&cluster, choose);
        let pattern = repertoire.pattern(choose);
        let moves = repertoire.variation(&pattern, choose);
        assert!(moves::is_affordable(&moves, &cluster));
        assert_eq!(Script::parse(&cluster.script(&moves, 1)).unwrap().setup().moves, moves);
    }
}

#[test]
fn the_script_of_a_finding_repeats_its_run() {
    let finding = Search { protocols: vec![Protocol::SpeculativePbft] }.round(0, &|| true);
    assert_eq!(finding.tries, 1);
    assert!(finding.script.contains(&format!("the longest wait is {} ms", finding.longest_wait_ms)));
    let script = Script::parse(&finding.script).unwrap();
    assert_eq!(script.difference(&script.play().unwrap()), None);
}
