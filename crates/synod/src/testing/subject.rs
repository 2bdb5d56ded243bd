//! A service, its operations and its invariant, as simulated clusters take them.

use crate::service::{Machine, Service, decode, encode};
use bytes::Bytes;
use std::fmt::Debug;
use std::sync::Arc;
use synod_clusters::{Alone, Model, ServiceUnderTest};
use synod_kernel::chooser::Chooser;
use synod_state::{Space, StateMachine};

/// Draws the operations of a simulation. The seed decides what comes.
pub struct Random<'a>(&'a mut dyn Chooser);

impl Random<'_> {
    /// A number from 0 to `bound`, which is not included.
    ///
    /// # Panics
    /// If `bound` is 0.
    pub fn below(&mut self, bound: u64) -> u64 {
        self.0.choose("operation", usize::try_from(bound).unwrap_or(usize::MAX)) as u64
    }

    /// One of these.
    ///
    /// # Panics
    /// If there is none.
    pub fn pick<T: Copy>(&mut self, from: &[T]) -> T {
        from[self.0.choose("operation", from.len())]
    }
}

type Draw<S> = dyn Fn(&mut Random<'_>) -> <S as Service>::Operation + Send + Sync;
type Invariant = dyn Fn(&Space<'_>) + Send + Sync;

pub(super) struct Subject<S: Service> {
    service: Box<dyn Fn() -> S + Send + Sync>,
    operation: Box<Draw<S>>,
    invariant: Option<Arc<Invariant>>,
}

impl<S: Service> Subject<S> {
    pub(super) fn new(
        service: impl Fn() -> S + Send + Sync + 'static,
        operation: impl Fn(&mut Random<'_>) -> S::Operation + Send + Sync + 'static,
    ) -> Self {
        Self { service: Box::new(service), operation: Box::new(operation), invariant: None }
    }

    pub(super) fn with_invariant(self, invariant: impl Fn(&Space<'_>) + Send + Sync + 'static) -> Self {
        Self { invariant: Some(Arc::new(invariant)), ..self }
    }
}

impl<S: Service<Operation: Debug>> ServiceUnderTest for Subject<S> {
    fn machine(&self) -> Box<dyn StateMachine> {
        Box::new(Machine((self.service)()))
    }

    fn model(&self) -> Box<dyn Model> {
        let alone = Alone::new(self.machine());
        match self.invariant.clone() {
            None => Box::new(alone),
            Some(invariant) => Box::new(alone.with_invariant(move |space| invariant(space))),
        }
    }

    fn operation(&self, _: usize, _: u64, choose: &mut dyn Chooser) -> Bytes {
        encode(&(self.operation)(&mut Random(choose))).expect("an operation can be encoded")
    }

    fn describe(&self, operation: &Bytes) -> String {
        decode::<S::Operation>(operation).map_or_else(|| format!("{operation:?}"), |operation| format!("{operation:?}"))
    }
}
