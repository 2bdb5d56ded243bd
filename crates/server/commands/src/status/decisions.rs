//! What waits for the operators, as the page shows it: each matter with the commands that decide it.
//!
//! People paste these commands into a shell, so no name or path may change what they do.

use crate::ceremony::names::Names;
use crate::ceremony::retention::as_argument;
use crate::ceremony::text::label;
use crate::output::{program, typed};
use crate::vote::words::Open;
use serde::Serialize;
use std::path::Path;
use synod_governance::Item;
use synod_kernel::ClientId;
use synod_kernel::descriptor::Descriptor;

/// What a client knows of the agenda.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(tag = "state", content = "matters", rename_all = "kebab-case")]
pub(super) enum Decisions {
    /// Without joint governance nothing can wait for a vote.
    #[default]
    NotJoint,
    /// The replicas have not answered.
    Unknown,
    /// The client is not an operator's, so it is told only its own suspension.
    Own(Vec<Matter>),
    /// The whole agenda.
    All(Vec<Matter>),
}

/// One item of the agenda.
#[derive(Clone, Debug, Serialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub(super) enum Matter {
    /// A proposal waits. `vote` is the command to vote for it, unless this client's operator has voted.
    Proposal { proposal: Open, vote: Option<String> },
    /// A client is suspended. The two commands propose to end that.
    Suspended { client: String, by: String, resume: String, revoke: String },
    /// An operator has used its suspension.
    Spent { operator: String, renew: String },
}

impl Decisions {
    /// The agenda as the replicas have told it to the client `reader`, whose folder is `dir`.
    pub(super) fn new(descriptor: &Descriptor, items: &[Item], names: &Names, reader: ClientId, dir: &Path) -> Self {
        let voter = descriptor.administrators().iter().position(|client| *client == reader);
        let dir = if voter.is_some() { typed(dir) } else { "OPERATOR".to_owned() };
        let command = |words: String| format!("{} {words} --dir {dir}", program());
        let matters = items.iter().map(|item| match item {
            Item::Proposal { proposal, .. } => {
                let has_voted = proposal.ballots.iter().any(|ballot| Some(usize::from(ballot.operator)) == voter);
                let vote = (!has_voted).then(|| command(format!("vote {}", proposal.number)));
                Matter::Proposal { proposal: Open::new(descriptor, proposal, names), vote }
            }
            Item::Suspended { client, by } => Matter::Suspended {
                client: label(&client.name),
                by: label(by),
                resume: command(format!("client resume {}", as_argument(client))),
                revoke: command(format!("client revoke {}", as_argument(client))),
            },
            Item::Spent(name) => Matter::Spent {
                operator: label(name),
                renew: command(format!("client renew-suspension {}", typed(name))),
            },
        });
        if voter.is_some() { Self::All(matters.collect()) } else { Self::Own(matters.collect()) }
    }

    /// How many matters wait. A spent suspension does not, because the others may have decided not to renew it.
    pub(super) fn waiting(&self) -> usize {
        match self {
            Self::NotJoint | Self::Unknown => 0,
            Self::Own(matters) | Self::All(matters) => {
                matters.iter().filter(|matter| !matches!(matter, Matter::Spent { .. })).count()
            }
        }
    }
}
