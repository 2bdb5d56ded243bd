//! Reads a password from standard input, so that it is not on a command line for others to see.

use crate::failure::{Cause, Failure};
use std::io::{self, BufRead, IsTerminal};

/// Bytes of a password in a pipe or a file, at most.
const LINE_BYTES_MAX: usize = 4096;

/// Reads one line. A terminal shows the prompt, and hides what is typed.
///
/// # Errors
/// If standard input has no line of text, or one that is too long.
pub fn ask(prompt: &str) -> Result<String, Failure> {
    let input = io::stdin();
    let line = if input.is_terminal() {
        Some(rpassword::prompt_password(prompt))
    } else {
        // The library would take a pipe's bytes for keystrokes, and silently drop a tab from the password.
        first_line(input.lock())
    };
    let line = line.ok_or_else(|| Failure::new(Cause::Usage, "no password was given"))?;
    line.map_err(|error| Failure::new(Cause::Usage, format_args!("cannot read the password: {error}")))
}

fn first_line(input: impl BufRead) -> Option<io::Result<String>> {
    // The end of the line has up to two bytes.
    match input.take(LINE_BYTES_MAX as u64 + 2).lines().next()? {
        Ok(line) if line.len() > LINE_BYTES_MAX => {
            Some(Err(io::Error::other(format!("it has more than {LINE_BYTES_MAX} bytes"))))
        }
        line => Some(line),
    }
}

#[cfg(test)]
mod tests;
