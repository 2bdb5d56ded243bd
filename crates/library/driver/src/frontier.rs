//! Keeps reads from relying on a view or a recovery that a crash could still take back.
//!
//! A protocol lowers its [frontier](synod_kernel::Process::frontier) when it enters a view, and has a frontier again
//! when it has recovered from a lost log. The specification knows such a step only once its records are durable, so
//! until then reads go by the earlier frontier.

use synod_kernel::Seq;

/// The frontier from before a rewrite of the log, for as long as reads still have to respect it.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct EarlierFrontier(Option<Held>);

#[derive(Clone, Copy, Debug)]
struct Held {
    frontier: Option<Seq>,
    /// The position of the log that includes the records of the step, once that is known.
    until: Option<u64>,
}

/// The frontier for which reads wait longer. Without a frontier they are not answered at all.
fn stricter(first: Option<Seq>, second: Option<Seq>) -> Option<Seq> {
    Some(first?.max(second?))
}

impl EarlierFrontier {
    /// A step that rewrites the log has moved the protocol's frontier from `before` to `after`.
    pub(crate) fn moved(&mut self, before: Option<Seq>, after: Option<Seq>) {
        if stricter(before, after) != after {
            self.0 = Some(Held { frontier: self.apply(before), until: None });
        }
    }

    /// Notes that the first `position` of the `commanded` commands to the log are durable.
    pub(crate) fn durable(&mut self, position: u64, commanded: u64) {
        let Some(held) = &mut self.0 else { return };
        // This is called only between steps, so the records of the step are among the commands by now.
        let until = *held.until.get_or_insert(commanded);
        if until <= position {
            self.0 = None;
        }
    }

    /// The frontier for reads, if the protocol has this frontier now.
    pub(crate) fn apply(&self, frontier: Option<Seq>) -> Option<Seq> {
        self.0.map_or(frontier, |held| stricter(held.frontier, frontier))
    }
}

#[cfg(test)]
mod tests;
