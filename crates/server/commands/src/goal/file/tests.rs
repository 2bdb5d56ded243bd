//! What a file means, as far as that does not depend on the cluster.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::change::tests::fixtures::{SHOP, TILL, assert_refused, client_card, cluster, restored_at};
use crate::goal::tests::{Repository, client};

fn fingerprint(owner: u8) -> String {
    client_card("shop", owner).client.unwrap().fingerprint()
}

#[test]
fn each_key_of_a_client_gives_its_own_right_and_no_other() {
    let repository = Repository::new();
    let none = Rights::default;
    let budget = Some(Budget { live_bytes: 8 << 20, history_bytes: 64 << 20 });
    for (line, rights) in [
        ("read = ['a']", Rights { read: vec!["a".into()], ..none() }),
        ("users = true", Rights { users: true, ..none() }),
        ("snapshots = true", Rights { snapshots: true, ..none() }),
        ("logins = true", Rights { logins: true, ..none() }),
        ("live_budget = '8MiB'\nhistory_budget = '64MiB'", Rights { budget, ..none() }),
    ] {
        let goal = repository.read(&["alice"], &client("shop", line)).unwrap();
        assert_eq!(goal.clients[0].rights, rights, "{line}");
    }
}

#[test]
fn the_digest_of_the_clients_covers_their_keys_and_all_of_a_theft() {
    let repository = Repository::new();
    let files = [
        client("till", ""),
        client("shop", ""),
        client("shop", "stolen_after = 3"),
        client("shop", "stolen_after = 4"),
        client("shop", "stolen_after = 4\noverwrite_conflicts = true"),
    ];
    let digests = files.iter().map(|text| repository.read(&["alice"], text).unwrap().clients_digest());
    assert_eq!(digests.collect::<BTreeSet<_>>().len(), files.len());
}

#[test]
fn a_card_does_not_replace_the_keys_whose_fingerprint_the_file_has() {
    let repository = Repository::new();
    let pinned = |owner| client("shop", &format!("fingerprint = '{}'", fingerprint(owner)));
    repository.read(&["alice"], &pinned(SHOP)).unwrap();
    assert_refused(repository.read(&["alice"], &pinned(TILL)), "remove the old fingerprint");
}

#[test]
fn entries_that_could_mean_two_things_are_refused() {
    let repository = Repository::new();
    let twice = format!("{}[clients.other]\nfingerprint = '{}'", client("shop", ""), fingerprint(SHOP));
    for (text, why) in [
        (twice, "has the same keys"),
        (client("shop", "stolen_after = 0"), "a revision is 1 or more"),
        (client("shop", "overwrite_conflicts = true"), "needs stolen_after"),
    ] {
        assert_refused(repository.read(&["alice"], &text), why);
    }
}

#[test]
fn a_file_that_restores_is_not_about_a_cluster_that_was_restored_earlier() {
    let goal = Repository::new().read(&["alice"], "[restore]\ntime = 2027-01-08T09:30:00Z").unwrap();
    let seq = number_at(goal.restore.unwrap().time);
    let chains = [cluster(), restored_at(seq - 1), restored_at(seq)];
    assert_eq!(chains.map(|chain| goal.is_about(&chain)), [false, false, true]);
}
