//! A voter sees the whole agenda and all that a proposal does, or is told that it cannot be shown.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::change::tests::fixtures::{assert_refused, draft};
use synod_etcd::history::{HistoryRequest, Undo};
use synod_etcd::{Answer, AuthRequest, Caller, Error, Request, Revision};

fn bytes(value: &impl Encode) -> Bytes {
    value.to_bytes().into()
}

fn enable() -> Bytes {
    bytes(&Operation::Auth(AuthRequest::Enable))
}

fn undo() -> Bytes {
    let to = Revision::new(3);
    let undo = Undo { to, until: None, prefix: Bytes::new(), client: None, overwrites: false, drops_leases: false };
    bytes(&HistoryRequest::Undo(undo))
}

fn as_a_user() -> Bytes {
    let caller = Some(Caller::User { name: "root".to_owned(), login: None });
    bytes(&Request { caller, operation: Operation::Auth(AuthRequest::Enable) })
}

#[test]
fn a_proposal_is_not_understood_if_any_part_of_it_cannot_be_shown() {
    let descriptor = draft().descriptor;
    let is_understood = |operations| {
        let proposal = Proposal { number: 1, proposer: 3, action: Action::Execute { operations }, ballots: Vec::new() };
        words::Open::new(&descriptor, &proposal, &Names::default()).is_understood()
    };
    assert!(is_understood(vec![enable(), enable()]));
    assert!(is_understood(vec![undo()]));
    let without_password = bytes(&Operation::Auth(AuthRequest::UserAdd { name: "spy".to_owned(), password: None }));
    for operations in [
        vec![enable(), bytes(&Operation::Auth(AuthRequest::Status))],
        vec![enable(), undo()],
        vec![undo(), enable()],
        vec![as_a_user()],
        vec![without_password],
    ] {
        assert!(!is_understood(operations.clone()), "{operations:?}");
    }
}

#[test]
fn the_kind_of_an_action_hides_no_further_operation_from_a_program_that_votes() {
    let kind = |operations| describe(&Action::Execute { operations })["kind"].clone();
    assert_eq!([vec![undo()], vec![enable()]].map(kind), ["undo", "enable-auth"]);
    assert_eq!([vec![undo(), enable()], vec![enable(), undo()], vec![as_a_user()]].map(kind), ["other"; 3]);
}

#[test]
fn a_refusal_of_a_later_operation_is_reported() {
    let refused = |why| bytes(&Answer::Refused(why));
    words::check_results(&[refused(Error::UserExists)]).unwrap();
    assert_refused(words::check_results(&[refused(Error::UserExists), refused(Error::RootUserNotFound)]), "step 2");
}

#[test]
fn the_agenda_is_read_to_its_last_page() {
    let spent = |name: &str| Item::Spent(name.to_owned());
    let page = async |question| {
        let SystemOperation::Agenda { after } = question else { panic!("{question:?}") };
        Ok(match &after[..] {
            b"" => SystemAnswer::Agenda { items: vec![spent("alice")], next: Some("second".into()) },
            b"second" => SystemAnswer::Agenda { items: Vec::new(), next: Some("third".into()) },
            _ => SystemAnswer::Agenda { items: vec![spent("bob")], next: None },
        })
    };
    assert_eq!(block_on(read_agenda(page)).unwrap(), [spent("alice"), spent("bob")]);
}
