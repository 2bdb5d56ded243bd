//! What is each phase of PBFT for, and each proof in its view change?

use super::{FOUR, Lesson, Model, repaired, safe, stuck, violated};
use crate::models::lecture::Lecture;
use crate::models::views::{Executes, Primaries, Reports, Views};
use crate::models::{Size, Who};

/// The primary of the second view.
const SECOND: Who = Who::Server(2);

/// One view, and replicas execute what a quorum has sent PREPARE for.
pub(super) const PREPARE_ONLY: Model =
    |size, search| search.first_faulty(&Views { views: 1, ..two_phases(size) }, size);
const THREE_PHASES: Model = |size, search| search.first_faulty(&three_phases(size), size);

pub(super) const LESSONS: &[Lesson] = &[
    Lesson {
        id: "one-view",
        title: "Replicas compare what the primary told them, and there is no view change",
        text: [
            "The primary sends PRE-PREPARE, every replica repeats it to all others as PREPARE, and a request with 2f+1 \
             PREPAREs is executed. Two such quorums share a correct replica, which votes once: two requests with one \
             sequence number are impossible.",
            "A primary that proposes different requests to different replicas, or none, can block the service for \
             ever. Another replica has to take over.",
        ],
        design: stuck(FOUR, PREPARE_ONLY),
        repair: repaired(
            "replicas that wait too long change the view, and with it the primary; that also takes a second vote",
            safe(FOUR, THREE_PHASES),
        ),
        question: "What blocks seven replicas of which two are faulty?",
        command: "find --design one-view --replicas 7 --faults 2",
    },
    Lesson {
        id: "no-commit",
        title: "PRE-PREPARE and PREPARE, a view change, and no COMMIT",
        text: [
            "Replicas execute a request that has 2f+1 PREPAREs. If that takes too long they change the view and report \
             what they have prepared, and the next primary goes on from there.",
            "Nobody is faulty here. One replica receives a quorum of PREPAREs and executes the request. The others do \
             not, and change the view. The new primary gets reports from the three that have not prepared it, and \
             proposes another request with the same sequence number.",
        ],
        design: violated(FOUR, |size, search| search.correct(&two_phases(size))),
        repair: repaired(
            "COMMIT: execute a request when 2f+1 replicas say that they have it prepared; any 2f+1 reports then \
             include a correct replica among these",
            safe(FOUR, |size, search| search.correct(&three_phases(size))),
        ),
        question: "Is it better to wait for all votes and all reports?",
        command: "find --design no-commit --quorum 4",
    },
    Lesson {
        id: "no-pre-prepare",
        title: "PBFT without its first phase",
        text: [
            "The primary sends PREPARE at once, all replicas answer with COMMIT, and a request with 2f+1 COMMITs is \
             executed. That saves a round.",
            "Nothing makes a replica vote for one request only. The primary sends PREPARE for two requests with one \
             sequence number, two backups vote for both, and the network decides which quorum is complete first at \
             which replica.",
        ],
        design: violated(FOUR, |size, search| search.first_faulty(&Lecture(size), size)),
        repair: repaired(
            "a replica votes for one request per sequence number; `one-vote` shows what is still wrong",
            stuck(FOUR, PREPARE_ONLY),
        ),
        question: "What if all replicas have to commit?",
        command: "find --design no-pre-prepare --quorum 4",
    },
    Lesson {
        id: "one-vote",
        title: "PBFT without its first phase, and replicas vote once",
        text: [
            "The design of `no-pre-prepare` gets better if a replica refuses a second request with the same sequence \
             number. Within one view that is safe. It is now the design without COMMIT, so the picture calls its \
             messages PRE-PREPARE and PREPARE.",
            "One replica executes a request, and no report proves it to the next primary. Here the first primary is \
             faulty and makes it worse: it votes for the request, and does not report it.",
        ],
        design: violated(FOUR, |size, search| search.first_faulty(&two_phases(size), size)),
        repair: repaired("all three phases", safe(FOUR, THREE_PHASES)),
        question: "Does it take a faulty replica?",
        command: "lesson no-commit",
    },
    Lesson {
        id: "claimed-reports",
        title: "VIEW-CHANGE without certificates",
        text: [
            "All three phases are there. A replica that changes the view reports which request it has prepared, and \
             the new primary trusts it.",
            "A faulty replica reports another request as prepared. The new primary, which is correct, proposes that \
             one, while the first request is about to be executed with this sequence number.",
        ],
        design: violated(FOUR, |size, search| {
            search.last_faulty(&Views { reports: Reports::Claimed, ..three_phases(size) }, size)
        }),
        repair: repaired(
            "a report contains the 2f+1 PREPAREs",
            safe(FOUR, |size, search| search.last_faulty(&three_phases(size), size)),
        ),
        question: "What if all four replicas have to vote and to report?",
        command: "find --design claimed-reports --quorum 4",
    },
    Lesson {
        id: "trusted-new-view",
        title: "NEW-VIEW without the reports that it follows from",
        text: [
            "Reports contain certificates now. The new primary reads them and chooses the first requests of the view.",
            "A faulty primary ignores the reports and proposes any request. Nobody can notice, unless it has to send \
             the 2f+1 signed reports as well.",
        ],
        design: violated(FOUR, |size, search| search.faulty(&last_primary_faulty(size, Primaries::Believed), SECOND)),
        repair: repaired(
            "the new primary sends the 2f+1 reports, and all replicas compute what follows from them",
            safe(FOUR, |size, search| search.faulty(&last_primary_faulty(size, Primaries::Justified), SECOND)),
        ),
        question: "And if the reports contain no certificates?",
        command: "lesson claimed-reports",
    },
];

const fn two_phases(size: Size) -> Views {
    Views { executes: Executes::OncePrepared, ..three_phases(size) }
}

const fn three_phases(size: Size) -> Views {
    Views {
        size,
        views: 2,
        executes: Executes::OnceCommitted,
        reports: Reports::Proved,
        primaries: Primaries::Justified,
        has_to_end: true,
    }
}

/// The last view has a faulty primary, so nothing has to be executed in it.
const fn last_primary_faulty(size: Size, primaries: Primaries) -> Views {
    Views { primaries, has_to_end: false, ..three_phases(size) }
}
