//! `synod export`: prints the file of a running cluster.

use super::Export;
use super::clients::Present;
use super::document::{ClientTable, Document, Named, OperatorTable, Prefix, ReplicaTable, unplaced};
use super::terms;
use crate::ceremony::connection;
use crate::ceremony::members::{Member, Members};
use crate::ceremony::retention::fingerprint_of;
use crate::ceremony::review::{self, exact};
use crate::ceremony::text::{fingerprint, label};
use crate::failure::{Cause, Failure};
use crate::output;
use crate::session::block_on;
use synod_kernel::descriptor::{Descriptor, OperatorEntry};

const HEAD: &str = "\
# What a cluster of synod should be. `synod plan` shows how the cluster differs,
# and `synod apply` does your part to change it. A client that is missing here
# is revoked.
";

/// Prints the file.
pub fn export(Export { dir, timeout }: &Export) -> Result<(), Failure> {
    output::print(&block_on(async {
        let client = connection::connect(&connection::open(dir).await?, *timeout).await?;
        let present = Present::read(&client).await?;
        let cluster = client.cluster();
        let document = Document {
            restore: None,
            terms: terms::of(&cluster),
            operators: operators(cluster.contents()),
            clients: clients(&present)?,
        };
        let body = toml::to_string(&document).expect("strings and tables are always TOML");
        Ok(format!("{HEAD}\n{}", output::escaped_toml(&body)))
    })?)
}

fn operators(descriptor: &Descriptor) -> Named<OperatorTable> {
    let members = Members::of(descriptor);
    let replica = |Member { entry, .. }: &Member| {
        let fingerprint = Some(unplaced(fingerprint(&[entry.voting_key, entry.transport_key])));
        unplaced(ReplicaTable { card: None, fingerprint, address: Some(unplaced(entry.address.clone())) })
    };
    let table = |operator: &OperatorEntry| OperatorTable {
        card: None,
        fingerprint: Some(unplaced(fingerprint(&[operator.key]))),
        replicas: Some(members.replicas.iter().filter(|member| member.operator == *operator).map(replica).collect()),
    };
    members.operators.iter().map(|operator| (unplaced(operator.name.clone()), table(operator))).collect()
}

fn clients(present: &Present) -> Result<Named<ClientTable>, Failure> {
    let served = &present.clients;
    let mut tables = Named::new();
    // An operator's entry stands for its administrator, as long as that client only votes.
    for client in served.iter().filter(|it| !it.rights.administer || !review::rights(&it.rights).is_empty()) {
        let rights = &client.rights;
        let table = ClientTable {
            fingerprint: Some(unplaced(fingerprint_of(client))),
            read: rights.read.iter().filter(|prefix| !rights.write.contains(prefix)).map(Prefix::from).collect(),
            write: rights.write.iter().map(Prefix::from).collect(),
            snapshots: rights.snapshots,
            users: rights.users,
            logins: rights.logins,
            account: rights.account.clone().map(unplaced),
            live_budget: rights.budget.map(|budget| unplaced(exact(budget.live_bytes))),
            history_budget: rights.budget.map(|budget| unplaced(exact(budget.history_bytes))),
            suspended: present.suspensions().any(|(suspended, _)| suspended.key == *client.client.as_bytes()),
            ..ClientTable::default()
        };
        if tables.insert(unplaced(client.name.clone()), table).is_some() {
            let why =
                format_args!("two clients are called {}, so no file can name both; revoke one", label(&client.name));
            return Err(Failure::new(Cause::Failed, why));
        }
    }
    Ok(tables)
}
