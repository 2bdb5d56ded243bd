//! The run of the specification, with numbers in the place of digests, and its refusals as sentences.

use crate::Verdict;
use std::collections::BTreeMap;
use std::sync::LazyLock;
use synod_kernel::{Digest, Membership, ReplicaId};
use synod_spec::syntax::Term;
use synod_spec::{Program, Refusal, Run, Specification, Value};

static PROGRAM: LazyLock<Program> =
    LazyLock::new(|| Program::new(Specification::built_in()).expect("the tests execute the same text"));

/// A run of the specification.
pub(crate) struct Steps {
    run: Run<'static>,
    /// The value of each digest, from 1 on.
    values: BTreeMap<Digest, Value>,
    quorums: BTreeMap<(Vec<ReplicaId>, Option<Digest>), Value>,
}

impl Steps {
    pub(crate) fn new(members: &Membership) -> Self {
        let run = Run::new(&PROGRAM, members.size(), members.tolerated());
        Self { run, values: BTreeMap::new(), quorums: BTreeMap::new() }
    }

    /// The value for a batch, a history, an answer or a nonce with this digest.
    pub(crate) fn value(&mut self, digest: Digest) -> Value {
        let next = self.values.len() as Value + 1;
        *self.values.entry(digest).or_insert(next)
    }

    /// The value for the strong quorum of these replicas.
    /// Each set V has a quorum of its own, so `contents` tells them apart.
    pub(crate) fn quorum(&mut self, members: Vec<ReplicaId>, contents: Option<Digest>) -> Result<Value, String> {
        let known = self.quorums.get(&(members.clone(), contents)).copied();
        let quorum = known.or_else(|| self.run.quorum(members.iter().copied().map(crate::id)));
        let quorum = quorum.ok_or_else(|| format!("the replicas {} are no strong quorum", list(&members)))?;
        self.quorums.insert((members, contents), quorum);
        Ok(quorum)
    }

    pub(crate) fn give(&mut self, relation: &str, values: &[Value]) {
        self.run.give(relation, values);
    }

    pub(crate) fn take(&mut self, action: &str, arguments: &[Value]) -> Verdict {
        self.run.step(action, arguments).map_err(|refusal| self.describe(&refusal))
    }

    /// Takes a step that the run may do without. Returns whether it could be taken.
    pub(crate) fn try_take(&mut self, action: &str, arguments: &[Value]) -> bool {
        self.run.step(action, arguments).is_ok()
    }

    pub(crate) fn taken(&self) -> &BTreeMap<&'static str, u64> {
        self.run.taken()
    }

    fn describe(&self, Refusal { action, arguments, guard, bindings }: &Refusal<'_>) -> String {
        let values = |values: &[(&Term, Value)]| {
            values
                .iter()
                .map(|(term, value)| format!("{} = {}", term.name, self.name(term, *value)))
                .collect::<Vec<_>>()
        };
        let bindings =
            if bindings.is_empty() { String::new() } else { format!(" for {}", values(bindings).join(", ")) };
        let arguments = values(arguments).join(", ");
        let rule = guard.description();
        format!(
            "the step {action}({arguments}) breaks the guard {action}.{}{bindings}. That guard ({}) requires: {rule}",
            guard.label, guard.place
        )
    }

    fn name(&self, term: &Term, value: Value) -> String {
        let name = match term.sort.as_str() {
            "digest" | "history" => self.values.iter().find(|it| *it.1 == value).map(|(digest, _)| digest.to_string()),
            "quorum" => {
                self.quorums.iter().find(|it| *it.1 == value).map(|((members, _), _)| format!("{{{}}}", list(members)))
            }
            _ => None,
        };
        name.unwrap_or_else(|| value.to_string())
    }
}

fn list(replicas: &[ReplicaId]) -> String {
    replicas.iter().map(ReplicaId::to_string).collect::<Vec<_>>().join(" ")
}
