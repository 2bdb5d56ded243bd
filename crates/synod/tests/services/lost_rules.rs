//! A new version of a service that lacks a rule of access which an earlier version has.

use super::versions::switch;
use super::*;
use synod::Upgrade;

/// Declares a version without operations, which follows another one and has these further methods.
macro_rules! version {
    ($type:ident $name:literal after $previous:expr; $($method:item)*) => {
        struct $type;

        impl Service for $type {
            const NAME: &'static str = $name;
            type Operation = ();
            type Answer = ();

            fn apply(&self, _: &mut Space<'_>, _: &Context, (): ()) {}

            fn upgrade(&self) -> Option<Upgrade> {
                Some(Upgrade::new($previous, |_| ()))
            }

            $($method)*
        }
    };
}

version! { Forgetful "notes/2" after notes(); }

version! {
    Open "notes/2" after notes();

    fn may_follow(&self, _: &Space<'_>, _: &Context, _: &str) -> bool {
        true
    }
}

version! {
    WithUsers "notes/3" after Forgetful;

    fn is_user(&self, _: &Space<'_>, _: Caller) -> bool {
        true
    }
}

version! { WithoutUsers "notes/4" after WithUsers; }

/// A service whose state may be larger than that of most.
struct Roomy;

impl Service for Roomy {
    const NAME: &'static str = "roomy/1";
    const QUOTA_BYTES: u64 = 8 << 30;
    type Operation = ();
    type Answer = ();

    fn apply(&self, _: &mut Space<'_>, _: &Context, (): ()) {}
}

version! { WithoutQuota "roomy/2" after Roomy; }

version! {
    WithSmallerQuota "roomy/2" after Roomy;

    const QUOTA_BYTES: u64 = 4 << 30;
}

#[test]
#[should_panic(
    expected = "`roomy/2` has failed: `roomy/1` has a `QUOTA_BYTES` of its own, and the new version has the"
)]
fn a_test_finds_a_lost_quota() {
    Single::new(Roomy).upgrade(WithoutQuota);
}

#[test]
fn a_version_may_name_another_quota() {
    Single::new(Roomy).upgrade(WithSmallerQuota);
}

#[tokio::test]
async fn replicas_do_not_consent_to_a_version_that_would_show_all_events() {
    let mut cluster = Cluster::of(ClusterBuilder::edition_2028().replicas(1), notes);
    write(&cluster.client().await, &["secret"]).await;
    let eve = cluster.client_named("eve").await;
    cluster.replace(0, || Forgetful);
    switch(cluster.client_folder(), 3, &["cannot migrate"]);
    assert_eq!(eve.follow(&NEWS, 0).next().await, Err(FollowError::Call(Failure::NotPermitted.into())));
}

#[test]
#[should_panic(expected = "`notes/3` has failed: `notes/1` has a `may_follow` and the new version has none")]
fn a_test_finds_a_lost_may_follow_also_over_several_versions() {
    Single::new(notes()).upgrade(WithUsers);
}

#[test]
#[should_panic(expected = "`notes/4` has failed: `notes/3` has an `is_user` and the new version has none")]
fn a_test_finds_a_lost_is_user_also_of_a_version_that_is_skipped() {
    Single::new(Forgetful).upgrade(WithoutUsers);
}

#[test]
fn a_version_may_give_a_rule_up_by_saying_so_and_needs_none_that_was_never_there() {
    Single::new(notes()).upgrade(Open);
    Single::new(Forgetful).upgrade(WithUsers);
}
