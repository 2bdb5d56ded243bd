//! A stored value is never read as another type.

use super::*;
use std::marker::PhantomData;
use std::panic::{AssertUnwindSafe, catch_unwind};
use synod::{Collection, Counter, Item, Replica, Upgrade};

trait Status: Serialize + serde::de::DeserializeOwned + std::fmt::Debug + Send + Sync + 'static {
    const NAME: &'static str;
    const REVOKED: Self;
}

macro_rules! status {
    ($name:ident $version:literal { $($variant:ident),* }) => {
        #[derive(Debug, Serialize, Deserialize)]
        enum $name { $($variant),* }

        impl Status for $name {
            const NAME: &'static str = $version;
            const REVOKED: Self = Self::Revoked;
        }
    };
}

status!(Old "statuses/1" { Valid, Revoked });
status!(Edited "statuses/1" { Pending, Valid, Revoked });
status!(Inserted "statuses/2" { Pending, Valid, Revoked });
status!(Appended "statuses/2" { Valid, Revoked, Pending });

/// Revokes if the operation is true, and answers with the stored status.
struct Statuses<T> {
    lists: bool,
    migration: fn(&mut Space<'_>),
    status: PhantomData<T>,
}

impl<T: Status> Statuses<T> {
    const MAP: Map<u8, T> = Map::new("statuses");
    const UNLISTED: Self = Self { lists: false, migration: |_| (), status: PhantomData };
    const LISTED: Self = Self { lists: true, ..Self::UNLISTED };
}

impl<T: Status> Service for Statuses<T> {
    const NAME: &'static str = T::NAME;
    type Operation = bool;
    type Answer = String;

    fn apply(&self, space: &mut Space<'_>, _: &Context, revokes: bool) -> String {
        if revokes {
            Self::MAP.insert(space, &1, &T::REVOKED);
        }
        format!("{:?}", Self::MAP.get(space, &1))
    }

    fn collections(&self) -> Vec<Collection> {
        self.lists.then(|| Self::MAP.listed()).into_iter().collect()
    }

    fn upgrade(&self) -> Option<Upgrade> {
        (T::NAME != Old::NAME).then(|| Upgrade::new(Statuses::<Old>::LISTED, self.migration))
    }
}

const DIFFERENCE: &str = "the collection `statuses` holds another type than this program has: `value` was stored as \
                          an enum { Valid, Revoked }, and is now an enum { Pending, Valid, Revoked }";

fn revoked() -> Single<Statuses<Old>> {
    let mut single = Single::new(Statuses::<Old>::UNLISTED);
    single.call("ann", true).unwrap();
    single
}

fn panic_of<T>(run: impl FnOnce() -> T) -> String {
    let Err(panic) = catch_unwind(AssertUnwindSafe(run)) else { panic!("there was no panic") };
    *panic.downcast().unwrap()
}

#[test]
fn an_access_as_another_type_fails_without_any_change_to_the_service() {
    for writes in [false, true] {
        let mut single = revoked().upgrade(Statuses::<Inserted>::UNLISTED);
        assert!(panic_of(|| single.call("ann", writes)).contains(DIFFERENCE));
    }
    let mut single = revoked();
    assert!(
        panic_of(|| Map::<i8, Old>::new("statuses").iter(&single.space()).count()).contains("as u8, and are now i8")
    );
}

#[test]
fn an_upgrade_that_lists_another_type_fails_unless_it_converts_or_only_appends() {
    assert!(panic_of(|| revoked().upgrade(Statuses::<Inserted>::LISTED)).contains(DIFFERENCE));
    assert_eq!(revoked().upgrade(Statuses::<Appended>::LISTED).call("ann", false).unwrap(), "Some(Revoked)");
    let migration = |space: &mut Space<'_>| {
        Statuses::<Old>::MAP.clear(space);
        Statuses::<Inserted>::MAP.insert(space, &1, &Inserted::Revoked);
        Item::new("one").set(space, &Old::Revoked);
        Item::new("one").set(space, &Inserted::Revoked);
    };
    let mut converted = revoked().upgrade(Statuses::<Inserted> { migration, ..Statuses::LISTED });
    assert_eq!(converted.call("ann", false).unwrap(), "Some(Revoked)");
}

#[test]
fn entries_without_a_shape_have_the_type_that_the_earlier_version_lists() {
    let unshaped = || {
        let mut single = Single::new(Statuses::<Old>::LISTED);
        single.space().set(b"statuses\0\x01", &[1]);
        single
    };
    assert!(panic_of(|| unshaped().upgrade(Statuses::<Inserted>::LISTED)).contains(DIFFERENCE));
    let migration = |space: &mut Space<'_>| Statuses::<Inserted>::MAP.insert(space, &2, &Inserted::Valid);
    assert!(
        panic_of(|| unshaped().upgrade(Statuses::<Inserted> { migration, ..Statuses::LISTED })).contains(DIFFERENCE)
    );
    assert_eq!(unshaped().upgrade(Statuses::<Appended>::LISTED).call("ann", false).unwrap(), "Some(Revoked)");
}

#[test]
fn events_and_timers_are_checked_too() {
    let mut single = revoked();
    let mut space = single.space();
    Events::new("changes").emit(&mut space, &Old::Revoked);
    Timers::<u8>::new("changes").set(&mut space, &1, Duration::from_secs(1));
    assert!(panic_of(|| Events::<Inserted>::new("changes").after(&space, 0).count()).contains("`changes` holds"));
    assert!(panic_of(|| Timers::<i8>::new("changes").is_set(&space, &1)).contains("`changes` holds"));
}

#[test]
#[should_panic = "`twice/1` has two collections of the name `count`"]
fn two_listed_collections_cannot_share_a_name() {
    struct Twice;

    impl Service for Twice {
        const NAME: &'static str = "twice/1";
        type Operation = ();
        type Answer = ();

        fn apply(&self, _: &mut Space<'_>, _: &Context, (): ()) {}

        fn collections(&self) -> Vec<Collection> {
            vec![Counter::new("count").listed(), Counter::new("count").listed()]
        }
    }

    Single::new(Twice);
}

#[tokio::test]
async fn a_replica_does_not_start_on_a_state_of_other_types() {
    let mut cluster = Cluster::of(ClusterBuilder::edition_2028().replicas(1), || Statuses::<Old>::LISTED);
    cluster.client().await.call(true).await.unwrap();
    // This makes the replica take a checkpoint, so that it does not merely replay the call with the other type.
    let snapshot = home(cluster.client_folder()).join("all.snapshot");
    synod(&["snapshot", "save", text(&snapshot), "--dir", text(cluster.client_folder())]).expect(0, &[]);
    cluster.crash(0);
    let replica = Replica::open(home(cluster.client_folder()).join("replica-0")).unwrap();
    let ended = replica.serve(Statuses::<Edited>::LISTED, std::future::pending()).await;
    let error = ended.unwrap_err().to_string();
    assert!(error.contains(DIFFERENCE), "{error}");
}

/// Uses two collections with other types than it has listed and set.
struct Confused;

impl Service for Confused {
    const NAME: &'static str = "confused/1";
    type Operation = bool;
    type Answer = ();

    fn apply(&self, space: &mut Space<'_>, _: &Context, writes: bool) {
        if writes {
            Item::new("one").set(space, &Inserted::Valid);
        }
        Timers::<u8>::new("expiry").set(space, &1, Duration::from_secs(60));
    }

    fn on_timer(&self, _: &mut Space<'_>, timer: &Timer) {
        Timers::<i8>::new("expiry").key(timer);
    }

    fn collections(&self) -> Vec<Collection> {
        vec![Item::<Old>::new("one").listed()]
    }
}

#[test]
#[should_panic = "its keys were stored as u8, and are now i8"]
fn the_key_of_a_fired_timer_is_checked() {
    let mut single = Single::new(Confused);
    single.call("ann", false).unwrap();
    single.pass(Duration::from_secs(60));
}

#[tokio::test]
async fn a_write_of_another_type_than_is_listed_stops_no_replica() {
    let cluster = Cluster::of(ClusterBuilder::edition_2028().replicas(1), || Confused);
    let client = cluster.client().await;
    assert_eq!(client.call(true).await, Err(Failure::Panicked.into()));
    assert_eq!(client.call(false).await, Ok(()));
}
