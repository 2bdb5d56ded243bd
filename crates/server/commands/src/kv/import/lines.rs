//! Parses the lines of a file as operations: `KEY<TAB>VALUE`, or JSON.
//!
//! The first line decides the format and the encoding, because later lines of a pipe may arrive much later. The memory
//! for a line is bounded, however long the line is.

use super::cells::{AS_IS, Cells};
use super::writes::{self, Leases};
use crate::failure::{Cause, Failure};
use crate::kv::json::{self, Record};
use bytes::Bytes;
use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};
use std::fmt;
use std::io::{self, BufRead, Read};
use synod_kernel::request::MAX_REQUEST_BYTES;
use synod_stores::name::Store;

/// Bytes of a line, at most: JSON may write each byte as `\u0000`, and adds the rest of the object. The key and the
/// value are part of a request, whichever store they are for.
const LINE_MAX: usize = 6 * MAX_REQUEST_BYTES + 1024;

/// The hint where the first line looks like JSON but is not valid.
const HINT: &str = "each line of JSON is an object of its own, as `range --jsonl` writes it";
/// Why an input is refused whose first line has a zero byte.
const ZERO: &str = "a zero byte, so this is no text, or UTF-32, or UTF-16 without a byte-order mark";

/// The format of the lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Form {
    /// To be decided by the first line.
    Unknown,
    /// JSON.
    Json,
    /// Text that is refused if it could be meant in another way than it stands.
    Text,
    /// Text whose cells may be quoted, as a spreadsheet saves it.
    Quoted,
    /// Text that is always taken literally.
    AsIs,
}

/// One write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Line {
    /// The key.
    pub(super) key: Vec<u8>,
    /// The value.
    pub(super) value: Bytes,
    /// The encoded operation, unless the value has to be encrypted.
    pub(super) operation: Bytes,
    /// Whether the line is not to be written, because its key had a lease.
    pub(super) is_skipped: bool,
}

/// Reads an input line by line.
pub(super) struct Lines<R> {
    input: R,
    form: Form,
    service: Store,
    leases: Leases,
    encoding: &'static Encoding,
    number: u64,
    /// Whether no line has been parsed yet.
    is_first: bool,
    remarks: Vec<String>,
}

impl<R: BufRead> Lines<R> {
    /// Starts at the beginning of the input. The writes are for a cluster with this service.
    pub(super) fn new(input: R, form: Form, service: Store) -> Self {
        Self {
            input,
            form,
            service,
            leases: Leases::Respected,
            encoding: UTF_8,
            number: 0,
            is_first: true,
            remarks: Vec::new(),
        }
    }

    /// The same, with this treatment of keys that had a lease or have one.
    pub(super) fn with_leases(self, leases: Leases) -> Self {
        Self { leases, ..self }
    }

    /// The next line that is not blank; `None` at the end. Must not be called again after an error.
    pub(super) fn next(&mut self) -> Result<Option<Line>, Failure> {
        while let Some(line) = self.read()? {
            // The key of such a line would be empty, which is not allowed, so it cannot be an entry.
            let is_blank = b" \t".iter().any(|blank| line.iter().all(|byte| byte == blank));
            if !is_blank {
                let line = if self.form == Form::Quoted { self.whole_row(line)? } else { line };
                return self.parse(&line).map(Some).map_err(|why| self.refused(why));
            }
        }
        Ok(None)
    }

    /// The warnings about the line that was read last; returned once.
    pub(super) fn remarks(&mut self) -> Vec<String> {
        std::mem::take(&mut self.remarks)
    }

    /// The row that begins with this line. It goes on in the next line while a quoted cell is open.
    fn whole_row(&mut self, mut row: Vec<u8>) -> Result<Vec<u8>, Failure> {
        let marks = |line: &[u8]| line.iter().filter(|byte| **byte == b'"').count();
        let begun = self.number;
        let mut seen = marks(&row);
        while seen % 2 == 1 {
            let Some(line) = self.read()?.filter(|line| row.len() + line.len() < LINE_MAX) else {
                return Err(Failure::new(Cause::Usage, format_args!("line {begun}: a quotation mark is not closed")));
            };
            seen += marks(&line);
            row.push(b'\n');
            row.extend(line);
        }
        Ok(row)
    }

    /// The next line without its line end, converted to UTF-8 if it is UTF-16. We find the line ends ourselves,
    /// because a decoding reader such as `encoding_rs_io` would silently replace the damaged characters of a value.
    fn read(&mut self) -> Result<Option<Vec<u8>>, Failure> {
        self.number += 1;
        self.remarks.clear();
        let mut line = Vec::new();
        let mut is_begun = self.number > 1;
        loop {
            let length = line.len();
            let bytes_left = (LINE_MAX + 1 - length) as u64;
            self.input.by_ref().take(bytes_left).read_until(b'\n', &mut line).map_err(unreadable)?;
            let is_over = line.len() == length;
            if !is_begun {
                is_begun = true;
                if let Some((encoding, mark_bytes)) = Encoding::for_bom(&line) {
                    self.encoding = encoding;
                    line.drain(..mark_bytes);
                }
            }
            if self.encoding == UTF_16LE && line.len() % 2 == 1 {
                // In UTF-16 the line-end character has a second byte, which is still to be read.
                self.input.by_ref().take(1).read_to_end(&mut line).map_err(unreadable)?;
            }
            if line.len() > LINE_MAX {
                return Err(self.refused(format_args!("longer than {LINE_MAX} bytes, which no key and value are")));
            }
            if is_over || ends(&line, self.encoding) {
                break;
            }
        }
        if line.is_empty() {
            return Ok(None);
        }
        if self.encoding != UTF_8 {
            let damaged = "half a character of UTF-16: the input is damaged or cut short";
            let text = self.encoding.decode_without_bom_handling_and_without_replacement(&line);
            line = text.ok_or_else(|| self.refused(damaged))?.into_owned().into_bytes();
        }
        if line.pop_if(|last| *last == b'\n').is_some() {
            line.pop_if(|last| *last == b'\r');
        } else {
            let number = self.number;
            let cut = format!("line {number}, the last one, has no end: if the input was cut short, so was its value");
            self.remarks.push(cut);
        }
        Ok(Some(line))
    }

    fn parse(&mut self, line: &[u8]) -> Result<Line, String> {
        let is_first = std::mem::take(&mut self.is_first);
        if self.form == Form::Unknown {
            self.form = form(line)?;
        }
        let Record { key, value, has_lease } = match self.form {
            Form::Json => {
                // A JSON object is complete by itself, so a missing line end needs no warning.
                self.remarks.clear();
                json::parse(line).map_err(|why| if is_first { format!("{why}; {HINT}") } else { why })?
            }
            Form::Unknown | Form::Text | Form::Quoted => {
                if is_first && line.contains(&0) {
                    return Err(format!("{ZERO}; save it as UTF-8, or {AS_IS}"));
                }
                if line.starts_with("\u{feff}".as_bytes()) {
                    return Err(format!(
                        "a byte-order mark, as where files were joined; import each alone, or {AS_IS}"
                    ));
                }
                if line.contains(&b'\r') {
                    return Err(format!("a carriage return within the line; end lines with LF or CRLF, or {AS_IS}"));
                }
                let cells = if self.form == Form::Quoted { Cells::quoted(line)? } else { Cells::unquoted(line)? };
                cells.check_text()?;
                if is_first {
                    cells.check_first()?;
                }
                Record { key: cells.key, value: cells.value, has_lease: false }
            }
            Form::AsIs => {
                let Cells { key, value } = Cells::literal(line)?;
                Record { key, value, has_lease: false }
            }
        };
        let value = Bytes::from(value);
        let operation = writes::encode(self.service, self.leases, &key, value.clone())?;
        Ok(Line { key, value, operation, is_skipped: has_lease && self.leases == Leases::Respected })
    }

    fn refused(&self, why: impl fmt::Display) -> Failure {
        Failure::new(Cause::Usage, format_args!("line {}: {why}", self.number))
    }
}

/// Decides the format by the first line. A line that begins with `{` and has no tab cannot be KEY<TAB>VALUE, so it is
/// JSON.
fn form(line: &[u8]) -> Result<Form, String> {
    match (line.trim_ascii_start().first(), line.contains(&b'\t')) {
        (Some(b'{'), false) => Ok(Form::Json),
        (Some(b'{'), true) if json::parse(line).is_ok() => {
            Err("this may be JSON, or text with a tab in it; say --jsonl or --as-is".to_owned())
        }
        _ => Ok(Form::Text),
    }
}

/// Whether the last character is a line end.
fn ends(line: &[u8], encoding: &'static Encoding) -> bool {
    if encoding == UTF_8 {
        return line.ends_with(b"\n");
    }
    let end = if encoding == UTF_16BE { b"\0\n" } else { b"\n\0" };
    line.ends_with(end) && line.len().is_multiple_of(2)
}

/// The failure if standard input cannot be read.
pub(super) fn unreadable(error: io::Error) -> Failure {
    Failure::new(Cause::Disk, format_args!("cannot read standard input: {error}"))
}

#[cfg(test)]
mod tests;
