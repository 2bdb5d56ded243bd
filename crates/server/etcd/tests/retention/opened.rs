//! What the store decodes once for a request or a query changes no answer and no state.

use crate::cluster::{Cluster, HONEST, OTHER, THIEF, store, text};
use crate::fixture::ask_as;
use crate::governed::id;
use crate::joint::{ALICE, BOB};
use bytes::Bytes;
use std::sync::Arc;
use synod_etcd::{
    Alarm, AlarmKind, AlarmRequest, AuthRequest, Caller, DeleteRangeRequest, EtcdStore, KeyRange, Operation,
    Permission, PermissionKind, PutRequest, RangeRequest, Request, RequestOp, Revision, TxnRequest,
};
use synod_governance::{Action, Rights};
use synod_kernel::descriptor::Edition;
use synod_kernel::{Batch, Encode, Seq};
use synod_state::{Context, Service, Space, StateMachine};
use synod_testkit::chooser::{Chooser, Seeded};

const CLIENTS: [u8; 3] = [HONEST, OTHER, THIEF];

fn put(key: &str) -> PutRequest {
    PutRequest { key: text(key), value: text("a value that is long enough to become a delta"), ..Default::default() }
}

/// Any operation that needs the settings or changes them.
fn draw(dice: &mut Seeded) -> Vec<u8> {
    let key = ["a", "b", "c"][dice.choose("key", 3)];
    let range = KeyRange::one(text(key));
    let alarm = Alarm { kind: [AlarmKind::NoSpace, AlarmKind::Corrupt][dice.choose("alarm", 2)], member: 1 };
    let role = "ann".to_owned();
    let operation = match dice.choose("operation", 16) {
        0 => Operation::Alarm(AlarmRequest::Raise(alarm)),
        1..=3 => Operation::Alarm(AlarmRequest::Disarm(alarm)),
        4 => Operation::Auth([AuthRequest::Enable, AuthRequest::Disable][dice.choose("switch", 2)].clone()),
        5 => {
            let permission = Permission { kind: PermissionKind::ReadWrite, range };
            Operation::Auth(AuthRequest::RoleGrantPermission { role, permission })
        }
        6 => Operation::Auth(AuthRequest::RoleRevokePermission { role, range }),
        7 => Operation::DeleteRange(DeleteRangeRequest { range, prev_kv: false }),
        8 => Operation::Compact { revision: Revision::new(dice.choose("revision", 100).try_into().unwrap()) },
        9 => {
            let steps = [put(key), put("d")];
            Operation::Txn(TxnRequest { success: steps.map(RequestOp::Put).into(), ..Default::default() })
        }
        10..=12 => Operation::Range(RangeRequest { range, ..Default::default() }),
        _ => Operation::Put(put(key)),
    };
    let user = [None, Some("ann"), Some("root")][dice.choose("user", 3)];
    Request { caller: user.map(|name| Caller::User { name: name.to_owned(), login: None }), operation }.to_bytes()
}

/// The operations that enable authentication, with the users `root` and `ann`.
fn enable_users() -> Vec<Bytes> {
    let mut requests = Vec::new();
    for name in ["root", "ann"].map(str::to_owned) {
        requests.push(AuthRequest::RoleAdd { role: name.clone() });
        requests.push(AuthRequest::UserAdd { name: name.clone(), password: None });
        requests.push(AuthRequest::UserGrantRole { name: name.clone(), role: name });
    }
    requests.push(AuthRequest::Enable);
    requests.into_iter().map(|request| Operation::Auth(request).to_bytes().into()).collect()
}

/// Has an operation executed, and every seventh one undone by the library afterwards.
fn apply(store: &EtcdStore, space: &mut Space<'_>, context: &Context, operation: &Bytes) -> Option<Bytes> {
    let result = store.apply(space, context, operation);
    if context.index % 7 == 6 {
        space.abort();
    }
    Some(result)
}

/// The same with a store that has to decode everything anew.
fn apply_anew(store: &EtcdStore, space: &mut Space<'_>, context: &Context, operation: &Bytes) -> Option<Bytes> {
    space.take_memo::<()>();
    apply(store, space, context, operation)
}

/// Executes batches after `seq`, and queries between them, in both ways.
fn assert_same_in_both_ways(mut service: Service<EtcdStore>, seq: u64) {
    let mut dice = Seeded::new(1);
    let mut anew = service.clone();
    for number in 1..=40 {
        let seq = Seq::new(seq + number);
        let mut operations = || Vec::from_iter((0..20).map(|_| draw(&mut dice)));
        let requests = CLIENTS.map(|client| {
            let operations = operations();
            ask_as(id(client), 1000, number, &Vec::from_iter(operations.iter().map(Vec::as_slice)))
        });
        let batch = Batch::new(requests.into());
        assert_eq!(service.execute_by(seq, &batch, &mut apply), anew.execute_by(seq, &batch, &mut apply_anew));
        assert_eq!(service.root(), anew.root());

        for client in CLIENTS.map(id) {
            let mut query = service.reading(client, seq);
            for operation in operations().into_iter().map(Bytes::from) {
                assert_eq!(query.read(&operation, &mut apply), service.read_by(client, seq, &operation, &mut apply));
            }
        }
    }
    assert!(service.written() > Seq::new(seq + 30), "the requests were executed");
}

#[test]
fn alarms_and_users_hold_from_the_next_operation_of_their_request_on() {
    let mut service = Service::new(Arc::new(store(usize::MAX)));
    let operations = enable_users();
    let request = ask_as(id(HONEST), 1, 1, &Vec::from_iter(operations.iter().map(AsRef::as_ref)));
    service.execute(Seq::new(1), &Batch::new(vec![request]));
    assert_same_in_both_ways(service, 1);
}

#[test]
fn the_requests_of_one_batch_have_the_rights_of_their_own_clients() {
    let mut it = Cluster::ample(Edition::NEWEST);
    for voter in [ALICE, BOB] {
        it.propose(voter, Action::Execute { operations: enable_users() });
    }
    for (client, prefix) in [(HONEST, "a"), (OTHER, "b")] {
        let rights = Rights { read: vec![text(prefix)], write: vec![text(prefix)], ..Rights::default() };
        it.decide(Action::Grant { client: id(client), rights });
    }
    it.decide(Action::Grant { client: id(THIEF), rights: Rights { users: true, ..Rights::full() } });
    assert_same_in_both_ways(it.service, it.seq);
}
