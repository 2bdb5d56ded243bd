//! Chooses for each request which answers to ask for and which replicas to send it to, by what that has gained so far.
//!
//! A faulty replica may answer just before any timeout that it knows of, so no timeout decides. The client keeps an
//! [account](ShortcutAccount) of time for each shortcut instead, and does without the shortcut while its account is
//! overdrawn.
//!
//! * Speculative answers are weighed against the other two kinds. One slow, silent or lying replica spoils them.
//! * Sending a request to the primary alone is weighed against sending it to all replicas. Backups hold the primary to
//!   its pace only for requests that they see, so the time of those is what the primary cannot stretch. The client
//!   sends a request to all now and then, which also gives the backups something to judge.
//!
//! A small request that does not speculate asks for answers when prepared, which need no account of their own. Only a
//! faulty primary can spoil them, and that overdraws the second account. A request that goes to all replicas then gets
//! signed answers as soon as if it had asked for those.
//!
//! One request at a time is measured, and the others take its path. So a pause counts once, however many requests it
//! holds up. These choices do not affect which results are accepted. The driver tells the time.

use super::{Destination, Ticket};
use account::ShortcutAccount;
use core::time::Duration;
use synod_kernel::{AnswerKind, Protocol};

mod account;

/// The capacity of the account of speculation, as a multiple of the usual time of a request. The account of sending to
/// the primary alone holds less, so that a client soon turns to all replicas if the primary is slow.
const SAVED: i64 = 16;
const ALONE_SAVED: i64 = 4;
/// A request that does without a shortcut repays this fraction of its time. So a client spends about that fraction of
/// its time on finding out whether the shortcut pays again.
const REPAID: u32 = 64;
/// A request that goes to the primary alone may take this fraction longer, because it saves the backups work.
const ALONE_DISCOUNT: u32 = 8;

/// This many of every `SLOW_EVERY` measured requests ask for slower answers in any case, to learn how long such answers
/// take.
const SLOW_RUN: u32 = 3;
const SLOW_EVERY: u32 = 256;

/// While the primary is prompt, about one in this many measured requests is sent to all replicas, and the average time
/// between two such requests lies in the range below.
const WATCHED_EVERY: u32 = 32;
const WATCH_PAUSE_MIN: Duration = Duration::from_millis(250);
const WATCH_PAUSE_MAX: Duration = Duration::from_secs(2);
/// Larger requests go to the primary alone, because each backup would send them on to it.
const WATCHED_BYTES_MAX: usize = 64 << 10;

/// The answers that a request asks for, and how long it waits for them before it asks all replicas for signed answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Path {
    /// Signed answers, after five message delays. The request waits as long as the client's timeouts say.
    Signed,
    /// Signed answers, for which the request waits no longer than the given time.
    SignedWithin(Duration),
    /// Answers when prepared, after four message delays.
    Prepared(Duration),
    /// Speculative answers, after three message delays.
    Speculative(Duration),
}

impl Path {
    pub(super) fn kind(self) -> AnswerKind {
        match self {
            Self::Signed | Self::SignedWithin(_) => AnswerKind::Signed,
            Self::Prepared(_) => AnswerKind::Prepared,
            Self::Speculative(_) => AnswerKind::Speculative,
        }
    }

    pub(super) fn patience(self) -> Option<Duration> {
        match self {
            Self::Signed => None,
            Self::SignedWithin(patience) | Self::Prepared(patience) | Self::Speculative(patience) => Some(patience),
        }
    }

    /// Returns this path with its waiting time limited to `most`.
    fn within(self, most: Duration) -> Self {
        match self {
            Self::Signed => Self::SignedWithin(most),
            Self::SignedWithin(patience) => Self::SignedWithin(patience.min(most)),
            Self::Prepared(patience) => Self::Prepared(patience.min(most)),
            Self::Speculative(patience) => Self::Speculative(patience.min(most)),
        }
    }
}

/// How a request is to be submitted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Route {
    /// The answers that the request asks for.
    pub path: Path,
    /// The replicas that the request is sent to first.
    pub destination: Destination,
    /// Whether the request is small enough to be sent to all replicas, in a cluster whose backups judge the primary.
    is_small: bool,
}

/// The request that is being measured.
#[derive(Clone, Copy, Debug)]
struct Measurement {
    ticket: Ticket,
    route: Route,
    /// When the request was sent first; none while it is held back.
    sent: Option<Duration>,
}

/// What a client knows of its paths. All times are those of one monotonic clock.
#[derive(Clone, Debug)]
pub struct Paths {
    speculates: bool,
    /// Whether backups judge the pace of the primary.
    is_judged: bool,
    speculative: ShortcutAccount,
    alone: ShortcutAccount,
    measured: Option<Measurement>,
    /// Measured requests so far, modulo [`SLOW_EVERY`].
    position: u32,
    /// The answers that the last measured request has asked for.
    last: Option<AnswerKind>,
    /// When the next request is to be sent to all replicas.
    watch_at: Duration,
    /// Varies these times from client to client.
    seed: u64,
}

impl Paths {
    /// Creates the paths for a cluster that runs this protocol. A client that `needs_signatures` asks for no early
    /// answers.
    pub fn new(protocol: Protocol, needs_signatures: bool, seed: u64) -> Self {
        Self {
            speculates: protocol.speculates() && !needs_signatures,
            is_judged: protocol.survives_lies(),
            speculative: ShortcutAccount::new(SAVED, REPAID),
            alone: ShortcutAccount::new(ALONE_SAVED, REPAID),
            measured: None,
            position: 0,
            last: None,
            watch_at: Duration::ZERO,
            seed,
        }
    }

    /// The route of the next request, whose operations have a size of `bytes`. Speculation needs all replicas.
    pub fn choose(&self, bytes: usize, are_all_connected: bool, now: Duration) -> Route {
        let is_small = self.is_judged && bytes <= WATCHED_BYTES_MAX;
        let mut path = match self.speculation(are_all_connected) {
            Some(patience) => Path::Speculative(patience),
            None if self.speculates && is_small => self.alone.wait().map_or(Path::Signed, Path::Prepared),
            // A large request never goes to all replicas at once, so nothing would protect its answers when prepared.
            None => Path::Signed,
        };
        // The request that is sent to all replicas has to be the measured one, or its time would not be learned.
        let is_due = self.measured.is_none() && now >= self.watch_at;
        if is_small && (is_due || self.alone.is_overdrawn()) {
            return Route { path, destination: Destination::All, is_small };
        }
        // A slow primary can keep a small request from the backups for only about twice the usual time.
        if is_small && let Some(patience) = self.alone.patience() {
            path = path.within(patience);
        }
        Route { path, destination: Destination::Primary, is_small }
    }

    /// For how long the next request waits for speculative answers; none if it asks for slower ones.
    fn speculation(&self, are_all_connected: bool) -> Option<Duration> {
        let may_speculate = self.speculates && self.position >= SLOW_RUN && are_all_connected;
        if may_speculate { self.speculative.patience() } else { None }
    }

    /// A request was submitted by this route.
    pub fn note_submitted(&mut self, ticket: Ticket, route: Route) {
        if self.measured.is_none() {
            self.measured = Some(Measurement { ticket, route, sent: None });
        }
    }

    /// A request was sent, for the first time or again.
    pub fn note_sent(&mut self, ticket: Ticket, now: Duration) {
        if let Some(measured) = &mut self.measured
            && measured.ticket == ticket
            && measured.sent.is_none()
        {
            measured.sent = Some(now);
        }
    }

    /// A request has ended without being executed, or was given up.
    pub fn forget(&mut self, ticket: Ticket) {
        if self.measured.is_some_and(|measured| measured.ticket == ticket) {
            self.measured = None;
        }
    }

    /// A request was executed, and the client has learned that from early answers or from signed ones.
    pub fn note_executed(&mut self, ticket: Ticket, was_early: bool, now: Duration) {
        let Some(Measurement { ticket: measured, route, sent }) = self.measured else { return };
        if measured != ticket {
            return;
        }
        self.measured = None;
        let Some(sent) = sent else { return };
        let kind = route.path.kind();
        let took = now.saturating_sub(sent);
        self.position = (self.position + 1) % SLOW_EVERY;
        // If all replicas have the request, signed answers come promptly when speculation fails. Other requests would
        // wait until their patience ends, so the failure counts as the longest time.
        let has_failed = kind == AnswerKind::Speculative && !was_early;
        self.note_answers(kind, if has_failed { Duration::MAX } else { took });
        match route.destination {
            Destination::All => {
                self.alone.note_usual(took);
                self.watch_at = now + self.watch_pause(took);
            }
            Destination::Primary if route.is_small => {
                // Everything may have become slower, which the next request finds out.
                if self.alone.patience().is_some_and(|patience| took > patience) {
                    self.watch_at = now;
                }
                // A failed speculation is charged to its own account, and says nothing about the pace of the primary.
                if !has_failed {
                    let discounted = took - took / (ALONE_DISCOUNT + 1);
                    self.alone.note_shortcut(discounted);
                }
            }
            Destination::Primary => {}
        }
    }

    /// The time until the next request is sent to all replicas, if the last such request `took` this long.
    fn watch_pause(&self, took: Duration) -> Duration {
        let average = took.saturating_mul(WATCHED_EVERY).clamp(WATCH_PAUSE_MIN, WATCH_PAUSE_MAX);
        // The pause varies between 1 and 15 eighths of the average.
        let eighths = 1 + self.seed.wrapping_add(self.position.into()) % 15;
        average * u32::try_from(eighths).unwrap_or(8) / 8
    }

    /// Books the time of a measured request in the account of speculation.
    fn note_answers(&mut self, kind: AnswerKind, took: Duration) {
        // A request right after a speculative one waits for the votes that were put off, which speculation has caused.
        let follows_speculation = self.last == Some(AnswerKind::Speculative);
        self.last = Some(kind);
        if kind == AnswerKind::Speculative || follows_speculation {
            self.speculative.note_shortcut(took);
        } else {
            self.speculative.note_usual(took);
        }
    }
}

#[cfg(test)]
mod tests;
