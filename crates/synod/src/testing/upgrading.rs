//! A simulated service that begins as an earlier version, and is migrated in the middle of a run.
//!
//! The switch is an ordered operation here. The handover between epochs does not depend on the service, and has a
//! simulation of its own.

use super::subject::Random;
use crate::Space;
use crate::collections::Item;
use crate::execution::{Machine, Setting};
use crate::request::{Envelope, Envelopes, decode_operation, encode_operation};
use crate::service::{self, Failure, Service, encode};
use crate::versions::{Migrations, Program};
use bytes::Bytes;
use std::fmt::Debug;
use std::sync::Arc;
use synod_kernel::descriptor::ServiceName;
use synod_state::{self as state, Context, Past, StateMachine};

/// Set by the switch.
const SWITCHED: Item<()> = Item::reserved("\0synod\0switched");
/// The switch names a version that no service has.
const SWITCH: Envelope<'static> = Envelope::Call { service: "", operation: &[] };

/// The earlier version, whatever its type.
pub(super) struct Earlier {
    machine: Box<dyn Fn(Setting) -> Box<dyn StateMachine> + Send + Sync>,
    pub(super) operation: Box<dyn Fn(&mut Random<'_>) -> Bytes + Send + Sync>,
    describe: fn(&[u8]) -> Option<String>,
    name: ServiceName,
}

struct Upgrading {
    before: Box<dyn StateMachine>,
    after: Box<dyn StateMachine>,
    migrations: Migrations,
    past: Past,
}

impl Earlier {
    pub(super) fn new<P: Service<Operation: Debug>>(
        service: impl Fn() -> P + Send + Sync + 'static,
        draw: impl Fn(&mut Random<'_>) -> P::Operation + Send + Sync + 'static,
    ) -> Self {
        let machine = move |mut setting: Setting| {
            setting.envelopes = Envelopes::Required;
            Box::new(Machine::new(Arc::new(service()), setting)) as Box<_>
        };
        let operation = move |random: &mut Random<'_>| {
            let drawn = draw(random);
            let operation = encode_operation(&drawn).unwrap_or_else(|why| panic!("the operation {drawn:?} {why}"));
            Envelope::Call { service: P::NAME, operation: &operation }.to_vec().into()
        };
        let describe =
            |operation: &[u8]| Some(format!("{:?} of {}", decode_operation::<P::Operation>(operation).ok()?, P::NAME));
        Self { machine: Box::new(machine), operation: Box::new(operation), describe, name: service::name::<P>() }
    }

    /// A machine that runs this version until the switch, and then `next`.
    pub(super) fn before<S: Service>(&self, next: Machine<S>) -> Box<dyn StateMachine> {
        let program = Program::of(next.service.clone()).unwrap_or_else(|error| panic!("{error}"));
        let migrations = program.migrations_from(Some(&self.name));
        let migrations = migrations.unwrap_or_else(|| panic!("`{}` has no upgrade from `{}`", S::NAME, self.name));
        let past = next.setting.past;
        Box::new(Upgrading { before: (self.machine)(next.setting.clone()), after: Box::new(next), migrations, past })
    }

    /// The switch or an operation of this version, in words.
    pub(super) fn describe(&self, bytes: &[u8]) -> Option<String> {
        match Envelope::parse(bytes)? {
            Envelope::Call { service: "", .. } => Some("the switch".to_owned()),
            Envelope::Call { operation, .. } => (self.describe)(operation),
            _ => None,
        }
    }
}

/// The operation that migrates the state, the first time that it is executed.
pub(super) fn switch() -> Bytes {
    SWITCH.to_vec().into()
}

pub(super) fn has_switched(space: &Space<'_>) -> bool {
    SWITCHED.get(space).is_some()
}

impl StateMachine for Upgrading {
    fn apply(&self, space: &mut state::Space<'_>, context: &Context, operation: &Bytes) -> Bytes {
        if has_switched(Space::of(space)) {
            return self.after.apply(space, context, operation);
        }
        if *operation != switch() {
            return self.before.apply(space, context, operation);
        }
        space.set_past(self.past);
        let space = Space::of_mut(space);
        self.migrations.run_or_panic(space);
        SWITCHED.set(space, &());
        encode(&Ok::<(), Failure>(())).expect("an empty answer can be encoded")
    }

    fn after_panic(&self) -> Option<Bytes> {
        self.after.after_panic()
    }
}
