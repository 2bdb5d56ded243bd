//! The help lists every command in a group, and every option of a release keeps its meaning.

use crate::support::{command, synod};
use clap::error::ErrorKind;
use clap::{Arg, Command, CommandFactory, Parser};
use synod_lab_commands::program::Cli;

/// The options in the help texts of release 2.0.0, in the format of `checks/pages/options.txt`.
const RELEASED: &str = include_str!("options-2.0.0.txt");

fn parse(line: &str) -> Result<Cli, clap::Error> {
    Cli::try_parse_from(format!("synod {line}").split_whitespace())
}

/// All that the program has read from a valid command line.
fn meaning(line: &str) -> String {
    format!("{:?}", parse(line).unwrap())
}

/// A value that a release took for an option, whose help called that value `placeholder`.
fn sample(name: &str, placeholder: &str) -> &'static str {
    match (name, placeholder.trim_end_matches("...")) {
        (_, "" | "[<DIGESTS>]" | "[<FILE>...]" | "[<PREFIX>...]") => "",
        ("protocol", _) => "pbft",
        ("attack", _) => "silent",
        ("client-attack", _) => "flood",
        ("edition", _) => "2027",
        ("governance", _) => "joint",
        ("design", _) => "all-answers",
        ("cipher-suites", _) => "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
        ("value-size" | "changed-size", _) => "2KiB",
        ("coord-key", _) | (_, "<DIGEST>") => "5866666666666666666666666666666666666666666666666666666666666666",
        (_, "<FINGERPRINT>") => "0123-4567-89ab-cdef-0123-4567",
        (_, "<TIME>" | "<DURATION>") => "90s",
        (_, "<SIZE>") => "512MiB",
        (_, "<URL>" | "<URLS>") => "http://127.0.0.1:7000",
        (_, "<HOST:PORT>" | "<HOST[:PORT]>") => "127.0.0.1:7000",
        (_, "<IP>") => "127.0.0.1",
        (_, "<N=CARD>" | "<N=HOST[:PORT]>") => "3=erin",
        (_, "<FROM> <TO>") => "a b",
        (_, "<NAME>") => "erin",
        _ => "4",
    }
}

fn has_default(option: &Arg, default: &str) -> bool {
    match option.get_default_values() {
        // The command chooses the default, and the help names it.
        [] => option.get_help().unwrap().to_string().split_once("[default:").is_some_and(|it| it.1.contains(default)),
        values => values == [default] || values == [format!("{default}s").as_str()],
    }
}

/// Checks one line of the record against the command with this path.
fn check_option(command: &Command, path: &str, line: &str) {
    let mut fields = line.split(" | ");
    let usage = fields.next().unwrap();
    let (name, placeholder) = usage.split_at(usage.find([' ', '[']).unwrap_or(usage.len()));
    let field = |key| fields.clone().find_map(|field| field.strip_prefix(key));
    let is_named = |it: &&Arg| it.get_long() == Some(name);
    let option = command.get_arguments().find(is_named).unwrap_or_else(|| panic!("{path} has lost --{name}"));
    assert_eq!(option.get_env().and_then(|variable| variable.to_str()), field("env "), "{path} --{name}");
    // A default of several words describes a rule.
    let default = field("default ").filter(|default| !default.contains(' '));
    assert!(default.is_none_or(|default| has_default(option, default)), "{path} --{name} has another default");
    let value = default.filter(|default| !["f", "all"].contains(default)).unwrap_or(sample(name, placeholder.trim()));
    let separator = if placeholder.starts_with("[=") { '=' } else { ' ' };
    if let Err(error) = parse(&format!("{path} --{name}{separator}{value}")) {
        // Clap looks for missing arguments only after it has read all that were given.
        let is_incomplete = matches!(error.kind(), ErrorKind::MissingRequiredArgument | ErrorKind::MissingSubcommand);
        assert!(is_incomplete, "{path} --{name} {value}: {error}");
    }
}

#[test]
fn every_released_option_takes_its_values_and_has_its_default() {
    let mut program = Cli::command();
    program.build();
    let (mut path, mut checked) = ("", 0);
    for line in RELEASED.lines() {
        path = line.strip_prefix("synod").map_or(path, str::trim);
        let command = path.split_whitespace().fold(&program, |outer, name| outer.find_subcommand(name).unwrap());
        if let Some(option) = line.strip_prefix("  --") {
            check_option(command, path, option);
            checked += 1;
        }
    }
    assert!(checked > 450, "only {checked} options were read from the records");
}

#[test]
fn bare_numbers_are_seconds_and_bytes() {
    assert_eq!(
        meaning("gateway --auth-token-ttl 300 --max-request-bytes 1048576"),
        meaning("gateway --auth-token-ttl 5m --max-request-bytes 1MiB")
    );
}

#[test]
fn times_and_sizes_that_are_ambiguous_or_too_large_are_refused() {
    for (line, why) in [
        ("genesis draft x --out y --view-timeout 500", "a number and a unit"),
        ("genesis draft x --out y --view-timeout 1500us", "whole milliseconds"),
        ("genesis draft x --out y --batch-size 4GiB", "at most 4294967295 bytes"),
        ("genesis draft x --out y --batch-size 17179869184GiB", "write a size like"),
        ("bench --value-size 2MiB", "at most 1048576 bytes"),
        ("bench --value-size 1,5Ki", "write a size like"),
        ("sim --duration 1m --seed 2", "cannot be used with"),
    ] {
        assert!(parse(line).unwrap_err().to_string().contains(why), "{line}");
    }
}

#[test]
fn only_the_commands_of_any_client_have_a_default_folder() {
    for line in ["status", "kv get x", "client list", "audit log", "audit witness x", "snapshot save x"] {
        assert_eq!(meaning(line), meaning(&format!("{line} --dir cluster/client")));
    }
    for line in ["start", "vote 1", "client revoke x", "change approve x"] {
        assert_eq!(parse(line).unwrap_err().kind(), ErrorKind::MissingRequiredArgument, "{line}");
    }
}

#[test]
fn every_command_has_one_line_of_80_columns_in_one_group_of_the_help() {
    let help = String::from_utf8(command(&["--help"]).env("COLUMNS", "200").output().unwrap().stdout).unwrap();
    for name in Cli::command().get_subcommands().map(Command::get_name) {
        assert_eq!(help.matches(&format!("\n  {name} ")).count(), 1, "`{name}` belongs into one of the GROUPS");
    }
    assert!(help.lines().all(|line| line.len() <= 80), "{help}");
    assert!(synod(&["-h"]).expect(0, &[]).output.lines().count() <= 60);
}

#[test]
fn the_definition_of_the_command_line_is_consistent() {
    Cli::command().debug_assert();
}
