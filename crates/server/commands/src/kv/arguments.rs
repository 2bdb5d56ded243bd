//! The command-line arguments of `synod kv`.

use crate::arguments::{CLIENT_FOLDER, parse_duration};
use clap::{Args, Subcommand};
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Read and write keys
///
/// A result counts only when enough replicas have signed it.
///
/// A read returns the newest value. A result is accepted when f+1 replicas give the same one: at least one of them is
/// honest.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  synod kv --dir cluster/client put color blue
  synod kv --dir cluster/client put color blue --receipt put.proof
  synod kv --dir cluster/client get color
  synod kv --dir cluster/client range a z --limit 10 --json
  synod kv --dir cluster/client cas color --value blue green
  synod kv --dir cluster/client import < colors.tsv
  synod kv --dir cluster/client range '' --jsonl > export.jsonl
  synod kv --dir cluster/client import < export.jsonl

A command that ends with code 3 says whether anything may have been written.")]
pub struct Kv {
    /// The client's folder
    #[arg(long, global = true, default_value = CLIENT_FOLDER)]
    pub(crate) dir: PathBuf,
    /// Report as JSON: the result, its revisions, its sequence number, and the replicas that signed it
    #[arg(long, global = true)]
    pub(crate) json: bool,
    /// Write values unchanged, even to a terminal, which may interpret control characters in them
    #[arg(long, global = true)]
    pub(crate) raw: bool,
    /// Send the request to all replicas at once, not to the primary first: avoids a delay if the primary is silent
    #[arg(long, global = true)]
    pub(crate) all: bool,
    /// Also say which replicas have given the accepted answer, and whose answers were dropped; not for `import`
    #[arg(long, global = true)]
    pub(crate) answers: bool,
    /// How long to wait for the result, e.g. 500ms or 30s
    #[arg(long, global = true, value_name = "TIME", default_value = "15s", value_parser = parse_duration)]
    pub(crate) timeout: Duration,
    #[command(subcommand)]
    pub(crate) command: KvCommand,
}

#[derive(Debug, Subcommand)]
pub(crate) enum KvCommand {
    /// Write a key
    Put {
        /// The key
        key: OsString,
        /// The new value
        #[arg(allow_negative_numbers = true, required_unless_present = "file", conflicts_with = "file")]
        value: Option<OsString>,
        /// Take the new value from this file, byte by byte; '-' for standard input
        #[arg(long)]
        file: Option<PathBuf>,
        #[command(flatten)]
        receipt: ReceiptArguments,
    },
    /// Write many keys, read from standard input in the format that `range` prints
    ///
    /// A line is KEY<TAB>VALUE, or JSON as `range --jsonl` writes it: {"key":"color","value":"blue"}, where bytes that
    /// are not text are {"hex":"00ff"}. The first line decides which of the two, and the encoding: UTF-8, or the one
    /// that a byte-order mark names. Blank lines are skipped. Lines that are wrong or ambiguous are refused with their
    /// line number. If the input is a file, that happens before anything is written; if it is a pipe, when the line
    /// arrives. Text is ambiguous if it has further columns, quoted cells, spaces around a cell, bytes that are not
    /// UTF-8, or a first line that looks like a title or a heading. Add --quoted for a file from a spreadsheet, and
    /// --as-is for the text that `range` has printed.
    ///
    /// A lock or a leader's key has to end with its lease, and no import brings a lease along. So a line with
    /// "lease":true is skipped and counted. A key that has a lease in the store stays as it is, and the command ends
    /// with code 1 once it has written the other keys.
    ///
    /// Many writes are in flight at once, and they may happen in any order. If a key occurs twice, its last line wins.
    /// Each key is printed once its write is acknowledged; a key that contains the end of a line is shown escaped,
    /// unless --json is given. Unanswered writes are sent again, until --timeout has passed since the first attempt;
    /// each write still happens at most once.
    Import(ImportArguments),
    /// Read a key; end with code 1 if it is absent
    ///
    /// A line end is added if the value has none. `get KEY --raw > FILE` writes exactly the bytes that `put KEY --file
    /// FILE` has stored. On a terminal, control characters in the value are shown escaped; --raw prints them unchanged.
    Get {
        /// The key
        key: OsString,
    },
    /// Delete a key
    #[command(visible_alias = "delete")]
    Del {
        /// The key
        key: OsString,
        #[command(flatten)]
        receipt: ReceiptArguments,
    },
    /// Read the keys from FROM up to, but not including, TO, in order
    ///
    /// Prints one line KEY<TAB>VALUE for each key. A tab in a key, the end of a line in a key or value, and a lease do
    /// not fit this format. A terminal shows such keys, escaped if need be, and elsewhere they are an error. --jsonl
    /// can represent all keys.
    ///
    /// Many keys are read in several pages, all at one revision. Only the plain store of an older cluster has no
    /// earlier revisions: if it was written to in between, the command says so after printing everything, and ends
    /// with code 1. With --json, the sequence number and the replicas are those of the last page.
    Range(RangeArguments),
    /// Write a key if it is in the expected state; end with code 1 if it is not
    Cas {
        /// The key
        key: OsString,
        #[command(flatten)]
        expected: ExpectedArguments,
        /// The new value
        #[arg(allow_negative_numbers = true, required_unless_present = "file", conflicts_with = "file")]
        new: Option<OsString>,
        /// Take the new value from this file, byte by byte; '-' for standard input
        #[arg(long)]
        file: Option<PathBuf>,
        #[command(flatten)]
        receipt: ReceiptArguments,
    },
}

impl KvCommand {
    /// Where to write the receipt, if one is wanted.
    pub(crate) fn receipt(&self) -> Option<&Path> {
        match self {
            Self::Put { receipt, .. } | Self::Del { receipt, .. } | Self::Cas { receipt, .. } => {
                receipt.receipt.as_deref()
            }
            Self::Import(_) | Self::Get { .. } | Self::Range(_) => None,
        }
    }
}

/// Whether a write is to be proved.
#[derive(Args, Debug)]
pub(crate) struct ReceiptArguments {
    /// Write a receipt to this new or empty file, or with - to standard output. With it `proof verify` shows the
    /// outcome to a third party
    #[arg(long, value_name = "FILE")]
    receipt: Option<PathBuf>,
}

/// How the lines are read and written.
#[derive(Args, Debug)]
pub(crate) struct ImportArguments {
    /// Every line is JSON, even if the first one could also be text
    #[arg(long)]
    pub(crate) jsonl: bool,
    /// Every line is text, to be taken literally: the value is all that follows the first tab. Only a carriage return
    /// at the end of a line still belongs to the line end
    #[arg(long, conflicts_with = "jsonl")]
    pub(crate) as_is: bool,
    /// A cell may be in quotation marks, as a spreadsheet saves text with tabs. It can then have tabs and line ends
    #[arg(long, conflicts_with_all = ["jsonl", "as_is"])]
    pub(crate) quoted: bool,
    /// Also write the keys that had a lease or have one in the store. They then never expire
    #[arg(long)]
    pub(crate) without_leases: bool,
}

/// The range of keys to read.
#[derive(Args, Debug)]
pub(crate) struct RangeArguments {
    /// The first key to read; '' for the first key in the store
    pub(crate) from: OsString,
    /// The key to stop before [default: read to the end]
    pub(crate) to: Option<OsString>,
    /// How many keys to read at most; 0 for all
    #[arg(long, default_value_t = 0)]
    pub(crate) limit: u32,
    /// Print one line of JSON for each key, in the format that `import` reads: {"key":"color","value":"blue"}
    ///
    /// This format can represent all bytes: keys and values that are not text are written as {"hex":"00ff"}. A key
    /// with a lease has "lease":true.
    #[arg(long)]
    pub(crate) jsonl: bool,
    /// Print keys with a lease as if they had none. If they are imported, they never expire
    #[arg(long)]
    pub(crate) without_leases: bool,
}

const CONDITION: &str = "What the key has to be like, one of these";

/// The expected state of the key; exactly one of these is given.
#[derive(Args, Debug)]
#[group(required = true, multiple = false)]
pub(crate) struct ExpectedArguments {
    /// The key must be absent
    #[arg(long, help_heading = CONDITION)]
    pub(crate) absent: bool,
    /// The key must have this value
    #[arg(long, value_name = "OLD", allow_hyphen_values = true, help_heading = CONDITION)]
    pub(crate) value: Option<OsString>,
    /// The key must have been last written at this revision
    #[arg(long, value_name = "REVISION", help_heading = CONDITION)]
    pub(crate) mod_revision: Option<u64>,
}
