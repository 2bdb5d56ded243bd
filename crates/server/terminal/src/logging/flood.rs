//! Limits the log lines of each call site, because peers and clients may be able to trigger them.
//!
//! Suppressed lines are counted, and the count is logged before the next line of the same call site. Levels below
//! `info`, which an operator has to ask for, are not limited. Memory: one entry for each call site.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};
use tracing::callsite::Identifier;
use tracing::subscriber::Interest;
use tracing::{Event, Level, Metadata, Subscriber};
use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::layer::{Context, Filter};

/// The length of an interval.
const INTERVAL: Duration = Duration::from_secs(10);
/// Lines of one call site in an interval, at most.
const LINES_MAX: u32 = 100;

/// The filter that applies the limit.
pub(super) struct Flood {
    call_sites: Mutex<HashMap<Identifier, CallSite>>,
    /// Reports how many lines of a call site were suppressed.
    tell: fn(u64, &Metadata<'_>),
}

/// The counters of one call site.
#[derive(Debug, Default)]
struct CallSite {
    /// When the current interval began.
    since: Option<Instant>,
    written: u32,
    left_out: u64,
}

/// Whether to log a line, and what to report before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Verdict {
    is_written: bool,
    /// Lines suppressed in the interval before.
    left_out: u64,
}

impl CallSite {
    fn admit(&mut self, now: Instant) -> Verdict {
        let mut left_out = 0;
        if self.since.is_none_or(|since| now.duration_since(since) >= INTERVAL) {
            left_out = std::mem::take(&mut self.left_out);
            self.since = Some(now);
            self.written = 0;
        }
        let is_written = self.written < LINES_MAX;
        if is_written {
            self.written += 1;
        } else {
            self.left_out += 1;
        }
        Verdict { is_written, left_out }
    }
}

impl Flood {
    /// Starts without any counts.
    pub(super) fn new(tell: fn(u64, &Metadata<'_>)) -> Self {
        Self { call_sites: Mutex::default(), tell }
    }
}

impl<S: Subscriber> Filter<S> for Flood {
    fn enabled(&self, _: &Metadata<'_>, _: &Context<'_, S>) -> bool {
        true
    }

    fn callsite_enabled(&self, _: &'static Metadata<'static>) -> Interest {
        Interest::always()
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        Some(LevelFilter::TRACE)
    }

    fn event_enabled(&self, event: &Event<'_>, _: &Context<'_, S>) -> bool {
        let metadata = event.metadata();
        if *metadata.level() > Level::INFO {
            return true;
        }
        let mut call_sites = self.call_sites.lock().unwrap_or_else(PoisonError::into_inner);
        let Verdict { is_written, left_out } = call_sites.entry(metadata.callsite()).or_default().admit(Instant::now());
        drop(call_sites);
        if left_out > 0 {
            (self.tell)(left_out, metadata);
        }
        is_written
    }
}

#[cfg(test)]
mod tests;
