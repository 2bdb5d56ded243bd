//! A service as the state machine that replicas run: decoding, rights, limits, and the operations of the library.

use crate::Space;
use crate::collections::readable_key;
use crate::context::Context;
use crate::events::Page;
use crate::request::{self, Envelope, Envelopes, Request};
use crate::service::{self, Failure, Service, encode};
use crate::timers::{self, MAX_TIMERS, STEP, Timer, Totals, remaining};
use crate::versions::Migrations;
use bytes::Bytes;
use serde::Serialize;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use synod_kernel::ClientId;
use synod_kernel::change::Chain;
use synod_kernel::descriptor::ServiceName;
use synod_node::RunningClock;
use synod_state::clock::{Renewal, Voters};
use synod_state::local::{MAX_IMPLEMENTATION_CHARS, WHICH_IMPLEMENTATION};
use synod_state::{self as state, Past, StateMachine};

/// What a service runs with in one epoch.
#[derive(Clone)]
pub(crate) struct Setting {
    /// The names of the clients that the descriptor lists.
    pub(crate) names: BTreeMap<ClientId, Arc<str>>,
    pub(crate) voters: Voters,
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
        let origin = chain.clusters()[0].contents().origin();
        let past = Past {
            stores_any_value: envelopes == Envelopes::Refused,
            restored_at: origin.map_or(0, |it| it.seq.get()),
        };
        Self { step: STEP, envelopes, past, ..Self::new(names, request::voters(chain.current())) }
    }

    /// That of a new cluster with these clients.
    pub(crate) fn new(names: BTreeMap<ClientId, Arc<str>>, voters: Voters) -> Self {
        Self {
            names,
            voters,
            step: Duration::MAX,
            envelopes: Envelopes::Taken,
            past: Past::default(),
            migrations: Migrations::default(),
            clock: None,
            metrics_have_failed: Arc::default(),
        }
    }
}

/// A service in one epoch.
pub(crate) struct Machine<S> {
    pub(crate) service: Arc<S>,
    pub(crate) setting: Setting,
}

impl<S: Service> Machine<S> {
    /// The encoded answer to a client.
    fn serve(&self, space: &mut Space<'_>, context: &state::Context, bytes: &[u8]) -> Result<Bytes, Failure> {
        // Prefixes mean nothing here, because only the service knows which keys an operation concerns.
        let restricted = space.0.rights();
        if restricted.as_ref().is_some_and(|rights| !rights.may_read_all()) {
            return Err(Failure::NotPermitted);
        }
        let request = Request::<S>::parse(bytes).filter(|request| match request {
            Request::Plain(_) => self.setting.envelopes != Envelopes::Required,
            Request::Enveloped(_) => self.setting.envelopes != Envelopes::Refused,
        });
        let request = request.ok_or(Failure::NotUnderstood)?;
        let listed = || self.setting.names.get(&context.client).cloned().unwrap_or_default();
        let caller = Context::named(context, space.0.registered_name(context.client).map_or_else(listed, Arc::from));
        if let Request::Enveloped(Envelope::Events { service, stream, after }) = request {
            return match service == S::NAME && !stream.contains('\0') {
                false => Err(Failure::NotUnderstood),
                true if !self.service.may_follow(space, &caller, stream) => Err(Failure::NotPermitted),
                true => Ok(answer(&Page::of(space, stream, after, context.room))),
            };
        }
        let is_read = matches!(request, Request::Enveloped(Envelope::Read { .. }));
        let before = timers::totals(space);
        let answered = self.service.apply(space, &caller, request.operation().ok_or(Failure::NotUnderstood)?);
        if is_read && space.0.has_written() {
            return Err(Failure::NotReadOnly);
        }
        if restricted.is_some_and(|rights| !rights.are_full()) && space.0.has_written() {
            return Err(Failure::NotPermitted);
        }
        if space.0.must_refuse_for_budget() && !space.is_aborted() {
            return Err(Failure::BudgetSpent);
        }
        self.check_writes(space, before).map(|()| answer(&answered))
    }

    /// Checks the limits of what the service has written, and tells the clock of new timers.
    fn check_writes(&self, space: &Space<'_>, before: Totals) -> Result<(), Failure> {
        space.refused().map_or(Ok(()), |error| Err(Failure::from(error)))?;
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
        space.0.rights();
        match Envelope::parse(bytes) {
            // Otherwise a faulty replica could keep the others busy with lists. A correct clock asks again.
            Some(Envelope::Timers { .. }) if space.0.is_further_operation() => Err(Failure::NotPermitted),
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
                    self.fire(space, &Timer::new(key, context.seq.get()));
                }
                Ok(answer(&has_fired))
            }
            Some(Envelope::Call { .. } | Envelope::Read { .. } | Envelope::Events { .. }) | None => {
                Err(Failure::NotPermitted)
            }
        }
    }

    /// Calls the service for a timer that was removed. The timer stays removed if that call fails, because the call
    /// would fail again and again.
    fn fire(&self, space: &mut Space<'_>, timer: &Timer) {
        let fired = space.0.attempt(|space| {
            let space = Space::of_mut(space);
            let before = timers::totals(space);
            match catch_unwind(AssertUnwindSafe(|| self.service.on_timer(space, timer))) {
                Err(panic) if self.setting.clock.is_none() || !space.0.is_whole() => resume_unwind(panic),
                Err(_) => Err("the service panicked".to_owned()),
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
        let failure = match served {
            Ok(bytes) if bytes.len() <= context.room => return bytes,
            Ok(bytes) => Failure::AnswerTooLong { bytes: bytes.len() as u64, room: context.room as u64 },
            Err(failure) => failure,
        };
        space.abort();
        encode::<service::Result<S>>(&Err(failure)).expect("a failure can be encoded")
    }

    fn after_panic(&self) -> Option<Bytes> {
        encode::<service::Result<S>>(&Err(Failure::Panicked)).ok()
    }

    fn may_grow(&self, operation: &Bytes) -> bool {
        let request =
            Request::<S>::parse(operation).filter(|it| !matches!(it, Request::Enveloped(Envelope::Read { .. })));
        request.and_then(Request::operation).is_some_and(|operation| self.service.may_grow(&operation))
    }

    fn answer_locally(&self, question: &Bytes) -> Option<Bytes> {
        let name = || self.service.implementation().chars().take(MAX_IMPLEMENTATION_CHARS).collect::<String>().into();
        let time_left = || remaining::answer(self.setting.clock.as_ref()?, question);
        (question == WHICH_IMPLEMENTATION).then(name).or_else(time_left)
    }

    fn measure(&self, space: &state::Space<'_>) -> Vec<(&'static str, f64)> {
        let space = Space::of(space);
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

    fn migrate(&self, space: &mut state::Space<'_>, successor: Option<&ServiceName>) -> bool {
        space.set_past(Past { stores_any_value: false, ..self.setting.past });
        self.setting.migrations.run(Space::of_mut(space), successor)
    }
}

#[cfg(test)]
mod tests;
