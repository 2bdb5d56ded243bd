//! The clusters of release 2.0.0, which have the edition 2028 and level 4. Its keyring and its services are tested with
//! those of the earlier releases.

use crate::released::{
    changed_goes_on_and_its_files_verify, edition_goes_on, evidence_is_kept, opens_whole, restored_goes_on,
};

/// The commit of that release.
pub(crate) const RELEASE: &str = "68f5432d";

#[test]
fn etcd_with_a_liar() {
    evidence_is_kept(RELEASE);
}

#[test]
fn changed_cluster() {
    changed_goes_on_and_its_files_verify(RELEASE);
}

#[test]
fn restored_cluster() {
    restored_goes_on(RELEASE);
}

#[test]
fn speculative_pbft() {
    opens_whole(&format!("{RELEASE}/etcd-speculative"));
}

#[test]
fn linear_pbft() {
    opens_whole(&format!("{RELEASE}/linear"));
}

#[test]
fn state_on_disk() {
    opens_whole(&format!("{RELEASE}/etcd-on-disk"));
}

#[test]
fn cluster_of_the_edition() {
    edition_goes_on(RELEASE);
}

/// The values of the shared account are rebuilt from their deltas, and the open plan keeps its digest.
#[test]
fn cluster_in_one_file() {
    let cluster = opens_whole(&format!("{RELEASE}/etcd-one-file"));
    cluster.reports("audit log --key shop/stock --values --json --dir client", "expected-history.json");
    cluster.reports("client list --json --dir alice", "expected-clients.json");
    let plan = cluster.read("expected-plan.json");
    // The vote that alice has cast for this plan lasted for a day, so it takes two more.
    for party in ["bob", "carol", "late"] {
        let digest = plan["digest"].as_str().unwrap();
        cluster.run(&format!("apply cluster.toml --expect {digest} --dir {party} --timeout 1m")).expect(0, &[]);
    }
    cluster.kv("late", &["get", "shop/stock"]).expect(0, &[]);
    cluster.run("plan cluster.toml --dir carol").expect(0, &[]);
}
