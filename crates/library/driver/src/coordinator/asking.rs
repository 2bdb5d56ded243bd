//! Decides whom a replica asks about epochs, and when. Each address has one question in flight at a time.
//!
//! While the cluster does not change and is connected, a replica asks nobody. All times count from any fixed instant.

use super::EpochCoordinator;
use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;
use synod_handover::{Answer, Question};
use synod_storage::checkpoint::CheckpointError;
use synod_storage::try_read;

/// The pause between two surveys of one replica while clients wait, and otherwise.
const URGENT_PAUSE: Duration = Duration::from_millis(5);
const PAUSE: Duration = Duration::from_millis(100);
/// After a failure the pause is this many times as long, because each attempt costs a handshake.
const FAILURE_FACTOR: u32 = 10;
/// How long a frame of a later epoch is a reason to ask.
const LATER_EPOCH: Duration = Duration::from_secs(1);
/// How long a replica lacks a quorum before it asks whether the cluster has changed, unless a change is under way.
const ISOLATION: Duration = Duration::from_secs(2);

#[derive(Debug, Default)]
pub(super) struct PollSchedule {
    addresses: BTreeMap<String, Asked>,
    /// When a frame of a later epoch was seen last.
    later_epoch_at: Option<Duration>,
    /// Since when the protocol has lacked connections to a strong quorum.
    isolated_since: Option<Duration>,
}

/// How the questions to one address stand.
#[derive(Clone, Copy, Debug)]
enum Asked {
    InFlight,
    /// The next survey may be sent at once.
    Due,
    Ended {
        at: Duration,
        was_answered: bool,
    },
}

/// The result of a poll.
#[derive(Debug)]
pub struct Round {
    /// What to ask each of these addresses now. The end of each question has to be [heard](EpochCoordinator::hear).
    pub questions: Vec<(String, Question)>,
    /// When to poll again, unless a question ends or the situation changes before.
    pub pause: Duration,
}

impl EpochCoordinator {
    /// Begins the questions that are due. `connected` is the number of other members to which the protocol has
    /// connections.
    ///
    /// # Errors
    /// If a record cannot be read. No question is in flight then that was not before.
    pub fn poll(&mut self, now: Duration, connected: usize) -> Result<Round, CheckpointError> {
        let has_reason = self.suspects_a_later_epoch(now, connected) || self.handover.is_curious();
        let addresses = if has_reason { self.handover.addresses() } else { Vec::new() };
        let pause = if self.handover.is_urgent() { URGENT_PAUSE } else { PAUSE };
        let schedule = &mut self.schedule.addresses;
        // A question in flight stays listed, or its address could get a second one before the first has ended.
        schedule.retain(|address, asked| matches!(asked, Asked::InFlight) || addresses.contains(address));
        let mut questions = Vec::new();
        for address in addresses {
            let is_due = match schedule.get(&address) {
                None | Some(Asked::Due) => true,
                Some(Asked::InFlight) => false,
                Some(Asked::Ended { at, was_answered }) => {
                    let rest = if *was_answered { pause } else { FAILURE_FACTOR * pause };
                    self.handover.has_work_for(&address) || now >= *at + rest
                }
            };
            if is_due {
                let question = try_read(|| self.handover.question(&address))?;
                questions.push((address, question));
            }
        }
        // This comes last, because a question that an error above has dropped would otherwise stay in flight for ever.
        schedule.extend(questions.iter().map(|(address, _)| (address.clone(), Asked::InFlight)));
        Ok(Round { questions, pause })
    }

    /// The end of a question: the transport key that has answered and its answer, or none after an error or a timeout.
    ///
    /// # Errors
    /// If a record cannot be read. The question has ended all the same.
    pub fn hear(
        &mut self,
        now: Duration,
        address: &str,
        answer: Option<([u8; 32], Answer)>,
    ) -> Result<(), CheckpointError> {
        let epoch = self.chain().epoch();
        self.schedule.addresses.insert(address.into(), Asked::Ended { at: now, was_answered: answer.is_some() });
        try_read(|| self.handover.hear(address, answer))?;
        self.fetched = self.handover.take_fetched().or(self.fetched.take());
        if self.chain().epoch() > epoch {
            // The next link, or the state, can be asked for at once.
            let ended = self.schedule.addresses.values_mut().filter(|asked| !matches!(asked, Asked::InFlight));
            for asked in ended {
                *asked = Asked::Due;
            }
        }
        Ok(())
    }

    /// Somebody has sent a frame of a later epoch. That proves nothing, but is a reason to ask.
    pub fn see_later_epoch(&mut self, now: Duration) {
        self.schedule.later_epoch_at = Some(now);
    }

    /// Whether further questions to this address are planned, so that its connection is worth keeping.
    pub fn is_asking(&self, address: &str) -> bool {
        self.schedule.addresses.contains_key(address)
    }

    fn suspects_a_later_epoch(&mut self, now: Duration, connected: usize) -> bool {
        let quorum = self.chain().current().scope().membership.strong();
        let was_told = self.schedule.later_epoch_at.is_some_and(|at| now < at + LATER_EPOCH);
        match &self.running {
            // Members that have gone on to a later epoch look like members that are down.
            Some(running) if connected + 1 < quorum => {
                let isolated_since = *self.schedule.isolated_since.get_or_insert(now);
                was_told || running.is_change_announced || now >= isolated_since + ISOLATION
            }
            Some(_) | None => {
                self.schedule.isolated_since = None;
                was_told
            }
        }
    }
}
