//! A service as the state machine that replicas run: decoding, rights, limits, and the operations of the library.

use crate::collections::{Collection, readable_key, shapes};
use crate::context::Context;
use crate::events::Page;
use crate::request::{self, Envelope, Envelopes, Request, decode_operation};
use crate::service::{self, Failure, Service, encode};
use crate::timers::{self, MAX_TIMERS, STEP, Timer, Totals, remaining};
use crate::versions::Migrations;
use crate::{Caller, Space, first_state, quota, users};
use bytes::Bytes;
use serde::Serialize;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use synod_kernel::change::Chain;
use synod_kernel::descriptor::{Origin, ServiceName};
use synod_kernel::rulebook::{Rulebook, Services};
use synod_kernel::{ClientId, Digest, Seq};
use synod_node::RunningClock;
use synod_schema::Signed;
use synod_state::clock::{Renewal, Voters};
use synod_state::local::{MAX_IMPLEMENTATION_CHARS, WHICH_IMPLEMENTATION};
use synod_state::{self as state, Past, StateMachine};
use synod_storage::panic_message;

type TimeSource = dyn Fn(&Space<'_>, Seq) -> Option<u64> + Send + Sync;

/// What a service runs with in one epoch.
#[derive(Clone)]
pub(crate) struct Setting {
    /// The names of the clients that the descriptor lists.
    pub(crate) names: BTreeMap<ClientId, Arc<str>>,
    pub(crate) voters: Voters,
    /// The name of the cluster, for which users sign.
    pub(crate) cluster: Digest,
    /// The agreed time in a batch, in milliseconds since 1970. Tests have times of their own.
    pub(crate) time_ms: Arc<TimeSource>,
    /// The longest time that clocks measure at once. Tests shorten or skip time, and need no steps.
    pub(crate) step: Duration,
    pub(crate) envelopes: Envelopes,
    pub(crate) past: Past,
    pub(crate) migrations: Migrations,
    /// The clock of the replica. There is none in tests, where a timer that fails is a panic.
    pub(crate) clock: Option<Arc<RunningClock>>,
    /// Whether [`Service::metrics`] has panicked.
    metrics_have_failed: Arc<AtomicBool>,
}

impl Setting {
    /// That of the newest epoch in a chain, without migrations and without a clock.
    pub(crate) fn of(chain: &Chain) -> Self {
        let descriptor = chain.current().contents();
        let clients = descriptor.clients.iter().chain(descriptor.grants().iter().map(|grant| &grant.client));
        let names = clients.map(|client| (ClientId::new(client.key), client.name.as_str().into())).collect();
        let envelopes = Envelopes::of(chain);
        let first = &chain.clusters()[0];
        let is_checked = Rulebook::of(descriptor).services == Services::Checked;
        let past = Past {
            stores_any_value: envelopes == Envelopes::Refused,
            restored_at: restored_at(first.contents().origin()),
            is_checked,
            is_migrating: false,
        };
        let new = Self::new(names, request::voters(chain.current()));
        Self { cluster: first.digest(), step: STEP, envelopes, past, ..new }
    }

    /// That of a new cluster with these clients.
    pub(crate) fn new(names: BTreeMap<ClientId, Arc<str>>, voters: Voters) -> Self {
        Self {
            names,
            voters,
            cluster: Digest([0; 32]),
            time_ms: Arc::new(|space, _| space.0.audit_log().latest_date_ms()),
            step: Duration::MAX,
            envelopes: Envelopes::Taken,
            past: Past { is_checked: true, ..Past::default() },
            migrations: Migrations::default(),
            clock: None,
            metrics_have_failed: Arc::default(),
        }
    }
}

/// The batch from which a restored cluster has started. A service's own first state has lost no events.
pub(crate) fn restored_at(origin: Option<Origin>) -> u64 {
    origin.filter(|origin| origin.seq > first_state::ORIGIN).map_or(0, |origin| origin.seq.get())
}

/// A service in one epoch.
pub(crate) struct Machine<S> {
    pub(crate) service: Arc<S>,
    pub(crate) setting: Setting,
    collections: Vec<Collection>,
}

impl<S: Service> Machine<S> {
    /// Panics if two listed collections share a name. Only tests get here with such a service.
    pub(crate) fn new(service: Arc<S>, setting: Setting) -> Self {
        let collections = service.collections();
        shapes::check_names(S::NAME, &collections).unwrap_or_else(|error| panic!("{error}"));
        Self { service, setting, collections }
    }

    /// The encoded answer to a client.
    fn serve(&self, space: &mut Space<'_>, context: &state::Context, bytes: &[u8]) -> Result<Bytes, Failure> {
        // Prefixes mean nothing here, because only the service knows which keys an operation concerns.
        let restricted = space.0.take_over_rights();
        if restricted.as_ref().is_some_and(|rights| !rights.may_read_all()) {
            return Err(Failure::NotPermitted);
        }
        let request = Request::<S>::parse(bytes).filter(|request| match request {
            Request::Plain(_) => self.setting.envelopes != Envelopes::Required,
            Request::Enveloped(Envelope::Counter { .. } | Envelope::Signed(_)) => self.setting.past.is_checked,
            Request::Enveloped(_) => self.setting.envelopes != Envelopes::Refused,
        });
        let request = request.ok_or(Failure::NotUnderstood)?;
        let listed = || self.setting.names.get(&context.client).cloned().unwrap_or_default();
        let name = space.0.system_tables().name(context.client).map_or_else(listed, Arc::from);
        let caller = Context::named(context, name, (self.setting.time_ms)(space, context.seq));
        let is_read = matches!(request, Request::Enveloped(Envelope::Read { .. }));
        let before = timers::totals(space);
        let answered = match request {
            Request::Enveloped(Envelope::Events { service, stream, after }) => {
                return match service == S::NAME && !stream.contains('\0') {
                    false => Err(Failure::NotUnderstood),
                    true if !self.service.may_follow(space, &caller, stream) => Err(Failure::NotPermitted),
                    true => Ok(answer(&Page::of(space, stream, after, context.room))),
                };
            }
            Request::Enveloped(Envelope::Counter { service, user }) => {
                return self.user(space, service, user).map(|user| answer(&users::next_counter(space, user)));
            }
            Request::Enveloped(Envelope::Signed(signed)) => Answered::OfUser(self.serve_user(space, caller, &signed)?),
            request => {
                Answered::Plain(self.service.apply(space, &caller, request.operation().ok_or(Failure::NotUnderstood)?))
            }
        };
        if is_read && space.0.has_written() {
            return Err(Failure::NotReadOnly);
        }
        if restricted.is_some_and(|rights| !rights.are_full()) && space.0.has_written() {
            return Err(Failure::NotPermitted);
        }
        if space.0.must_refuse_for_budget() && !space.is_aborted() {
            return Err(Failure::BudgetSpent);
        }
        self.check_writes(space, before)?;
        match answered {
            Answered::Plain(plain) if space.is_aborted() => Ok(answer(&plain)),
            Answered::Plain(plain) => quota::check(space, S::QUOTA_BYTES).map(|()| answer(&plain)),
            Answered::OfUser(result) => Ok([&[OK], &result[..]].concat().into()),
        }
    }

    /// The user with this key, in a request for this version of the service.
    fn user(&self, space: &Space<'_>, service: &str, key: [u8; 32]) -> Result<Caller, Failure> {
        if service != S::NAME {
            return Err(Failure::NotUnderstood);
        }
        if self.service.is_user(space, Caller(key)) { Ok(Caller(key)) } else { Err(Failure::NoUser) }
    }

    /// The encoded result of a user's operation, whose counter is spent then.
    fn serve_user(&self, space: &mut Space<'_>, carrier: Context, request: &Signed<'_>) -> Result<Bytes, Failure> {
        let user = self.user(space, request.service, request.user)?;
        if !request.is_genuine(&self.setting.cluster) {
            return Err(Failure::NoUser);
        }
        let context = carrier.of_user(user);
        users::execute_once(space, request, &self.setting.cluster, S::QUOTA_BYTES, |space| {
            // The counter is spent even if the operation fails, or its carrier could try it again later.
            let mut result = Err(Failure::NotUnderstood);
            let _ = space.0.attempt(|space| {
                let space = Space::of_mut(space);
                result = self.apply_for_user(space, &context, request.operation);
                if result.is_ok() && !space.is_aborted() { Ok(()) } else { Err(()) }
            });
            result.unwrap_or_else(failure::<S>)
        })
    }

    fn apply_for_user(&self, space: &mut Space<'_>, context: &Context, operation: &[u8]) -> Result<Bytes, Failure> {
        let before = timers::totals(space);
        let apply = || Some(answer(&self.service.apply(space, context, decode_operation(operation).ok()?)));
        let answered = match catch_unwind(AssertUnwindSafe(apply)) {
            Ok(answered) => answered.ok_or(Failure::NotUnderstood)?,
            Err(panic) if self.setting.clock.is_none() || !space.0.is_whole() => resume_unwind(panic),
            Err(panic) => {
                // A state that could not be read is no fault of the operation.
                space.0.check_store();
                space.0.note_defect();
                tracing::error!("the operation of a user has panicked: {}", panic_message(&*panic));
                return Err(Failure::Panicked);
            }
        };
        if !space.is_aborted() {
            self.check_writes(space, before)?;
            quota::check(space, S::QUOTA_BYTES)?;
        }
        Ok(answered)
    }

    /// Checks the limits of what the service has written, and tells the clock of new timers.
    fn check_writes(&self, space: &mut Space<'_>, before: Totals) -> Result<(), Failure> {
        space.refused().map_or(Ok(()), |error| Err(Failure::from(error)))?;
        // An empty collection takes any type. If that is not the listed one, every replica would stop on this state.
        if space.0.has_written()
            && let Err(why) = shapes::check_all(&self.collections, space)
        {
            tracing::error!("an operation is undone, because then {why}");
            space.0.note_defect();
            return Err(Failure::Panicked);
        }
        match timers::totals(space) {
            after if after.renewal == before.renewal => {}
            _ if self.setting.voters.clients.is_empty() => return Err(Failure::NoClocks),
            after if after.timers > MAX_TIMERS => return Err(Failure::TooManyTimers),
            _ => {
                if let Some(clock) = &self.setting.clock {
                    clock.tell_of_news();
                }
            }
        }
        Ok(())
    }

    /// The encoded answer to the client of a replica, which may do nothing but list timers and vote on them.
    fn serve_clock(&self, space: &mut Space<'_>, context: &state::Context, bytes: &[u8]) -> Result<Bytes, Failure> {
        // That client has no rights, and its job does not depend on them.
        space.0.take_over_rights();
        match Envelope::parse(bytes) {
            // Otherwise a faulty replica could keep the others busy with lists. A correct clock asks again.
            Some(Envelope::Timers { .. }) if space.0.terms().is_further => Err(Failure::NotPermitted),
            Some(Envelope::Timers { after }) => {
                Ok(answer(&timers::page(space, after, context.room, self.setting.step)))
            }
            Some(Envelope::Expired { id, renewal }) => {
                let Setting { voters, step, .. } = &self.setting;
                let before = timers::totals(space);
                let vote = timers::TimerVote { id, voted: Renewal(renewal), voter: context.client };
                let fired = timers::count(space, vote, voters, *step);
                self.check_writes(space, before)?;
                let has_fired = fired.is_some();
                if let Some(key) = fired {
                    let timer = Timer::new(key, context.seq.get()).typed_by(space);
                    self.fire(space, &timer);
                }
                Ok(answer(&has_fired))
            }
            Some(_) | None => Err(Failure::NotPermitted),
        }
    }

    /// The numbers of [`Service::metrics`], unless that has panicked.
    fn own_numbers(&self, space: &Space<'_>) -> Vec<(&'static str, f64)> {
        if self.setting.metrics_have_failed.load(Ordering::Relaxed) {
            return Vec::new();
        }
        catch_unwind(AssertUnwindSafe(|| self.service.metrics(space))).unwrap_or_else(|panic| {
            if !space.0.is_whole() {
                resume_unwind(panic);
            }
            tracing::error!("the service has panicked in `metrics`, so its numbers stand still until a restart");
            self.setting.metrics_have_failed.store(true, Ordering::Relaxed);
            Vec::new()
        })
    }

    /// Calls the service for a timer that was removed. The timer stays removed if that call fails, because the call
    /// would fail again and again.
    fn fire(&self, space: &mut Space<'_>, timer: &Timer) {
        let fired = space.0.attempt(|space| {
            let space = Space::of_mut(space);
            let before = timers::totals(space);
            match catch_unwind(AssertUnwindSafe(|| self.service.on_timer(space, timer))) {
                Err(panic) if self.setting.clock.is_none() || !space.0.is_whole() => resume_unwind(panic),
                Err(_) => {
                    space.0.note_defect();
                    Err("the service panicked".to_owned())
                }
                Ok(()) if space.is_aborted() => Err("the service aborted it".to_owned()),
                Ok(()) => self.check_writes(space, before).map_err(|failure| failure.to_string()),
            }
        });
        if let Err(why) = fired {
            let sentence = format!("the timer of {} has fired without effect: {why}", readable_key(&timer.key));
            assert!(self.setting.clock.is_some(), "{sentence}");
            tracing::error!("{sentence}. This is a defect of the service, not of synod");
        }
    }
}

/// What a service has answered.
enum Answered<A> {
    Plain(A),
    /// An encoded result, which may be a failure.
    OfUser(Bytes),
}

/// How postcard begins a result that is no failure.
const OK: u8 = 0;

fn failure<S: Service>(failure: Failure) -> Bytes {
    encode::<service::Result<S>>(&Err(failure)).expect("a failure can be encoded")
}

fn answer<T: Serialize>(answer: &T) -> Bytes {
    encode(&Ok::<&T, Failure>(answer)).expect("an answer can be encoded")
}

impl<S: Service> StateMachine for Machine<S> {
    fn apply(&self, space: &mut state::Space<'_>, context: &state::Context, operation: &Bytes) -> Bytes {
        space.set_past(self.setting.past);
        let space = Space::of_mut(space);
        let is_clock = self.setting.voters.clients.contains(&context.client);
        let served =
            if is_clock { self.serve_clock(space, context, operation) } else { self.serve(space, context, operation) };
        let why = match served {
            Ok(bytes) if bytes.len() <= context.room => {
                quota::count(space);
                return bytes;
            }
            Ok(bytes) => Failure::AnswerTooLong { bytes: bytes.len() as u64, room: context.room as u64 },
            Err(failure) => failure,
        };
        space.abort();
        failure::<S>(why)
    }

    fn after_panic(&self) -> Option<Bytes> {
        Some(failure::<S>(Failure::Panicked))
    }

    fn may_grow(&self, operation: &Bytes) -> bool {
        let operation = match Request::<S>::parse(operation) {
            Some(Request::Enveloped(Envelope::Read { .. })) | None => None,
            // The counter of a user is stored, whatever its operation does.
            Some(Request::Enveloped(Envelope::Signed(_))) => return true,
            Some(request) => request.operation(),
        };
        operation.is_some_and(|operation| self.service.may_grow(&operation))
    }

    fn check_state(&self, space: &state::Space<'_>) -> Result<(), String> {
        let mut map = space.to_map();
        let mut space = Space::in_map(&mut map);
        space.0.set_past(self.setting.past);
        shapes::check_all(&self.collections, &space)
    }

    fn answer_locally(&self, question: &Bytes) -> Option<Bytes> {
        let name = || self.service.implementation().chars().take(MAX_IMPLEMENTATION_CHARS).collect::<String>().into();
        let time_left = || remaining::answer(self.setting.clock.as_ref()?, question);
        (question == WHICH_IMPLEMENTATION).then(name).or_else(time_left)
    }

    fn measure(&self, space: &state::Space<'_>) -> Vec<(&'static str, f64)> {
        let space = Space::of(space);
        let mut numbers = self.own_numbers(space);
        numbers.extend(quota::gauge(space, S::QUOTA_BYTES));
        numbers
    }

    fn migrate(&self, space: &mut state::Space<'_>, successor: Option<&ServiceName>) -> bool {
        space.set_past(Past { stores_any_value: false, ..self.setting.past });
        self.setting.migrations.run(Space::of_mut(space), successor)
    }
}

#[cfg(test)]
mod tests;
