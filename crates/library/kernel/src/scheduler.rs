//! Decides which peer is asked for which range of a state that is fetched in chunks.
//!
//! PBFT's state transfer, the handover between epochs and the download of a backup all ask here. Each of them carries
//! the questions, measures the time, and has the chunks verified. The scheduler does none of that.
//!
//! Each peer is asked for one range at a time. While nothing is here, all peers are asked for the beginning: a peer
//! that has sent a chunk of a state keeps that state for us, and otherwise the only one that does might be faulty. A
//! peer that sends a wrong chunk is not asked again, and one that sends none, or none in time, rests for some rounds. A
//! chunk that comes late is as good as any, and its sender gets more time for the next.
//!
//! The handover measures no time and refuses nobody. It uses a [hedged](Scheduler::hedged) scheduler instead.

use crate::process::KeyRange;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::cmp::Reverse;

/// Chunks of one peer that are not verified yet, at most, while that peer is asked for another.
pub const CHECKING_MAX: usize = 2;

/// How often the time that a peer has for a chunk is doubled, at most, because its chunks came late.
const DOUBLINGS_MAX: u32 = 3;

/// How often in a row a peer may send nothing in time before it counts as a peer that does not have the state. Behind a
/// slow link all peers are late with their first chunks, and to begin anew would make them late again.
const SILENT_MAX: u32 = 8;

/// How many rounds pass, at most, before a peer that never had the state is asked again.
const ROUNDS_MAX: u32 = 8;

/// The peers from which one state is fetched, and what is missing of it.
#[derive(Clone, Debug, Hash)]
pub struct Scheduler<P> {
    /// The peers that may have the state.
    sources: BTreeMap<P, Source>,
    /// The peers that have sent a wrong chunk.
    refused: BTreeSet<P>,
    missing: Vec<KeyRange>,
    /// The chunks that are being verified, and their senders.
    checking: BTreeSet<(P, KeyRange)>,
    /// Whether a range is asked of a further peer when nothing else is left to ask for.
    is_hedged: bool,
}

/// What is known of one peer.
#[derive(Clone, Debug, Default, Hash)]
struct Source {
    /// The range that the peer was asked for and has not sent.
    asked: Option<KeyRange>,
    /// The range that the peer was asked for last and has not sent in time.
    overdue: Option<KeyRange>,
    /// How much the peer's last chunk has brought.
    pace: Option<usize>,
    /// For how many more rounds the peer is not asked.
    rest: u32,
    /// How often the peer was silent since its last chunk. Each answer that it lacks the state adds [`SILENT_MAX`].
    failures: u32,
    /// How often the peer's chunks came late.
    doublings: u32,
}

/// Whether an answer was waited for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Arrival {
    /// The chunk answers the open question to its sender.
    InTime,
    /// The chunk answers a question whose time has passed.
    Late,
    /// The chunk answers no question.
    Unwanted,
}

impl<P> Default for Scheduler<P> {
    fn default() -> Self {
        Self {
            sources: BTreeMap::new(),
            refused: BTreeSet::new(),
            missing: Vec::new(),
            checking: BTreeSet::new(),
            is_hedged: false,
        }
    }
}

impl<P: Clone + Ord> Scheduler<P> {
    /// A scheduler for callers that measure no time. When every missing range is asked for, an idle peer is asked for
    /// one of them again. So a faulty peer that sends slowly, or nothing, delays nobody.
    pub fn hedged() -> Self {
        Self { is_hedged: true, ..Self::default() }
    }

    /// A scheduler for another state, which knows only who has sent a wrong chunk.
    #[must_use]
    pub fn for_another_state(&self) -> Self {
        Self { refused: self.refused.clone(), is_hedged: self.is_hedged, ..Self::default() }
    }

    /// This peer may have the state.
    pub fn offer(&mut self, peer: P) {
        self.sources.entry(peer).or_default();
    }

    /// These ranges are missing, in the order of their keys.
    pub fn set_missing(&mut self, missing: Vec<KeyRange>) {
        self.missing = missing;
    }

    /// The peers that may be asked for one more chunk: those that have failed least first, so that everybody's turn
    /// comes, then the fastest, then from `first` on in a circle.
    pub fn idle(&self, first: &P) -> Vec<P> {
        // A peer can send chunks faster than they are verified, and they take up memory until then.
        let checking = |peer: &P| self.checking.iter().filter(|(from, _)| from == peer).count();
        let is_idle = |(peer, source): &(&P, &Source)| {
            source.rest == 0 && source.asked.is_none() && checking(peer) < CHECKING_MAX
        };
        let mut idle: Vec<(&P, &Source)> = self.usable().filter(is_idle).collect();
        idle.sort_by_key(|&(peer, source)| {
            (source.failures, Reverse(source.pace.unwrap_or_default()), peer < first, peer)
        });
        idle.into_iter().map(|(peer, _)| peer.clone()).collect()
    }

    /// Chooses the range for which an idle peer is asked now, if anything is left for it.
    pub fn ask(&mut self, peer: &P) -> Option<KeyRange> {
        let range = self.wanted(peer)?.clone();
        let source = self.sources.get_mut(peer)?;
        // The answer names the range without its fingerprints, and `receive` has to recognize it.
        source.asked = Some(range.as_answered());
        Some(range)
    }

    /// The open questions.
    pub fn asked(&self) -> impl Iterator<Item = (&P, &KeyRange)> {
        self.sources.iter().filter_map(|(peer, source)| Some((peer, source.asked.as_ref()?)))
    }

    /// Ends the open question to a peer, and returns its range.
    pub fn withdraw(&mut self, peer: &P) -> Option<KeyRange> {
        self.sources.get_mut(peer)?.asked.take()
    }

    /// The time that a peer has for a chunk, as a multiple of the usual time.
    pub fn patience(&self, peer: &P) -> u32 {
        1 << self.sources.get(peer).map_or(0, |source| source.doublings)
    }

    /// A peer has answered the question for a range.
    pub fn receive(&mut self, peer: &P, range: &KeyRange) -> Arrival {
        let Some(source) = self.sources.get_mut(peer) else { return Arrival::Unwanted };
        let arrival = if source.asked.as_ref() == Some(range) {
            source.asked = None;
            Arrival::InTime
        } else if source.overdue.as_ref() == Some(range) {
            source.rest = 0;
            source.doublings = (source.doublings + 1).min(DOUBLINGS_MAX);
            Arrival::Late
        } else {
            return Arrival::Unwanted;
        };
        source.overdue = None;
        arrival
    }

    /// Records how much a peer's last chunk has brought, in any unit that is the same for all peers.
    pub fn set_pace(&mut self, peer: &P, pace: usize) {
        if let Some(source) = self.sources.get_mut(peer) {
            source.pace = Some(pace);
            source.failures = 0;
        }
    }

    /// A chunk is about to be verified. Returns false if that is needless: all peers were asked for the first chunk,
    /// and one is enough.
    pub fn begin_check(&mut self, peer: P, range: KeyRange) -> bool {
        let is_needed = !range.is_all() || self.has_nothing();
        if is_needed {
            self.checking.insert((peer, range));
        }
        is_needed
    }

    /// A chunk was verified. Returns false if nobody waits for that.
    pub fn end_check(&mut self, peer: P, range: KeyRange) -> bool {
        self.checking.remove(&(peer, range))
    }

    /// A peer has sent a wrong chunk.
    pub fn refuse(&mut self, peer: P) {
        self.refused.insert(peer);
    }

    /// A peer says that it lacks the state. A peer that says so again and again is asked less and less often.
    pub fn lacks_state(&mut self, peer: &P) {
        if let Some(source) = self.sources.get_mut(peer) {
            source.rest = (source.failures / SILENT_MAX + 1).min(ROUNDS_MAX);
            source.failures = source.failures.saturating_add(SILENT_MAX);
        }
    }

    /// The time for the question to a peer has passed. Returns false if none is open.
    pub fn time_out(&mut self, peer: &P) -> bool {
        let Some(source) = self.sources.get_mut(peer) else { return false };
        if source.asked.is_none() {
            return false;
        }
        // Other peers can be asked for the range from now on. It is remembered so that a late chunk is still taken.
        source.overdue = source.asked.take();
        source.rest = 1;
        source.failures = source.failures.saturating_add(1);
        true
    }

    /// A round has passed, so some of the peers that rest are asked again.
    pub fn next_round(&mut self) {
        for source in self.sources.values_mut() {
            source.rest = source.rest.saturating_sub(1);
        }
    }

    /// The peers that still seem to have the state.
    pub fn holders(&self) -> impl Iterator<Item = &P> {
        self.usable().filter(|(_, source)| source.failures < SILENT_MAX).map(|(peer, _)| peer)
    }

    fn usable(&self) -> impl Iterator<Item = (&P, &Source)> {
        self.sources.iter().filter(|(peer, _)| !self.refused.contains(peer))
    }

    fn has_nothing(&self) -> bool {
        self.missing.first().is_some_and(KeyRange::is_all)
    }

    /// The first of the missing ranges for which the fewest peers were asked.
    fn wanted(&self, peer: &P) -> Option<&KeyRange> {
        if self.has_nothing() {
            // While its first chunk is being verified, a peer could only send the same chunk again.
            let has_sent = self.checking.iter().any(|(from, _)| from == peer);
            return if has_sent { None } else { self.missing.first() };
        }
        // A range may have been cut short meanwhile. A chunk reaches as far as it does, from where it starts.
        let in_flight = || self.asked().map(|(_, range)| range).chain(self.checking.iter().map(|(_, range)| range));
        let askers = |range: &&KeyRange| in_flight().filter(|asked| asked.from() == range.from()).count();
        let least_asked = self.missing.iter().min_by_key(askers)?;
        if self.is_hedged || askers(&least_asked) == 0 { Some(least_asked) } else { None }
    }
}
