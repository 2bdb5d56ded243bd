//! Suggests `kv put` for `put`. Clap looks only for similar names, and would suggest `auth`.

use clap::Command;
use clap::error::{ContextKind, ContextValue, Error, ErrorKind};

/// If the unknown command of an error is a command of some groups, has the error suggest these.
pub(super) fn suggest(program: &Command, error: &mut Error) {
    let Some(ContextValue::String(typed)) = error.get(ContextKind::InvalidSubcommand) else { return };
    let is_first_word = std::env::args_os().nth(1).is_some_and(|word| word == **typed);
    if error.kind() != ErrorKind::InvalidSubcommand || !is_first_word {
        return;
    }
    let groups = program.get_subcommands().filter(|group| group.find_subcommand(typed).is_some());
    let found: Vec<String> = groups.map(|group| format!("{} {typed}", group.get_name())).collect();
    if !found.is_empty() {
        error.insert(ContextKind::SuggestedSubcommand, ContextValue::Strings(found));
    }
}
