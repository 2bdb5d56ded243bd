//! What `status` says about governance: what one operator can do alone, and what waits for a vote.

use super::decisions::Decisions;
use crate::ceremony::connection::{self, query, unexpected_answer};
use crate::ceremony::review;
use crate::output;
use crate::vote::{self, words::Agenda};
use serde::Serialize;
use std::path::Path;
use synod_client::Client;
use synod_governance::{Item, Registration};
use synod_kernel::descriptor::{Cluster, Descriptor};

/// Who decides in a cluster.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Governance {
    joint: bool,
    /// How many operators it takes to give a client all rights.
    votes_needed: usize,
    /// Whether a client has the right to save backups. Only operators learn that, and only under joint governance.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) has_backup_client: Option<bool>,
    /// An operator's client gets it under joint governance. Another client gets only its own suspension.
    #[serde(flatten)]
    agenda: Option<Agenda>,
    #[serde(skip)]
    text: String,
    /// The agenda for the page.
    #[serde(skip)]
    pub(super) decisions: Decisions,
}

impl Governance {
    /// Asks for the agenda without having anything ordered. `dir` is the client's folder.
    pub(super) async fn ask(client: &Client, cluster: &Cluster, dir: &Path) -> Self {
        let descriptor = cluster.contents();
        let joint = descriptor.is_joint();
        // One person holds all keys of a development cluster anyway.
        let mut text = if descriptor.dev && !joint { String::new() } else { review::governance(descriptor) + "\n" };
        let mut agenda = None;
        let mut decisions = if joint { Decisions::Unknown } else { Decisions::NotJoint };
        if joint {
            let page = async |question| query(client, &question).await.ok_or_else(unexpected_answer);
            let read = match vote::read_agenda(page).await {
                Ok(items) => {
                    let names = vote::names_in(client, &items).await;
                    decisions = Decisions::new(descriptor, &items, &names, client.identity(), dir);
                    Some(Agenda::new(descriptor, &items, &names))
                }
                Err(_) => None,
            };
            if vote::is_voter(client, descriptor) {
                text +=
                    &read.as_ref().map_or("`synod vote` lists what waits for a vote.\n".to_owned(), Agenda::to_text);
                agenda = read;
            } else {
                agenda = read.filter(|own| own.suspensions().next().is_some());
                text.extend(agenda.iter().flat_map(Agenda::suspensions));
            }
        }
        Self {
            joint,
            votes_needed: if joint { descriptor.votes_needed() } else { 1 },
            has_backup_client: None,
            agenda,
            text,
            decisions,
        }
    }

    /// What to do if nobody can back the cluster up.
    pub(super) fn backup_advice(&self) -> Option<String> {
        let advice = "No client may save a backup. Register one for that alone, with the right --snapshots.";
        let has_suspensions = self.agenda.iter().flat_map(Agenda::suspensions).next().is_some();
        let caveat = if has_suspensions { " A suspended client does not count until it is resumed." } else { "" };
        (self.has_backup_client == Some(false)).then(|| format!("{advice}{caveat}"))
    }

    /// The lines below the table, of at most `width` columns if that is given.
    pub(super) fn to_text(&self, width: Option<usize>) -> String {
        let advice = self.backup_advice().map(|advice| advice + "\n").unwrap_or_default();
        output::fitted(&(advice + &self.text), width.unwrap_or(usize::MAX))
    }
}

/// Whether a client has the right to save backups. The question is ordered, so only an operator of a cluster in
/// production asks it. `None` for any other client, and if the replicas do not tell.
pub(super) async fn find_backup_client(client: &Client, descriptor: &Descriptor) -> Option<bool> {
    if descriptor.dev || !descriptor.is_joint() || !vote::is_voter(client, descriptor) {
        return None;
    }
    let clients = connection::clients(client).await.ok()?;
    let page = async |question| query(client, &question).await.ok_or_else(unexpected_answer);
    let agenda = vote::read_agenda(page).await.ok()?;
    let is_suspended = |registration: &Registration| {
        agenda.iter().any(|item| matches!(item, Item::Suspended { client, .. } if *client == registration.entry()))
    };
    Some(clients.iter().any(|client| client.rights.snapshots && !is_suspended(client)))
}
