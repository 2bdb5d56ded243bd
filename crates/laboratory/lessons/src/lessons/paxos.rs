//! Paxos, each lie that an acceptor or a leader can tell, and the proof that prevents it.

use super::{FOUR, Lesson, Model, Repair, Search, repaired, safe, stuck, violated};
use crate::models::paxos::lies::AcceptorLie;
use crate::models::paxos::{Paxos, Promises, Proposals, Torn, Votes};
use crate::models::{Size, Who};
use crate::search::Finding;

/// As many as tolerate a crash.
const THREE: Size = Size::new(3, 1).waiting_for(2);

const LARGER_QUORUMS: &str = "3f+1 replicas and quorums of 2f+1";
const SIGNED_PROPOSALS: &str = "a promise contains the accepted proposal, signed by its leader";

const REFUSES: Model = |size, search| lying(search, &paxos(size, &[1, 2]), AcceptorLie::Refuses);
const FORGETS: Model = |size, search| lying(search, &paxos(size, &[1, 2]), AcceptorLie::Forgets);
const VOTES_AGAIN: Model = |size, search| lying(search, &paxos(size, &[1, 2]), AcceptorLie::VotesAgain);

pub(super) const LESSONS: &[Lesson] = &[
    Lesson {
        id: "paxos-one-liar",
        title: "Plain Paxos with one faulty replica",
        text: [
            "Paxos with 2f+1 replicas tolerates f crashes. Every message is trusted, because a replica that crashes \
             does not lie.",
            "One replica that lies gets two values chosen: it is in both quorums, and votes for both. The next lessons \
             show its lies one by one.",
        ],
        design: violated(THREE, |size, search| search.last_faulty(&paxos(size, &[1, 2]), size)),
        repair: repaired(
            "3f+1 replicas, quorums of 2f+1, and promises that contain the signed proposal",
            safe(FOUR, |size, search| search.last_faulty(&signed(size, &[1, 2]), size)),
        ),
        question: "Is a fourth replica enough?",
        command: "find --design paxos-one-liar --replicas 4 --quorum 3",
    },
    Lesson {
        id: "lie-1b-refuse",
        title: "Lies in 1b, type 1: an acceptor refuses, although it could promise",
        text: [
            "A leader asks for promises. A faulty acceptor refuses, although it has promised no higher ballot.",
            "That is the same as sending nothing, and quorums are small enough for that: the leader gets enough \
             promises from the others.",
        ],
        design: safe(THREE, REFUSES),
        repair: None,
        question: "And if the leader waits for all acceptors?",
        command: "find --design lie-1b-refuse --quorum 3",
    },
    Lesson {
        id: "lie-1b-forget",
        title: "Lies in 1b, type 2: an acceptor hides the value that it accepted",
        text: [
            "Two of three acceptors choose a value. The next leader asks, and one of the two reports that it accepted \
             nothing.",
            "So the leader proposes its own value, and that is chosen as well. With quorums of 2f+1, one of those that \
             answer is a correct acceptor that knows the first value.",
        ],
        design: violated(THREE, FORGETS),
        repair: repaired(LARGER_QUORUMS, safe(FOUR, FORGETS)),
        question: "Is it the number of replicas or the quorum?",
        command: "find --design lie-1b-forget --replicas 4 --quorum 2",
    },
    Lesson {
        id: "lie-1b-misreport",
        title: "Lies in 1b, type 3: an acceptor reports another value than the one that it accepted",
        text: [
            "Quorums are large enough now, so the next leader gets the right value from a correct acceptor. But it \
             gets another value for the same ballot, and cannot tell which is right.",
            "More replicas help against an acceptor that hides a value. One that invents a value has to be asked for a \
             proof: the proposal, which its leader signed.",
        ],
        design: violated(FOUR, |size, search| lying(search, &paxos(size, &[1, 2]), AcceptorLie::Misreports)),
        repair: repaired(
            SIGNED_PROPOSALS,
            safe(FOUR, |size, search| lying(search, &signed(size, &[1, 2]), AcceptorLie::Misreports)),
        ),
        question: "What happens with three replicas?",
        command: "find --design lie-1b-misreport --replicas 3 --quorum 2",
    },
    Lesson {
        id: "lie-1b-again",
        title: "Lies in 1b, type 4: an acceptor promises a lower ballot, and reports no value",
        text: [
            "An acceptor that promised ballot 3 must refuse ballot 2. A faulty one promises it as well, and reports \
             that it accepted nothing.",
            "So a leader goes on that should have been stopped. It takes three ballots to do harm with that.",
        ],
        design: violated(THREE, |size, search| lying(search, &paxos(size, &[1, 2, 1]), AcceptorLie::PromisesAgain)),
        repair: repaired(
            LARGER_QUORUMS,
            safe(FOUR, |size, search| lying(search, &paxos(size, &[1, 2, 3]), AcceptorLie::PromisesAgain)),
        ),
        question: "Do larger quorums help without more replicas?",
        command: "find --design lie-1b-again --quorum 3",
    },
    Lesson {
        id: "lie-1b-invent",
        title: "Lies in 1b, type 5: an acceptor promises a lower ballot, and invents a value",
        text: [
            "A faulty acceptor promises a ballot below the one that it promised before, and reports a value that it \
             never accepted.",
            "This is type 3 in a ballot that should have been refused, and the same proof prevents it.",
        ],
        design: violated(THREE, |size, search| lying(search, &paxos(size, &[1, 2, 1]), AcceptorLie::Invents)),
        repair: repaired(
            "promises contain the signed proposal, and quorums stay as large as the other lies require",
            safe(FOUR, |size, search| lying(search, &signed(size, &[1, 2, 3]), AcceptorLie::Invents)),
        ),
        question: "Are larger quorums alone enough?",
        command: "find --design lie-1b-invent --replicas 4 --quorum 3",
    },
    Lesson {
        id: "lie-2b-refuse",
        title: "Lies in 2b, type 1: an acceptor refuses, although it could accept",
        text: [
            "A leader proposes a value. A faulty acceptor refuses it, although it has promised no higher ballot.",
            "Again that is the same as sending nothing, and the votes of the others are enough.",
        ],
        design: safe(THREE, REFUSES),
        repair: None,
        question: "And if the leader waits for all acceptors?",
        command: "find --design lie-2b-refuse --quorum 3",
    },
    Lesson {
        id: "lie-2b-again",
        title: "Lies in 2b, type 2: an acceptor votes in a lower ballot, and keeps nothing",
        text: [
            "An acceptor that promised ballot 2 must refuse a proposal of ballot 1. A faulty one votes for it, and \
             does not keep the value.",
            "Its vote completes a quorum of which the leader of ballot 2 knows nothing.",
        ],
        design: violated(THREE, VOTES_AGAIN),
        repair: repaired(LARGER_QUORUMS, safe(FOUR, VOTES_AGAIN)),
        question: "Is it the number of replicas or the quorum?",
        command: "find --design lie-2b-again --replicas 4 --quorum 2",
    },
    Lesson {
        id: "s2-is-stuck",
        title: "A leader gets two reports that contradict each other, and proposes nothing",
        text: [
            "A value was accepted in ballot 1, and may be chosen. The next leader, r1, gets the right value from one \
             acceptor and another value from r3, both for ballot 1. It must not guess, so it proposes nothing.",
            "In this design it does not wait for more than a quorum of answers. The next ballot can end in the same \
             way: no wrong value is ever chosen, and perhaps no value at all.",
        ],
        design: stuck(FOUR, |size, search| {
            let design = Paxos { torn: Torn::Refuses, ..paxos(size, &[1, 2]) };
            lying(search, &design, AcceptorLie::Misreports)
        }),
        repair: repaired(
            SIGNED_PROPOSALS,
            safe(FOUR, |size, search| {
                let design = Paxos { torn: Torn::Refuses, ..signed(size, &[1, 2]) };
                lying(search, &design, AcceptorLie::Misreports)
            }),
        ),
        question: "What if the leader guesses?",
        command: "lesson lie-1b-misreport",
    },
    Lesson {
        id: "lie-1a",
        title: "Lies in 1a: a replica begins the highest ballot, and proposes nothing",
        text: [
            "1a contains only the number of a ballot. No number can get a wrong value chosen.",
            "A faulty replica begins the ballot with the highest number there is, and never proposes anything. An \
             acceptor that promised this ballot can take part in no other one, so no value is chosen any more.",
        ],
        design: stuck(THREE, |size, search| {
            lying(search, &Paxos { wanted: Some(1), ..paxos(size, &[1, 3]) }, AcceptorLie::Refuses)
        }),
        repair: repaired(
            "replicas begin ballots in turn, so after each ballot there is one of another leader",
            safe(THREE, |size, search| lying(search, &paxos(size, &[1, 3, 2]), AcceptorLie::Refuses)),
        ),
        question: "Does it help to have more replicas?",
        command: "find --design lie-1a --replicas 4 --quorum 3",
    },
    Lesson {
        id: "lie-2a",
        title: "Lies in 2a: a leader ignores the promises",
        text: [
            "Promises report what was accepted, and the leader of the next ballot has to propose that value.",
            "A faulty leader proposes any value, and the acceptors accept it, because the proposal proves nothing.",
        ],
        design: violated(FOUR, |size, search| search.last_faulty(&then_faulty(signed(size, &[1])), size)),
        repair: repaired(
            "a proposal contains the promises that allow it",
            safe(FOUR, |size, search| search.last_faulty(&then_faulty(justified(size, &[1])), size)),
        ),
        question: "What if all replicas have to accept?",
        command: "find --design lie-2a --quorum 4",
    },
    Lesson {
        id: "two-proposals",
        title: "A leader proposes two values in one ballot",
        text: [
            "Proposals contain promises, and promises contain signed proposals. But if no value was accepted yet, a \
             leader may propose any value, and a faulty one signs two proposals. Here it sends A, and keeps B for \
             later.",
            "Both proposals are signed and allowed. The next leader gets both, and may take the one that was not \
             chosen. Comparing the two proves who is faulty, but with two liars it would not tell which \
             report is true.",
        ],
        design: violated(FOUR, |size, search| search.last_faulty(&first_faulty(justified, size), size)),
        repair: Some(ECHO),
        question: "What if the next leader refuses to choose?",
        command: "lesson refuse-to-choose",
    },
    Lesson {
        id: "refuse-to-choose",
        title: "A leader proposes two values in one ballot, and the next one refuses to choose",
        text: [
            "The next leader gets two signed proposals for one ballot. It must not take the wrong one, so in this \
             design it proposes nothing.",
            "That is safe, but no value is chosen while the liar is silent: acceptors keep what they accepted, and \
             every later leader gets the same two proposals.",
        ],
        design: stuck(FOUR, |size, search| {
            let design = Paxos { torn: Torn::Refuses, ..first_faulty(justified, size) };
            search.last_faulty(&design, size)
        }),
        repair: Some(ECHO),
        question: "Does it take a faulty leader?",
        command: "lesson s2-is-stuck",
    },
    Lesson {
        id: "echo-unproved",
        title: "Acceptors compare proposals (2av), and promises contain only the proposal",
        text: [
            "Before they accept a value, acceptors tell each other which proposal they received, and accept the one \
             that a quorum received. So two values cannot be accepted in one ballot any more.",
            "A promise still contains the leader's proposal, and there are two of them. The faulty replica shows \
             the one that nobody accepted. A promise has to prove that a quorum received the proposal.",
        ],
        design: violated(FOUR, |size, search| {
            let design = Paxos { votes: Votes::Echoed, ..first_faulty(justified, size) };
            search.last_faulty(&design, size)
        }),
        repair: Some(ECHO),
        question: "And if the next leader refuses to choose?",
        command: "lesson refuse-to-choose",
    },
    Lesson {
        id: "echo-without-reason",
        title: "Promises with certificates, and proposals that prove nothing",
        text: [
            "A promise proves that a quorum received the proposal of its value. Do proposals still have to contain the \
             promises that allow them?",
            "They do. A faulty leader proposes a new value in its ballot, and a quorum receives the same proposal and \
             accepts it.",
        ],
        design: violated(FOUR, |size, search| {
            let design = Paxos { proposals: Proposals::Believed, ..certified(size, &[1]) };
            search.last_faulty(&then_faulty(design), size)
        }),
        repair: repaired(
            "before it proposes, a leader sends its promises in a phase of their own (1c)",
            safe(FOUR, |size, search| {
                let design = Paxos { proposals: Proposals::Announced, ..certified(size, &[1]) };
                search.last_faulty(&then_faulty(design), size)
            }),
        ),
        question: "What is it without certificates?",
        command: "lesson lie-2a",
    },
    Lesson {
        id: "three-servers",
        title: "Byzantine Paxos with all its proofs, and three replicas",
        text: [
            "Promises contain certificates, proposals contain promises, and acceptors compare proposals. Are three \
             replicas enough then?",
            "No proof helps if two quorums share only the faulty replica. With three replicas only quorums of three \
             prevent this, and then one silent replica blocks everything.",
        ],
        design: violated(THREE, BYZANTINE_PAXOS),
        repair: repaired(LARGER_QUORUMS, safe(FOUR, BYZANTINE_PAXOS)),
        question: "What if quorums are larger?",
        command: "find --design three-servers --quorum 3",
    },
];

/// What is missing where everything else is proved.
const ECHO: Repair = Repair {
    what: "acceptors compare proposals (2av), and a promise proves that a quorum received its value",
    design: safe(FOUR, BYZANTINE_PAXOS),
};

/// With all proofs, and a faulty first leader.
const BYZANTINE_PAXOS: Model = |size, search| search.last_faulty(&first_faulty(certified, size), size);

/// The last replica tells this lie, and follows the protocol in everything else.
fn lying(search: &mut Search<'_>, design: &Paxos, lie: AcceptorLie) -> Finding {
    search.lying(design, Who::Server(design.size.servers), &lie)
}

fn paxos(size: Size, leaders: &[u8]) -> Paxos {
    Paxos::for_crashes(size, leaders)
}

fn signed(size: Size, leaders: &[u8]) -> Paxos {
    Paxos { promises: Promises::Proposed, ..paxos(size, leaders) }
}

fn justified(size: Size, leaders: &[u8]) -> Paxos {
    Paxos { proposals: Proposals::Justified, ..signed(size, leaders) }
}

fn certified(size: Size, leaders: &[u8]) -> Paxos {
    Paxos { promises: Promises::Certified, votes: Votes::Echoed, ..justified(size, leaders) }
}

/// The last replica leads the first ballot.
fn first_faulty(design: fn(Size, &[u8]) -> Paxos, size: Size) -> Paxos {
    design(size, &[size.servers, 1])
}

/// The last replica leads one more ballot, so no value has to be chosen in the end.
fn then_faulty(mut design: Paxos) -> Paxos {
    design.leaders.push(Who::Server(design.size.servers));
    Paxos { wanted: None, ..design }
}
