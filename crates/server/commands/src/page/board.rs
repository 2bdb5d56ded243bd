//! What the page shows of a real cluster: the newest overview, and the figures of the last minutes.
//!
//! The cluster is asked at a pace of its own. Browsers read what is here, so their number and haste do not reach it.
//! Every user of the machine can reach the page's port, so the samples go only to a page that knows a secret.

use crate::page::Source;
use serde_json::{Value, json};
use std::collections::VecDeque;
use std::io;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// How many samples are kept.
const HISTORY_MAX: usize = 300;

/// The samples of a cluster.
pub struct Board {
    begun: Instant,
    secret: u128,
    samples: Mutex<Samples>,
}

/// What was found out at one moment. `assets/cluster-types.ts` has the types.
#[derive(Debug, Default)]
pub struct Sample {
    /// The state of the cluster.
    pub overview: Value,
    /// An object with the numbers for the charts.
    pub figures: Value,
    /// The latest changes in the audit log.
    pub changes: Value,
    /// How long a silent replica may delay the next sample.
    pub delay_max: Duration,
}

#[derive(Default)]
struct Samples {
    newest: Sample,
    /// The figures, each with the seconds since the board was made.
    history: VecDeque<Value>,
}

impl Board {
    /// A board without samples, and with a new secret.
    ///
    /// # Errors
    /// If the system gives no random bytes.
    pub fn new() -> io::Result<Self> {
        let mut secret = [0; 16];
        getrandom::fill(&mut secret)
            .map_err(|error| io::Error::other(format!("cannot make a secret for the page: {error}")))?;
        Ok(Self { begun: Instant::now(), secret: u128::from_le_bytes(secret), samples: Mutex::default() })
    }

    /// What follows the server's address to give the page the secret. Browsers send no fragment to anybody.
    pub fn fragment(&self) -> String {
        format!("#/?secret={:032x}", self.secret)
    }

    /// Whether a text is the secret.
    pub fn is_secret(&self, text: &str) -> bool {
        // Numbers are compared at once, so the time tells nothing of how many digits were right.
        u128::from_str_radix(text, 16).is_ok_and(|number| number ^ self.secret == 0)
    }

    /// Adds the newest sample.
    pub fn record(&self, mut sample: Sample) {
        sample.figures["at"] = json!(self.begun.elapsed().as_secs_f64());
        let mut samples = self.samples();
        if samples.history.len() == HISTORY_MAX {
            samples.history.pop_front();
        }
        samples.history.push_back(sample.figures.clone());
        samples.newest = sample;
    }

    fn samples(&self) -> MutexGuard<'_, Samples> {
        self.samples.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Source for Board {
    /// Of the type `ClusterReport` in `assets/cluster-types.ts`.
    fn report(&self, secret: &str) -> Value {
        if !self.is_secret(secret) {
            return json!({ "lacks_secret": true });
        }
        let samples = self.samples();
        json!({
            "now": self.begun.elapsed().as_secs_f64(),
            "overview": samples.newest.overview,
            "history": samples.history,
            "changes": samples.newest.changes,
            "delay_seconds_max": samples.newest.delay_max.as_secs_f64(),
        })
    }
}

#[cfg(test)]
mod tests;
