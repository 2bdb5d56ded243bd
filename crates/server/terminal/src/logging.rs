//! Writes log events to standard error, as text or as JSON.
//!
//! The variable `SYNOD_LOG` is the filter, e.g. `debug` or `info,synod_node=debug`. Every event is a single line
//! without control characters, and the rate of lines from one call site is limited.

mod flood;

use crate::failure::{Cause, Failure};
use crate::output::{self, Layout};
use crate::stderr::{self, tell};
use clap::ValueEnum;
use flood::Flood;
use std::env::{self, VarError};
use std::fmt;
use std::io::{self, Write};
use tracing::Metadata;
use tracing_subscriber::filter::{FilterExt, LevelFilter};
use tracing_subscriber::layer::{Layer, SubscriberExt};
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{EnvFilter, Registry, fmt as format_lines, registry};

const VARIABLE: &str = "SYNOD_LOG";

/// The format of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum LogFormat {
    /// Lines of text
    Text,
    /// One JSON object per line
    Json,
}

impl fmt::Display for LogFormat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Text => "text",
            Self::Json => "json",
        })
    }
}

/// Starts logging, with the filter in `SYNOD_LOG`, or else with `default`. To be called once.
pub fn start(format: LogFormat, default: &str) -> Result<(), Failure> {
    start_with(format, default, None::<fn(String)>)
}

/// Starts the log, and also calls `hear` with every line of level `info` or above.
pub fn start_overheard(
    format: LogFormat,
    default: &str,
    hear: impl Fn(String) + Clone + Send + Sync + 'static,
) -> Result<(), Failure> {
    start_with(format, default, Some(hear))
}

fn start_with(
    format: LogFormat,
    default: &str,
    hear: Option<impl Fn(String) + Clone + Send + Sync + 'static>,
) -> Result<(), Failure> {
    let filter = match env::var(VARIABLE) {
        Ok(filter) => filter,
        Err(VarError::NotPresent) => default.to_owned(),
        Err(VarError::NotUnicode(_)) => return Err(Failure::new(Cause::Usage, format_args!("{VARIABLE} is not text"))),
    };
    let refused = |why: &dyn fmt::Display| {
        let sentence =
            format!("{VARIABLE} is `{filter}`, which is no filter ({why}); try `debug` or `synod_node=debug`");
        Failure::new(Cause::Usage, sentence)
    };
    if let Some(word) = stray_word(&filter) {
        return Err(refused(&format_args!("`{word}` is no level, and no part of synod has this name")));
    }
    let filter = EnvFilter::try_new(&filter).map_err(|error| refused(&error))?;
    registry().with(layers(format, filter, hear)).init();
    Ok(())
}

/// What handles the events. All layers have a filter: with one that has none, even `None`, the library would make every
/// span of the network's libraries, and clients of a gateway would wait for that.
fn layers(
    format: LogFormat,
    filter: EnvFilter,
    hear: Option<impl Fn(String) + Clone + Send + Sync + 'static>,
) -> Vec<Box<dyn Layer<Registry> + Send + Sync>> {
    let lines = format_lines::layer().with_writer(move || Line(format));
    let lines = match format {
        LogFormat::Text => lines.with_target(false).with_filter(filter.and(Flood::new(tell_as_text))).boxed(),
        LogFormat::Json => lines.json().with_filter(filter.and(Flood::new(tell_as_json))).boxed(),
    };
    let overheard = hear.map(|hear| {
        let lines = format_lines::layer().without_time().with_ansi(false).with_target(false);
        lines.with_writer(move || Ear(hear.clone())).with_filter(LevelFilter::INFO).boxed()
    });
    [lines].into_iter().chain(overheard).collect()
}

/// A word in the filter that is neither a level nor a part of synod. The filter library would take it for the name of a
/// module to log everything of, so a misspelt level would go unnoticed.
fn stray_word(filter: &str) -> Option<&str> {
    let is_known = |word: &&str| {
        word.is_empty() || word.starts_with("synod") || word.contains(['=', '[']) || word.parse::<LevelFilter>().is_ok()
    };
    filter.split(',').map(str::trim).find(|word| !is_known(word))
}

/// A writer to standard error that receives whole lines. It never returns an error, because the logging library would
/// report that with `eprintln!`, which panics when standard error cannot be written to.
struct Line(LogFormat);

impl Line {
    /// A line with the escapes that its format has.
    fn escaped(&self, line: &[u8]) -> String {
        match self.0 {
            LogFormat::Text => output::escaped(line, Layout::Cell),
            LogFormat::Json => output::escaped_json(&String::from_utf8_lossy(line)).into_owned(),
        }
    }
}

impl Write for Line {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let line = bytes.strip_suffix(b"\n").unwrap_or(bytes);
        stderr::line(self.escaped(line));
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// A writer that passes each line to a function.
struct Ear<F>(F);

impl<F: Fn(String)> Write for Ear<F> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        (self.0)(String::from_utf8_lossy(bytes).trim_end().to_owned());
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn call_site(metadata: &Metadata<'_>) -> String {
    format!("{}:{}", metadata.file().unwrap_or("?"), metadata.line().unwrap_or_default())
}

fn tell_as_text(left_out: u64, metadata: &Metadata<'_>) {
    tell!("{left_out} lines like the next one were left out ({})", call_site(metadata));
}

fn tell_as_json(left_out: u64, metadata: &Metadata<'_>) {
    tell!("{}", serde_json::json!({ "left_out": left_out, "place": call_site(metadata) }));
}

#[cfg(test)]
mod tests;
