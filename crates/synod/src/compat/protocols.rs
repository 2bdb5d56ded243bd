//! What release 0.2.0 exported as `synod::protocols`. Nothing is added to this list.

pub mod byzantine_paxos {
    pub use crate::compat::parameters::config;
    pub use crate::compat::pbft::Replica;
    pub use synod_protocols::byzantine_paxos::{
        Checkpoint, Commit, Config, NewView, PROTOCOL, PrePrepare, Prepare, Suspect, ViewChange,
    };
}

pub mod guard {
    pub use crate::compat::parameters::guard as memory_max;
    pub use synod_protocols::guard::{
        Asked, Drive, Evidence, Fact, Guarded, Hint, Mandate, PROTOCOL, PaxosLike, Promised, Proposed, Rule, Stance,
        Voted, Vow,
    };
}

#[cfg(feature = "command")]
#[deprecated(note = "this moved to the crate `synod-lessons`, as `models`")]
pub mod ladder {
    pub use synod_lessons::models::{Design, Everybody, Heard, Lie, Report, Said, Size, Step, Value, Who};

    pub mod announcement {
        pub use synod_lessons::models::announcement::{Announcements, Local, Shows, Word};
    }

    pub mod answers {
        pub use synod_lessons::models::answers::{Answer, Answers, Local, Word};
    }

    pub mod arrival {
        pub use synod_lessons::models::arrival::{Arrival, First, Request};
    }

    pub mod bans {
        pub use synod_lessons::models::bans::{Bans, Local, Refusal, Word};
    }

    pub mod checkpoint {
        pub use synod_lessons::models::checkpoint::{Announcement, Checkpoint, Local};
    }

    pub mod lecture {
        pub use synod_lessons::models::lecture::{Lecture, Local, Word};
    }

    pub mod names {
        pub use synod_lessons::models::names::{Names, Word, Worth};
    }

    pub mod obedience {
        pub use synod_lessons::models::obedience::{Obedience, Order};
    }

    pub mod paxos {
        pub use synod_lessons::models::paxos::{Local, Paxos, Promises, Proposals, Torn, Votes, Word};

        pub mod lies {
            pub use synod_lessons::models::paxos::lies::AcceptorLie;
        }
    }

    pub mod register {
        pub use synod_lessons::models::register::{Keeps, Local, Register, Word, Writes};
    }

    pub mod requests {
        pub use synod_lessons::models::requests::{Named, Requests, Word};
    }

    pub mod transfer {
        pub use synod_lessons::models::transfer::{Local, Proof, State, Transfer, Word};
    }

    pub mod views {
        pub use synod_lessons::models::views::{Executes, Local, Primaries, Reports, Views, Word};
    }

    pub mod votes {
        pub use synod_lessons::models::votes::{Choice, Vote, Votes};
    }
}

pub mod paxos {
    pub use crate::compat::parameters::paxos as memory_max;
    pub use synod_protocols::paxos::{
        Accepted, Ballot, Chosen, Config, Fact, HISTORY_BYTES, Hint, PROTOCOL, Progress, Promise, Replica, Rule, Timer,
        Vow, proofs,
    };
}

pub mod pbft {
    pub use crate::compat::parameters::pbft as memory_max;
    pub use crate::compat::pbft::{Fact, Hint, Replica, Rule, Timer, proofs};
    pub use synod_protocols::pbft::{
        Checkpoint, Commit, Config, Evidence, HISTORY_BYTES, Inquiry, JustifiedViewChange as Departure, Members,
        NewView, PROTOCOL, PrePrepare, Prepare, Progress, Settled, Suspect, ViewChange, Vow, promises,
    };
}
