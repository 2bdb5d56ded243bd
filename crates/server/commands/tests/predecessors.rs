//! A backup replaces only a backup for which it is a substitute.

use super::operators::Site;
use std::fs;
use std::process::Command;
use synod_folders::genesis::DevOptions;
use synod_kernel::Protocol;

/// Starts a cluster of one replica in the folder `name`.
fn start_cluster(site: &mut Site, name: &'static str) {
    let free = DevOptions::on_free_ports(Protocol::Pbft, 1, 0).unwrap().unwrap().endpoints.remove(0);
    let port = free.address.rsplit_once(':').unwrap().1;
    site.run(&format!("genesis dev --edition 2027 --replicas 1 --base-port {port} --dir {name}"));
    site.start_in(name, &format!("{name}/replica-0"));
    site.run(&format!("kv --dir {name}/client put hat red --timeout 1m"));
    fs::create_dir_all(site.path("backups")).unwrap();
}

/// The contents of all backups, in the order of their names.
fn backups(site: &Site) -> Vec<Vec<u8>> {
    let mut paths: Vec<_> = fs::read_dir(site.path("backups")).unwrap().map(|entry| entry.unwrap().path()).collect();
    paths.sort();
    paths.iter().map(|path| fs::read(path).unwrap()).collect()
}

fn shell(site: &Site, script: &str) {
    assert!(Command::new("sh").args(["-ec", script]).current_dir(site.path("")).status().unwrap().success());
}

#[test]
fn the_backup_of_another_cluster_is_kept_under_that_cluster_s_name() {
    let mut site = Site::new();
    start_cluster(&mut site, "old");
    start_cluster(&mut site, "new");
    site.run("snapshot save backups/nightly --dir old/client");
    site.run("snapshot save backups/nightly --dir old/client --current");
    assert_eq!(backups(&site).len(), 1);

    let said = site.run("snapshot save backups/nightly --dir new/client");
    let kept = said.split_once("It is kept as ").unwrap().1.split_once(".\n").unwrap().0;
    site.run("snapshot save backups/nightly --dir new/client");
    assert_eq!(backups(&site).len(), 2);
    let verify = "snapshot verify --allow single-replica,development";
    let verified = site.run(&format!("{verify} {kept} --current --descriptor old/client"));
    assert!(verified.matches(kept.strip_prefix("backups/nightly.").unwrap()).count() > 1, "{verified}");
    site.run(&format!("{verify} backups/nightly --descriptor new/client"));
}

#[test]
fn a_backup_is_kept_if_its_cluster_has_gone_back_behind_it() {
    let mut site = Site::new();
    start_cluster(&mut site, "one");
    site.stop("one");
    shell(&site, "cp -a one copy");
    site.start_in("one", "one/replica-0");
    // Each backup moves the cluster on to its next checkpoint.
    for _ in 0..3 {
        site.run("snapshot save backups/nightly --dir one/client --timeout 1m");
    }
    let later = backups(&site);
    site.stop("one");
    shell(&site, "rm -r one; mv copy one");
    site.start_in("one", "one/replica-0");
    site.run("snapshot save backups/nightly --dir one/client --timeout 1m");
    assert_eq!(backups(&site)[1..], later);
}
