//! For a model checker that visits every state of a replica, without time and with every message still in flight.
//!
//! There, some of what a replica keeps makes no difference, and yet would make a new state whenever a message is
//! repeated, so that there would be no end of states:
//! * Shares of peers and clients in a status interval decide when somebody is answered, not what. An answer that has to
//!   wait is a message that is late.
//! * A vote that came before its view is kept to be taken in when the view is entered. It may as well arrive then: that
//!   takes as many steps.
//! * How late a primary is, and how much it works, decides when one is suspected, which may happen at any time.
//! * The latest vote of a peer matters only if its log is replaced by an older copy, which none is there.
//! * Whom the primary waits for decides only when it proposes.
//! * For how long a replica has been behind decides only when it asks for help.

use super::catch_up::goal::Goal;
use super::catch_up::old_copy::LatestVotes;
use super::normal::gathering::Gathering;
use super::replica::Replica;

impl Replica {
    /// Forgets all that, between two steps. Whatever the replica could do next it still can, after the same messages.
    pub fn forget_time(&mut self) {
        self.help.forget_spent();
        self.answers.forget_spent();
        self.early_votes.clear();
        self.monitor.forget_time();
        self.peers.goal = Goal::default();
        self.latest_votes = LatestVotes::default();
        self.gathering = Gathering::default();
    }
}
