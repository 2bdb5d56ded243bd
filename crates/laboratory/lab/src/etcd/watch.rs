//! Watches, which use the store and go by its answers.

use bytes::Bytes;
use std::mem;
use synod_clusters::Agent;
use synod_clusters::draw::between_late;
use synod_etcd::{Answer, EventsRequest, EventsResponse, KeyRange, Operation, Position, Revision};
use synod_kernel::Encode;
use synod_sim::agent::Step;
use synod_testkit::chooser::Chooser;

/// Follows the changes of some keys, as the gateway does: it asks for the events from where it has come to.
pub(super) struct Watch {
    wanted: EventsRequest,
    pause_max: u64,
    /// Whether it has seen everything there was.
    is_done: bool,
}

impl Watch {
    pub(super) fn new(range: KeyRange, prev_kv: bool) -> Self {
        let from = Position::first(Revision::FIRST);
        Self { wanted: EventsRequest { range, from, prev_kv }, pause_max: 1, is_done: false }
    }

    /// The same with pauses of at most so many microseconds.
    pub(super) fn with_pauses(self, pause_max: u64) -> Self {
        Self { pause_max, ..self }
    }
}

impl Agent for Watch {
    fn next(&mut self, _: u64, choose: &mut dyn Chooser) -> Step {
        if mem::take(&mut self.is_done) {
            Step::Pause(between_late(choose, "pause of a watch", 1, self.pause_max))
        } else {
            Step::Ask(vec![Bytes::from(Operation::Events(self.wanted.clone()).to_bytes())])
        }
    }

    /// Events come in the order of revisions, none from before the position from which the watch continues, and none
    /// from the future.
    fn hear(&mut self, _: u64, results: &[Bytes]) -> Result<(), String> {
        let EventsRequest { range, from, .. } = &self.wanted;
        match results.first().and_then(|result| Answer::parse(result).ok()) {
            Some(Answer::Events(EventsResponse { revision, events, next })) if next >= *from => {
                let last = if next.index == 0 { Revision::new(next.revision.get() - 1) } else { next.revision };
                let mut revisions = events.iter().map(|event| event.kv.mod_revision);
                let is_right = revisions.all(|it| from.revision <= it && it <= last.min(revision))
                    && events.is_sorted_by_key(|event| event.kv.mod_revision)
                    && events.iter().all(|event| range.contains(&event.kv.key));
                if !is_right {
                    return Err(format!("watches from {from:?} on, and is told before {next:?} of {events:?}"));
                }
                self.wanted.from = next;
                self.is_done = next.revision > revision;
                Ok(())
            }
            // A watch ends only if what it has not seen yet is forgotten. Then it begins anew.
            Some(Answer::EventsCompacted { compact_revision, .. }) if compact_revision > from.revision => {
                self.wanted.from = Position::first(compact_revision);
                Ok(())
            }
            other => Err(format!("watches from {from:?} on, and is answered {other:?}")),
        }
    }
}
