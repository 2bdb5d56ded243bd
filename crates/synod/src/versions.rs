//! The versions of a service that one program can run, and the migrations between them.

pub(crate) mod rules;

use crate::collections::{Collection, shapes};
use crate::execution::{Machine, Setting};
use crate::service::{self, Failure, Service};
use crate::timers::lost::{self, OnTimer, Side, Sides};
use crate::timers::{self, MAX_TIMERS, OfService};
use crate::{Error, Space, quota};
use rules::{HasRule, Rule};
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use synod_folders::ReplicaFolder;
use synod_kernel::descriptor::ServiceName;
use synod_node::{ReplicaOptions, RunError, RunningClock, Services};
use synod_state::map::MerkleMap;
use synod_state::{Past, StateMachine};
use synod_storage::panic_message;

/// How a version of a service takes over from the version before it: see [`Service::upgrade`].
pub struct Upgrade {
    from: Version,
    migration: Migration,
}

type Migration = Arc<dyn Fn(&mut Space<'_>) + Send + Sync>;

impl Upgrade {
    /// `migration` turns the state of the service `previous` into that of the new version. It has to be deterministic,
    /// like [`Service::apply`]. Collections, timers and events that it does not touch stay as they are.
    ///
    /// The program runs `previous` until the operators switch the cluster to the new version.
    pub fn new<P: Service>(previous: P, migration: impl Fn(&mut Space<'_>) + Send + Sync + 'static) -> Self {
        Self { from: Version::of(Arc::new(previous)), migration: Arc::new(migration) }
    }
}

impl fmt::Debug for Upgrade {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Upgrade").field("from", &self.from.name).finish_non_exhaustive()
    }
}

/// A service, whatever its type.
struct Version {
    name: ServiceName,
    machine: Box<dyn Fn(Setting) -> Arc<dyn StateMachine> + Send + Sync>,
    upgrade: Box<dyn Fn() -> Option<Upgrade> + Send + Sync>,
    on_timer: OnTimer,
    has_rule: HasRule,
    quota_bytes: u64,
    collections: Vec<Collection>,
}

impl Version {
    fn of<S: Service>(service: Arc<S>) -> Self {
        let collections = service.collections();
        let asked = service.clone();
        let timed = service.clone();
        let on_timer: OnTimer = Arc::new(move |space, timer| timed.on_timer(space, timer));
        let ruling = service.clone();
        let has_rule: HasRule = Arc::new(move |rule, space| rule.is_of(&*ruling, space));
        let upgrade = Box::new(move || asked.upgrade());
        let machine = Box::new(move |setting| Arc::new(Machine::new(service.clone(), setting)) as Arc<_>);
        Self {
            name: service::name::<S>(),
            machine,
            upgrade,
            on_timer,
            has_rule,
            quota_bytes: S::QUOTA_BYTES,
            collections,
        }
    }
}

/// The versions that follow some version, oldest first.
#[derive(Clone, Default)]
pub(crate) struct Migrations(Vec<Step>);

/// The way from one version to the next.
#[derive(Clone)]
struct Step {
    name_before: ServiceName,
    name: ServiceName,
    migration: Migration,
    on_timer_before: OnTimer,
    on_timer_after: OnTimer,
    has_rule_before: HasRule,
    has_rule_after: HasRule,
    quota_before: u64,
    quota_after: u64,
    collections_before: Vec<Collection>,
    collections_after: Vec<Collection>,
}

impl Step {
    /// Migrates, and says why the result is of no use, if it is not.
    fn take(&self, space: &mut Space<'_>) -> Result<(), String> {
        for collection in &self.collections_before {
            collection.store_if_missing(space);
        }
        let past = space.0.past();
        space.0.set_past(Past { is_migrating: true, ..past });
        (self.migration)(space);
        space.0.set_past(past);
        check_limits(space).map_err(|why| why.to_string())?;
        shapes::check_all(&self.collections_after, space)
    }
}

impl Migrations {
    /// Migrates a state to `successor`, through all versions between. Returns false if a migration fails.
    ///
    /// A program that does not know the successor must not deny the switch, which the others carry out. It leaves the
    /// state as it is, and the node stops the replica before it reports or saves that state.
    ///
    /// Lost timers, rules and quotas fail only a trial. A switch is in the log and has to replay as it was executed, so
    /// it logs the loss.
    pub(crate) fn run(&self, space: &mut Space<'_>, successor: Option<&ServiceName>) -> bool {
        let count = self.0.iter().position(|step| Some(&step.name) == successor).map_or(0, |last| last + 1);
        let steps = &self.0[..count];
        let before = space.0.to_map();
        let is_migrated = steps.iter().all(|step @ Step { name, .. }| {
            let migrated = catch_unwind(AssertUnwindSafe(|| step.take(space)));
            let migrated = migrated.map_err(|panic| format!("it panicked: {}", panic_message(&*panic)));
            let failed = |why: &String| tracing::error!("the migration to `{name}` has failed, and is undone: {why}");
            migrated.flatten().inspect_err(failed).is_ok()
        });
        quota::count(space);
        match is_migrated.then(|| loss(steps, before, space)).flatten() {
            None => is_migrated,
            Some((name, why)) if space.0.terms().is_trial => {
                tracing::error!("the trial of the migration to `{name}` has failed: {why}");
                false
            }
            Some((name, why)) => {
                tracing::error!("the switch to `{name}` goes on, although a trial would fail now: {why}");
                true
            }
        }
    }

    /// Tries all migrations for a test, in which a failure is a panic.
    #[cfg(feature = "testing")]
    pub(crate) fn run_or_panic(&self, space: &mut Space<'_>) {
        let before = space.0.to_map();
        for step in &self.0 {
            step.take(space).unwrap_or_else(|why| panic!("the migration to `{}` has failed: {why}", step.name));
        }
        quota::count(space);
        if let Some((name, why)) = loss(&self.0, before, space) {
            panic!("the migration to `{name}` has failed: {why}");
        }
    }
}

/// The version that these steps lead to, and which timer, rule of access or quota it loses, if it loses one.
fn loss<'s>(steps: &'s [Step], mut before: MerkleMap, after: &Space<'_>) -> Option<(&'s ServiceName, String)> {
    let first = steps.first()?;
    let last = steps.last()?;
    let mut before = Space::in_map(&mut before);
    before.0.set_past(after.0.past());
    let before = Side { on_timer: &first.on_timer_before, space: &before };
    let after = Side { on_timer: &last.on_timer_after, space: after };
    let sides = Sides { before, after };
    let why = lost::find(&sides).or_else(|| lost_rule(steps, &sides)).or_else(|| lost_quota(steps))?;
    Some((&last.name, why))
}

/// Says which earlier version has a quota of its own, if the last one has the default.
fn lost_quota(steps: &[Step]) -> Option<String> {
    if steps.last()?.quota_after != quota::DEFAULT_BYTES {
        return None;
    }
    let earlier = &steps.iter().rfind(|step| step.quota_before != quota::DEFAULT_BYTES)?.name_before;
    Some(format!(
        "`{earlier}` has a `QUOTA_BYTES` of its own, and the new version has the default of 2 GiB. Repeat the constant \
         in the new version, or give it any other number than the default"
    ))
}

/// Says which rule of access an earlier version has and the last one lacks, if there is one.
fn lost_rule(steps: &[Step], Sides { before, after }: &Sides<'_>) -> Option<String> {
    let last = steps.last()?;
    let mut lacking = Rule::ALL.into_iter().filter(|rule| !(last.has_rule_after)(*rule, after.space));
    lacking.find_map(|rule| {
        // A version that is skipped has had no state, so it is asked with the one before it.
        let step = steps.iter().find(|step| (step.has_rule_before)(rule, before.space))?;
        Some(rule.loss(&step.name_before))
    })
}

/// Checks the limits of what a migration or a first state has written.
pub(crate) fn check_limits(space: &Space<'_>) -> Result<(), Failure> {
    space.refused().map_or(Ok(()), |error| Err(Failure::from(error)))?;
    if timers::totals(space).timers > MAX_TIMERS { Err(Failure::TooManyTimers) } else { Ok(()) }
}

/// A service and its earlier versions.
pub(crate) struct Program {
    /// Oldest first.
    versions: Vec<Version>,
    /// The migration to each version but the oldest.
    migrations: Migrations,
    /// The position of the version that was started last. No migration leads to an earlier one.
    running: AtomicUsize,
}

impl Program {
    /// Fails if the declarations of a version contradict each other.
    pub(crate) fn of<S: Service>(service: Arc<S>) -> Result<Self, Error> {
        let mut versions = vec![Version::of(service)];
        let mut migrations = Vec::new();
        while let Some(Upgrade { from, migration }) = (versions[0].upgrade)() {
            if versions.iter().any(|version| version.name == from.name) {
                return Err(Error::UpgradeOfItself(from.name.to_string()));
            }
            let step = Step {
                name_before: from.name.clone(),
                name: versions[0].name.clone(),
                migration,
                on_timer_before: from.on_timer.clone(),
                on_timer_after: versions[0].on_timer.clone(),
                has_rule_before: from.has_rule.clone(),
                has_rule_after: versions[0].has_rule.clone(),
                quota_before: from.quota_bytes,
                quota_after: versions[0].quota_bytes,
                collections_before: from.collections.clone(),
                collections_after: versions[0].collections.clone(),
            };
            migrations.insert(0, step);
            versions.insert(0, from);
        }
        for version in &versions {
            shapes::check_names(version.name.as_str(), &version.collections)?;
        }
        Ok(Self { versions, migrations: Migrations(migrations), running: AtomicUsize::new(0) })
    }

    /// The migrations from the version with this name on; none if this program does not have that version.
    pub(crate) fn migrations_from(&self, name: Option<&ServiceName>) -> Option<Migrations> {
        self.position(name).map(|position| Migrations(self.migrations.0[position..].to_vec()))
    }

    fn position(&self, name: Option<&ServiceName>) -> Option<usize> {
        self.versions.iter().position(|version| Some(&version.name) == name)
    }
}

impl Services for Program {
    fn can_run(&self, name: Option<&ServiceName>) -> bool {
        self.position(name).is_some_and(|position| position >= self.running.load(Ordering::Relaxed))
    }

    fn is_checked(&self) -> bool {
        true
    }

    fn start(&self, folder: &ReplicaFolder, options: &mut ReplicaOptions) -> Result<Arc<dyn StateMachine>, RunError> {
        let name = folder.cluster().service();
        let (position, migrations) =
            self.position(name).zip(self.migrations_from(name)).expect("this program can run it");
        self.running.store(position, Ordering::Relaxed);
        let mut setting = Setting::of(folder.chain());
        setting.migrations = migrations;
        if !setting.voters.clients.is_empty() {
            setting.clock = Some(RunningClock::start(&OfService, options));
        }
        Ok((self.versions[position].machine)(setting))
    }
}

#[cfg(test)]
mod tests;
