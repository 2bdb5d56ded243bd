//! `synod client list`: the clients with their rights and suspensions, as text and as JSON.

use crate::ceremony::retention::fingerprint_of;
use crate::ceremony::text::label;
use crate::ceremony::{self, connection, review};
use crate::failure::Failure;
use crate::output;
use crate::vote;
use serde_json::json;
use synod_client::Client;
use synod_governance::{Item, Registration};

/// The clients that one client may see.
pub(super) struct Listing {
    clients: Vec<Registration>,
    is_joint: bool,
    /// The proposals and suspensions. Empty unless an operator asks under joint governance.
    agenda: Vec<Item>,
}

impl Listing {
    pub(super) async fn ask(client: &Client) -> Result<Self, Failure> {
        let clients = connection::clients(client).await?;
        let cluster = client.cluster();
        let is_voter = vote::is_voter(client, cluster.contents());
        let agenda = if is_voter { vote::agenda(client).await? } else { Vec::new() };
        Ok(Self { clients, is_joint: cluster.contents().is_joint(), agenda })
    }

    /// The operator that has suspended a client.
    fn suspender(&self, registration: &Registration) -> Option<&str> {
        self.agenda.iter().find_map(|item| match item {
            Item::Suspended { client, by } if *client == registration.entry() => Some(by.as_str()),
            Item::Suspended { .. } | Item::Proposal { .. } | Item::Spent(_) => None,
        })
    }

    pub(super) fn describe(&self) -> String {
        let describe = |it: &Registration| {
            let entry = review::entry(&it.entry());
            let rights = review::allowed(&it.rights);
            match self.suspender(it) {
                _ if it.is_replica => format!("{entry}, belongs to a replica\n"),
                Some(by) => format!("{entry}, SUSPENDED by {}; when it is resumed, it may\n{rights}", label(by)),
                None if it.is_named_by_operators() && self.is_joint => {
                    let granted: String = review::rights(&it.rights).iter().map(|it| format!("  {it}\n")).collect();
                    format!("{entry}, named by the operators\n{granted}  propose and vote\n")
                }
                None if it.is_named_by_operators() => format!("{entry}, named by the operators\n{rights}"),
                None => format!("{entry}\n{rights}"),
            }
        };
        self.clients.iter().map(describe).collect()
    }

    pub(super) fn print_json(&self) -> Result<(), Failure> {
        let report = |it: &Registration| {
            let mut report = ceremony::json::rights(&it.rights);
            report["name"] = json!(it.name);
            report["fingerprint"] = json!(fingerprint_of(it));
            report["key"] = json!(hex::encode(it.client.as_bytes()));
            report["replica"] = json!(it.is_replica);
            report["granted_by"] = json!(it.by.map(|by| hex::encode(by.as_bytes())));
            report["suspended_by"] = json!(self.suspender(it));
            report
        };
        output::print_json(&self.clients.iter().map(report).collect::<Vec<_>>())
    }
}
