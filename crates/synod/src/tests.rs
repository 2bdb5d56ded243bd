//! The definition of the command line.

use super::Cli;
use clap::CommandFactory;

#[test]
fn the_definition_of_the_command_line_is_consistent() {
    Cli::command().debug_assert();
}
