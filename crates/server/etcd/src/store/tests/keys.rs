//! Revisions, ranges, puts and deletions.

use super::*;

fn life(kv: Option<KeyValue>) -> (i64, i64, i64) {
    let kv = kv.unwrap();
    (kv.create_revision.get(), kv.mod_revision.get(), kv.version.get())
}

#[test]
fn an_empty_store_is_at_revision_1_and_each_change_makes_one_more() {
    let mut world = World::default();
    assert_eq!(world.range(read("a", "")).revision, Revision::FIRST);
    assert_eq!(world.put("a", "1"), 2);
    assert_eq!(world.put("a", "1"), 3);
    assert_eq!(life(world.get("a")), (2, 3, 2));
    assert_eq!(world.delete("b", ""), (0, 3), "deleting nothing is no change");
    assert_eq!(world.delete("a", "\0"), (1, 4));
    assert_eq!(world.put("a", "1"), 5);
    assert_eq!(life(world.get("a")), (5, 5, 1), "a deleted key begins anew");
}

#[test]
fn the_end_of_a_range_means_what_it_means_in_etcd() {
    let mut world = World::default();
    for key in ["b", "a", "ab", "c", "\0"] {
        world.put(key, "");
    }
    for (key, range_end, expected) in [
        ("a", "", &["a"][..]),
        ("x", "", &[]),
        ("a", "\0", &["a", "ab", "b", "c"]),
        ("\0", "\0", &["\0", "a", "ab", "b", "c"]),
        ("a", "b", &["a", "ab"]),
        ("b", "a", &[]),
        ("a", "a", &[]),
        ("d", "\0", &[]),
    ] {
        let response = world.range(read(key, range_end));
        assert_eq!(
            (keys(&response), response.count),
            (expected.to_vec(), expected.len() as u64),
            "{key:?} {range_end:?}"
        );
    }
}

#[test]
fn a_range_is_filtered_then_sorted_then_limited_and_counts_everything() {
    let mut world = World::default();
    for (key, value) in [("a", "3"), ("b", "2"), ("c", "1"), ("b", "2"), ("a", "3"), ("a", "3"), ("d", "1")] {
        world.put(key, value);
    }
    let (key, value) = (SortTarget::Key, SortTarget::Value);
    let (version, create, modified) = (SortTarget::Version, SortTarget::Create, SortTarget::Mod);
    let (none, up, down) = (SortOrder::None, SortOrder::Ascend, SortOrder::Descend);
    for (target, order, limit, expected, more) in [
        (key, none, 0, &["a", "b", "c", "d"][..], false),
        (key, none, 4, &["a", "b", "c", "d"], false),
        (key, none, 3, &["a", "b", "c"], true),
        (key, up, 1, &["a"], true),
        (key, down, 2, &["d", "c"], true),
        (value, none, 0, &["c", "d", "b", "a"], false),
        (value, down, 0, &["a", "b", "c", "d"], false),
        (version, up, 3, &["c", "d", "b"], true),
        (version, down, 3, &["a", "b", "c"], true),
        (create, down, 1, &["d"], true),
        (modified, none, 0, &["c", "b", "a", "d"], false),
        (modified, down, 1, &["d"], true),
    ] {
        let request = RangeRequest { sort_order: order, sort_target: target, limit, ..read("a", "\0") };
        let response = world.range(request.clone());
        assert_eq!((keys(&response), response.more, response.count), (expected.to_vec(), more, 4), "{request:?}");
    }
    // How the latest key below a revision is found.
    let max_mod_revision = Revision::new(7);
    let latest =
        RangeRequest { sort_order: down, sort_target: modified, limit: 1, max_mod_revision, ..read("a", "\0") };
    let response = world.range(latest);
    assert_eq!((keys(&response), response.more, response.count), (vec!["a"], true, 4));
    let created = RangeRequest { min_create_revision: Revision::new(4), ..read("a", "\0") };
    assert_eq!(keys(&world.range(created)), ["c", "d"]);
}

#[test]
fn keys_can_be_read_without_their_values_and_counted_without_being_read() {
    let mut world = World::default();
    world.put("a", "1");
    let response = world.range(RangeRequest { keys_only: true, ..read("a", "\0") });
    assert_eq!((keys(&response), &response.kvs[0].value, response.count), (vec!["a"], &text(""), 1));
    let response = world.range(RangeRequest { count_only: true, limit: 1, ..read("a", "\0") });
    assert_eq!((response.kvs.len(), response.more, response.count), (0, false, 1));
}

#[test]
fn a_put_can_keep_the_value_or_the_lease_and_return_what_was_there() {
    let mut world = World::default();
    world.grant(7, 60);
    let with_lease = PutRequest { lease: LeaseId::new(7), prev_kv: true, ..put("a", "1") };
    let Answer::Put(response) = world.run(Operation::Put(with_lease)) else { panic!("a put") };
    assert_eq!(response.prev_kv, None);
    world.run(Operation::Put(PutRequest { ignore_lease: true, ..put("a", "2") }));
    let kept = PutRequest { ignore_value: true, prev_kv: true, ..put("a", "") };
    let Answer::Put(response) = world.run(Operation::Put(kept)) else { panic!("a put") };
    let previous = response.prev_kv.unwrap();
    assert_eq!((previous.value, previous.lease.get()), (text("2"), 7));
    let now = world.get("a").unwrap();
    assert_eq!((now.value, now.lease.get(), now.version.get()), (text("2"), 0, 3));
}

#[test]
fn a_deletion_can_return_what_it_deletes() {
    let mut world = World::default();
    world.put("a", "1");
    world.put("b", "2");
    let Answer::DeleteRange(response) =
        world.run(Operation::DeleteRange(DeleteRangeRequest { prev_kv: true, ..delete("a", "c") }))
    else {
        panic!("a deletion")
    };
    assert_eq!((response.deleted, response.revision.get()), (2, 4), "one revision");
    assert_eq!(response.prev_kvs.iter().map(|kv| &kv.value[..]).collect::<Vec<_>>(), [b"1", b"2"]);
}

#[test]
fn refusals_have_the_codes_and_texts_of_etcd() {
    let mut world = World::default();
    world.put("a", "1");
    let lease = LeaseId::new(9);
    let future = RangeRequest { revision: Revision::new(3), ..read("a", "") };
    for (operation, code, text) in [
        (Operation::Range(read("", "")), 3, "etcdserver: key is not provided"),
        (Operation::DeleteRange(delete("", "\0")), 3, "etcdserver: key is not provided"),
        (Operation::Put(put("", "")), 3, "etcdserver: key is not provided"),
        (Operation::Put(put(&"k".repeat(1001), "")), 3, "etcdserver: request is too large"),
        (Operation::Put(PutRequest { ignore_value: true, ..put("b", "") }), 3, "etcdserver: key not found"),
        (Operation::Put(PutRequest { ignore_value: true, ..put("a", "1") }), 3, "etcdserver: value is provided"),
        (Operation::Put(PutRequest { ignore_lease: true, lease, ..put("a", "1") }), 3, "etcdserver: lease is provided"),
        (Operation::Put(PutRequest { lease, ..put("a", "1") }), 5, "etcdserver: requested lease not found"),
        (Operation::Range(future), 11, "etcdserver: mvcc: required revision is a future revision"),
        (Operation::LeaseRevoke { id: lease }, 5, "etcdserver: requested lease not found"),
        (
            Operation::LeaseGrant { id: lease, ttl: Seconds::new(MAX_TTL.get() + 1) },
            11,
            "etcdserver: too large lease TTL",
        ),
        (Operation::LeaseExpired { id: lease, renewal: Renewal::new(1) }, 7, "etcdserver: permission denied"),
    ] {
        let why = world.refusal(operation.clone());
        assert_eq!((why.code(), why.text()), (code, text), "{operation:?}");
    }
}

#[test]
fn the_longest_key_can_have_the_largest_value_and_a_lease() {
    let mut world = World::default();
    world.grant(7, 60);
    let (key, value) = (Bytes::from(vec![0xff; crate::MAX_KEY_BYTES]), Bytes::from(vec![7; 1_500_000]));
    let request = PutRequest { key: key.clone(), value: value.clone(), lease: LeaseId::new(7), ..put("", "") };
    world.run(Operation::Put(request));
    let response = world.range(read("a", "\0"));
    assert_eq!((&response.kvs[0].key, &response.kvs[0].value), (&key, &value));
    world.run(Operation::LeaseRevoke { id: LeaseId::new(7) });
    assert_eq!(world.range(read("\0", "\0")).count, 0);
}

#[test]
fn a_range_can_begin_and_end_with_what_is_too_long_for_a_key() {
    let mut world = World::default();
    world.put("a", "");
    world.put("c", "");
    world.compact(2);
    let (long_a, long_b) = ("a".repeat(700_000), "b".repeat(700_000));
    for (key, range_end, expected) in [(&*long_a, "", &[][..]), (&*long_a, &*long_b, &[]), ("a", &*long_b, &["a"])] {
        assert_eq!(keys(&world.range(read(key, range_end))), expected);
        let old = RangeRequest { revision: Revision::new(2), ..read(key, range_end) };
        assert_eq!(keys(&world.range(old)), expected);
    }
    assert_eq!(world.delete(&long_a, &long_b).0, 0);
    assert_eq!(world.delete(&long_a, "").0, 0);
    assert_eq!(world.delete(&long_a, "\0").0, 1);
}
