//! How many answers, acknowledgements and votes are enough?

use super::{FOUR, Lesson, Model, repaired, safe, stuck, violated};
use crate::models::Size;
use crate::models::answers::Answers;
use crate::models::register::{Keeps, Register, Writes};
use crate::models::votes::Votes;

const ANSWERS: Model = |size, search| search.last_faulty(&Answers(size), size);
const ONE_WRITE: Model = |size, search| search.last_faulty(&register(size, Writes::InTurn(1), Keeps::Last), size);
const VOTES: Model = |size, search| search.last_faulty(&Votes(size), size);

pub(super) const LESSONS: &[Lesson] = &[
    Lesson {
        id: "all-answers",
        title: "A client waits until every replica sends the same answer",
        text: [
            "If all replicas send the same answer it must be right, because one of them is correct. So the client \
             sends its request to everybody and waits for all answers.",
            "One faulty replica blocks it, by sending nothing or another answer. A client must not wait for more than \
             n-f answers, because f may never come.",
        ],
        design: stuck(FOUR.waiting_for(4), ANSWERS),
        repair: repaired(
            "f+1 equal answers are enough: one is from a correct replica",
            safe(FOUR.waiting_for(2), ANSWERS),
        ),
        question: "How many answers can the client wait for?",
        command: "find --design all-answers --quorum 3",
    },
    Lesson {
        id: "first-answer",
        title: "A client accepts the first answer",
        text: [
            "Every replica executes the request and sends the result, so the client takes the first answer.",
            "If the fastest replica is faulty it sends a wrong result. It is the same with any f answers: all of them \
             may be from faulty replicas.",
        ],
        design: violated(FOUR.waiting_for(1), ANSWERS),
        repair: repaired("all replicas answer, and f+1 answers have to be equal", safe(FOUR.waiting_for(2), ANSWERS)),
        question: "With two faulty replicas among seven, are two equal answers enough? And three?",
        command: "find --design first-answer --replicas 7 --faults 2 --quorum 2",
    },
    Lesson {
        id: "lazy-majority",
        title: "2f+1 replicas, and f+1 acknowledgements for a write",
        text: [
            "A client cannot wait for all 2f+1 replicas, because f may stay silent. So it waits for a majority, and \
             any two majorities share a replica. That is enough if replicas only crash.",
            "The replica that two majorities share can be the faulty one: it acknowledges the write, stores nothing, \
             and tells the next client that there is no value. The only correct replica that stored the value is not \
             in the second majority.",
        ],
        design: violated(Size::new(3, 1).waiting_for(2), ONE_WRITE),
        repair: repaired(
            "3f+1 replicas and quorums of 2f+1: any two quorums share a correct replica",
            safe(FOUR, ONE_WRITE),
        ),
        question: "What if the client waits for all three?",
        command: "find --design lazy-majority --quorum 3",
    },
    Lesson {
        id: "late-write",
        title: "Replicas keep the write that arrived last",
        text: [
            "With 3f+1 replicas and quorums of 2f+1, every reader asks a correct replica that stored the last write. A \
             client writes A and then B, and another one reads.",
            "The write of A reaches one replica late and overwrites B. Another correct replica has not received B yet. \
             With the faulty replica they are a quorum for A.",
        ],
        design: violated(FOUR, |size, search| {
            search.last_faulty(&register(size, Writes::InTurn(2), Keeps::Last), size)
        }),
        repair: repaired(
            "writes are numbered, and replicas keep the highest number",
            safe(FOUR, |size, search| search.last_faulty(&register(size, Writes::InTurn(2), Keeps::Newest), size)),
        ),
        question: "Does it help to wait for all replicas?",
        command: "find --design late-write --quorum 4",
    },
    Lesson {
        id: "two-writes",
        title: "Two concurrent writes leave different values on the replicas",
        text: [
            "Two clients write at the same time, or one client does not wait for its first write. Each replica keeps \
             the write that arrives last.",
            "Some replicas keep A and some B, for ever. A reader gets A from two replicas and B from two, one of which \
             is faulty, and cannot tell which value is right. The writes need an order that is the same on all \
             replicas.",
        ],
        design: stuck(FOUR, |size, search| search.last_faulty(&register(size, Writes::AtOnce(2), Keeps::Last), size)),
        repair: repaired(
            "all replicas apply the writes in the same order",
            safe(FOUR, |size, search| search.last_faulty(&register(size, Writes::AtOnce(2), Keeps::Newest), size)),
        ),
        question: "What if two equal answers are enough for the reader?",
        command: "find --design two-writes --quorum 2",
    },
    Lesson {
        id: "shared-liars",
        title: "2f+x replicas decide by f+x votes",
        text: [
            "Every replica votes once. n-f votes decide, because more may never come: with n = 2f+x replicas that is \
             f+x. Let x be at most f.",
            "Two quorums may share only x replicas, and all of these may be faulty. They vote for A with one half of \
             the correct replicas, and for B with the other half. Only from n = 3f+1 on do any two quorums share a \
             correct replica.",
        ],
        design: violated(Size::new(3, 1).waiting_for(2), VOTES),
        repair: repaired("3f+1 replicas", safe(FOUR, VOTES)),
        question: "With two faulty replicas among six, are quorums of four enough?",
        command: "find --design shared-liars --replicas 6 --faults 2 --quorum 4",
    },
    Lesson {
        id: "fifth-server",
        title: "A fifth replica is added, and quorums stay at 2f+1",
        text: [
            "Four replicas with quorums of three tolerate one faulty replica. A fifth one seems to make this only \
             safer.",
            "Among five replicas, two quorums of three may share only the faulty one. 2f+1 is the right quorum for n = \
             3f+1 only. In general a quorum is more than half of n+f.",
        ],
        design: violated(Size::new(5, 1).waiting_for(3), VOTES),
        repair: repaired("quorums of four", safe(Size::new(5, 1), VOTES)),
        question: "Why is that so for any n and f?",
        command: "quorums --replicas 5 --faults 1",
    },
];

const fn register(size: Size, writes: Writes, keeps: Keeps) -> Register {
    Register { size, writes, keeps }
}
