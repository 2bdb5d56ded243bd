//! Runs the seed that a line names, as `synod sim --seed` does with the same protocol and attack.

use crate::{Assault, Attack, Campaign, NamedService, Protocol, Shard, Trace, Workload, protocol};
use synod_testkit::chooser::Seeded;

const USAGE: &str = "write a seed as in `seed 7, protocol = pbft, attack = any`";

/// The trace of the run that a line such as `seed 7, protocol = pbft, attack = any` names.
pub(super) fn trace(line: &str) -> Result<Trace, String> {
    let mut parts = line.split(',').map(str::trim);
    let seed = parts.next().and_then(|part| part.strip_prefix("seed")?.trim().parse().ok()).ok_or(USAGE)?;
    let mut protocol = Protocol::Pbft;
    let mut attack = Attack::NONE.name();
    for part in parts {
        match part.split_once('=').map(|(name, value)| (name.trim(), value.trim())) {
            Some(("protocol", name)) => protocol = protocol::parse(name).map_err(|error| error.to_string())?,
            Some(("attack", name)) => attack = name,
            _ => return Err(USAGE.to_owned()),
        }
    }
    let assault = match attack {
        "any" => Assault::Any,
        name => Assault::Only(Attack::named(name, protocol).map_err(|error| error.to_string())?),
    };
    Ok(Trace::record(campaign(protocol, assault, seed).setup(seed), None, Seeded::new(seed)))
}

/// The campaign of `synod sim` without further options.
fn campaign(protocol: Protocol, assault: Assault, seed: u64) -> Campaign {
    let replicas = protocol.usual_replicas();
    let membership = protocol.membership(replicas, protocol.most_faults(replicas)).expect("the usual size is valid");
    let (corrupt, clients) = match assault {
        Assault::Only(Attack::NONE) => (0, Assault::Only(Attack::NONE)),
        Assault::Only(attack) if !attack.takes_clients() => (membership.tolerated(), Assault::Only(Attack::NONE)),
        Assault::Only(_) | Assault::Any => (membership.tolerated(), Assault::Any),
    };
    Campaign {
        protocol,
        membership,
        larger: None,
        service: NamedService::DEFAULT,
        assault,
        clients,
        workload: Workload::Dense,
        corrupt,
        first: seed,
        seeds: Some(1),
        shard: Shard::WHOLE,
    }
    .with_larger()
}
