//! What a process tells its operator as it happens.

use alloc::string::String;

/// A sentence for the operator, in the protocol's words: who did what, and why. It changes nothing.
///
/// A note is made of ids, numbers and words of the protocol's own, never of text that a peer or a client chose, and of
/// at most one id per member. Peers may be able to cause notes, so whoever shows them bounds how many it shows.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Note {
    /// What it is about, in a word or two. Notes of one topic describe one episode, such as a view change.
    pub topic: &'static str,
    /// Whether it begins, continues or ends the episode.
    pub chapter: Chapter,
    /// What happened.
    pub sentence: String,
}

/// Whether a note begins, continues or ends an episode. Processes have no clock, so a driver uses this to time the
/// episode.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Chapter {
    /// The episode begins here, even if one of the same topic was going on.
    Begins,
    /// The episode goes on, if it has begun.
    GoesOn,
    /// The episode ends here.
    Ends,
}
