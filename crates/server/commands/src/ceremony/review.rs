//! Describes a descriptor to somebody who is to sign it: its terms, its members, and what speaks against it.

use super::members::{Member, Members};
use super::text::{fingerprint, label, quoted, size};
use crate::genesis::is_etcd;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use synod_kernel::descriptor::{
    Budget, ClientEntry, Descriptor, Draft, Grant, OperatorEntry, Parameters, ReplicaEntry, Rights,
};
use synod_kernel::{ClientId, Membership};
use synod_stores::name::{StoreName, short_name};

/// The membership of a descriptor that was checked.
pub(crate) fn membership(descriptor: &Descriptor) -> Membership {
    let size = u16::try_from(descriptor.replicas.len()).unwrap_or(u16::MAX);
    descriptor.protocol.membership(size, descriptor.faults).expect("the descriptor was checked")
}

/// The terms that every review and every plan shows.
pub(crate) fn main_terms(Draft { descriptor, service }: &Draft) -> Vec<(&'static str, String)> {
    let quota = StoreName::parse(service.as_ref()).and_then(StoreName::quota).map(|quota| quota.to_string());
    let faulty = descriptor.governance.as_ref().map_or(0, |governance| governance.faulty_operators);
    vec![
        ("edition", descriptor.edition().map_or("none".to_owned(), |edition| edition.to_string())),
        ("protocol", descriptor.protocol.to_string()),
        ("service", short_name(service.as_ref())),
        ("quota", quota.unwrap_or("none".to_owned())),
        ("replicas", descriptor.replicas.len().to_string()),
        ("quorum", membership(descriptor).strong().to_string()),
        ("tolerated faults", format!("{} may {}", descriptor.faults, descriptor.protocol.harm())),
        ("approvals needed", format!("{} of {}", descriptor.threshold(), descriptor.operators.len())),
        ("faulty operators", faulty.to_string()),
        ("governance", if descriptor.is_joint() { "joint" } else { "individual" }.to_owned()),
        ("retention", descriptor.retention().map_or("none".to_owned(), |it| duration(it.seconds))),
    ]
}

/// The terms that a plan shows if they change.
pub(crate) fn other_terms(Draft { descriptor, service }: &Draft) -> Vec<(&'static str, String)> {
    let Parameters { checkpoint_interval, window, pipeline, batch_bytes, view_timeout_ms, status_interval_ms } =
        descriptor.parameters;
    let level = StoreName::parse(service.as_ref()).map(StoreName::first_level).unwrap_or_default();
    let budget =
        |part: fn(Budget) -> u64| descriptor.retention().map_or("none".to_owned(), |it| exact(part(it.budget)));
    vec![
        ("live budget", budget(|it| it.live_bytes)),
        ("history budget", budget(|it| it.history_bytes)),
        ("first level", level.to_string()),
        ("checkpoint interval", checkpoint_interval.to_string()),
        ("window", window.to_string()),
        ("pipeline", pipeline.to_string()),
        ("batch bytes", batch_bytes.to_string()),
        ("view timeout", format!("{view_timeout_ms} ms")),
        ("status interval", format!("{status_interval_ms} ms")),
        ("descriptor format", descriptor.format().to_string()),
        ("name of the service", service.as_ref().map_or("(none)".to_owned(), ToString::to_string)),
    ]
}

/// For how long changes are retained, with its units spelled out. Months and years have no fixed length, so days are
/// the largest unit. The options and the cluster's file read this text.
pub(crate) fn duration(seconds: u64) -> String {
    let parts = [
        (seconds / (24 * 3600), "day"),
        (seconds / 3600 % 24, "hour"),
        (seconds / 60 % 60, "minute"),
        (seconds % 60, "second"),
    ];
    let spelled = parts.into_iter().filter_map(|(count, unit)| match count {
        0 => None,
        1 => Some(format!("1{unit}")),
        _ => Some(format!("{count}{unit}s")),
    });
    spelled.collect::<Vec<_>>().join(" ")
}

/// A number of bytes, which no other number looks like.
pub(crate) fn exact(bytes: u64) -> String {
    match bytes {
        _ if bytes.is_multiple_of(1 << 30) => size(bytes),
        _ if bytes.is_multiple_of(1 << 20) => format!("{}MiB", bytes >> 20),
        _ => format!("{bytes}B"),
    }
}

/// What one operator can do alone, in a sentence.
pub(crate) fn governance(descriptor: &Descriptor) -> String {
    match (descriptor.is_joint(), descriptor.votes_needed()) {
        (false, _) if descriptor.administrators().is_empty() => {
            "Governance is not joint: each client in the descriptor alone can delete everything.".to_owned()
        }
        (false, _) => "Governance is not joint: each operator alone can delete everything.".to_owned(),
        (true, 1) => "Governance is joint, but no operator may be faulty, so each operator decides alone.".to_owned(),
        (true, needed) => {
            let operators = descriptor.operators.len();
            format!("Governance is joint: {needed} of the {operators} operators have to vote for a proposal.")
        }
    }
}

/// One phrase for each right but that to administer.
pub(crate) fn rights(
    Rights { read, write, administer: _, users, snapshots, logins, budget, account }: &Rights,
) -> Vec<String> {
    let keys = |prefix: &Bytes| match &prefix[..] {
        [] => "all keys".to_owned(),
        prefix => format!("keys that begin with {}", quoted(prefix)),
    };
    let verb = |prefix| if read.contains(prefix) { "read and write" } else { "write" };
    let writes = write.iter().map(|prefix| format!("{} {}", verb(prefix), keys(prefix)));
    let reads = read.iter().filter(|prefix| !write.contains(prefix)).map(|prefix| format!("read {}", keys(prefix)));
    let others = [
        (users, "change etcd's users and roles"),
        (snapshots, "save snapshots, which hold all data"),
        (logins, "check logins, and so read the hashes of passwords"),
    ];
    let others = others.into_iter().filter(|(has, _)| **has).map(|(_, it)| it.to_owned());
    let budget =
        budget.map(|it| format!("store {} live and {} of history", exact(it.live_bytes), exact(it.history_bytes)));
    let account = account.as_ref().map(|name| format!("share its budgets in the account {}", label(name)));
    writes.chain(reads).chain(others).chain(budget).chain(account).collect()
}

/// One phrase for each right.
pub(crate) fn all_rights(all: &Rights) -> Vec<String> {
    rights(all).into_iter().chain(all.administer.then(|| "administer clients".to_owned())).collect()
}

/// One indented line for each right.
pub(crate) fn allowed(rights: &Rights) -> String {
    let lines: String = all_rights(rights).iter().map(|phrase| format!("  {phrase}\n")).collect();
    if lines.is_empty() { "  do nothing\n".to_owned() } else { lines }
}

/// The name and the fingerprint of a client.
pub(crate) fn entry(ClientEntry { name, key, transport_key }: &ClientEntry) -> String {
    format!("{}, {}", label(name), fingerprint(&[*key, *transport_key]))
}

/// A client and its rights, in one line.
pub(crate) fn grant(Grant { client, rights }: &Grant) -> String {
    format!("{}: {}", entry(client), granted(rights))
}

/// Rights in one line.
pub(crate) fn granted(all: &Rights) -> String {
    Some(rights(all).join("; ")).filter(|phrases| !phrases.is_empty()).unwrap_or("no rights".to_owned())
}

/// The clients in the registry of a descriptor, indented.
pub(crate) fn grants(descriptor: &Descriptor) -> String {
    let lines: String = descriptor.grants().iter().map(|it| format!("  {}\n", grant(it))).collect();
    if lines.is_empty() { "  none\n".to_owned() } else { lines }
}

pub(crate) fn operator(OperatorEntry { name, key }: &OperatorEntry) -> String {
    format!("operator {}, {}", label(name), fingerprint(&[*key]))
}

pub(crate) fn replica(position: usize, Member { operator, entry, .. }: &Member) -> String {
    let ReplicaEntry { operator: _, voting_key, transport_key, address, admin } = entry;
    let name = label(&operator.name);
    let keys = fingerprint(&[*voting_key, *transport_key]);
    format!("replica {position} of {name} at {}, {keys}, admin pages at {}", label(address), label(admin))
}

pub(crate) fn replica_client(position: usize, client: &ClientEntry) -> String {
    format!("client of replica {position}, {}", fingerprint(&[client.key, client.transport_key]))
}

pub(crate) fn client(members: &Members, client: &ClientEntry) -> String {
    let kind = if members.administrators.contains(&ClientId::new(client.key)) { "administrator" } else { "client" };
    format!("{kind} {}", entry(client))
}

/// How much of a draft a review shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Detail {
    /// What people decide or compare. That is all of the draft only if its operators have signed for all entries in
    /// their names: the fingerprint of an operator then stands for the keys of its replicas and its administrator.
    Brief,
    Full,
}

/// A draft that was checked.
pub(crate) fn describe(draft: &Draft, detail: Detail) -> String {
    let descriptor = &draft.descriptor;
    let members = Members::of(descriptor);
    let members = if detail == Detail::Full { all_members(&members) } else { main_members(&members) }.join("\n  ");
    let mut others = other_terms(draft);
    if detail == Detail::Brief {
        let usual = other_terms(&with_usual_details(draft));
        others.retain(|term| term.0.ends_with("budget") || !usual.contains(term));
    }
    let mut terms = main_terms(draft);
    terms.extend(others);
    terms.extend(descriptor.origin().map(|origin| ("first batch", origin.seq.next().to_string())));
    let terms: String = terms.iter().map(|(name, value)| format!("  {name:20} {value}\n")).collect();
    let heading =
        if descriptor.origin().is_some() { "New clients, besides any in the first state" } else { "First clients" };
    let clients = descriptor.registry().map(|_| format!("{heading}:\n{}", grants(descriptor))).unwrap_or_default();
    format!("Members:\n  {members}\n{clients}Terms:\n{terms}{}\n", governance(descriptor))
}

fn all_members(members: &Members) -> Vec<String> {
    let mut lines: Vec<String> = members.operators.iter().map(operator).collect();
    let replicas = || members.replicas.iter().enumerate();
    lines.extend(replicas().map(|(position, member)| replica(position, member)));
    lines.extend(replicas().filter_map(|(position, member)| Some(replica_client(position, member.client.as_ref()?))));
    lines.extend(members.clients.iter().map(|entry| client(members, entry)));
    lines
}

/// The operators, where their replicas are, and the clients that are no operator's administrator.
fn main_members(members: &Members) -> Vec<String> {
    let mut lines: Vec<String> = members.operators.iter().map(operator).collect();
    for (position, Member { operator, entry, .. }) in members.replicas.iter().enumerate() {
        lines.push(format!("replica {position} of {} at {}", label(&operator.name), label(&entry.address)));
    }
    let is_of_operator = |entry: &ClientEntry| {
        members.administrators.contains(&ClientId::new(entry.key))
            && members.operators.iter().any(|operator| operator.name == entry.name)
    };
    lines.extend(members.clients.iter().filter(|entry| !is_of_operator(entry)).map(|entry| client(members, entry)));
    lines
}

/// The same draft with the parameters and the level that it gets if no option names them.
fn with_usual_details(draft: &Draft) -> Draft {
    let parameters = Parameters::suited_to(draft.descriptor.protocol, &membership(&draft.descriptor));
    let service = StoreName::parse(draft.service.as_ref()).map(|name| name.for_new_cluster().service());
    Draft { descriptor: Descriptor { parameters, ..draft.descriptor.clone() }, service: service.unwrap_or(None) }
}

/// Why no replica could start with this draft, although the kernel accepts it.
pub(crate) fn check_service(Draft { descriptor, service }: &Draft) -> Result<(), &'static str> {
    let lacks_clients = descriptor.replica_clients().len() < descriptor.replicas.len();
    if service.as_ref().is_some_and(is_etcd) && lacks_clients {
        return Err("etcd's data model needs a client for each replica, and one is missing; make the file again");
    }
    Ok(())
}

/// What makes a checked descriptor tolerate less than it seems to.
pub(crate) fn warnings(descriptor: &Descriptor) -> Vec<String> {
    let members = Members::of(descriptor);
    let faults = usize::from(descriptor.faults);
    let mut warnings = Vec::new();
    if faults == 0 {
        warnings.push("The cluster tolerates no faulty replica.".to_owned());
    }
    if !descriptor.protocol.survives_lies() {
        warnings.push("The protocol tolerates no replica that lies.".to_owned());
    }
    let mut groups: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (position, Member { operator, entry, .. }) in members.replicas.iter().enumerate() {
        let shared = [format!("the operator {}", label(&operator.name)), format!("the host {}", host(&entry.address))];
        for shared in shared.into_iter().chain(network(&entry.address)) {
            groups.entry(shared).or_default().push(position.to_string());
        }
    }
    for (shared, replicas) in groups.into_iter().filter(|(_, replicas)| replicas.len() > faults.max(1)) {
        let replicas = replicas.join(", ");
        warnings.push(format!("Replicas {replicas} share {shared}. If they fail together, that is more than f."));
    }
    let local = descriptor.replicas.iter().filter(|entry| host(&entry.address) == LOCAL).count();
    if local > 0 && local < descriptor.replicas.len() {
        warnings.push("Some replicas have loopback addresses, which other machines cannot reach.".to_owned());
    }
    warnings.extend(port_clashes(descriptor));
    let is_idle = |operator: &&OperatorEntry| !members.replicas.iter().any(|member| member.operator == **operator);
    let idle = members.operators.iter().filter(is_idle).map(|operator| label(&operator.name));
    warnings.extend(idle.map(|name| format!("The operator {name} runs no replica, and still approves changes.")));
    let is_voter =
        |grant: &&Grant| descriptor.is_joint() && members.administrators.contains(&ClientId::new(grant.client.key));
    let voters = descriptor.grants().iter().filter(is_voter).map(|grant| label(&grant.client.name));
    warnings.extend(
        voters.map(|name| format!("The operator {name} has rights of its own, and needs no vote to use them.")),
    );
    if members.administrators.is_empty() {
        warnings.push("The descriptor names no administrator to register and revoke clients.".to_owned());
    }
    warnings
}

/// The warnings as a paragraph; empty if there are none.
pub(crate) fn paragraph(warnings: &[String]) -> String {
    if warnings.is_empty() { String::new() } else { format!("Warnings:\n  {}\n", warnings.join("\n  ")) }
}

const LOCAL: &str = "localhost";

fn host(address: &str) -> String {
    if address.parse::<SocketAddr>().is_ok_and(|address| address.ip().is_loopback()) {
        return LOCAL.to_owned();
    }
    label(address.rsplit_once(':').map_or(address, |(host, _)| host))
}

fn network(address: &str) -> Option<String> {
    match Some(address.parse::<SocketAddr>().ok()?.ip()).filter(|address| !address.is_loopback())? {
        IpAddr::V4(address) => {
            let [first, second, third, _] = address.octets();
            Some(format!("the network {first}.{second}.{third}.0/24"))
        }
        IpAddr::V6(address) => {
            let [first, second, third, ..] = address.segments();
            Some(format!("the network {first:x}:{second:x}:{third:x}::/48"))
        }
    }
}

/// The replicas whose admin pages have a port that another replica on the same machine needs.
fn port_clashes(descriptor: &Descriptor) -> Vec<String> {
    let port = |address: &str| address.rsplit(':').next().map(str::to_owned);
    let replicas = || descriptor.replicas.iter().enumerate();
    let clashes = replicas().filter_map(|(position, entry)| {
        let (other, _) = replicas().find(|(at, other)| {
            let is_taken = entry.admin == other.admin || port(&entry.admin) == port(&other.address);
            *at != position && host(&entry.address) == host(&other.address) && is_taken
        })?;
        Some(format!(
            "The admin pages of replica {position} have a port that replica {other} needs. Set `admin` in its \
             replica.toml."
        ))
    });
    clashes.collect()
}
