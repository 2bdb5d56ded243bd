//! The parts of PBFT as lessons: what each is for, how replicas play it, and what goes wrong without it.
//!
//! The messages are not written here: a script of `crates/laboratory/lab/scripts` directs simulated replicas. The
//! design that lacks something of the part is that of another lesson.

use crate::lessons::{Lesson, lesson};
use synod_lab::script::{self, Performance, Script};

/// A part of the protocol.
#[derive(Clone, Copy, Debug)]
pub struct Part {
    /// Its name on the command line.
    pub id: &'static str,
    /// What it is about, in a line.
    pub title: &'static str,
    /// How it works, and why.
    pub text: [&'static str; 2],
    /// The script, below `crates/laboratory/lab/scripts`.
    pub script: &'static str,
    /// The text of that script.
    pub source: &'static str,
    /// What the lesson of the next field leaves out of it.
    pub without: &'static str,
    broken: &'static str,
    /// A question to go on with.
    pub question: &'static str,
    /// The command that answers it, after `synod lab`.
    pub command: &'static str,
}

/// All of them, in the order in which one learns them.
pub const PARTS: [Part; 5] = [
    Part {
        id: "normal-case",
        title: "PBFT, the normal case: three phases until a request is executed",
        text: [
            "The primary assigns a sequence number to a request and sends it to all replicas: PRE-PREPARE. Each backup \
             tells all others which request it received: PREPARE. When 2f+1 replicas name the same request, no other \
             one can get this sequence number in this view: the request is prepared, and the replica sends COMMIT. \
             When 2f+1 replicas have sent COMMIT, the request is executed.",
            "Two quorums of 2f+1 share a correct replica, and that one votes once. So the first two phases order \
             requests within a view. The third makes sure that the next view keeps the order.",
        ],
        script: "pbft/normal_case.txt",
        source: script::NORMAL_CASE,
        without: "COMMIT",
        broken: "no-commit",
        question: "What if the primary proposes different requests to different replicas?",
        command: "run --protocol pbft --attack equivocate --seeds 0",
    },
    Part {
        id: "view-change",
        title: "PBFT, the view change: the next primary takes over",
        text: [
            "A backup that waits too long for a request suspects the primary. In synod, when f+1 replicas say so, each \
             leaves the view, and reports which requests it has prepared: VIEW-CHANGE. The next primary collects 2f+1 \
             of these messages. They determine the first requests of the new view, and the primary sends them to all \
             replicas as a proof: NEW-VIEW.",
            "An executed request was prepared at f+1 correct replicas at least, and every quorum of 2f+1 has one of \
             them. The report of the highest view wins, \
             so the request keeps its sequence number in every later view. Each report contains the 2f+1 signed \
             votes that prove it, because a replica that reports may be faulty.",
        ],
        script: "pbft/prepared_batch_survives.txt",
        source: script::VIEW_CHANGE,
        without: "proofs in VIEW-CHANGE",
        broken: "claimed-reports",
        question: "What if the primary sends nothing at all?",
        command: "run --protocol pbft --attack silent --seeds 0",
    },
    Part {
        id: "checkpoint",
        title: "PBFT, the checkpoint: when the log can be discarded",
        text: [
            "Replicas keep every vote, because another replica may need it. To discard old votes, they regularly send \
             each other the digest of their state: CHECKPOINT. When 2f+1 replicas announce the same digest, the \
             checkpoint is stable, and all votes before it are discarded.",
            "A replica that fell behind finds no votes for what it missed. It fetches the state instead, from any \
             replica, and compares it with the digest that 2f+1 replicas have signed.",
        ],
        script: "pbft/checkpoint_and_catch_up.txt",
        source: script::CHECKPOINT,
        without: "the quorum of 2f+1, and with f+1 instead",
        broken: "early-checkpoint",
        question: "What if a replica trusts the first state that it is sent?",
        command: "lesson one-state",
    },
    Part {
        id: "collector",
        title: "The collector: all votes go through the primary",
        text: [
            "In PBFT every replica sends its votes to every other replica, so the number of messages grows with the \
             square of the number of replicas. With a collector, the backups send their votes to the primary alone. \
             The primary sends each complete quorum of signed votes to all, as one certificate.",
            "Every replica checks the signatures in a certificate, so the collector cannot invent a vote. It can only \
             withhold votes, and then the backups ask for them directly. Four replicas need 15 messages instead of \
             24, and the client waits for seven message delays instead of five.",
        ],
        script: "linear-pbft/normal_case.txt",
        source: script::COLLECTOR,
        without: "the signed votes in what the collector sends",
        broken: "bare-commit",
        question: "What if the votes are left out, and all four replicas have to vote?",
        command: "find --design bare-commit --quorum 4",
    },
    Part {
        id: "answers-when-prepared",
        title: "Answers when prepared: the client counts the second vote itself",
        text: [
            "A replica that has prepared a request sends COMMIT, and waits for the COMMITs of the others before it \
             answers. Instead it can execute the request on a copy of its state, and answer at the same time as it \
             sends COMMIT. That saves one message delay, and works while a replica is down.",
            "2f+1 such answers prove what 2f+1 COMMITs prove: f+1 correct replicas have prepared the request, so \
             every view change hears of it. With f+1 answers, only one correct replica might have prepared it, and a \
             view change can miss that replica.",
        ],
        script: "speculative-pbft/answers_when_prepared.txt",
        source: script::ANSWERS_WHEN_PREPARED,
        without: "the PREPAREs before the answers",
        broken: "quorum-answers",
        question: "What if one replica acts on its own prepared request?",
        command: "lesson no-commit",
    },
];

/// The part of this name, if there is one.
pub fn part(id: &str) -> Option<&'static Part> {
    PARTS.iter().find(|part| part.id == id)
}

impl Part {
    /// Lets simulated replicas play the script. Returns the script and what happened.
    pub fn play(&self) -> (Script, Performance) {
        let script = Script::parse(self.source).expect("tests read every script");
        let performance = script.play().expect("tests play every script");
        (script, performance)
    }

    /// The lesson in which something of it is left out.
    pub fn broken(&self) -> &'static Lesson {
        lesson(self.broken).expect("parts name lessons that exist")
    }
}
