//! Colours on terminals.

use std::env;
use std::io::{self, IsTerminal};
use synod_lessons::diagram::{Ink, Pieces};

/// Colours text, or leaves it as it is.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Paint {
    is_coloured: bool,
}

impl Paint {
    /// For standard output: colours on a terminal, unless the user wants none (<https://no-color.org>).
    pub(crate) fn of_output() -> Self {
        let is_refused = env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
        let is_dumb = env::var_os("TERM").is_some_and(|value| value == "dumb");
        Self { is_coloured: io::stdout().is_terminal() && !is_refused && !is_dumb }
    }

    /// A line.
    pub(crate) fn line(self, pieces: &Pieces) -> String {
        let text: String = pieces.iter().map(|(ink, text)| self.text(*ink, text)).collect();
        text.trim_end().to_owned() + "\n"
    }

    /// A piece of a line.
    pub(crate) fn text(self, ink: Ink, text: &str) -> String {
        let code = match ink {
            Ink::Plain => return text.to_owned(),
            Ink::Act => "1",
            Ink::Say => "32",
            Ink::Lie => "1;31",
            Ink::Faint => "2",
        };
        if self.is_coloured { format!("\x1b[{code}m{text}\x1b[0m") } else { text.to_owned() }
    }
}
