//! The path to a violation as text: the steps of real processes, with the plan's short names in place of digests.

use super::{Event, Move, Search, State};
use crate::explore::local::answers;
use crate::explore::plan::Plan;
use crate::explore::report::{Path, Step};
use crate::transcript::terse;
use std::collections::{BTreeMap, BTreeSet};
use synod_kernel::process::{Message, Question, Target};
use synod_kernel::{Digest, ReplicaId};

impl<L: Plan> Search<'_, L> {
    /// The path to a violation.
    pub(super) fn path(&self, path: &[(State, Move)], sentence: &str) -> Path {
        let steps = path.iter().map(|(state, how)| self.tell(state.locals[how.at().index()], *how)).collect();
        let mut sentences = vec![self.named(sentence)];
        sentences.extend(path.last().into_iter().flat_map(|(state, _)| self.splits(state)));
        Path { sentence: sentences.join("\n"), steps }
    }

    fn tell(&self, local: u32, how: Move) -> Step {
        let stepped = self.take(local, how);
        let mut what = match how.event {
            Event::Arrives(number) => {
                let utterance = self.soups.utterance(number);
                let liar = if self.honest.contains(&utterance.from) { "" } else { "the liar " };
                format!("hears {liar}r{} say {}", utterance.from, self.message(&utterance.message))
            }
            Event::Asked(number) => format!("gets {:?} of a client", self.requests[number as usize].key()),
            Event::Fires(number) => {
                let timer = self.locals.get(local).alarms(self.plan).nth(number as usize);
                let timer = timer.expect("a timer that was counted");
                format!("times out: {}", self.plan.describe_timer(timer))
            }
        };
        if let Some(effect) = how.dies_before {
            what += &format!(", crashes after {effect} effects, and starts again");
        }
        let rules = stepped.rules.iter().map(|rule| format!("{rule:?}")).collect();
        let heard = stepped.said.iter().filter(|(_, message)| self.plan.carries(message));
        let said = heard.map(|(to, message)| match to {
            Target::Others => self.message(message),
            Target::One(id) => format!("to r{id}: {}", self.message(message)),
        });
        Step { replica: how.at().get(), what: self.named(&what), rules, said: said.collect() }
    }

    fn message(&self, message: &Message<L::Process>) -> String {
        self.named(&self.plan.describe(message))
    }

    /// The text with fewer brackets and with short names.
    fn named(&self, text: &str) -> String {
        let names = self.plan.names();
        names.iter().fold(terse(text), |text, (long, name)| text.replace(long, name))
    }

    /// The questions that honest replicas answered differently, and who gave which answer.
    fn splits(&self, state: &State) -> Vec<String> {
        let mut all = BTreeMap::<Question, BTreeMap<Digest, BTreeSet<ReplicaId>>>::new();
        for &id in &self.honest {
            for (question, answer) in answers(self.locals.get(state.locals[id.index()])) {
                all.entry(question).or_default().entry(answer).or_default().insert(id);
            }
        }
        let split = all.into_iter().filter(|(_, answers)| answers.len() > 1);
        split.map(|(question, answers)| self.split(question, &answers)).collect()
    }

    fn split(&self, question: Question, answers: &BTreeMap<Digest, BTreeSet<ReplicaId>>) -> String {
        let said = answers.iter().map(|(answer, by)| {
            let by: Vec<String> = by.iter().map(|id| format!("r{id}")).collect();
            format!("{answer} by {}", by.join(" and "))
        });
        self.named(&format!(
            "{} was said in two ways: {}",
            self.plan.describe_question(question),
            said.collect::<Vec<_>>().join(", ")
        ))
    }
}
