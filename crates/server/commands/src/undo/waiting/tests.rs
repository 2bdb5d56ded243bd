//! For which waiting proposals the command of an undo may vote.

use super::*;
use synod_etcd::history::{HistoryRequest, Reach};
use synod_kernel::{ClientId, Encode};

fn undo(to: i64, until: i64) -> Undo {
    let to = Revision::new(to);
    let until = Some(Revision::new(until));
    Undo { to, until, prefix: "shop/".into(), client: None, overwrites: false, drops_leases: false }
}

fn action(undo: Undo) -> Action {
    Task { undo, reach: Reach::Newest }.action()
}

/// The end of a proposal for which the undo of the revisions after 10 and up to 20 may vote.
fn end(action: &Action) -> Option<i64> {
    end_if_alike(action, &Task { undo: undo(10, 20), reach: Reach::Newest }).map(Revision::get)
}

#[test]
fn a_proposal_that_ends_later_or_before_the_beginning_gets_no_vote() {
    assert_eq!([9, 10, 20, 21].map(|until| end(&action(undo(10, until)))), [None, Some(10), Some(20), None]);
}

#[test]
fn a_proposal_that_differs_in_more_than_its_end_gets_no_vote() {
    let alike = undo(10, 15);
    let Action::Execute { mut operations } = action(alike.clone()) else { panic!("an undo is an operation") };
    operations.push(HistoryRequest::Erase { key: "key".into(), revision: Revision::new(3) }.to_bytes().into());
    let others = [
        Action::Execute { operations },
        action(undo(9, 15)),
        action(Undo { until: None, ..alike.clone() }),
        action(Undo { prefix: "".into(), ..alike.clone() }),
        action(Undo { client: Some(ClientId::new([1; 32])), ..alike.clone() }),
        action(Undo { overwrites: true, ..alike.clone() }),
        action(Undo { drops_leases: true, ..alike }),
    ];
    for other in others {
        assert_eq!(end(&other), None, "{other:?}");
    }
}
