//! A folder can be opened only if all its files belong together.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::genesis::{self, DevCluster, DevOptions};
use crate::{has_voted, mark_as_voted};
use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt, symlink};
use tempfile::TempDir;

fn made() -> (TempDir, DevCluster) {
    let folder = TempDir::new().unwrap();
    let options = DevOptions::local(4, 1, 7000, 7100).unwrap();
    let cluster = genesis::Ungoverned::default().create(&folder.path().join("cluster"), &options).unwrap();
    (folder, cluster)
}

fn problem(path: &Path) -> FileProblem {
    let Err(error) = ReplicaFolder::open(path) else { panic!("{} opened", path.display()) };
    error.problem
}

#[test]
fn another_replicas_key_is_refused() {
    let (_folder, made) = made();
    for name in [VOTING_KEY, TRANSPORT_KEY] {
        let own = fs::read(made.replicas[0].join(name)).unwrap();
        fs::copy(made.replicas[1].join(name), made.replicas[0].join(name)).unwrap();
        assert!(matches!(problem(&made.replicas[0]), FileProblem::ForeignKey { .. }));
        fs::remove_file(made.replicas[0].join(name)).unwrap();
        assert!(matches!(problem(&made.replicas[0]), FileProblem::Missing { .. }));
        fs::copy(made.replicas[1].join(name), made.replicas[0].join(name)).unwrap();
        fs::write(made.replicas[0].join(name), own).unwrap();
        assert!(ReplicaFolder::open(&made.replicas[0]).is_ok());
    }
}

#[test]
fn settings_are_checked() {
    let (_folder, made) = made();
    let path = made.replicas[3].join(SETTINGS_FILE);
    fs::write(&path, "position = 4").unwrap();
    assert!(matches!(problem(&made.replicas[3]), FileProblem::NoSuchReplica { position: 4, replicas: 4 }));
    fs::write(&path, "position = 3\nlissen = \"x\"").unwrap();
    assert!(matches!(problem(&made.replicas[3]), FileProblem::Syntax { .. }));
    fs::write(&path, "position = 2").unwrap();
    assert!(matches!(problem(&made.replicas[3]), FileProblem::ForeignKey { .. }));
    fs::write(&path, "position = 3\nlisten = \"0.0.0.0:1\"\nadmin = \"[::1]:2\"").unwrap();
    let folder = ReplicaFolder::open(&made.replicas[3]).unwrap();
    assert_eq!((folder.listen_address(), folder.admin_address()), ("0.0.0.0:1", "[::1]:2"));
    assert_eq!(folder.outgoing_address(), None);
    fs::write(&path, "position = 3\noutgoing = \"10.0.0.1:2\"").unwrap();
    assert!(problem(&made.replicas[3]).to_string().contains("without a port"), "the system chooses the port");
    fs::write(&path, "position = 3\noutgoing = \"fd00::1\"").unwrap();
    let folder = ReplicaFolder::open(&made.replicas[3]).unwrap();
    assert_eq!(folder.outgoing_address(), "fd00::1".parse().ok());
    fs::remove_file(&path).unwrap();
    assert!(matches!(problem(&made.replicas[3]), FileProblem::Missing { .. }));
}

#[test]
fn an_address_to_listen_on_has_a_port() {
    let (_folder, made) = made();
    let path = made.replicas[3].join(SETTINGS_FILE);
    let opened = |setting: &str| {
        fs::write(&path, format!("position = 3\n{setting}\n")).unwrap();
        ReplicaFolder::open(&made.replicas[3]).map(drop)
    };
    for address in ["0.0.0.0", "", ":7600", "::", "fd00::1", "[::]", "alpha:http", "alpha:70000", "http://alpha:7600"] {
        for name in ["listen", "admin"] {
            let error = opened(&format!("{name} = \"{address}\"")).unwrap_err();
            assert!(matches!(error.problem, FileProblem::Value { .. }), "{error}");
            let said = format!("{name} = \"{address}\": this takes a host and its port");
            assert!(error.to_string().contains(&said), "{error}");
        }
    }
    for address in ["0.0.0.0:7600", "[::]:7600", "[fe80::1%2]:7600", "alpha.example:7600", "synod_0:0"] {
        opened(&format!("listen = \"{address}\"\nadmin = \"{address}\"")).unwrap();
    }
}

#[test]
fn a_damaged_key_is_not_taken_for_that_of_another_folder() {
    let (_folder, made) = made();
    let damage = |folder: &Path, name: &str| {
        let text = fs::read_to_string(folder.join(name)).unwrap();
        let last = text.trim_end().len() - 1;
        let digit = if text[last..].starts_with('0') { "1" } else { "0" };
        fs::write(folder.join(name), format!("{}{digit}\n", &text[..last])).unwrap();
    };
    damage(&made.replicas[0], VOTING_KEY);
    let error = ReplicaFolder::open(&made.replicas[0]).map(drop).unwrap_err();
    assert!(error.to_string().contains("voting.key: this key is damaged"), "{error}");
    damage(&made.client, CLIENT_KEY);
    let error = ClientFolder::open(&made.client).map(drop).unwrap_err();
    assert!(error.to_string().contains("client.key: this key is damaged"), "{error}");
}

#[test]
fn whatever_stands_in_the_place_of_a_file_is_named() {
    let (_folder, made) = made();
    let replica = &made.replicas[0];
    for name in [DESCRIPTOR_FILE, SETTINGS_FILE, VOTING_KEY, TRANSPORT_KEY] {
        let path = replica.join(name);
        let kept = fs::read(&path).unwrap();
        let said = || ReplicaFolder::open(replica).map(drop).unwrap_err().to_string();
        fs::write(&path, "").unwrap();
        assert!(said().contains(&format!("{name}: ")) && said().contains("it is empty"), "{}", said());
        fs::remove_file(&path).unwrap();
        fs::create_dir(&path).unwrap();
        assert!(said().contains(&format!("{name}: it is a folder")), "{}", said());
        fs::remove_dir(&path).unwrap();
        symlink("..data/nothing", &path).unwrap();
        assert!(said().contains(&format!("{name}: it is a link to ..data/nothing: nothing is there")), "{}", said());
        fs::remove_file(&path).unwrap();
        let secret = made.operator.join("secret");
        fs::write(&secret, kept).unwrap();
        fs::set_permissions(&secret, Permissions::from_mode(0o600)).unwrap();
        symlink(&secret, &path).unwrap();
        assert!(ReplicaFolder::open(replica).is_ok(), "a link to the file will do: {}", said());
        fs::remove_file(&path).unwrap();
        fs::rename(secret, path).unwrap();
    }
    let error = ReplicaFolder::open(&replica.join(VOTING_KEY)).map(drop).unwrap_err();
    assert!(matches!(error.problem, FileProblem::Missing { .. }), "a file is no folder: {error}");
}

#[test]
fn a_descriptor_that_does_not_verify_is_refused() {
    let (_folder, made) = made();
    let path = made.replicas[0].join(DESCRIPTOR_FILE);
    let text = fs::read_to_string(&path).unwrap();
    fs::write(&path, text.replace("window = 256", "window = 300")).unwrap();
    assert!(matches!(problem(&made.replicas[0]), FileProblem::Descriptor(_)));
}

#[test]
fn a_client_needs_its_own_keys() {
    let (_folder, made) = made();
    let Err(error) = ClientFolder::open(&made.replicas[0]) else { panic!("opened a replica's folder") };
    assert!(error.to_string().contains("this is the folder of a replica"), "{error}");
    let folder = ClientFolder::open(&made.client).unwrap();
    assert_eq!(folder.id().as_bytes(), &made.cluster.contents().clients[0].key);
    fs::copy(made.replicas[0].join(VOTING_KEY), made.client.join(CLIENT_KEY)).unwrap();
    let Err(error) = ClientFolder::open(&made.client) else { panic!("opened with a replica's key") };
    assert!(matches!(error.problem, FileProblem::ForeignKey { .. }), "{error}");
}

#[test]
fn the_marker_belongs_to_one_identity() {
    let (_folder, made) = made();
    let (here, there) = (&made.replicas[0], &made.replicas[1]);
    let ids = (ReplicaId::new(0), ReplicaId::new(1));
    assert!(!has_voted(here, &made.cluster, ids.0).unwrap());
    mark_as_voted(here, &made.cluster, ids.0).unwrap();
    assert!(has_voted(here, &made.cluster, ids.0).unwrap());
    fs::copy(here.join("voted"), there.join("voted")).unwrap();
    let error = has_voted(there, &made.cluster, ids.1).unwrap_err();
    assert!(matches!(error.problem, FileProblem::ForeignMarker), "{error}");
}

#[test]
fn a_fenced_marker_names_another_cluster_and_still_belongs_to_one_identity() {
    let (_folder, made) = made();
    let (here, there, id) = (&made.replicas[0], &made.replicas[1], ReplicaId::new(0));
    let fence = || crate::fence_off_earlier_programs(&ReplicaFolder::open(here).unwrap()).unwrap();
    let cluster = || fs::read_to_string(here.join("voted")).unwrap().lines().rev().nth(2).unwrap().to_owned();
    fence();
    assert!(!has_voted(here, &made.cluster, id).unwrap());
    mark_as_voted(here, &made.cluster, id).unwrap();
    let before = cluster();
    fence();
    assert!(has_voted(here, &made.cluster, id).unwrap());
    assert!(
        before.starts_with("cluster ") && before.bytes().zip(cluster().bytes()).skip(8).all(|(old, new)| old != new)
    );
    fs::copy(here.join("voted"), there.join("voted")).unwrap();
    assert!(has_voted(there, &made.cluster, ReplicaId::new(1)).is_err());
}

#[test]
fn a_damaged_marker_counts_and_is_mended() {
    let (_folder, made) = made();
    let (folder, id) = (&made.replicas[0], ReplicaId::new(0));
    mark_as_voted(folder, &made.cluster, id).unwrap();
    let path = folder.join("voted");
    let good = fs::read(&path).unwrap();
    let flipped = (0..good.len()).step_by(16).map(|offset| {
        let mut damaged = good.clone();
        damaged[offset] ^= 1;
        damaged
    });
    let others = [Vec::new(), vec![0; good.len()], vec![0xff; 5000], good[..good.len() / 2].to_vec()];
    for damaged in flipped.chain(others) {
        fs::write(&path, &damaged).unwrap();
        assert!(has_voted(folder, &made.cluster, id).unwrap(), "{}", String::from_utf8_lossy(&damaged));
        assert_eq!(fs::read(&path).unwrap(), good);
    }
}

#[test]
fn a_marker_that_leads_nowhere_is_none_that_was_never_written() {
    let (_folder, made) = made();
    symlink("nowhere", made.replicas[0].join("voted")).unwrap();
    let error = has_voted(&made.replicas[0], &made.cluster, ReplicaId::new(0)).unwrap_err();
    assert!(error.to_string().contains("voted: it is a link to nowhere"), "{error}");
}

#[test]
fn a_folder_without_a_descriptor_is_told_its_own_mistake() {
    let (_folder, made) = made();
    let replica = &made.replicas[0];
    let said = |path: &Path| problem(path).to_string();
    let around = said(replica.parent().unwrap());
    assert!(around.contains(&format!("but in {}", replica.display())), "{around}");
    assert!(said(&replica.join("absent")).contains("this folder is missing"));
    fs::remove_file(replica.join(DESCRIPTOR_FILE)).unwrap();
    assert!(said(replica).contains("synod join") && !said(replica).contains("genesis"));
}

#[test]
fn no_error_quotes_the_line_of_a_file_that_may_be_the_secret_of_another_program() {
    let (_folder, made) = made();
    let settings = made.replicas[0].join(SETTINGS_FILE);
    let text = "password: hunter2\n";
    fs::write(&settings, text).unwrap();
    let complaints = [
        problem(&made.replicas[0]).to_string(),
        ClusterFile::parse(text).unwrap_err().to_string(),
        crate::read_toml::<toml::Table>(&settings, "a card", 1000).unwrap_err().to_string(),
    ];
    for complaint in complaints {
        assert!(complaint.contains("line 1") && !complaint.contains("hunter2"), "{complaint}");
    }
}
