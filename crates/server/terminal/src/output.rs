//! Writes results to standard output, as text or as JSON. Everything else goes to standard error.
//!
//! A command that streams a file through standard output has its results written to standard error instead.

mod columns;
mod shell;
mod terminal;

pub use columns::{columns, fitted, hanging, terminal_columns};
pub use shell::{program, shell_word, typed, words};
pub(crate) use terminal::escaped_json;
pub use terminal::{Layout, escaped, escaped_toml};

use crate::failure::{Cause, Failure};
use comfy_table::{CellAlignment, Table, presets};
use serde::{Serialize, Serializer};
use std::io::{self, BufWriter, ErrorKind, Write};
use std::sync::atomic::{AtomicBool, Ordering};

/// Blanks between two columns of a table.
pub const GAP: u16 = 2;

const SAYABLE: &str = "our reports have nothing that JSON cannot say";
const BUFFER_BYTES: usize = 64 << 10;

/// Whether standard output is reserved for a file or for JSON, so that text goes to standard error.
static IS_RESERVED: AtomicBool = AtomicBool::new(false);

/// Whether somebody still reads standard output.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reader {
    /// As far as we know, it is still read.
    Listens,
    /// The reader has closed it.
    Gone,
}

/// From now on prints everything to standard error, because standard output carries a file.
pub fn report_to_standard_error() {
    IS_RESERVED.store(true, Ordering::Relaxed);
}

/// Runs `work`, and sends all that it prints to standard error.
pub fn on_standard_error<T>(work: impl FnOnce() -> T) -> T {
    let was_reserved = IS_RESERVED.swap(true, Ordering::Relaxed);
    let result = work();
    IS_RESERVED.store(was_reserved, Ordering::Relaxed);
    result
}

/// Prints text, and a line end if it has none.
pub fn print(text: &str) -> Result<(), Failure> {
    print_bytes(text.as_bytes())
}

/// Prints bytes unchanged, and a line end if they have none.
pub fn print_bytes(bytes: &[u8]) -> Result<(), Failure> {
    let end: &[u8] = if bytes.ends_with(b"\n") { b"" } else { b"\n" };
    write(&[bytes, end]).map(drop)
}

/// Prints text unchanged, and returns whether it is still read, so that commands that print repeatedly know when to
/// stop.
pub fn show(text: &str) -> Result<Reader, Failure> {
    show_bytes(text.as_bytes())
}

/// Prints bytes unchanged, and returns whether standard output is still read.
pub fn show_bytes(bytes: &[u8]) -> Result<Reader, Failure> {
    write(&[bytes])
}

fn write(pieces: &[&[u8]]) -> Result<Reader, Failure> {
    write_by(|output| {
        for piece in pieces {
            output.write_all(piece)?;
        }
        Ok(())
    })
}

fn write_by(write: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> Result<Reader, Failure> {
    let mut output: Box<dyn Write> = match IS_RESERVED.load(Ordering::Relaxed) {
        true => Box::new(io::stderr().lock()),
        false => Box::new(io::stdout().lock()),
    };
    match write(&mut output).and_then(|()| output.flush()) {
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(Reader::Gone),
        Err(error) => Err(Failure::new(Cause::Disk, format_args!("cannot write to standard output: {error}"))),
        Ok(()) => Ok(Reader::Listens),
    }
}

/// Prints a value as JSON, without having the whole text in memory.
pub fn print_json(value: &impl Serialize) -> Result<(), Failure> {
    write_by(|output| write_json(value, output)).map(drop)
}

fn write_json(value: &impl Serialize, output: &mut dyn Write) -> io::Result<()> {
    let mut output = Harmless(BufWriter::with_capacity(BUFFER_BYTES, output));
    serde_json::to_writer_pretty(&mut output, value)?;
    output.write_all(b"\n").and_then(|()| output.flush())
}

/// Escapes JSON while it is written. The serializer never divides a character.
struct Harmless<W>(W);

impl<W: Write> Write for Harmless<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let json = str::from_utf8(bytes).map_err(io::Error::other)?;
        self.0.write_all(escaped_json(json).as_bytes()).map(|()| bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

/// Formats a value as JSON on one line.
pub fn json_line(value: &impl Serialize) -> String {
    escaped_json(&serde_json::to_string(value).expect(SAYABLE)).into_owned() + "\n"
}

/// A table with its first column aligned to the left, and the others to the right. All rows have as many cells.
pub fn table(rows: &[Vec<String>]) -> String {
    let mut table = grid(rows.iter().map(Vec::as_slice));
    for column in table.column_iter_mut().skip(1) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    table.lines().map(|line| line.trim_end().to_owned() + "\n").collect()
}

/// A table without borders, with a [`GAP`] after each column. The cells are [`escaped`], so each row is one line.
pub fn grid<'a>(rows: impl IntoIterator<Item = &'a [String]>) -> Table {
    let mut table = Table::new();
    table.load_style(presets::NOTHING);
    for row in rows {
        table.add_row(row.iter().map(|cell| escaped(cell.as_bytes(), Layout::Cell)));
    }
    for column in table.column_iter_mut() {
        column.set_padding((0, GAP));
    }
    table
}

/// Serializes bytes as a string if they are UTF-8, else as `{"hex": "…"}`, so nothing is lost.
pub struct Text<'a>(pub &'a [u8]);

impl Serialize for Text<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match std::str::from_utf8(self.0) {
            Ok(text) => serializer.serialize_str(text),
            Err(_) => serializer.collect_map([("hex", hex::encode(self.0))]),
        }
    }
}

#[cfg(test)]
mod tests;
