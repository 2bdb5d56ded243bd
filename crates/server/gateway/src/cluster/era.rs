//! Notices when the replicas may have been put back to older copies, whatever was written since.
//!
//! A replica that is put back starts anew, and so its connection is made anew. An answer takes f+1 replicas. So before
//! any answer comes from a cluster whose replicas were all put back, the connections to f+1 of them are new. Faulty
//! replicas alone are too few for that, however often they connect.

use synod_client::Dials;

/// Counts how often that may have happened.
#[derive(Default)]
pub(super) struct Era {
    number: u64,
    /// The connections when the era began.
    began_with: Option<Dials>,
}

impl Era {
    /// The number of the era, given the connections that were made so far.
    pub(super) fn at(&mut self, now: Dials) -> u64 {
        let goes_on = self.began_with.as_ref().is_some_and(|then| {
            let new = then.counts.iter().zip(&now.counts).filter(|(then, now)| then != now).count();
            then.epoch == now.epoch && new < now.members.weak()
        });
        if !goes_on {
            self.number += 1;
            self.began_with = Some(now);
        }
        self.number
    }
}

#[cfg(test)]
mod tests;
