//! The attacks: their names, their rates, and their reports.

mod crowd;
mod frames;
pub(crate) mod hoards;
mod requests;
mod slow;
mod strangers;
mod tally;

use crate::folder::Folder;
use crate::pace::{self, Pace};
use clap::ValueEnum;
use crowd::Crowd;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tally::{Mark, Tally};
use tokio::time::timeout;

/// Behaviour that no correct client shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub(crate) enum Attack {
    /// Sends random bytes to the ports of replicas and of their admin pages.
    RandomBytes,
    /// Sends HTTP to the ports of replicas, and malformed HTTP to the admin pages.
    Http,
    /// Opens connections and closes them at once.
    ConnectChurn,
    /// Opens connections and closes them after the first bytes of a handshake.
    HelloChurn,
    /// Begins handshakes and does not continue them.
    HalfHandshakes,
    /// Does handshakes with an unknown key, with a replica's public key, with no key, and with a voting key.
    ForeignKeys,
    /// Sends a byte of a handshake every ten seconds, on a thousand connections.
    SlowHandshakes,
    /// Sends a byte of a frame every ten seconds after the handshake, on as many connections.
    SlowFrames,
    /// Sends random bytes instead of frames after a valid handshake.
    Garbage,
    /// Sends frames with lengths of zero, below the size of a header, above the limit, and of four GiB.
    BadLengths,
    /// Sends headers that are truncated, or have another version, cluster, epoch, protocol or kind.
    BadHeaders,
    /// Sends signed bodies that claim four billion elements, have a wrong length, or may only be sent by replicas.
    BadBodies,
    /// Sends requests with bad signatures.
    BadSignatures,
    /// Sends many requests and never reads the replies.
    ZeroWindow,
    /// Sends each request several times, and in the wrong order.
    Duplicates,
    /// Sends a request that was answered long ago ten thousand times a second.
    Retransmissions,
    /// Signs two different requests with the same id, and sends each to different replicas.
    TwoBodies,
    /// Sends requests to all replicas but the primary.
    BackupsOnly,
    /// Runs two programs with the same key and the same session, each unaware of the other.
    SameKey,
    /// Sends two thousand valid requests a second to the primary.
    Flood,
    /// Sends as many status queries.
    StatusQueries,
    /// Uses ids and sessions of 0 and of 2^64 - 1. Afterwards this client cannot open a session any more.
    ExtremeIds,
}

/// The limits of an attack.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Bounds {
    pub(crate) time: Duration,
    /// The share of one core that the attacker may take.
    pub(crate) processor: f64,
}

/// How long an attack may take to end after its time is over.
const GRACE: Duration = Duration::from_secs(5);

impl Attack {
    /// The name on the command line.
    pub(crate) fn name(self) -> String {
        self.to_possible_value().expect("no attack is hidden").get_name().to_owned()
    }

    /// Actions a second, at most. An action is a connection, or a request if the attack uses few connections.
    fn rate(self) -> u32 {
        match self {
            Self::Retransmissions => 10_000,
            Self::Flood | Self::StatusQueries => 2_000,
            Self::ConnectChurn | Self::SlowHandshakes | Self::BackupsOnly => 200,
            Self::HelloChurn | Self::HalfHandshakes | Self::TwoBodies | Self::SameKey => 100,
            Self::RandomBytes | Self::Http | Self::SlowFrames | Self::ExtremeIds => 50,
            Self::ForeignKeys | Self::Garbage | Self::BadLengths | Self::BadHeaders | Self::BadBodies => 20,
            // Four requests at a time, each sent three times to each replica.
            Self::BadSignatures | Self::Duplicates => 10,
            Self::ZeroWindow => 4,
        }
    }

    /// What must have happened at least once; otherwise the attack has tested nothing.
    fn mark(self) -> Mark {
        match self {
            // Replicas close these connections at once.
            Self::RandomBytes | Self::Http | Self::ForeignKeys => Mark::Closed,
            Self::Garbage | Self::BadLengths | Self::BadBodies | Self::BadSignatures => Mark::Closed,
            // A replica closes these connections after five seconds, and attacks last longer.
            Self::HalfHandshakes | Self::SlowHandshakes | Self::SlowFrames => Mark::Closed,
            Self::ConnectChurn | Self::HelloChurn => Mark::Left,
            // Frames for other clusters are dropped, and the connection stays open.
            Self::BadHeaders => Mark::Left,
            // Which of the two happens depends on how much the system buffers for a reader that does not read.
            Self::ZeroWindow => Mark::ClosedOrLeft,
            Self::Duplicates | Self::Retransmissions | Self::TwoBodies | Self::BackupsOnly => Mark::Heard,
            Self::Flood | Self::StatusQueries | Self::ExtremeIds => Mark::Heard,
            Self::SameKey => Mark::Answered,
        }
    }

    /// The share of its rate that an honest client must keep during the attack, and why.
    pub(crate) fn rate_kept(self) -> (f64, &'static str) {
        match self {
            // These are valid requests that are ordered, executed and answered, hundreds a second, while the honest
            // client alone would use all capacity.
            Self::Flood | Self::BackupsOnly | Self::ZeroWindow => (0.5, SHARED),
            // One of the two requests is executed.
            Self::TwoBodies => (0.5, SHARED),
            // The honest client keeps all cores busy, so it loses the time in which these frames are sent and read.
            Self::Retransmissions => (0.75, "ten thousand frames a second are sent and read on the same cores"),
            _ => (0.9, "the replicas refuse what it sends, or it sends little"),
        }
    }

    /// Connections at once, for attacks that consist of connections.
    fn at_once(self) -> usize {
        match self {
            Self::SlowHandshakes | Self::SlowFrames => 1_000,
            Self::HalfHandshakes => 512,
            _ => 64,
        }
    }
}

/// Why an honest client may lose half of its rate.
const SHARED: &str = "its requests are valid, so each of the two clients gets half of the capacity";

/// Carries out an attack, and returns a report in JSON.
pub(crate) async fn run(attack: Attack, folder: Arc<Folder>, bounds: Bounds) -> io::Result<String> {
    let start = Instant::now();
    let before = pace::computed();
    let mut tally = Tally::default();
    let pace = Pace::new(attack.rate(), bounds.time, bounds.processor);
    // Actions that are still in progress at the end are dropped; the counts remain.
    let ended = timeout(bounds.time + GRACE, perform(attack, folder, pace, &mut tally)).await;
    if let Ok(result) = ended {
        result?;
    }
    let seconds = start.elapsed().as_secs_f64();
    let computed = pace::computed().zip(before).map(|(now, then)| now.saturating_sub(then).as_secs_f64());
    let wrong = tally.wrong(attack.mark());
    let Tally { actions, closed, left, failed, heard, answered } = tally;
    let report = serde_json::json!({
        "attack": attack.name(), "seconds": seconds, "actions": actions, "closed": closed, "left": left,
        "failed": failed, "heard": heard, "answered": answered, "processor_seconds": computed, "wrong": wrong,
    });
    Ok(report.to_string())
}

async fn perform(attack: Attack, folder: Arc<Folder>, pace: Pace, tally: &mut Tally) -> io::Result<()> {
    let crowd = Crowd { folder: folder.clone(), at_once: attack.at_once() };
    match attack {
        Attack::RandomBytes => crowd.run(pace, tally, strangers::random_bytes).await,
        Attack::Http => crowd.run(pace, tally, strangers::http).await,
        Attack::ConnectChurn => crowd.run(pace, tally, strangers::connect).await,
        Attack::HelloChurn => crowd.run(pace, tally, strangers::hello).await,
        Attack::HalfHandshakes => crowd.run(pace, tally, strangers::half_handshake).await,
        Attack::ForeignKeys => crowd.run(pace, tally, strangers::foreign_key).await,
        Attack::SlowHandshakes => crowd.run(pace, tally, slow::handshake).await,
        Attack::SlowFrames => crowd.run(pace, tally, slow::frame).await,
        Attack::ZeroWindow => crowd.run(pace, tally, slow::reader).await,
        Attack::Garbage => crowd.run(pace, tally, frames::garbage).await,
        Attack::BadLengths => crowd.run(pace, tally, frames::bad_length).await,
        Attack::BadHeaders => crowd.run(pace, tally, frames::bad_header).await,
        Attack::BadBodies => crowd.run(pace, tally, frames::bad_body).await,
        Attack::BadSignatures => crowd.run(pace, tally, frames::bad_signatures).await,
        Attack::Duplicates => requests::duplicates(folder, pace, tally).await,
        Attack::Retransmissions => requests::retransmissions(folder, pace, tally).await,
        Attack::TwoBodies => requests::two_bodies(folder, pace, tally).await,
        Attack::BackupsOnly => requests::backups_only(folder, pace, tally).await,
        Attack::SameKey => requests::same_key(folder, pace, tally).await,
        Attack::Flood => requests::flood(folder, pace, tally).await,
        Attack::StatusQueries => requests::status_queries(folder, pace, tally).await,
        Attack::ExtremeIds => requests::extreme_ids(folder, pace, tally).await,
    }
}
