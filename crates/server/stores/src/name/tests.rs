//! Names keep their bytes, and only those of stores are taken for stores.

use super::*;

fn parse(text: &str) -> Option<StoreName> {
    StoreName::parse(Some(&ServiceName::new(text).expect("it is a name")))
}

#[test]
fn the_names_that_releases_have_written_are_written_again() {
    for text in ["etcd", "etcd/level-1", "etcd/quota-2GiB", "etcd/quota-512MiB/level-2", "kv/quota-1GiB"] {
        assert_eq!(parse(text).and_then(StoreName::service).as_ref().map(ServiceName::as_str), Some(text));
    }
    assert_eq!(StoreName::parse(None).map(StoreName::service), Some(None));
}

#[test]
fn similar_names_are_those_of_other_services() {
    for text in ["kv", "kv/quota-1GiB/level-1", "etcd/2", "etcd/quota-0GiB", "etcd/level-x", "etcd/level-1/quota-1GiB"]
    {
        assert_eq!(parse(text), None, "{text}");
    }
}
