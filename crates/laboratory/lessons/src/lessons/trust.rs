//! What has to be signed or proved: who sent an answer, what the state is, what a client requested, and who is faulty.

use super::{FOUR, Lesson, repaired, safe, stuck, violated};
use crate::models::bans::{Bans, Refusal};
use crate::models::names::{Names, Worth};
use crate::models::requests::{Named, Requests};
use crate::models::transfer::{Proof, Transfer};
use crate::models::{Size, Who};

pub(super) const LESSONS: &[Lesson] = &[
    Lesson {
        id: "unsigned",
        title: "Answers carry the name of a replica, and no signature",
        text: [
            "A client waits for f+1 equal answers, and counts the replicas by the names in the answers.",
            "One faulty replica answers with two names. An attacker that changes messages on the network does the \
             same: the name stays, and the answer is another one. With signatures, two answers are answers of two \
             replicas.",
        ],
        design: violated(FOUR.waiting_for(2), |size, search| {
            search.last_faulty(&Names { size, names: Worth::Claimed }, size)
        }),
        repair: repaired(
            "replicas sign their answers",
            safe(FOUR.waiting_for(2), |size, search| search.last_faulty(&Names { size, names: Worth::Signed }, size)),
        ),
        question: "Does it help to wait for more answers?",
        command: "find --design unsigned --quorum 3",
    },
    Lesson {
        id: "one-state",
        title: "A replica that fell behind installs the first state that it is sent",
        text: [
            "The log before the last checkpoint is discarded, so a replica that comes back needs the state itself. Any \
             other replica can send it.",
            "A faulty replica sends a wrong state. All replicas that took the checkpoint have announced the digest of \
             the right one: if f+1 announced a digest, the state with that digest is right, whoever sends it.",
        ],
        design: violated(FOUR.waiting_for(2), |size, search| {
            search.last_faulty(&Transfer { size, proof: Proof::Nothing }, size)
        }),
        repair: repaired(
            "f+1 replicas have announced the digest of the state",
            safe(FOUR.waiting_for(2), |size, search| {
                search.last_faulty(&Transfer { size, proof: Proof::Announced }, size)
            }),
        ),
        question: "With two faulty replicas among seven, how many announcements are needed?",
        command: "find --design one-state --repaired --replicas 7 --faults 2 --quorum 2",
    },
    Lesson {
        id: "two-bodies",
        title: "The primary orders requests by their numbers, and a client is faulty",
        text: [
            "Clients number their requests and send them to every replica. The primary only announces whose number is \
             next, which keeps its message short.",
            "All replicas are correct, but the client sends two different requests with the same number. Each replica \
             executes the one that it received.",
        ],
        design: violated(FOUR, |size, search| {
            search.faulty(&Requests { size, named: Named::ByNumber }, Who::Client(1))
        }),
        repair: repaired(
            "the primary names a request by its digest",
            safe(FOUR, |size, search| search.faulty(&Requests { size, named: Named::ByDigest }, Who::Client(1))),
        ),
        question: "Do more replicas help?",
        command: "find --design two-bodies --replicas 7 --faults 2",
    },
    Lesson {
        id: "banned",
        title: "A leader bans the replicas that refuse its ballots",
        text: [
            "A faulty replica can refuse every ballot, or begin a higher one. So a leader bans replicas that refuse \
             again and again: in this model, once.",
            "A correct replica has to refuse when it has promised a higher ballot, and a faulty one can ask for that \
             at any time. So correct replicas are banned, and too few are left for a quorum. A refusal proves \
             nothing.",
        ],
        design: stuck(Size::new(3, 1).waiting_for(2), |size, search| {
            search.last_faulty(&Bans { size, refusal: Refusal::Lie }, size)
        }),
        repair: repaired(
            "after a refusal the leader begins a higher ballot, and bans nobody without proof",
            safe(Size::new(3, 1).waiting_for(2), |size, search| {
                search.last_faulty(&Bans { size, refusal: Refusal::Ballot }, size)
            }),
        ),
        question: "Does a fourth replica help?",
        command: "find --design banned --replicas 4 --faults 1 --quorum 3",
    },
];
