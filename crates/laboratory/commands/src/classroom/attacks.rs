//! The names of attacks on the command line: those of `synod attacks`, and three that courses use.

use synod_attacks::SCHEDULE;
use synod_attacks::pbft::CONSPIRE;
use synod_kernel::Protocol;
use synod_lab::Attack;
use synod_terminal::failure::{Cause, Failure};

/// A name that courses use.
struct Classic {
    name: &'static str,
    /// The attack that it stands for, if the protocol tolerates crashes only.
    on_paxos: &'static str,
    /// The same, if the protocol tolerates lies.
    on_others: &'static str,
}

const CLASSICS: [Classic; 3] = [
    Classic { name: "SAFETY", on_paxos: "two-values", on_others: "equivocate" },
    Classic { name: "LIVENESS", on_paxos: "climb", on_others: "suspect-always" },
    Classic { name: "IGNORE_PREPARED", on_paxos: "own-value", on_others: "shade-reports" },
];

/// The name in `synod attacks` for a name that was typed, in upper or lower case.
pub(crate) fn catalogue_name(protocol: Protocol, name: &str) -> String {
    match CLASSICS.iter().find(|classic| classic.name.eq_ignore_ascii_case(name)) {
        Some(classic) if protocol.survives_lies() => classic.on_others.to_owned(),
        Some(classic) => classic.on_paxos.to_owned(),
        None => name.to_ascii_lowercase(),
    }
}

/// The attack of this name.
///
/// # Errors
/// If there is no such attack on this protocol.
pub(crate) fn attack(protocol: Protocol, name: Option<&str>) -> Result<Attack, Failure> {
    let Some(name) = name else { return Ok(Attack::NONE) };
    Attack::named(&catalogue_name(protocol, name), protocol).map_err(|error| {
        let names = classic_names().collect::<Vec<_>>().join(", ");
        Failure::new(Cause::Usage, format_args!("--attack: {error}; these names work, too: {names}"))
    })
}

/// The attack of this name, for nodes on a real network, which the attacker does not control.
///
/// # Errors
/// If there is no such attack on this protocol, or if it works only in the simulator.
pub(crate) fn attack_by_nodes(protocol: Protocol, name: Option<&str>) -> Result<Attack, Failure> {
    let attack = attack(protocol, name)?;
    let (what, command) = match attack.name() {
        SCHEDULE => ("it delays messages of others", "lab run"),
        CONSPIRE => ("it needs faulty clients as well", "sim"),
        _ => return Ok(attack),
    };
    let sentence = format!(
        "--attack {attack}: {what}, which only the simulator can do: synod {command} --protocol {protocol} --attack \
         {attack}"
    );
    Err(Failure::new(Cause::Usage, sentence))
}

/// The names that courses use.
pub(crate) fn classic_names() -> impl Iterator<Item = &'static str> {
    CLASSICS.iter().map(|classic| classic.name)
}

/// The name that courses use for an attack, if they have one.
pub(crate) fn classic_name(attack: &str) -> Option<&'static str> {
    let classic = CLASSICS.iter().find(|classic| [classic.on_paxos, classic.on_others].contains(&attack))?;
    Some(classic.name)
}

#[cfg(test)]
mod tests;
