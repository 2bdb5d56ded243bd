//! The first state of a service, its agreed time, and its quota.

use super::*;
use std::process::Command;
use std::time::SystemTime;
use synod::{FirstState, Item};

const FILES: Map<u8, Vec<u8>> = Map::new("files");
const SIZES: Events<usize> = Events::new("sizes");
const LAST_TIME: Item<Option<SystemTime>> = Item::new("time");

/// Stores a file of so many bytes, and answers with the number of files and the time.
struct Files;

impl Service for Files {
    const NAME: &'static str = "files/1";
    const QUOTA_BYTES: u64 = 10_000;
    type Operation = (u8, usize);
    type Answer = (usize, Option<SystemTime>);

    fn apply(&self, space: &mut Space<'_>, context: &Context, (name, bytes): (u8, usize)) -> Self::Answer {
        assert!(LAST_TIME.get(space).flatten() <= context.time());
        LAST_TIME.set(space, &context.time());
        FILES.insert(space, &name, &vec![0; bytes]);
        (FILES.iter(space).count(), context.time())
    }
}

fn first_state() -> FirstState {
    let fill = |space: &mut Space<'_>| {
        FILES.insert(space, &0, &vec![0; 4000]);
        SIZES.emit(space, &4000);
    };
    FirstState::of::<Files>(fill).unwrap()
}

#[test]
fn a_full_state_takes_only_what_makes_it_smaller() {
    let mut files = Single::starting_with(Files, &first_state());
    assert_eq!(files.call("ann", (1, 4000)).unwrap().0, 2);
    assert_eq!(files.call("ann", (2, 4000)), Err(Failure::StateFull));
    files.call("ann", (0, 0)).unwrap();
    assert_eq!(files.call("ann", (2, 4000)).unwrap().0, 3);
    let too_large = FirstState::of::<Files>(|space| FILES.insert(space, &0, &vec![0; 10_000]));
    assert_eq!(too_large.unwrap_err(), Failure::StateFull);
}

#[test]
fn a_simulation_has_the_first_state() {
    let simulation = Simulation::of(|| Files, |random| (random.pick(&[1, 2]), 10)).starting_with(&first_state());
    simulation.always(|space| assert!(FILES.contains(space, &0))).seeds(2).run();
}

#[test]
#[should_panic = "4 replicas with speculative-pbft"]
fn a_simulation_finds_a_service_that_counts_on_having_a_time() {
    let has_time = |space: &Space<'_>| assert_ne!(LAST_TIME.get(space), Some(None));
    Simulation::of(|| Files, |_| (1, 10)).always(has_time).seeds(1).run();
}

#[tokio::test]
async fn a_cluster_begins_with_the_state_and_agrees_on_a_time_that_has_passed() {
    let begun = SystemTime::now();
    let cluster = Cluster::of(ClusterBuilder::edition_2028().starting_with(&first_state()), || Files);
    let client = cluster.client().await;
    assert_eq!(client.follow(&SIZES, 0).next().await, Ok((1, 4000)));
    let time = loop {
        let (files, time) = client.call((1, 10)).await.unwrap();
        assert_eq!(files, 2);
        if let Some(time) = time {
            break time;
        }
        assert!(begun.elapsed().unwrap() < Duration::from_secs(180), "the replicas have agreed on no time");
    };
    assert!((begun..=SystemTime::now()).contains(&time));

    let alice = home(cluster.client_folder()).join("alice");
    synod(&["client", "budget", "client", "--live-budget", "1MiB", "--dir", text(&alice)]).expect(64, &[]);
}

#[test]
fn the_commands_make_a_cluster_from_the_file_of_a_first_state() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("first.state");
    first_state().save(&file).unwrap();
    assert!(first_state().save(&file).is_err());
    let made = folder.path().join("try");
    synod(&["genesis", "dev", "--from", text(&file), "--edition", "2027", "--dir", text(&made)]).expect(78, &[]);
    synod(&["genesis", "dev", "--from", text(&file), "--dir", text(&made)]).expect(0, &[]);
    let descriptor = std::fs::read_to_string(made.join("client/descriptor.toml")).unwrap();
    assert!(descriptor.contains(&hex::encode(first_state().digest())) && descriptor.contains("files/1"));
}

#[test]
fn a_first_state_stays_out_of_git() {
    let folder = tempfile::tempdir().unwrap();
    let git = |arguments: &[&str]| {
        let mut git = Command::new("git");
        // The user's settings could ignore further files, and a hook's variables would lead to another repository.
        git.env_clear().env("PATH", std::env::var_os("PATH").unwrap());
        let ended = git.args(arguments).current_dir(&folder).output().unwrap();
        assert!(ended.status.success(), "{ended:?}");
        String::from_utf8(ended.stdout).unwrap()
    };
    git(&["init"]);
    first_state().save(folder.path().join("first.state")).unwrap();
    git(&["add", "-A"]);
    assert_eq!(git(&["ls-files"]), ".gitignore\n");
}
