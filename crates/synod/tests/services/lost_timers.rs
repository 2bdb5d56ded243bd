//! A new version of a service that does not handle the timers of the old one.

use super::versions::switch;
use super::*;
use synod::Upgrade;

const HOUR: Duration = Duration::from_secs(3600);
const RENAMED: Timers<String> = Timers::new("deadlines");

/// A second version without `on_timer`, and its migration.
struct Forgetful(fn(&mut Space<'_>));

impl Service for Forgetful {
    const NAME: &'static str = "notes/2";
    type Operation = ();
    type Answer = ();

    fn apply(&self, space: &mut Space<'_>, _: &Context, (): ()) {
        EXPIRY.set(space, "pause", HOUR);
    }

    fn may_follow(&self, space: &Space<'_>, context: &Context, events: &str) -> bool {
        notes().may_follow(space, context, events)
    }

    fn upgrade(&self) -> Option<Upgrade> {
        Some(Upgrade::new(notes(), self.0))
    }
}

/// A third version with this `on_timer`, whose migration changes nothing.
struct Third(fn(&mut Space<'_>, &Timer));

impl Service for Third {
    const NAME: &'static str = "notes/3";
    type Operation = ();
    type Answer = ();

    fn apply(&self, _: &mut Space<'_>, _: &Context, (): ()) {}

    fn on_timer(&self, space: &mut Space<'_>, timer: &Timer) {
        self.0(space, timer);
    }

    fn may_follow(&self, space: &Space<'_>, context: &Context, events: &str) -> bool {
        notes().may_follow(space, context, events)
    }

    fn upgrade(&self) -> Option<Upgrade> {
        Some(Upgrade::new(Forgetful(|_| ()), |_| ()))
    }
}

fn with_a_timer() -> Single<Notes> {
    let mut single = Single::new(notes());
    single.call("ann", Order::Expire("a".into(), HOUR)).unwrap();
    single
}

fn only_renamed(_: &mut Space<'_>, timer: &Timer) {
    RENAMED.key(timer);
}

#[test]
#[should_panic(expected = "the pending timer of `expiry`, key \"a\" would be lost, because the new version has no")]
fn a_test_finds_a_version_without_on_timer_also_behind_a_collection_of_new_timers() {
    with_a_timer().upgrade(Forgetful(|space| (0..200).for_each(|key| RENAMED.set(space, &key.to_string(), HOUR))));
}

#[test]
#[should_panic(expected = "the pending timer of `expiry`, key \"a\" would be lost")]
fn a_test_finds_a_lost_timer_behind_new_timers_of_its_collection() {
    with_a_timer().upgrade(Forgetful(|space| (0..200).for_each(|key| EXPIRY.set(space, &key.to_string(), HOUR))));
}

#[test]
#[should_panic(expected = "the pending timer of `deadlines`, key \"a\" would be lost")]
fn a_test_finds_a_version_that_does_not_handle_the_timers_that_its_migration_has_moved() {
    with_a_timer().upgrade(Forgetful(|space| {
        EXPIRY.cancel(space, "a");
        RENAMED.set(space, "a", HOUR);
    }));
}

#[test]
#[should_panic(expected = "the migration to `notes/3` has failed: the pending timer of `expiry`")]
fn a_test_finds_a_version_that_knows_the_timers_by_another_name() {
    with_a_timer().upgrade(Third(only_renamed));
}

#[test]
#[should_panic(expected = "the new `on_timer` panics: `expiry` holds something of another type")]
fn a_test_finds_a_version_whose_timers_have_another_type() {
    with_a_timer().upgrade(Third(|_, timer| assert!(Timers::<u64>::new("expiry").key(timer).is_some())));
}

#[test]
fn timers_that_are_cancelled_or_handled_or_were_never_handled_are_not_lost() {
    with_a_timer().upgrade(Forgetful(|space| assert!(EXPIRY.cancel(space, "a"))));
    with_a_timer().upgrade(Third(|_, _| ()));
    with_a_timer().upgrade(Third(|_, timer| drop(RENAMED.key(timer).or_else(|| EXPIRY.key(timer)))));
    let mut otherwise = with_a_timer().upgrade(Third(|space, timer| {
        NEWS.emit(space, &RENAMED.key(timer).unwrap_or_default());
    }));
    assert!(EXPIRY.is_set(&otherwise.space(), "a") && NEWS.last(&otherwise.space()) == 0, "the trial changes nothing");

    let mut pausing = Single::new(Forgetful(|_| ()));
    pausing.call("ann", ()).unwrap();
    pausing.upgrade(Third(only_renamed));
}

#[tokio::test]
async fn replicas_do_not_consent_to_a_version_that_loses_timers() {
    let mut cluster = Cluster::of(ClusterBuilder::edition_2028().replicas(1), notes);
    let client = cluster.client().await;
    client.call(Order::Expire("a".into(), HOUR)).await.unwrap();
    cluster.replace(0, || Forgetful(|_| ()));
    switch(cluster.client_folder(), 3, &["cannot migrate"]);
    assert_eq!(client.call(Order::List).await, listed(&[]));
}

#[tokio::test]
async fn a_switch_that_has_lost_timers_is_carried_out() {
    use std::sync::atomic::{AtomicU64, Ordering};
    static RUNS: AtomicU64 = AtomicU64::new(0);
    let mut cluster = Cluster::of(ClusterBuilder::edition_2028().replicas(1), notes);
    cluster.client().await.call(Order::Expire("a".into(), HOUR)).await.unwrap();
    // Only the two trials cancel the timer.
    cluster.replace(0, || {
        Forgetful(|space| assert!(RUNS.fetch_add(1, Ordering::Relaxed) >= 2 || EXPIRY.cancel(space, "a")))
    });
    switch(cluster.client_folder(), 0, &["The cluster is in epoch 1"]);
}
