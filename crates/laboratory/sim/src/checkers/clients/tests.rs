//! Acknowledgements that are correct and acknowledgements that are not.
#![allow(clippy::unwrap_used)]

use super::Clients;
use crate::checkers::fixture::{batch, replica, request};
use crate::checkers::{Agreement, Model, Reference, Rule};
use bytes::Bytes;
use synod_kernel::{Request, Seq};
use synod_state::Refusal;

#[derive(Clone, Debug)]
struct Echo;

impl Model for Echo {
    fn execute(&mut self, _: Seq, request: &Request) -> Result<Vec<Bytes>, String> {
        Ok(request.operations().collect())
    }
}

fn acknowledge(seq: u64, results: &[&'static str], executed: bool) -> Result<(), Rule> {
    let one = request(1, "a");
    let mut reference = Reference::new(Echo);
    reference.submit((0, 1), &one);
    if executed {
        reference.extend(Seq::new(1), &batch(&[&one])).unwrap();
    }
    let results: Vec<Bytes> = results.iter().map(|result| Bytes::from_static(result.as_bytes())).collect();
    let mut clients = Clients::default();
    clients.submit((0, 1), 0);
    let finding = clients.acknowledge((0, 1), one.key(), Seq::new(seq), &results, &reference);
    finding.map_err(|violation| violation.rule)
}

#[test]
fn an_acknowledgement_names_a_sequence_number_and_its_results() {
    assert_eq!(acknowledge(1, &["a"], true), Ok(()));
    assert_eq!(acknowledge(2, &["a"], true), Err(Rule::AcknowledgedWrites));
    assert_eq!(acknowledge(1, &["a"], false), Err(Rule::AcknowledgedWrites));
    assert_eq!(acknowledge(1, &["b"], true), Err(Rule::Results));
    assert_eq!(acknowledge(1, &[], true), Err(Rule::Results));
}

#[test]
fn only_a_client_that_forgot_what_it_asked_is_refused() {
    let excuse = |refusal| Clients::excuse((0, 1), &refusal, &Reference::new(Echo)).map_err(|found| found.rule);
    assert_eq!(excuse(Refusal::TooFarAhead), Err(Rule::Results));
    assert_eq!(excuse(Refusal::DifferentBody), Err(Rule::Results));
}

#[test]
fn results_are_forgotten_only_where_there_is_no_space_for_them() {
    let large: &'static str = "x".repeat(64 << 10).leak();
    for (operation, seq, expected) in [("a", 1, Err(Rule::Results)), (large, 1, Ok(())), (large, 2, Err(Rule::Results))]
    {
        let one = request(1, operation);
        let mut reference = Reference::new(Echo);
        reference.submit((0, 1), &one);
        reference.extend(Seq::new(1), &batch(&[&one])).unwrap();
        let refusal = Refusal::ResultForgotten { seq: Seq::new(seq) };
        let excuse = |submission| Clients::excuse(submission, &refusal, &reference).map_err(|found| found.rule);
        assert_eq!(excuse((0, 1)), expected, "{} bytes, executed at 1 and said to be at {seq}", operation.len());
        assert_eq!(excuse((0, 2)), Err(Rule::Results), "what was never executed has no results to forget");
    }
}

#[test]
fn in_the_end_everything_is_answered_and_everybody_is_there() {
    let mut agreement = Agreement::new(2);
    let mut clients = Clients::default();
    let check_end = |clients: &Clients, agreement: &Agreement| {
        clients.check_end([replica(0), replica(1)], agreement, 0).map_err(|violation| violation.rule)
    };
    clients.submit((0, 1), 0);
    assert_eq!(check_end(&clients, &agreement), Err(Rule::Liveness));
    clients.refuse((0, 1));
    assert_eq!(check_end(&clients, &agreement), Ok(()));
    let one = batch(&[&request(1, "a")]);
    agreement.execute(replica(0), Seq::new(1)).unwrap();
    agreement.bind(replica(0), Seq::new(1), &one).unwrap();
    assert_eq!(check_end(&clients, &agreement), Err(Rule::Liveness), "replica 1 lags");
    agreement.execute(replica(1), Seq::new(1)).unwrap();
    agreement.bind(replica(1), Seq::new(1), &one).unwrap();
    assert_eq!(check_end(&clients, &agreement), Ok(()));
}
