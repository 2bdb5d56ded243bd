//! Adds each different message to a recording once, with short names in place of digests.

use super::{Recorder, cut, first_name};
use crate::scenario::Scenario;
use crate::transcript::{Meaning, Needs, Phase, Said, terse};
use crate::world::World;
use synod_kernel::process::Message;
use synod_kernel::{AnswerKind, Digest, ReplicaId, Reply, Request};

/// The kind of a client's request.
pub(super) const REQUEST: &str = "Request";

impl Recorder {
    /// The position of a message of the protocol in the recording.
    pub(super) fn message<S: Scenario>(
        &mut self,
        from: ReplicaId,
        message: &Message<S::Process>,
        world: &World<S>,
    ) -> usize {
        let kind = match message {
            Message::Vow(vow) => first_name(vow),
            Message::Hint(hint) => first_name(hint),
        };
        let text = self.narrator.named(&terse(&world.scenario().describe_message(message)), Some(from));
        self.position(kind, text, || world.scenario().meaning(message))
    }

    /// The position of a request.
    pub(super) fn request<S: Scenario>(&mut self, request: &Request, scenario: &S) -> usize {
        let operations: Vec<String> = request.operations().map(|it| scenario.describe(&it)).collect();
        let operations = cut(operations.join("; "));
        let text = self.narrator.named(&cut(format!("{}: {operations}", self.narrator.request(request))), None);
        let meaning = Meaning::new(Phase::Request, "request").with(&operations);
        let deed = Some(format!("send the request “{operations}”"));
        self.position(REQUEST.to_owned(), text, || Meaning { deed, ..meaning })
    }

    /// The position of a reply.
    pub(super) fn reply(&mut self, reply: &Reply) -> usize {
        let answer = reply.answer();
        let result = number_in(&mut self.results, answer.result);
        let signed = format!("REPLY {:?}: result {result} at number {}", answer.request, answer.seq);
        let history = reply.history().map_or(0, |history| number_in(&mut self.histories, history));
        let early = |kind| format!("{kind} {signed} after history {history} in view {}", reply.view());
        let (text, label, needs, purpose) = match reply.kind() {
            AnswerKind::Signed => (
                signed.clone(),
                "answer",
                Needs::Weak,
                "A client waits for enough equal answers that one of them is from a correct replica.",
            ),
            AnswerKind::Prepared => (
                early("PREPARED"),
                "early answer",
                Needs::Strong,
                "This answer stands for the replica's COMMIT, so the client needs a whole quorum of equal answers.",
            ),
            AnswerKind::Speculative => (
                early("SPECULATIVE"),
                "early answer",
                Needs::All,
                "Nobody has voted yet, so the client needs equal answers from all replicas.",
            ),
        };
        let text = self.narrator.named(&text, None);
        let meaning = Meaning::new(Phase::Reply, label).told("answer", purpose).votes("equal answers", &text, needs);
        self.position("Reply".to_owned(), text, || meaning)
    }

    fn position(&mut self, kind: String, text: String, meaning: impl FnOnce() -> Meaning) -> usize {
        *self.messages.entry((kind, text)).or_insert_with_key(|(kind, text)| {
            let mut meaning = meaning();
            meaning.rewrite(|text| cut(self.narrator.named(text, None)));
            self.recording.messages.push(Said { kind: kind.clone(), text: text.clone(), meaning });
            self.recording.messages.len() - 1
        })
    }
}

/// The position of a digest among those seen so far, from 1 on. A new digest is added.
fn number_in(seen: &mut Vec<Digest>, digest: Digest) -> usize {
    let known = seen.iter().position(|other| *other == digest);
    seen.extend(known.is_none().then_some(digest));
    known.map_or(seen.len(), |known| known + 1)
}
