//! Which clients a restore keeps.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::snapshot::tests::cluster;

#[test]
fn a_file_that_lists_the_client_of_an_old_operator_does_not_keep_it() {
    let cluster = cluster();
    let state = MerkleMap::new().seal();
    let all = governance::clients(&cluster, state.map());
    let wanted = all.iter().map(|client| (ClientKeys::from(&client.entry()).fingerprint(), Rights::full())).collect();
    let clients = Clients::choose(&[&cluster], &state, &Choices::of_file(wanted, None)).unwrap();
    let kept: Vec<&str> = clients.kept.iter().map(|client| client.name.as_str()).collect();
    assert_eq!(kept, ["client"]);
}

#[test]
fn a_client_is_named_if_the_file_gives_it_other_rights_than_the_backup() {
    let cluster = cluster();
    let state = MerkleMap::new().seal();
    let all = governance::clients(&cluster, state.map());
    let client = all.iter().find(|client| client.name == "client").unwrap();
    let altered = |rights: Rights| {
        let wanted = [(ClientKeys::from(&client.entry()).fingerprint(), rights)].into();
        Clients::choose(&[&cluster], &state, &Choices::of_file(wanted, None)).unwrap().altered.len()
    };
    assert_eq!(altered(client.rights.clone()), 0);
    assert_eq!(altered(Rights { read: Vec::new(), ..client.rights.clone() }), 0, "whoever may write may read");
    assert_eq!(altered(Rights { snapshots: !client.rights.snapshots, ..client.rights.clone() }), 1);
}
