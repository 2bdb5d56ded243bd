//! A service, its operations and its invariant, as simulated clusters take them.

use super::beginning::{self, Beginning};
use super::model::{Checker, Compared, Described, Record, SECOND, Shortened};
use super::upgrading::{self, Earlier};
use crate::collections::readable_bytes;
use crate::execution::{Machine, Setting};
use crate::request::{Envelope, decode_operation, encode_operation};
use crate::service::{self, Failure, NOT_DECODABLE, Service, decode, encode};
use crate::{Caller, FirstState, Space};
use bytes::Bytes;
use std::fmt::Debug;
use std::sync::Arc;
use synod_clusters::{Agent, Alone, Clocks, Model, Options, ServiceUnderTest, client_id};
use synod_state::{Context, StateMachine};
use synod_testkit::chooser::Chooser;

/// Draws the operations of a simulation. The seed decides what comes.
pub struct Random<'a> {
    choose: &'a mut dyn Chooser,
    names: &'a [Arc<str>],
    client: usize,
}

impl<'a> Random<'a> {
    /// A number from 0 to `bound`, which is not included.
    ///
    /// # Panics
    /// If `bound` is 0.
    pub fn below(&mut self, bound: u64) -> u64 {
        self.choose.choose("operation", usize::try_from(bound).unwrap_or(usize::MAX)) as u64
    }

    /// One of these.
    ///
    /// # Panics
    /// If there is none.
    pub fn pick<T: Copy>(&mut self, from: &[T]) -> T {
        from[self.choose.choose("operation", from.len())]
    }

    /// The name of the client that sends the operation.
    pub fn client(&self) -> &'a str {
        &self.names[self.client]
    }

    /// The id of the client with this name, for operations that concern another client.
    ///
    /// # Panics
    /// If the simulation has no such [client](super::Simulation::clients).
    pub fn caller(&self, name: &str) -> Caller {
        let number = self.names.iter().position(|other| **other == *name);
        Caller::of(client_id(number.unwrap_or_else(|| panic!("there is no client `{name}`; name it with `clients`"))))
    }
}

type Draw<S> = dyn Fn(&mut Random<'_>) -> <S as Service>::Operation + Send + Sync;
type Invariant = dyn Fn(&Space<'_>) + Send + Sync;
/// Makes an instance of an implementation, and gives its name.
type Make = dyn Fn(Setting, Option<&Earlier>) -> (String, Box<dyn StateMachine>) + Send + Sync;

/// What all runs of a simulation share.
pub(super) struct Subject<S: Service> {
    /// The service, and then its other implementations.
    implementations: Vec<Box<Make>>,
    operation: Box<Draw<S>>,
    /// The version with which a run begins, if it has a switch.
    pub(super) earlier: Option<Earlier>,
    pub(super) first: Option<FirstState>,
    pub(super) invariant: Option<Arc<Invariant>>,
    pub(super) show_answer: Option<fn(&S::Answer) -> String>,
    /// The names of the clients; none if each seed has its own number of clients.
    pub(super) names: Vec<Arc<str>>,
}

/// The subject in one run.
pub(super) struct Run<S: Service> {
    subject: Arc<Subject<S>>,
    names: Vec<Arc<str>>,
    options: Options,
    setting: Setting,
    record: Record,
}

impl<S: Service<Operation: Debug>> Subject<S> {
    pub(super) fn new(operation: impl Fn(&mut Random<'_>) -> S::Operation + Send + Sync + 'static) -> Self {
        Self {
            implementations: Vec::new(),
            operation: Box::new(operation),
            earlier: None,
            first: None,
            invariant: None,
            show_answer: None,
            names: Vec::new(),
        }
    }

    pub(super) fn add_implementation<T: Service>(&mut self, service: impl Fn() -> T + Send + Sync + 'static) {
        self.implementations.push(Box::new(move |setting, earlier| {
            let service = Arc::new(service());
            let name =
                Some(service.implementation()).filter(|name| !name.is_empty()).unwrap_or(std::any::type_name::<T>());
            let name = name.to_owned();
            let machine = Machine::new(service, setting);
            (name, if let Some(earlier) = earlier { earlier.before(machine) } else { Box::new(machine) })
        }));
    }

    pub(super) fn in_run(self: &Arc<Self>, options: &Options, record: Record) -> Run<S> {
        let numbered = (1..=options.load.clients).map(|number| format!("client-{number}").into());
        let names = if self.names.is_empty() { numbered.collect() } else { self.names.clone() };
        let mut setting =
            Setting::new((0..).map(client_id).zip(names.iter().cloned()).collect(), Clocks::voters(options));
        setting.time_ms = Arc::new(|_, batch| beginning::lagging_time_ms(batch));
        Run { subject: self.clone(), names, options: options.clone(), setting, record }
    }
}

impl<S: Service> Run<S> {
    /// A new instance of an implementation, and its name.
    fn instance(&self, make: &Make) -> (String, Box<dyn StateMachine>) {
        let (name, machine) = make(self.setting.clone(), self.subject.earlier.as_ref());
        let Some(first) = self.subject.first.clone() else { return (name, machine) };
        (name, Box::new(Beginning { first, machine }))
    }
}

impl<S: Service<Operation: Debug>> ServiceUnderTest for Run<S> {
    fn machine(&self) -> Box<dyn StateMachine> {
        self.instance(&self.subject.implementations[0]).1
    }

    fn model(&self) -> Box<dyn Model> {
        let service = Arc::new(self.subject.in_run(&self.options, Record::default()));
        let alone = Alone::new(Box::new(Compared { own: self.machine(), service, record: self.record.clone() }));
        let is_upgraded = self.subject.earlier.is_some();
        let has_first_state = self.subject.first.is_some();
        let alone = match self.subject.invariant.clone() {
            None => alone,
            Some(invariant) => alone.with_invariant(move |space| {
                let space = Space::of(space);
                if (!is_upgraded || upgrading::has_switched(space)) && (!has_first_state || beginning::has_begun(space))
                {
                    invariant(space);
                }
            }),
        };
        Box::new(Checker::new(alone, self.record.clone(), self.setting.voters.clone()))
    }

    fn operation(&self, client: usize, number: u64, choose: &mut dyn Chooser) -> Bytes {
        let mut random = Random { choose, names: &self.names, client };
        let middle = self.options.load.requests / 2;
        match &self.subject.earlier {
            Some(earlier) if number < middle => return (earlier.operation)(&mut random),
            Some(_) if number == middle => return upgrading::switch(),
            Some(_) | None => {}
        }
        let operation = (self.subject.operation)(&mut random);
        encode_operation(&operation).unwrap_or_else(|why| panic!("the operation {operation:?} {why}"))
    }

    fn agents(&self) -> Vec<Box<dyn Agent>> {
        // A request from before a restart, or of the adversary, may have stood before a clock's own in the batch.
        let is_excused = |results: &[Bytes]| results == encode(&Err::<(), _>(Failure::NotPermitted)).ok().as_slice();
        Clocks { encoding: &Shortened, second: SECOND, is_excused }.agents(&self.options)
    }

    fn describe(&self, operation: &Bytes) -> String {
        match (decode_operation::<S::Operation>(operation).ok(), Envelope::parse(operation)) {
            (Some(operation), _) => format!("{operation:?}"),
            (None, Some(Envelope::Timers { .. })) => "which timers are set?".to_owned(),
            (None, Some(Envelope::Expired { id, .. })) => format!("timer {id} has expired"),
            (None, Some(_) | None) => {
                let earlier = self.subject.earlier.as_ref().and_then(|earlier| earlier.describe(operation));
                earlier.unwrap_or_else(|| format!("{operation:?}"))
            }
        }
    }
}

impl<S: Service<Operation: Debug>> Described for Run<S> {
    fn instances(&self) -> Vec<(String, Box<dyn StateMachine>)> {
        self.subject.implementations.iter().map(|make| self.instance(make)).collect()
    }

    fn operation(&self, context: &Context, operation: &Bytes) -> String {
        let name = self.setting.names.get(&context.client).map_or("a replica's clock", |name| name);
        format!("{}, sent by {name}, in batch {}", self.describe(operation), context.seq)
    }

    fn answer(&self, operation: &Bytes, result: &Bytes) -> Result<String, String> {
        match (decode::<service::Result<S>>(result), self.subject.show_answer) {
            _ if decode_operation::<S::Operation>(operation).is_err() => Ok(readable_bytes(result)),
            (None, _) => Err(format!("the answer to {} {NOT_DECODABLE}", self.describe(operation))),
            (Some(Err(failure)), _) => Ok(failure.to_string()),
            (Some(Ok(answer)), Some(show)) => Ok(show(&answer)),
            (Some(Ok(_)), None) => {
                Ok(format!("encoded as {} (`show_answers` decodes it)", readable_bytes(&result[1..])))
            }
        }
    }
}
