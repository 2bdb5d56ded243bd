//! For a model checker that visits every state of a replica, without time and with every message still in flight.
//!
//! In such a world, some of what a replica keeps makes no difference. Yet it would make a new state whenever a message
//! is repeated, so that there would be no end of states:
//! * The allowances of peers and the shares of clients decide when somebody is answered, and not with what. An
//!   answer that has to wait is like a message that is late.
//! * A vote that came before its view is kept until the view is entered. It may as well arrive then, which takes as
//!   many steps.
//! * How late a primary is, and how much work it has, decides when it is suspected, which may happen at any time.
//! * The latest vote of a peer matters only if that peer's log is replaced by an older copy, which never happens there.
//! * Whom the primary waits for decides only when it proposes.
//! * For how long a replica has been behind decides only when it asks for help.

use super::catch_up::goal::Goal;
use super::catch_up::help::Help;
use super::catch_up::old_copy::LatestVotes;
use super::normal::gathering::Gathering;
use super::replica::Replica;

impl Replica {
    /// Forgets, between two steps, what matters only with time. Whatever the replica could do next it still can, after
    /// the same messages.
    pub fn forget_time(&mut self) {
        self.help = Help::default();
        self.pieces.forget_spent();
        self.requests.forget_spent();
        self.answers.forget_spent();
        self.asked_for_new_view.clear();
        self.early_votes.clear();
        self.monitor.forget_time();
        self.peers.goal = Goal::default();
        self.latest_votes = LatestVotes::default();
        self.gathering = Gathering::default();
    }
}
