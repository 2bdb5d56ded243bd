//! Reads a password from standard input, so that it is not on a command line for others to see.

use crate::failure::{Cause, Failure};
use std::io::{self, BufRead, IsTerminal, Read};

/// Bytes that are read from a pipe or a file, at most.
const LINE_BYTES_MAX: u64 = 4096;

/// Reads one line. A terminal shows the prompt, and hides what is typed.
///
/// # Errors
/// If standard input has no line of text.
pub fn ask(prompt: &str) -> Result<String, Failure> {
    let input = io::stdin();
    let line = if input.is_terminal() {
        Some(rpassword::prompt_password(prompt))
    } else {
        // The library would take a pipe's bytes for keystrokes, and silently drop a tab from the password.
        input.lock().take(LINE_BYTES_MAX).lines().next()
    };
    let line = line.ok_or_else(|| Failure::new(Cause::Usage, "no password was given"))?;
    line.map_err(|error| Failure::new(Cause::Usage, format_args!("cannot read the password: {error}")))
}
