//! New versions of a service: the switch, what goes wrong in a migration, and a change without a new name.

use super::*;
use std::sync::atomic::{AtomicU64, Ordering};
use synod::{Replica, Upgrade};

/// The second version has other operations, and its notes in capitals.
struct Capitals(fn(&mut Space<'_>));

impl Service for Capitals {
    const NAME: &'static str = "notes/2";
    type Operation = u8;
    type Answer = Vec<String>;

    fn apply(&self, space: &mut Space<'_>, _: &Context, _: u8) -> Vec<String> {
        NOTES.iter(space).map(|(note, _)| note).collect()
    }

    fn on_timer(&self, space: &mut Space<'_>, _: &Timer) {
        NEWS.emit(space, &"fired".to_owned());
    }

    fn may_follow(&self, space: &Space<'_>, context: &Context, events: &str) -> bool {
        notes().may_follow(space, context, events)
    }

    fn upgrade(&self) -> Option<Upgrade> {
        Some(Upgrade::new(notes(), self.0))
    }
}

fn capitalize(space: &mut Space<'_>) {
    let notes: Vec<_> = NOTES.iter(space).collect();
    NOTES.clear(space);
    notes.iter().for_each(|(note, number)| NOTES.insert(space, &note.to_uppercase(), number));
    // A timer of the first version is still there, and the clocks of the second version fire it.
    if EXPIRY.is_set(space, "a") {
        EXPIRY.set(space, "a", Duration::ZERO);
    }
}

/// Proposes the second version and applies it, with this exit code and these words.
pub(super) fn switch(client: &Path, code: i32, words: &[&str]) {
    let change = approved(client, &["--service", "notes/2"]);
    let timeout = if code == 3 { "6s" } else { "60s" };
    let apply = || change(&["--timeout", timeout]);
    // On a busy machine the short timeout can end before the trials do.
    let has_words = |ended: &Ended| words.iter().all(|word| ended.output.contains(word));
    prints(std::iter::repeat_with(apply).take(4).find(has_words).unwrap_or_else(apply), code, words);
}

fn copy(folder: &Path, to: &Path) {
    assert!(std::process::Command::new("cp").args(["-a", text(folder), text(to)]).status().unwrap().success());
}

/// Runs replica 0, which has crashed, with a program that has to end with an error.
async fn fails<S: Service>(client: &Path, service: S) -> String {
    let replica = Replica::open(home(client).join("replica-0")).unwrap();
    replica.serve(service, std::future::pending()).await.unwrap_err().to_string()
}

#[tokio::test]
async fn a_cluster_switches_with_its_data_and_no_old_client_is_misunderstood() {
    let mut cluster = Cluster::of(ClusterBuilder::edition_2028(), notes);
    let (old, folder) = (cluster.client().await, cluster.client_folder().to_owned());
    write(&old, &["a", "b"]).await;
    let (snapshot, stale) = (home(&folder).join("notes.snapshot"), home(&folder).join("stale"));
    synod(&["snapshot", "save", text(&snapshot), "--dir", text(&folder)]).expect(0, &[]);
    let mut tried = Single::from_snapshot(Capitals(capitalize), &snapshot);
    assert_eq!((tried.call("client", 0), tried.caller("client")), (Ok(vec!["A".into(), "B".into()]), old.caller()));
    copy(&folder, &stale);

    // Replica 0 keeps the old program. It stops at the switch, and joins the others with the new program.
    (1..4).for_each(|replica| cluster.replace(replica, || Capitals(capitalize)));
    cluster.crash(0);
    write(&old, &["c"]).await;
    old.call(Order::Expire("a".into(), Duration::from_secs(3600))).await.unwrap();
    let client = folder.clone();
    let switched = tokio::task::spawn_blocking(move || switch(&client, 0, &["3 of 4 replicas consent"]));
    let (error, switched) = tokio::join!(fails(&folder, notes()), switched);
    assert!(
        switched.is_ok() && (error.contains("switches to `notes/2`") || error.contains("has another service")),
        "{error}"
    );
    cluster.replace(0, || Capitals(capitalize));
    cluster.crash(1);
    // This operation has one byte, which is an operation of the second version, too.
    assert_eq!(old.call(Order::List).await, Err(Failure::NotUnderstood.into()));
    assert!(Client::<Notes>::connect(&stale).await.unwrap_err().to_string().contains("this cluster runs `notes/2`"));

    let new = Client::<Capitals>::connect(&stale).await.unwrap();
    let (answer, receipt) = new.call_with_receipt(7).await.unwrap();
    assert_eq!(answer, ["A", "B", "C"]);
    let proved =
        receipt.verify_allowing::<Capitals>(stale.join("descriptor.toml"), &[synod::Weakness::Development]).unwrap();
    assert_eq!((proved.operation, proved.answer), (7, answer));
    assert_eq!(new.follow(&NEWS, 3).next().await, Ok((4, "fired".into())));
}

#[tokio::test]
async fn a_client_that_was_away_during_a_switch_learns_the_version_when_it_connects() {
    let mut cluster = Cluster::of(ClusterBuilder::edition_2028().replicas(1), notes);
    cluster.replace(0, || Capitals(capitalize));
    let folder = cluster.client_folder();
    let [for_old, for_new] = ["old", "new"].map(|name| home(folder).join(name));
    copy(folder, &for_old);
    copy(folder, &for_new);
    switch(folder, 0, &[]);
    assert!(matches!(Client::<Notes>::connect(for_old).await, Err(synod::Error::OtherService { .. })));
    assert_eq!(Client::<Capitals>::connect(for_new).await.unwrap().call(0).await, Ok(Vec::new()));
}

#[tokio::test]
async fn a_migration_that_panics_or_differs_in_its_trial_leaves_the_old_version_running() {
    let mut cluster = Cluster::of(ClusterBuilder::edition_2028(), notes);
    let client = cluster.client().await;
    let random: fn(&mut Space<'_>) = |space| {
        static RUNS: AtomicU64 = AtomicU64::new(0);
        NOTES.insert(space, "runs", &RUNS.fetch_add(1, Ordering::Relaxed));
    };
    let panics: fn(&mut Space<'_>) = |_| panic!("no");
    let local: fn(&mut Space<'_>) = |space| NOTES.insert(space, "here", &0);
    let cases = [([random, panics], "cannot migrate"), ([capitalize, local], "of the migration differs")];
    for (migrations, why) in cases {
        (0..4).for_each(|replica| cluster.replace(replica, move || Capitals(migrations[usize::from(replica % 2)])));
        switch(cluster.client_folder(), 3, &[why]);
        write(&client, &["a"]).await;
        assert_eq!(client.read(Order::List).await, listed(&["a"]));
    }
}

#[tokio::test]
async fn operators_go_back_if_a_migration_differs_only_at_the_switch() {
    static RUNS: AtomicU64 = AtomicU64::new(0);
    let mut cluster = Cluster::of(ClusterBuilder::edition_2028(), notes);
    // The two trials of each replica agree.
    let treacherous = |space: &mut Space<'_>| NOTES.insert(space, "runs", &RUNS.fetch_add(1, Ordering::Relaxed).max(7));
    (0..4).for_each(|replica| cluster.replace(replica, move || Capitals(treacherous)));
    let (client, folder) = (cluster.client().await, cluster.client_folder().to_owned());
    write(&client, &["a"]).await;
    switch(&folder, 3, &["4 of 4 replicas consent"]);

    (0..4).for_each(|replica| cluster.crash(replica));
    let undo = |replica: usize, digests: &[&str]| {
        let dir = home(&folder).join(format!("replica-{replica}"));
        synod(&[&["recover", "--dir", text(&dir), "--undo-switch"], digests].concat())
    };
    let shown =
        [0, 1, 2, 3].map(|replica| undo(replica, &[]).expect(0, &[]).output.lines().nth(1).unwrap().trim().to_owned());
    undo(0, &[&shown[..3].join(",")]).expect(64, &["the digest of every replica"]);
    undo(0, &[&[0, 0, 2, 3].map(|at| &shown[at][..]).join(",")]).expect(1, &["must not be undone"]);
    for replica in 0..4 {
        prints(undo(replica, &[&shown.join(",")]), 0, &["is undone"]);
    }
    // One of the states that were signed must not come back.
    let again = || Capitals(|space| NOTES.insert(space, "runs", &8));
    (1..4).for_each(|replica| cluster.replace(replica, || Capitals(|_| panic!("not yet"))));
    assert!(fails(&folder, again()).await.contains("a state that was undone"));
    cluster.replace(0, || Capitals(|_| panic!("not yet")));
    write(&client, &["b"]).await;
    assert_eq!(client.read(Order::List).await, listed(&["a", "b"]));
}

#[tokio::test]
async fn a_corrected_migration_does_not_revive_a_switch_that_was_denied() {
    static RUNS: AtomicU64 = AtomicU64::new(0);
    let mut cluster = Cluster::of(ClusterBuilder::edition_2028().replicas(1), notes);
    cluster.replace(0, || Capitals(|_| assert!(RUNS.fetch_add(1, Ordering::Relaxed) < 2, "only the trials succeed")));
    let client = cluster.client().await;
    switch(cluster.client_folder(), 1, &["1 of 1 replicas consent"]);
    write(&client, &["a"]).await;
    // The command has brought the first one about before the switch.
    super::defects::wait_for_checkpoints(cluster.client_folder(), 2);
    cluster.replace(0, || Capitals(capitalize));
    assert_eq!(client.call(Order::List).await, listed(&["a"]));
}

#[test]
#[should_panic(expected = "the migration to `notes/2` is not deterministic\n  `notes`, key \"first\"")]
fn a_test_finds_a_migration_that_is_not_deterministic() {
    Single::new(notes()).upgrade(Capitals(|space| {
        static RUNS: AtomicU64 = AtomicU64::new(0);
        NOTES.insert(space, "first", &RUNS.fetch_add(1, Ordering::Relaxed));
    }));
}

/// Has the name of the first version, and a new rule: it ignores short notes.
struct Strict;

impl Service for Strict {
    const NAME: &'static str = Notes::NAME;
    type Operation = Order;
    type Answer = Answer;

    fn apply(&self, space: &mut Space<'_>, context: &Context, order: Order) -> Answer {
        match order {
            Order::Write(note) if note.len() < 2 => Answer::Done,
            order => notes().apply(space, context, order),
        }
    }
}

#[tokio::test]
async fn a_replica_whose_replay_would_lose_a_write_stops_and_says_so() {
    let mut cluster = Cluster::of(ClusterBuilder::edition_2028().replicas(1), notes);
    let client = cluster.client().await;
    write(&client, &["a", "long"]).await;
    cluster.crash(0);
    let error = fails(cluster.client_folder(), Strict).await;
    assert!(error.contains("than before the restart") && error.contains("has changed without a new name"), "{error}");
    cluster.restart(0);
    assert_eq!(client.call(Order::List).await, listed(&["a", "long"]));
}

#[tokio::test]
async fn a_restored_cluster_has_the_timers_and_tells_followers_what_they_have_missed() {
    let cluster = Cluster::of(ClusterBuilder::edition_2028().replicas(1), notes);
    let (client, folder) = (cluster.client().await, cluster.client_folder());
    write(&client, &["a"]).await;
    client.call(Order::Expire("a".into(), Duration::from_secs(3600))).await.unwrap();
    let [snapshot, first] = ["notes.snapshot", "first.snapshot"].map(|name| home(folder).join(name));
    synod(&["snapshot", "save", text(&snapshot), "--dir", text(folder)]).expect(0, &[]);
    let descriptor = folder.join("descriptor.toml");
    synod(&["snapshot", "restore", text(&snapshot), "--descriptor", text(&descriptor), "--out", text(&first)])
        .expect(0, &[]);
    let mut restored = Single::from_snapshot(notes(), &first);
    let last = NEWS.last(&restored.space());
    restored.pass(Duration::from_secs(3600));
    assert!(last > 1_000_000);
    assert_eq!(NEWS.after(&restored.space(), 0).collect::<Vec<_>>(), [(last + 1, "no a".into())]);
}
