//! `synod keyring`: the secrets with which clients encrypt values, so that no replica can read them.
//!
//! `add`, `rotate` and `recover` have the commands of owners, and `owner` what they share. `trust` is the command of a
//! reader, and `remove` that of the operators.

mod add;
mod arguments;
mod owner;
mod recover;
mod remove;
mod replicas;
mod restored;
mod rotate;
mod shares;
mod show;
#[cfg(test)]
mod tests;
mod trust;
mod values;

pub use arguments::KeyringCommand;
pub(crate) use restored::read_restored;

use crate::ceremony::text::quoted;
use crate::failure::Failure;
use crate::session::block_on;

/// Runs the command.
pub fn run(command: &KeyringCommand) -> Result<(), Failure> {
    match command {
        KeyringCommand::Add(arguments) => block_on(add::run(arguments)),
        KeyringCommand::Admit(arguments) => block_on(rotate::admit(arguments)),
        KeyringCommand::Trust(arguments) => block_on(trust::run(arguments)),
        KeyringCommand::Rotate(arguments) => block_on(rotate::run(arguments)),
        KeyringCommand::Recover(arguments) => recover::run(arguments),
        KeyringCommand::Show(arguments) => show::run(arguments),
        KeyringCommand::Check(arguments) => block_on(values::check(arguments)),
        KeyringCommand::Rewrite(arguments) => block_on(values::rewrite(arguments)),
        KeyringCommand::Remove(arguments) => remove::run(arguments),
    }
}

/// How a keyring of release 1.1.0 comes under the rule of the store.
pub(crate) const HOW_TO_ADOPT: &str = "The store does not guard these prefixes for this folder. Their owner runs \
                                       `synod keyring add --adopt` and admits this client, which then runs \
                                       `synod keyring trust`.";

/// Prefixes for a sentence.
pub(crate) fn listed(prefixes: impl IntoIterator<Item = impl AsRef<[u8]>>) -> String {
    prefixes.into_iter().map(|prefix| quoted(prefix.as_ref())).collect::<Vec<_>>().join(", ")
}
