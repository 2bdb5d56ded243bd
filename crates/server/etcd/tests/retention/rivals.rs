//! A vote on a setting of the store ends the open proposals that set it in another way.

use crate::cluster::{Cluster, text};
use crate::joint::{ALICE, BOB, CAROL, DAVE};
use synod_etcd::{Alarm, AlarmKind, AlarmRequest, AuthRequest, Caller, Operation, Request};
use synod_governance::{Action, SystemAnswer};
use synod_kernel::Encode;

fn auth(request: AuthRequest) -> Vec<u8> {
    Operation::Auth(request).to_bytes()
}

fn password(name: &str, hash: &str) -> Vec<u8> {
    auth(AuthRequest::UserChangePassword { name: name.into(), password: text(hash) })
}

fn raise(kind: AlarmKind) -> Vec<u8> {
    Operation::Alarm(AlarmRequest::Raise(Alarm { kind, member: 0 })).to_bytes()
}

fn disarm(kind: AlarmKind) -> Vec<u8> {
    Operation::Alarm(AlarmRequest::Disarm(Alarm { kind, member: 0 })).to_bytes()
}

/// Whether a decision ends an earlier proposal, so that a second vote does not complete it.
fn overtakes([decided, earlier]: [Vec<Vec<u8>>; 2]) -> bool {
    let [decided, earlier] =
        [decided, earlier].map(|all| Action::Execute { operations: all.into_iter().map(Into::into).collect() });
    let mut it = Cluster::of_edition();
    assert!(matches!(it.propose(CAROL, earlier.clone()), SystemAnswer::Pending(_)));
    it.propose(ALICE, decided.clone());
    assert!(matches!(it.propose(BOB, decided), SystemAnswer::Executed { .. }));
    matches!(it.propose(DAVE, earlier), SystemAnswer::Pending(_))
}

#[test]
fn a_vote_ends_the_proposals_on_the_same_password_or_alarm_or_on_logins_and_no_others() {
    use AlarmKind::{Corrupt, NoSpace};
    let cases = [
        (auth(AuthRequest::Enable), auth(AuthRequest::Disable), true),
        (password("root", "new"), password("root", "leaked"), true),
        (password("root", "new"), password("ann", "new"), false),
        (raise(Corrupt), disarm(Corrupt), true),
        (disarm(NoSpace), raise(NoSpace), true),
        (disarm(NoSpace), raise(Corrupt), false),
    ];
    for (number, (decided, earlier, is_overtaken)) in cases.into_iter().enumerate() {
        assert_eq!(overtakes([vec![decided], vec![earlier]]), is_overtaken, "case {number}");
    }
}

#[test]
fn neither_padding_nor_a_caller_nor_another_operation_hides_a_setting() {
    let disable = auth(AuthRequest::Disable);
    let padded = [&[42; 3], &disable[..]].concat();
    let for_caller = Request { caller: Some(Caller::Anonymous), operation: Operation::Auth(AuthRequest::Disable) };
    let hidden = [vec![padded], vec![for_caller.to_bytes()], vec![password("ann", "new"), disable]];
    for (number, earlier) in hidden.into_iter().enumerate() {
        let decided = vec![disarm(AlarmKind::NoSpace), auth(AuthRequest::Enable)];
        assert!(overtakes([decided, earlier]), "case {number}");
    }
}
