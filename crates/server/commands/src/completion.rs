//! `synod completion`: prints a script with which a shell completes the commands and options of this program.

use crate::failure::Failure;
use crate::{output, program};
use clap::{Args, CommandFactory};
use clap_complete::Shell;

/// Print a script that completes commands and options in your shell
#[derive(Args, Debug)]
#[command(after_help = "\
Example:
  synod completion bash > completion.bash
  source completion.bash")]
pub struct Completion {
    /// The shell that will read the script
    shell: Shell,
}

/// Prints the script for the program whose command line is `Cli`.
pub fn run<Cli: CommandFactory>(arguments: &Completion) -> Result<(), Failure> {
    let mut command = program::command::<Cli>();
    let name = command.get_name().to_owned();
    // For bash, the generator spells a hyphen in the program's name in two ways, and its script then completes nothing
    // after the first word. So it gets a name without one.
    let stand_in = if arguments.shell == Shell::Bash { name.replace('-', "_") } else { name.clone() };
    // The generator panics if it cannot write, as it cannot to a closed pipe.
    let mut script = Vec::new();
    clap_complete::generate(arguments.shell, &mut command, &stand_in, &mut script);
    output::print(&String::from_utf8_lossy(&script).replace(&stand_in, &name))
}
