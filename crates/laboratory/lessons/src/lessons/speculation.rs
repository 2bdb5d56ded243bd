//! What does it take to answer after one round?

use super::{FOUR, Lesson, Model, repaired, safe, violated};
use crate::models::Size;
use crate::speculation::{Rule, Speculation};

const SOUND: Model = |size, search| with(size, Rule::HighestView).search(search);

pub(super) const LESSONS: &[Lesson] = &[
    Lesson {
        id: "quorum-answers",
        title: "A client believes 2f+1 answers after one round",
        text: [
            "Replicas execute a proposal at once, and answer the client. 2f+1 equal answers are as many votes as a \
             certificate has, so the client need not wait for two more rounds.",
            "Only the client has seen all these votes. The next primary may hear from just one correct replica that \
             has accepted the request, and cannot tell that replica from a liar.",
        ],
        design: violated(FOUR, |size, search| {
            Speculation { answers: size.quorum, ..with(size, Rule::HighestView) }.search(search)
        }),
        repair: repaired(
            "the client believes only the answers of all replicas, and otherwise waits for COMMIT; then f+1 of any \
             2f+1 reports name its request",
            safe(FOUR, SOUND),
        ),
        question: "Do four answers suffice among five replicas?",
        command: "find --design quorum-answers --replicas 5 --faults 1",
    },
    Lesson {
        id: "certificates-first",
        title: "Zyzzyva: a certificate counts more than acceptances",
        text: [
            "A new view now has two kinds of reports: certificates, and what replicas say that they have accepted. A \
             certificate is a proof, so the new primary prefers it to any number of acceptances. In this small \
             model the liar leads every view, and an acceptance is also a vote, so any three make a certificate.",
            "The liar adds its own vote to two others in the first view, and keeps that certificate to itself. In the \
             second view all replicas accept another request, and a client believes that. In the third view the liar \
             shows its old certificate.",
        ],
        design: violated(FOUR, |size, search| with(size, Rule::CertificatesFirst).search(search)),
        repair: repaired(
            "f+1 acceptances win over a certificate if all of them are from later views than the certificate",
            safe(FOUR, SOUND),
        ),
        question: "Does a fifth replica help?",
        command: "find --design certificates-first --replicas 5 --faults 1",
    },
    Lesson {
        id: "longest-log",
        title: "Zyzzyva: the certificate with the longest log wins",
        text: [
            "A certificate covers the whole log up to its sequence number. So the new primary takes the longest log, \
             which seems to lose the least. Here A is a log with two requests, and B is a log with one other request.",
            "The longer log is from an earlier view. The view after that did not hear of it, and decided the shorter \
             log. The third view brings the longer log back.",
        ],
        design: violated(FOUR, |size, search| with(size, Rule::LongestLog).search(search)),
        repair: repaired("each sequence number is decided by itself, and by the highest view", safe(FOUR, SOUND)),
        question: "Does it help to wait for all votes and all reports?",
        command: "find --design longest-log --quorum 4",
    },
];

const fn with(size: Size, rule: Rule) -> Speculation {
    Speculation { size, views: 3, values: 2, answers: size.servers, rule }
}
