//! Line editing and history for the prompt, at a terminal.
//!
//! While a line is edited, the terminal is in raw mode, and standard error leads into a pipe whose lines the editor
//! prints above the prompt. Between two lines both are as we found them, because a command then has the terminal.
//!
//! The editor blocks its thread until a line is complete. If the process ends before that, after a signal or a panic,
//! another thread has to restore the terminal. [`Restorer`] does so.

use rustix::stdio::dup2_stderr;
use rustix::termios::{OptionalActions, Termios, tcgetattr, tcsetattr};
use rustyline::error::ReadlineError;
use rustyline::{Config, DefaultEditor, ExternalPrinter};
use std::io::{self, BufRead, BufReader, ErrorKind, IsTerminal, PipeWriter};
use std::os::fd::{AsFd, OwnedFd};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{panic, thread};

/// Lines in the history, at most. The history is never written to disk.
const HISTORY_MAX: usize = 100;

/// Reads lines from the terminal.
pub(super) struct Editor {
    editor: DefaultEditor,
    /// Replaces standard error while a line is edited; `None` if standard error is no terminal that can be redrawn.
    errors: Option<PipeWriter>,
    original: Arc<Original>,
}

/// Restores the terminal when it is dropped.
pub(super) struct Restorer(Arc<Original>);

/// The terminal's mode and standard error, as we found them.
struct Original {
    mode: Termios,
    stderr: OwnedFd,
    /// Whether a line is being edited, so that both may differ from the above.
    is_changed: AtomicBool,
}

impl Editor {
    /// An editor for standard input and output, which must be a terminal.
    pub(super) fn open() -> io::Result<(Self, Restorer)> {
        let config = Config::builder().max_history_size(HISTORY_MAX).map_err(io::Error::other)?;
        // Bracketed paste would join several pasted commands into one line.
        let config = config.auto_add_history(true).bracketed_paste(false).build();
        let mut editor = DefaultEditor::with_config(config).map_err(io::Error::other)?;
        let errors = match editor.create_external_printer() {
            Ok(printer) if io::stderr().is_terminal() => Some(pipe_to(printer)?),
            _ => None,
        };
        let original = Arc::new(Original {
            mode: tcgetattr(io::stdin())?,
            stderr: io::stderr().as_fd().try_clone_to_owned()?,
            is_changed: AtomicBool::new(false),
        });
        // The program's hook ends the process without dropping anything.
        let at_panic = Arc::clone(&original);
        let hook = panic::take_hook();
        panic::set_hook(Box::new(move |panic| {
            at_panic.restore();
            hook(panic);
        }));
        Ok((Self { editor, errors, original: Arc::clone(&original) }, Restorer(original)))
    }

    /// Waits for a line, and returns it with its line end. Returns no bytes after Ctrl-C or Ctrl-D.
    pub(super) fn read_line(&mut self, prompt: &str) -> io::Result<Vec<u8>> {
        loop {
            self.original.is_changed.store(true, Ordering::SeqCst);
            self.errors.as_ref().map(dup2_stderr).transpose()?;
            let line = self.editor.readline(prompt);
            self.original.restore();
            match line {
                Ok(line) => return Ok((line + "\n").into_bytes()),
                Err(ReadlineError::Eof | ReadlineError::Interrupted) => return Ok(Vec::new()),
                Err(ReadlineError::Io(error)) if error.kind() == ErrorKind::InvalidData => {
                    crate::stderr::line("this line is not UTF-8");
                }
                Err(error) => return Err(io::Error::other(error)),
            }
        }
    }
}

impl Original {
    fn restore(&self) {
        if self.is_changed.swap(false, Ordering::SeqCst) {
            // These calls fail only if the terminal is gone.
            let _ = dup2_stderr(&self.stderr);
            let _ = tcsetattr(io::stdin(), OptionalActions::Now, &self.mode);
        }
    }
}

impl Drop for Restorer {
    fn drop(&mut self) {
        self.0.restore();
    }
}

/// Starts a thread that passes each line of a new pipe to the editor's printer.
fn pipe_to(mut printer: impl ExternalPrinter + Send + 'static) -> io::Result<PipeWriter> {
    let (reader, writer) = io::pipe()?;
    let run = move || {
        for line in BufReader::new(reader).split(b'\n').map_while(Result::ok) {
            // As everywhere on standard error, a line that cannot be written is dropped.
            let _ = printer.print(format!("{}\n", String::from_utf8_lossy(&line)));
        }
    };
    thread::Builder::new().name("stderr".to_owned()).spawn(run)?;
    Ok(writer)
}
