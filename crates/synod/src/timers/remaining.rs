//! How long a timer still runs. The state knows that to an hour, and only the replicas' clocks know it better.

use super::STEP;
use crate::service::{decode, encode};
use crate::{Client, Service};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::time::Duration;
use synod_node::RunningClock;
use synod_state::clock::{Renewal, TimerId};

/// The prefix of the local question that asks how much time is left of a timer's step.
const QUESTION: &[u8] = b"synod: time left?";
/// How long the replicas have to answer the question about the time that is left.
const ANSWER_MAX: Duration = Duration::from_secs(1);

/// What the state knows of a running timer. A service puts it into an answer, and its client turns that into the exact
/// time with `Client::time_left`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "gateway", derive(schemars::JsonSchema))]
pub struct Remaining {
    /// The time with which the timer was set, less the whole hours that have passed since, in milliseconds.
    pub(super) at_most_ms: u64,
    pub(super) timer: u64,
    pub(super) renewal: u64,
}

impl Remaining {
    /// The time with which the timer was set, less the whole hours that have passed since.
    pub fn at_most(&self) -> Duration {
        Duration::from_millis(self.at_most_ms)
    }
}

/// The answer of a replica's clock, in milliseconds; none if this is another question.
pub(crate) fn answer(clock: &RunningClock, question: &[u8]) -> Option<Bytes> {
    let (timer, renewal) = decode(question.strip_prefix(QUESTION)?)?;
    let left = clock.show(|clock, now| clock.time_left(TimerId(timer), Renewal(renewal), now));
    encode(&left.and_then(|left| left.as_millis().try_into().ok()).unwrap_or(u64::MAX)).ok()
}

impl<S: Service> Client<S> {
    /// The time that a timer has left by the replicas' clocks. It lies between the answers of two correct replicas, or
    /// is [`Remaining::at_most`] if too few answer within a second.
    pub async fn time_left(&self, remaining: &Remaining) -> Duration {
        let cluster = self.client.cluster();
        let at_most = remaining.at_most();
        let question = [QUESTION, &encode(&(remaining.timer, remaining.renewal)).expect("numbers can be encoded")];
        let answers = self.client.ask_quorum(question.concat().into(), ANSWER_MAX).await;
        let mut answers: Vec<u64> = answers.values().map(|answer| decode(answer).unwrap_or(u64::MAX)).collect();
        answers.sort_unstable();
        let faults = cluster.scope().membership.weak() - 1;
        // After a switch the answers may be those of other replicas, of which more may lie.
        let is_vouched = answers.len() > 2 * faults && self.client.cluster().epoch() == cluster.epoch();
        let of_step = if is_vouched { Duration::from_millis(answers[faults]) } else { STEP };
        at_most.min(at_most.saturating_sub(STEP).saturating_add(of_step.min(STEP)))
    }
}
