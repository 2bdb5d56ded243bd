//! What a message means, as data. Whoever draws a run goes by this, and never by the wording of a transcript.

use serde::Serialize;
use std::fmt::Display;
use synod_kernel::ReplicaId;

/// The part of a protocol that a message belongs to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Phase {
    /// A client asks.
    Request,
    /// A primary or a leader proposes.
    Propose,
    /// The vote that only compares proposals.
    Prepare,
    /// The vote that decides.
    Commit,
    /// A replica answers a client.
    Reply,
    /// The primary or the leader changes.
    View,
    /// Checkpoints, and the transfer of states.
    State,
    /// Anything else that is worth showing.
    #[default]
    Other,
    /// The background of a running cluster, such as status reports.
    Routine,
}

/// How far the sender of a message has come with the entries that the message names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Stage {
    /// The sender has accepted the entries, or voted for them once.
    Accepted,
    /// The sender has seen a quorum of first votes.
    Prepared,
}

/// How many equal votes a receiver waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Needs {
    /// Enough votes to include a correct replica.
    Weak,
    /// A quorum.
    Strong,
    /// The votes of all replicas.
    All,
}

/// What a message counts towards.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Vote {
    /// What several such votes are called, as in `PREPAREs`.
    pub name: &'static str,
    /// Votes with the same name and the same subject count together.
    pub subject: String,
    /// How many equal votes are needed.
    pub needs: Needs,
    /// The numbers of the replicas whose votes the message carries. Without any, it is the vote of its sender.
    pub signers: Vec<usize>,
}

/// What a message means. Its texts may contain digests, which a recorder replaces by short names.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Meaning {
    /// The part of the protocol.
    pub phase: Phase,
    /// The message in two or three words, as in `PREPARE A`.
    pub label: String,
    /// A few more words.
    pub detail: Option<String>,
    /// What the senders of the message do, in the plural and with the verb first, as in `vote for A`.
    pub deed: Option<String>,
    /// What messages of this kind are for, in a sentence.
    pub purpose: Option<&'static str>,
    /// The batch or the value that the message is about.
    pub value: Option<String>,
    /// The view or the ballot that the message is sent in or leads to.
    pub view: Option<u64>,
    /// The sequence numbers that the message is about, each with its batch.
    pub entries: Vec<(u64, String)>,
    /// How far the sender has come with `entries`.
    pub stage: Option<Stage>,
    /// The vote that the message counts towards.
    pub vote: Option<Vote>,
}

impl Meaning {
    /// A message of this phase, with this label.
    pub fn new(phase: Phase, label: impl Into<String>) -> Self {
        Self { phase, label: label.into(), ..Self::default() }
    }

    /// Sets the value that the message is about, and appends its name to the label.
    #[must_use]
    pub fn of(self, value: impl Display) -> Self {
        Self { label: format!("{} {value}", self.label), ..self }.about(value)
    }

    /// Sets the value that the message is about, and leaves the label as it is.
    #[must_use]
    pub fn about(self, value: impl Display) -> Self {
        Self { value: Some(value.to_string()), ..self }
    }

    /// Sets the detail.
    #[must_use]
    pub fn with(self, detail: impl Into<String>) -> Self {
        Self { detail: Some(detail.into()), ..self }
    }

    /// Sets what the senders of the message do, and what messages of its kind are for.
    #[must_use]
    pub fn told(self, deed: impl Into<String>, purpose: &'static str) -> Self {
        Self { deed: Some(deed.into()), purpose: Some(purpose), ..self }
    }

    /// Sets the view or the ballot.
    #[must_use]
    pub fn in_view(self, view: impl Into<u64>) -> Self {
        Self { view: Some(view.into()), ..self }
    }

    /// Places the value of the message at this sequence number, and sets the stage.
    #[must_use]
    pub fn at(self, seq: u64, stage: Option<Stage>) -> Self {
        Self { entries: self.value.iter().map(|value| (seq, value.clone())).collect(), stage, ..self }
    }

    /// Marks the message as its sender's vote.
    #[must_use]
    pub fn votes(self, name: &'static str, subject: impl Display, needs: Needs) -> Self {
        Self { vote: Some(Vote { name, subject: subject.to_string(), needs, signers: Vec::new() }), ..self }
    }

    /// Marks the vote as cast by these replicas and only carried by the sender.
    #[must_use]
    pub fn signed_by(self, signers: impl IntoIterator<Item = ReplicaId>) -> Self {
        let signers = signers.into_iter().map(ReplicaId::index).collect();
        Self { vote: self.vote.map(|vote| Vote { signers, ..vote }), stage: None, ..self }
    }

    /// Rewrites every text that may contain a digest or an operation.
    pub(super) fn rewrite(&mut self, mut rewrite: impl FnMut(&str) -> String) {
        let texts = [self.value.as_mut(), Some(&mut self.label), self.detail.as_mut(), self.deed.as_mut()];
        let subject = self.vote.as_mut().map(|vote| &mut vote.subject);
        let entries = self.entries.iter_mut().map(|(_, batch)| batch);
        for text in texts.into_iter().flatten().chain(subject).chain(entries) {
            *text = rewrite(text);
        }
    }
}
