//! Who chooses the order, who announces what was chosen, and who may discard it?

use super::{FOUR, Lesson, Model, repaired, safe, stuck, violated};
use crate::models::announcement::{Announcements, Shows};
use crate::models::arrival::Arrival;
use crate::models::checkpoint::Checkpoint;
use crate::models::obedience::Obedience;

const CHECKPOINT: Model = |size, search| search.last_faulty(&Checkpoint(size), size);

pub(super) const LESSONS: &[Lesson] = &[
    Lesson {
        id: "arrival-order",
        title: "Replicas execute requests in the order in which they arrive",
        text: [
            "Clients send their requests to all replicas, and every replica executes each request as it arrives.",
            "No replica is faulty, and yet two replicas begin with different requests, because messages take different \
             times. From then on their states differ.",
        ],
        design: violated(FOUR, |size, search| search.correct(&Arrival(size))),
        repair: repaired(
            "one of them, the primary, chooses the order",
            safe(FOUR, |size, search| search.correct(&Obedience(size))),
        ),
        question: "Do more replicas help?",
        command: "find --design arrival-order --replicas 6",
    },
    Lesson {
        id: "obey-primary",
        title: "Replicas execute what the primary says",
        text: [
            "The primary gives every request its place in the order, and the others follow. That is right as long as \
             the primary is correct.",
            "A faulty primary tells one replica that A comes first, and another one that B does. Both follow, and \
             neither can notice.",
        ],
        design: violated(FOUR, |size, search| search.first_faulty(&Obedience(size), size)),
        repair: repaired(
            "replicas compare what the primary said, and wait for a quorum; `one-view` shows what is still wrong",
            stuck(FOUR, super::views::PREPARE_ONLY),
        ),
        question: "How many replicas does it take to notice?",
        command: "find --design obey-primary --replicas 7 --faults 1",
    },
    Lesson {
        id: "bare-commit",
        title: "A leader announces which value was chosen",
        text: [
            "The leader collects votes. When it has enough, it tells all replicas which value was chosen, so that they \
             need not count votes themselves.",
            "A faulty leader announces a value without votes, and another value to another replica.",
        ],
        design: violated(FOUR, |size, search| {
            search.first_faulty(&Announcements { size, shows: Shows::Nothing }, size)
        }),
        repair: repaired(
            "the announcement contains the signed votes",
            safe(FOUR, |size, search| search.first_faulty(&Announcements { size, shows: Shows::Votes }, size)),
        ),
        question: "Does it matter how many votes are needed?",
        command: "find --design bare-commit --quorum 4",
    },
    Lesson {
        id: "early-checkpoint",
        title: "The log is discarded when f+1 replicas have announced the same checkpoint",
        text: [
            "Among f+1 equal announcements one is from a correct replica, so the state is right, and the log before it \
             seems to be needed no more.",
            "Of f+1 announcements, f may be lies. Then only one correct replica has the state when all others have \
             discarded the log. If its disk fails as well, which is one fault more than f, an acknowledged operation \
             is lost.",
        ],
        design: violated(FOUR.waiting_for(2), CHECKPOINT),
        repair: repaired("2f+1 announcements: then f+1 correct replicas have the state", safe(FOUR, CHECKPOINT)),
        question: "With two faulty replicas among seven, how many announcements are enough?",
        command: "find --design early-checkpoint --replicas 7 --faults 2 --quorum 4",
    },
];
