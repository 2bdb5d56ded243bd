//! The help of a whole program, which lists the commands by task.
//!
//! Clap knows only one list of commands, so this module writes the list from the first line of each command's help.

use clap::Command;

/// The tasks with their commands, the most used first. A program leaves out the commands that it does not have.
const GROUPS: [(&str, &[&str]); 7] = [
    ("Run and use a cluster", &["demo", "status", "kv", "start", "gateway", "keyring"]),
    (
        "Make and change a cluster",
        &["init", "export", "plan", "apply", "genesis", "join", "change", "rotate", "endorse"],
    ),
    ("Govern clients", &["client", "vote", "auth", "alarm"]),
    ("Back up and repair", &["snapshot", "recover", "undo", "erase", "state"]),
    ("Audit and prove", &["audit", "proof", "evidence"]),
    ("Learn, simulate and measure", &["lab", "sim", "attacks", "bench"]),
    ("Set up your shell", &["completion", "man"]),
];

/// Gives a program the help that lists its commands in groups.
pub(super) fn grouped(program: Command) -> Command {
    let name = program.get_name();
    let literal = program.get_styles().get_literal();
    let header = program.get_styles().get_header();
    let summary = |command: &Command| command.get_about().map(ToString::to_string).unwrap_or_default();
    let line = |command: &Command| format!("  {literal}{:10}{literal:#}  {}\n", command.get_name(), summary(command));
    let group = |(task, names): (&str, &[&str])| {
        let lines: String = names.iter().filter_map(|name| program.find_subcommand(name)).map(line).collect();
        (!lines.is_empty()).then(|| format!("{header}{task}:{header:#}\n{lines}\n"))
    };
    let groups: String = GROUPS.into_iter().filter_map(group).collect();
    let template = format!(
        "{}\n\n{{usage-heading}} {{usage}}\n\n{groups}\
         `{name} COMMAND --help` describes a command. --version names the release.{{after-help}}",
        summary(&program)
    );
    program.help_template(template)
}
