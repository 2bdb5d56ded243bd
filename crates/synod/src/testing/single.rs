//! One copy of a service without replication, for tests of its rules, its timers and its migrations.

use super::beginning::BEGINNING_MS;
use super::effects::{difference, writes};
use crate::execution::{Machine, Setting, restored_at};
use crate::request::encode_operation;
use crate::service::{self, Failure, NOT_DECODABLE, Service, decode};
use crate::timers::{self, OfService};
use crate::versions::Program;
use crate::{Caller, FirstState, Space, User, users};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use synod_client::snapshot::{self, Header};
use synod_governance::Inherited;
use synod_kernel::descriptor::{Draft, ServiceName};
use synod_kernel::request::MAX_RESULT_BYTES;
use synod_kernel::{ClientId, Digest, Seq};
use synod_state::clock::{Encoding, Renewal, TimerId, Voters};
use synod_state::map::MerkleMap;
use synod_state::{Context, StateMachine};

/// The client that fires timers.
const CLOCK: ClientId = ClientId::new([0; 32]);

/// One copy of a service in memory. It answers at once, and its time passes only when the test says so. A panic of the
/// service is a panic of the test.
///
/// ```
/// # use synod::{Context, Counter, Service, Space};
/// # struct Tally;
/// # impl Service for Tally {
/// #     const NAME: &'static str = "tally/1";
/// #     type Operation = u64;
/// #     type Answer = u64;
/// #     fn apply(&self, space: &mut Space<'_>, _: &Context, number: u64) -> u64 {
/// #         Counter::new("total").add(space, number)
/// #     }
/// # }
/// let mut tally = synod::testing::Single::new(Tally);
/// assert_eq!(tally.call("ann", 2), Ok(2));
/// assert_eq!(tally.call("bob", 3), Ok(5));
/// ```
pub struct Single<S> {
    machine: Machine<S>,
    state: MerkleMap,
    batch: Seq,
    time: Time,
}

/// When the timers are due.
#[derive(Default)]
struct Time {
    now: Duration,
    /// The last renewal that is in `due`.
    known: u64,
    due: BTreeSet<(Duration, Renewal, TimerId)>,
}

impl<S: Service> Single<S> {
    /// The service with the empty state.
    pub fn new(service: S) -> Self {
        let setting = Setting::new(BTreeMap::new(), Voters { clients: [CLOCK].into(), needed: 1 });
        let machine = Machine::new(Arc::new(service), setting);
        Self { machine, state: MerkleMap::new(), batch: Seq::default(), time: Time::default() }
    }

    /// The service with a first state.
    ///
    /// # Panics
    /// If that is the state of another service or version.
    pub fn starting_with(service: S, first: &FirstState) -> Self {
        first.expect_service(&service::name::<S>()).unwrap_or_else(|error| panic!("{error}"));
        let mut single = Self { state: first.state.to_map(), ..Self::new(service) };
        single.check_types();
        single.note_timers();
        single
    }

    /// The service with the state and the clients in a file of `synod snapshot save`. The state of an earlier version
    /// is migrated, as by [`Single::upgrade`]. The signatures in the file are not checked.
    ///
    /// # Panics
    /// If the file cannot be read, and as [`Single::upgrade`].
    pub fn from_snapshot(service: S, path: impl AsRef<Path>) -> Self {
        let path = path.as_ref();
        let reader = snapshot::open(path).unwrap_or_else(|error| panic!("{error}"));
        let loaded = reader.and_then(|reader| Ok((reader.header().clone(), reader.load()?)));
        let (header, state) = loaded.unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        let mut single = Self { state: state.to_map(), batch: header.name().seq, ..Self::new(service) };
        single.machine.setting.names = clients(&header, &single.state);
        let origin = match &header {
            Header::Backup(backup) => backup.first.descriptor.origin(),
            Header::First(first) => Some(first.origin),
        };
        single.machine.setting.past.restored_at = restored_at(origin);
        single.migrated_from(header.service())
    }

    /// Migrates the state to a later version of the service. The migration runs twice, and the results are compared.
    ///
    /// # Panics
    /// If `next` has no [upgrade](Service::upgrade) from this version, or if the migration panics, exceeds a limit, is
    /// not deterministic, or leaves a timer pending that this version handles and `next` does not. If `next` lists a
    /// collection with other types than the migration leaves in it.
    pub fn upgrade<T: Service>(self, next: T) -> Single<T> {
        let Self { machine: Machine { setting, .. }, state, batch, time } = self;
        let machine = Machine::new(Arc::new(next), setting);
        Single { machine, state, batch, time }.migrated_from(Some(&service::name::<S>()))
    }

    /// Executes an operation of the client with this name.
    ///
    /// # Errors
    /// If the operation exceeds a limit, and so changes nothing.
    ///
    /// # Panics
    /// If the service does, or if the operation or its answer cannot be decoded.
    pub fn call(&mut self, name: &str, operation: S::Operation) -> Result<S::Answer, Failure> {
        let client = ClientId::new(self.caller(name).0);
        self.machine.setting.names.insert(client, name.into());
        let result =
            self.apply(client, &encode_operation(&operation).unwrap_or_else(|why| panic!("the operation {why}")));
        decode(&result).unwrap_or_else(|| panic!("the answer {NOT_DECODABLE}"))
    }

    /// Executes an operation that a user signs with its next counter.
    ///
    /// # Errors
    /// If the service has no such user, or if the operation exceeds a limit.
    ///
    /// # Panics
    /// As [`Single::call`].
    pub fn call_as(&mut self, user: &User, operation: S::Operation) -> Result<S::Answer, Failure> {
        let counter = users::next_counter(&self.space(), user.caller());
        let request = user.sign::<S>(self.machine.setting.cluster.0, counter, &operation);
        let request = request.unwrap_or_else(|error| panic!("{error}"));
        let result = self.apply(ClientId::new(self.caller("gateway").0), &Bytes::copy_from_slice(request.as_bytes()));
        decode::<Result<_, Failure>>(&result).unwrap_or_else(|| panic!("the answer {NOT_DECODABLE}"))?
    }

    /// The id of the client with this name.
    pub fn caller(&self, name: &str) -> Caller {
        let known = self.machine.setting.names.iter().find(|(_, other)| ***other == *name);
        known.map_or_else(
            || Caller(Digest::of("synod test client", name.as_bytes()).0),
            |(client, _)| Caller::of(*client),
        )
    }

    /// Lets time pass, and fires the timers that are due by then. The [agreed time](crate::Context::time) begins on the
    /// first of January 2027, and does not lag here.
    ///
    /// # Panics
    /// If the service does, or exceeds a limit.
    pub fn pass(&mut self, time: Duration) {
        let until = self.time.now.saturating_add(time);
        while let Some((due, renewal, id)) = self.time.due.first().copied().filter(|(due, ..)| *due <= until) {
            self.time.due.pop_first();
            self.time.now = due;
            self.apply(CLOCK, &OfService.vote(id, renewal));
        }
        self.time.now = until;
    }

    /// The state, to be read with the service's collections.
    pub fn space(&mut self) -> Space<'_> {
        let mut space = Space::in_map(&mut self.state);
        space.0.set_past(self.machine.setting.past);
        space
    }

    fn apply(&mut self, client: ClientId, operation: &Bytes) -> Bytes {
        self.batch = self.batch.next();
        let context = Context { client, seq: self.batch, index: 0, room: MAX_RESULT_BYTES };
        let time_ms = u64::try_from(self.time.now.as_millis()).unwrap_or(u64::MAX).saturating_add(BEGINNING_MS);
        self.machine.setting.time_ms = Arc::new(move |_, _| Some(time_ms));
        let mut state = self.state.clone();
        let mut space = Space::in_map(&mut state);
        let result = self.machine.apply(&mut space.0, &context, operation);
        if !space.is_aborted() {
            self.state = state;
            self.check_types();
            self.note_timers();
        }
        result
    }

    /// Panics where a replica would stop.
    fn check_types(&mut self) {
        self.machine.check_state(&Space::in_map(&mut self.state).0).unwrap_or_else(|why| panic!("{why}"));
    }

    fn note_timers(&mut self) {
        for timer in timers::after(&Space::in_map(&mut self.state), self.time.known) {
            // A timer that sets itself again without a delay must not keep the time from passing.
            let due = self.time.now.saturating_add(timer.lasts.max(Duration::from_millis(1)));
            self.time.due.insert((due, timer.renewal, timer.id));
            self.time.known = timer.renewal.0;
        }
    }

    fn migrated_from(mut self, name: Option<&ServiceName>) -> Self {
        let [once, again] = [(); 2].map(|()| {
            let program = Program::of(self.machine.service.clone()).unwrap_or_else(|error| panic!("{error}"));
            let mut state = self.state.clone();
            let from = name.map_or("kv", ServiceName::as_str);
            let migrations =
                program.migrations_from(name).unwrap_or_else(|| panic!("`{}` has no upgrade from `{from}`", S::NAME));
            let mut space = Space::in_map(&mut state);
            space.0.set_past(self.machine.setting.past);
            migrations.run_or_panic(&mut space);
            state
        });
        if let Some(lines) = difference([&writes(&self.state, &once), &writes(&self.state, &again)], ["once", "again"])
        {
            panic!("the migration to `{}` is not deterministic{lines}", S::NAME);
        }
        self.state = once;
        self.check_types();
        self.note_timers();
        self
    }
}

/// The names of the clients in a snapshot.
fn clients(header: &Header, state: &MerkleMap) -> BTreeMap<ClientId, Arc<str>> {
    let draft: Option<&Draft> = match header {
        Header::Backup(backup) => Some(backup.links.last().map_or(&backup.first, |link| &link.successor.draft)),
        Header::First(_) => None,
    };
    let mut registered = Inherited::default();
    for (key, value) in state.iter() {
        registered.see(key, value);
    }
    let granted = draft.into_iter().flat_map(|draft| draft.descriptor.grants()).map(|grant| &grant.client);
    let listed = draft.into_iter().flat_map(|draft| &draft.descriptor.clients).chain(granted);
    let listed = listed.map(|client| (ClientId::new(client.key), client.name.as_str().into()));
    listed.chain(registered.clients.into_iter().map(|it| (it.client, it.name.into()))).collect()
}

impl<S> fmt::Debug for Single<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Single").field("batch", &self.batch).field("now", &self.time.now).finish_non_exhaustive()
    }
}
