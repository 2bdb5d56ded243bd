//! Describes a descriptor to somebody who is to sign it: its terms, its members, and what speaks against it.

use super::members::{Member, Members};
use super::terms::{KEY_VALUE, without_quota};
use super::text::{fingerprint, shown};
use crate::genesis::is_etcd;
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use synod_kernel::descriptor::{ClientEntry, Descriptor, Draft, OperatorEntry};
use synod_kernel::{ClientId, Membership};
use synod_stores::store::{Store, without_level};

/// The membership of a descriptor that was checked.
pub(crate) fn membership(descriptor: &Descriptor) -> Membership {
    let size = u16::try_from(descriptor.replicas.len()).unwrap_or(u16::MAX);
    descriptor.protocol.membership(size, descriptor.faults).expect("the descriptor was checked")
}

/// The terms that every review and every plan shows.
pub(crate) fn main_terms(Draft { descriptor, service }: &Draft) -> Vec<(&'static str, String)> {
    let quota = service.as_ref().and_then(Store::named).map(|(_, quota)| quota.to_string());
    let faulty = descriptor.governance.as_ref().map_or(0, |governance| governance.faulty_operators);
    vec![
        ("protocol", descriptor.protocol.to_string()),
        ("service", service.as_ref().map_or(KEY_VALUE.to_owned(), |service| without_quota(service).to_string())),
        ("quota", quota.unwrap_or("none".to_owned())),
        ("replicas", descriptor.replicas.len().to_string()),
        ("quorum", membership(descriptor).strong().to_string()),
        ("tolerated faults", format!("{} may {}", descriptor.faults, descriptor.protocol.harm())),
        ("approvals needed", format!("{} of {}", descriptor.threshold(), descriptor.operators.len())),
        ("faulty operators", faulty.to_string()),
    ]
}

/// The terms that a plan shows if they change.
pub(crate) fn other_terms(Draft { descriptor, service }: &Draft) -> Vec<(&'static str, String)> {
    let parameters = descriptor.parameters;
    let level = service.as_ref().and_then(|name| name.as_str()[without_level(name).len()..].rsplit_once('-'));
    vec![
        ("first level", level.map_or("0", |(_, level)| level).to_owned()),
        ("checkpoint interval", parameters.checkpoint_interval.to_string()),
        ("window", parameters.window.to_string()),
        ("pipeline", parameters.pipeline.to_string()),
        ("batch bytes", parameters.batch_bytes.to_string()),
        ("view timeout", format!("{} ms", parameters.view_timeout_ms)),
        ("status interval", format!("{} ms", parameters.status_interval_ms)),
    ]
}

pub(crate) fn operator(OperatorEntry { name, key }: &OperatorEntry) -> String {
    format!("operator {}, {}", shown(name), fingerprint(&[*key]))
}

pub(crate) fn replica(position: usize, Member { operator, entry, .. }: &Member) -> String {
    let keys = fingerprint(&[entry.voting_key, entry.transport_key]);
    format!("replica {position} of {} at {}, {keys}", shown(&operator.name), shown(&entry.address))
}

pub(crate) fn replica_client(position: usize, client: &ClientEntry) -> String {
    format!("client of replica {position}, {}", fingerprint(&[client.key, client.transport_key]))
}

pub(crate) fn client(members: &Members, client: &ClientEntry) -> String {
    let kind = if members.administrators.contains(&ClientId::new(client.key)) { "administrator" } else { "client" };
    format!("{kind} {}, {}", shown(&client.name), fingerprint(&[client.key, client.transport_key]))
}

/// All of a draft that was checked.
pub(crate) fn describe(draft: &Draft) -> String {
    let members = Members::of(&draft.descriptor);
    let mut lines: Vec<String> = members.operators.iter().map(operator).collect();
    let replicas = || members.replicas.iter().enumerate();
    lines.extend(replicas().map(|(position, member)| replica(position, member)));
    lines.extend(replicas().filter_map(|(position, member)| Some(replica_client(position, member.client.as_ref()?))));
    lines.extend(members.clients.iter().map(|entry| client(&members, entry)));
    let terms = main_terms(draft).into_iter().chain(other_terms(draft));
    let terms: String = terms.map(|(name, value)| format!("  {name:20} {value}\n")).collect();
    format!("Members:\n  {}\nTerms:\n{terms}", lines.join("\n  "))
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
    let (members, faults) = (Members::of(descriptor), usize::from(descriptor.faults));
    let mut warnings = Vec::new();
    if faults == 0 {
        warnings.push("The cluster tolerates no faulty replica.".to_owned());
    }
    if !descriptor.protocol.survives_lies() {
        warnings.push("The protocol tolerates no replica that lies.".to_owned());
    }
    if descriptor.protocol.speculates() {
        let sentence = "With speculation, a replica that is restored from an older copy counts as faulty unless its \
                        operator runs `synod recover` first.";
        warnings.push(sentence.to_owned());
    }
    let mut groups: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (position, Member { operator, entry, .. }) in members.replicas.iter().enumerate() {
        let shared = [format!("the operator {}", shown(&operator.name)), format!("the host {}", host(&entry.address))];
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
    let idle = members.operators.iter().filter(is_idle).map(|operator| shown(&operator.name));
    warnings.extend(idle.map(|name| format!("The operator {name} runs no replica, and still approves changes.")));
    if members.administrators.is_empty() {
        warnings.push("The descriptor names no administrator to register and revoke clients.".to_owned());
    }
    warnings
}

/// The warnings as a paragraph; empty if there are none.
pub(crate) fn paragraph(warnings: &[String]) -> String {
    if warnings.is_empty() { String::new() } else { format!("Warnings:\n  {}\n", warnings.join("\n  ")) }
}

/// Whether the quota fits into the memory of this machine; empty if either is unknown.
pub(crate) fn memory(draft: &Draft) -> String {
    let quota = draft.service.as_ref().and_then(Store::named).map(|(_, quota)| quota);
    let Some((quota, memory)) = quota.zip(synod_node::machine_memory()) else { return String::new() };
    // A replica holds older versions of the state for checkpoints and transfers.
    let fits = if quota.bytes().saturating_mul(2) <= memory { "fits" } else { "DOES NOT FIT" };
    format!(
        "The quota of {quota} {fits} twice into the {} MiB of memory of this machine. Check the replica's machine if \
         that is another one.\n",
        memory >> 20
    )
}

const LOCAL: &str = "localhost";

fn host(address: &str) -> String {
    if address.parse::<SocketAddr>().is_ok_and(|address| address.ip().is_loopback()) {
        return LOCAL.to_owned();
    }
    shown(address.rsplit_once(':').map_or(address, |(host, _)| host))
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
