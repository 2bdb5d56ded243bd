//! Transactions.

use super::*;

fn compare(key: &str, range_end: &str, result: CompareResult, target: CompareTarget) -> Compare {
    Compare { range: range(key, range_end), result, target }
}

fn op(key: &str, value: &str) -> RequestOp {
    RequestOp::Put(put(key, value))
}

fn deletion(key: &str, range_end: &str) -> RequestOp {
    RequestOp::DeleteRange(delete(key, range_end))
}

fn nested(success: Vec<RequestOp>, failure: Vec<RequestOp>) -> RequestOp {
    RequestOp::Txn(TxnRequest { compare: vec![], success, failure })
}

fn always(success: Vec<RequestOp>) -> TxnRequest {
    TxnRequest { compare: vec![], success, failure: vec![] }
}

#[test]
fn a_condition_holds_as_in_etcd() {
    let mut world = World::default();
    world.put("a", "5");
    world.put("b", "5");
    world.put("b", "6");
    let value = |value| CompareTarget::Value(text(value));
    let version = |version| CompareTarget::Version(Version::new(version));
    let modified = |revision| CompareTarget::Mod(Revision::new(revision));
    let create = |revision| CompareTarget::Create(Revision::new(revision));
    let lease = |lease| CompareTarget::Lease(LeaseId::new(lease));
    let (equal, greater) = (CompareResult::Equal, CompareResult::Greater);
    let (less, not_equal) = (CompareResult::Less, CompareResult::NotEqual);
    for (key, range_end, result, target, holds) in [
        ("a", "", equal, value("5"), true),
        ("a", "", greater, value("4"), true),
        ("a", "", less, value("5"), false),
        ("a", "", not_equal, value("5"), false),
        ("b", "", equal, version(2), true),
        ("b", "", equal, create(3), true),
        ("b", "", greater, modified(3), true),
        ("b", "", equal, lease(0), true),
        // A key that does not exist is all zeros, but its value compares with none.
        ("x", "", equal, create(0), true),
        ("x", "", equal, version(0), true),
        ("x", "", less, modified(5), true),
        ("x", "", greater, modified(0), false),
        ("x", "", equal, lease(0), true),
        ("x", "", equal, value(""), false),
        ("x", "", not_equal, value("5"), false),
        // In a range it holds for all keys; no keys are like one that does not exist.
        ("a", "\0", greater, modified(1), true),
        ("a", "\0", equal, value("5"), false),
        ("x", "z", less, modified(5), true),
        ("x", "z", not_equal, value("5"), false),
    ] {
        let condition = compare(key, range_end, result, target);
        let request = TxnRequest { compare: vec![condition.clone()], ..TxnRequest::default() };
        assert_eq!(world.txn(request).succeeded, holds, "{condition:?}");
    }
}

#[test]
fn all_changes_of_a_transaction_have_one_revision_and_later_operations_see_earlier_ones() {
    let mut world = World::default();
    world.put("x", "");
    let read_all = || RequestOp::Range(read("a", "\0"));
    let response = world.txn(always(vec![
        read_all(),
        op("a", "1"),
        nested(vec![op("b", "2")], vec![op("c", "3")]),
        deletion("x", ""),
        read_all(),
    ]));
    assert_eq!((response.revision.get(), response.responses.len()), (3, 5));
    let (ResponseOp::Range(first), ResponseOp::Range(last)) = (&response.responses[0], &response.responses[4]) else {
        panic!("two ranges")
    };
    assert_eq!((keys(first), first.revision.get()), (vec!["x"], 2));
    assert_eq!((keys(last), last.revision.get()), (vec!["a", "b"], 3));
    assert!(last.kvs.iter().all(|kv| kv.mod_revision.get() == 3));
    let unchanged = world.txn(always(vec![read_all(), deletion("x", "")]));
    assert_eq!(unchanged.revision.get(), 3, "a transaction that changes nothing is no revision");
}

#[test]
fn nested_conditions_are_evaluated_before_anything_is_written() {
    let mut world = World::default();
    let is_absent = compare("a", "", CompareResult::Equal, CompareTarget::Version(Version::new(0)));
    let inner = TxnRequest { compare: vec![is_absent], success: vec![op("b", "")], failure: vec![] };
    world.txn(always(vec![op("a", ""), RequestOp::Txn(inner)]));
    assert!(world.get("b").is_some());
}

#[test]
fn writing_a_key_twice_is_refused_where_etcd_refuses_it() {
    let duplicate = Some(Error::DuplicateKey);
    for (success, expected) in [
        (vec![op("a", ""), op("a", "")], duplicate),
        (vec![op("a", ""), deletion("a", "")], duplicate),
        (vec![deletion("a", "c"), op("b", "")], duplicate),
        (vec![deletion("a", "c"), op("c", "")], None),
        (vec![deletion("a", "b"), deletion("a", "")], None),
        (vec![op("a", ""), nested(vec![op("a", "")], vec![])], duplicate),
        (vec![op("a", ""), nested(vec![], vec![deletion("a", "b")])], duplicate),
        (vec![nested(vec![op("a", "")], vec![op("a", "")])], None),
        (vec![nested(vec![op("a", "")], vec![]), nested(vec![], vec![op("a", "")])], duplicate),
        (vec![nested(vec![deletion("a", "")], vec![]), nested(vec![op("a", "")], vec![])], duplicate),
        // What etcd does not notice is carried out in order.
        (vec![deletion("a", "\0"), op("a", "")], None),
        (vec![nested(vec![op("a", "")], vec![]), nested(vec![deletion("a", "")], vec![])], None),
    ] {
        for request in [always(success.clone()), TxnRequest { failure: success.clone(), ..TxnRequest::default() }] {
            assert_eq!(Operation::Txn(request.clone()).check().err(), expected, "{request:?}");
            let answer = World::default().run(Operation::Txn(request));
            assert_eq!(matches!(answer, Answer::Refused(why) if Some(why) == expected), expected.is_some());
        }
    }
}

#[test]
fn a_key_can_be_written_and_deleted_at_one_revision() {
    let mut world = World::default();
    world.put("a", "old");
    world.txn(always(vec![nested(vec![op("a", "new")], vec![]), nested(vec![deletion("a", "")], vec![])]));
    world.txn(always(vec![deletion("a", "\0"), op("a", "newest")]));
    for (revision, expected) in [(2, vec!["a"]), (3, vec![]), (4, vec!["a"])] {
        let response = world.range(RangeRequest { revision: Revision::new(revision), ..read("a", "") });
        assert_eq!(keys(&response), expected, "{revision}");
    }
    assert_eq!(world.get("a").unwrap().version.get(), 1);
}

#[test]
fn what_a_transaction_cannot_do_is_found_before_it_writes_or_undone() {
    let mut world = World::default();
    world.put("a", "1");
    let keep = |key| RequestOp::Put(PutRequest { ignore_value: true, ..put(key, "") });
    let future = RequestOp::Range(RangeRequest { revision: Revision::new(3), ..read("a", "") });
    let lease = RequestOp::Put(PutRequest { lease: LeaseId::new(1), ..put("a", "") });
    for (last, expected) in [
        (keep("x"), Error::KeyNotFound),
        (future, Error::FutureRevision),
        (lease, Error::LeaseNotFound),
        (RequestOp::Empty, Error::KeyNotFound),
    ] {
        assert_eq!(world.refusal(Operation::Txn(always(vec![op("b", ""), last]))), expected);
    }
    // The key is there before the transaction, and not when its value is to be kept.
    assert_eq!(world.refusal(Operation::Txn(always(vec![deletion("a", "\0"), keep("a")]))), Error::KeyNotFound);
}

#[test]
fn of_two_mistakes_a_put_by_itself_names_the_lease_and_one_in_a_transaction_the_key() {
    let mut world = World::default();
    let wrong = PutRequest { lease: LeaseId::new(1), ignore_value: true, ..put("a", "") };
    assert_eq!(world.refusal(Operation::Put(wrong.clone())), Error::LeaseNotFound);
    assert_eq!(world.refusal(Operation::Txn(always(vec![RequestOp::Put(wrong)]))), Error::KeyNotFound);
}

#[test]
fn a_transaction_has_128_operations_at_most_with_those_around_it() {
    let ops = |count: usize| -> Vec<RequestOp> { (0..count).map(|key| op(&format!("{key:03}"), "")).collect() };
    let condition = compare("a", "", CompareResult::Equal, CompareTarget::Version(Version::new(0)));
    let too_many = Err(Error::TooManyOperations);
    let mut around = ops(100);
    around.push(nested(ops(0), vec![deletion("x", ""); 28]));
    for (request, expected) in [
        (always(ops(128)), Ok(())),
        (always(ops(129)), too_many),
        (TxnRequest { failure: ops(129), ..TxnRequest::default() }, too_many),
        (TxnRequest { compare: vec![condition.clone(); 128], ..TxnRequest::default() }, Ok(())),
        (TxnRequest { compare: vec![condition; 129], ..TxnRequest::default() }, too_many),
        (always(around.clone()), too_many),
        (always(around.split_off(1)), Ok(())),
    ] {
        assert_eq!(Operation::Txn(request.clone()).check(), expected);
        let encoded = Bytes::from(Operation::Txn(request).to_bytes());
        assert_eq!(Request::parse(&encoded).map(drop), expected);
    }
}

#[test]
fn transactions_are_bounded_in_depth_and_in_all() {
    let nest = |depth| (1..depth).fold(TxnRequest::default(), |inner, _| always(vec![RequestOp::Txn(inner)]));
    let wide = |width| always((0..width).map(|_| nested(vec![deletion("a", ""); 50], vec![])).collect());
    for (request, is_accepted) in [
        (nest(crate::MAX_TXN_DEPTH), true),
        (nest(crate::MAX_TXN_DEPTH + 1), false),
        (wide(20), true),
        (wide(21), false),
    ] {
        let expected = if is_accepted { Ok(()) } else { Err(Error::TooManyOperations) };
        assert_eq!(Operation::Txn(request.clone()).check(), expected);
        let encoded = Bytes::from(Operation::Txn(request).to_bytes());
        assert_eq!(Request::parse(&encoded).map(drop), expected);
    }
    // The deepest that fits into a request.
    let bottomless = [&[19][..], &[0, 0, 0, 0, 1, 0, 0, 0, 4].repeat(160_000)].concat();
    assert_eq!(Request::parse(&Bytes::from(bottomless)), Err(Error::TooManyOperations));
}
