//! Compares the wall clocks of the replicas with each other and with that of this machine. Votes and changes expire by
//! dates, so a clock that is far off ends them early or late.

use crate::ceremony::text::now_ms;
use crate::trust::replica_with_operator;
use bytes::Bytes;
use serde::Serialize;
use std::collections::BTreeMap;
use std::time::Duration;
use synod_client::Client;
use synod_kernel::{ReplicaId, plain};
use synod_state::local::{WHAT_TIME, WHEN_EPOCH_BEGAN};

/// A clock is far off if it differs from the median of all clocks by more than so many seconds.
const FAR_OFF_SECONDS: u64 = 60;

/// What the replicas say of their clocks.
#[derive(Clone, Debug, Default)]
pub(crate) struct Clocks {
    /// By how many seconds each clock is at least ahead of this machine's. The number is negative if it is behind.
    ahead_seconds: BTreeMap<ReplicaId, i64>,
    /// How many replicas have to report that a vote's time has passed before the vote expires.
    weak_quorum: usize,
    /// The number of each replica with the name of its operator.
    names: Vec<String>,
}

/// A clock that is far off.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct WrongClock {
    /// None for this machine.
    replica: Option<u16>,
    /// How far this clock is ahead of the median. The number is negative if the clock is behind.
    ahead_seconds: i64,
}

impl Clocks {
    /// Asks each replica, and waits for `time_limit` at most. Nothing is ordered.
    pub(crate) async fn ask(client: &Client, time_limit: Duration) -> Self {
        let asked_ms = now_ms();
        let answers = client.ask_quorum(Bytes::from_static(WHAT_TIME), time_limit).await;
        let answered_ms = now_ms().max(asked_ms);
        // A replica has read its clock at some moment in between.
        let ahead = |date_ms: u64| date_ms.saturating_sub(answered_ms) / 1000;
        let behind = |date_ms: u64| asked_ms.saturating_sub(date_ms) / 1000;
        let offset = |(id, answer)| {
            let date_ms = plain::decode(answer).ok()?;
            Some((id, ahead(date_ms).cast_signed() - behind(date_ms).cast_signed()))
        };
        let cluster = client.cluster();
        let members = cluster.scope().membership;
        let weak_quorum = members.weak();
        let names = (0..members.size()).map(|position| replica_with_operator(&cluster, position)).collect();
        Self { ahead_seconds: answers.into_iter().filter_map(offset).collect(), weak_quorum, names }
    }

    /// The clocks that are far off, this machine's first.
    pub(crate) fn wrong(&self) -> Vec<WrongClock> {
        let replicas = self.ahead_seconds.iter().map(|(id, seconds)| (Some(id.get()), *seconds));
        let clocks: Vec<_> = [(None, 0)].into_iter().chain(replicas).collect();
        let mut seconds: Vec<i64> = clocks.iter().map(|(_, seconds)| *seconds).collect();
        seconds.sort_unstable();
        // Of two clocks in the middle, the one that is closer to this machine's counts.
        let lower = seconds[(seconds.len() - 1) / 2];
        let upper = seconds[seconds.len() / 2];
        let median = 0.clamp(lower, upper);
        let compared =
            clocks.into_iter().map(|(replica, seconds)| WrongClock { replica, ahead_seconds: seconds - median });
        compared.filter(|clock| clock.ahead_seconds.unsigned_abs() > FAR_OFF_SECONDS).collect()
    }

    /// A sentence for each clock that is far off.
    pub(crate) fn warnings(&self) -> impl Iterator<Item = String> {
        self.wrong().into_iter().map(|WrongClock { replica, ahead_seconds }| {
            let owner = match replica.and_then(|replica| self.names.get(usize::from(replica))) {
                Some(name) => format!("replica {name}"),
                None if replica.is_none() => "this machine".to_owned(),
                None => "a replica of another epoch".to_owned(),
            };
            let direction = if ahead_seconds > 0 { "ahead of" } else { "behind" };
            let distance = roughly(ahead_seconds.unsigned_abs());
            format!(
                "WRONG CLOCK: the clock of {owner} is {distance} {direction} the others. Have it set, because \
                 votes expire by dates"
            )
        })
    }

    /// If a vote that this machine dates to last so long expires at once: how far the clocks that end it are ahead.
    pub(crate) fn overtaking(&self, validity: Duration) -> Option<String> {
        let mut ahead: Vec<u64> = self.ahead_seconds.values().filter_map(|it| u64::try_from(*it).ok()).collect();
        ahead.sort_unstable();
        let seconds = ahead.into_iter().nth_back(self.weak_quorum.checked_sub(1)?)?;
        (Duration::from_secs(seconds) >= validity).then(|| roughly(seconds))
    }
}

/// How long ago the current epoch began. None unless a strong quorum tells.
pub(crate) async fn epoch_age_seconds(client: &Client, time_limit: Duration) -> Option<u64> {
    let answers = client.ask_quorum(Bytes::from_static(WHEN_EPOCH_BEGAN), time_limit).await;
    let mut dates: Vec<u64> = answers.into_values().filter_map(|answer| plain::decode(answer).ok()).collect();
    let members = client.cluster().scope().membership;
    if dates.len() < members.strong() {
        return None;
    }
    // The (f+1)-th earliest date lies between those of two correct replicas.
    dates.sort_unstable();
    let began = dates[members.weak() - 1];
    Some((now_ms() / 1000).saturating_sub(began))
}

/// A time in the largest unit of which it has at least two.
pub(crate) fn roughly(seconds: u64) -> String {
    let units = [(24 * 3600, "days"), (3600, "hours"), (60, "minutes")];
    let (length, unit) = units.into_iter().find(|(length, _)| seconds >= 2 * length).unwrap_or((1, "seconds"));
    format!("{} {unit}", (seconds + length / 2) / length)
}

#[cfg(test)]
mod tests;
