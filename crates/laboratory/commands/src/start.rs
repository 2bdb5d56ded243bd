//! `synod start` with the option `--attack`, which the lean server does not have.
//!
//! A replica lies only if the descriptor, which the operators have signed, says that it is a development cluster.

use crate::failure::{Cause, Failure};
use clap::Args;
use synod_kernel::Protocol;
use synod_lab::Attack;
use synod_lab::names::UnknownName;
use synod_liars::{Conduct, Role, run_services_as};
use synod_server::start;
use synod_server::store::store_of;
use synod_stores::name::Store;

#[allow(missing_docs, reason = "a comment here would replace the help of the server's command")]
#[derive(Args, Debug)]
#[group(skip)]
pub struct Start {
    #[command(flatten)]
    server: start::Start,
    /// Make this replica lie, to test the others, in one of the ways that `synod attacks` lists: silent, equivocate,
    /// lying-replies, ...; only in a development cluster
    #[arg(long = "attack", value_name = "NAME", value_parser = lie)]
    lie: Option<Attack>,
}

/// Runs the replica.
pub fn run(Start { server, lie }: &Start) -> Result<(), Failure> {
    let Some(lie) = lie else { return start::run(server) };
    let folder = server.open()?;
    let store = store_of(folder.cluster())?;
    let descriptor = folder.cluster().contents();
    if !descriptor.dev {
        let sentence = format!(
            "--attack {lie}: {} is not a development cluster's, and a replica of a real cluster must not lie; make a \
             cluster to try this in with `synod genesis dev`",
            folder.path().display()
        );
        return Err(Failure::new(Cause::Configuration, sentence));
    }
    check_lie(descriptor.protocol, lie.name())?;
    let harmful = if store == Store::Etcd { synod_lab::harmful_operations() } else { Vec::new() };
    server.run_by(&folder, |folder, services, options, shutdown| {
        run_services_as(folder, Conduct { role: &Role::of(lie.name()), harmful: &harmful }, services, options, shutdown)
    })
}

/// The attack of this name. PBFT and its modes have all that any protocol withstands; which of them suit the cluster's
/// protocol is checked when that is known.
pub(crate) fn lie(name: &str) -> Result<Attack, UnknownName> {
    Attack::named(name, Protocol::LinearPbft).or_else(|_| Attack::named(name, Protocol::SpeculativePbft))
}

/// Refuses a lie that the protocol does not withstand, or that does not exist for it.
pub(crate) fn check_lie(protocol: Protocol, lie: &str) -> Result<(), Failure> {
    let withstood = Attack::against(protocol);
    if withstood.iter().any(|attack| attack.name() == lie) {
        return Ok(());
    }
    let is_against = |other: &Protocol| Attack::against(*other).iter().any(|attack| attack.name() == lie);
    let mode = [Protocol::SpeculativePbft, Protocol::LinearPbft].into_iter().filter(is_against);
    let sentence = if let [mode] = mode.collect::<Vec<_>>()[..] {
        format!("there is no attack `{lie}` on {protocol}; it needs a cluster with --protocol {mode}")
    } else if protocol.survives_lies() {
        format!("there is no attack `{lie}` on {protocol}; `synod attacks --brief` lists them")
    } else {
        let known: Vec<&str> = withstood.into_iter().map(Attack::name).collect();
        format!("{protocol} tolerates replicas that stop, and not one that lies ({lie}); try {}", known.join(", "))
    };
    Err(Failure::new(Cause::Usage, sentence))
}
