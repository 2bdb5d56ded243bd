//! Asks a person at a terminal before a step that they may not have meant.

use crate::failure::{Cause, Failure};
use std::io::{self, BufRead, IsTerminal, Read, Write};

/// Bytes of the answer that are read, at most.
const LINE_BYTES_MAX: u64 = 256;

/// Whether the person answers yes. `None` in a script, where nobody could answer.
///
/// # Errors
/// If the terminal fails, or is closed without an answer.
pub fn ask_on_terminal(question: &str) -> Result<Option<bool>, Failure> {
    if !io::stdin().is_terminal() || !io::stdout().is_terminal() {
        return Ok(None);
    }
    let failed = |error| Failure::new(Cause::Failed, format_args!("cannot ask on the terminal: {error}"));
    let mut output = io::stdout().lock();
    write!(output, "{question} [y/N] ").map_err(failed)?;
    output.flush().map_err(failed)?;
    let mut answer = String::new();
    if io::stdin().lock().take(LINE_BYTES_MAX).read_line(&mut answer).map_err(failed)? == 0 {
        return Err(Failure::new(Cause::Failed, "the question got no answer, so nothing was done"));
    }
    Ok(Some(["y", "yes"].contains(&answer.trim().to_lowercase().as_str())))
}
