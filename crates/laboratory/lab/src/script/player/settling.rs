//! Waits until a cluster has finished its work, so that it can be judged.

use super::{EVENTS_MAX, Player};
use crate::picture::SIZE_MAX;
use crate::script::Problem;
use synod_sim::Scenario;
use synod_sim::options::MILLISECOND;
use synod_sim::transcript::Act;

/// The time between two looks at whether everything is finished.
const PERIOD: u64 = 100 * MILLISECOND;
/// So many periods make 20 s, in which several faulty primaries can be replaced.
const PERIODS_MAX: usize = 200;
/// The wait ends when so many messages are held. Their senders repeat them, and each event has to look at all of them.
const HELD_MAX: usize = 500;
/// A picture of this size shows no more of the wait. The rest is room for the last event and for the judgement.
const DRAWN_MAX: usize = SIZE_MAX - 5_000;

impl<S: Scenario> Player<S> {
    /// Lets time pass until nothing is left to wait for, or patience ends, or `limit` events have happened.
    pub(super) fn settle(&mut self, limit: Option<usize>) -> Result<(), Problem> {
        let mut done = 0;
        for _ in 0..PERIODS_MAX {
            let until = self.world.now() + PERIOD;
            let before = done;
            loop {
                if limit == Some(done) {
                    return Ok(());
                }
                if done - before == EVENTS_MAX {
                    return Err(Problem::Endless(EVENTS_MAX));
                }
                self.close_full_picture();
                if !self.perform_next(Some(until), done)? {
                    break;
                }
                done += 1;
            }
            if self.world.is_settled() || self.world.lacks_quorum() || self.in_flight().len() > HELD_MAX {
                break;
            }
        }
        Ok(())
    }

    /// The status reports of a large cluster that is stuck would fill any picture, and its verdict is still wanted.
    fn close_full_picture(&mut self) {
        let Some((recorder, _)) = &mut self.recorder else { return };
        if !self.is_picture_full && recorder.size() > DRAWN_MAX {
            let text = "the picture is full, so the rest of the wait is not drawn".to_owned();
            recorder.say(self.world.now(), Act::Other { text });
            self.is_picture_full = true;
        }
    }
}
