//! The addresses of a cluster on several machines: parses those that the operator gave, and derives what each replica
//! must be told.
//!
//! Names are never resolved here: they may be known only on the replicas' machines, or resolve differently there.

use crate::failure::{Cause, Failure};
use std::collections::BTreeSet;
use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::str::FromStr;
use synod_folders::ReplicaSettings;
use synod_folders::genesis::Endpoints;

/// An address as given: a name or an IP address, with or without a port.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct GivenAddress {
    host: Host,
    port: Option<u16>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Host {
    Address(IpAddr),
    /// In lower case.
    Name(String),
}

/// The address and the ports of one replica, with defaults filled in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Site {
    host: Host,
    port: u16,
    admin_port: u16,
}

impl FromStr for GivenAddress {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let text = text.trim();
        let (host, port) = split(text)?;
        let host = match host.parse::<IpAddr>() {
            Ok(address) => Host::Address(reachable(address.to_canonical())?),
            Err(_) => Host::Name(name(host)?),
        };
        if port == Some(0) {
            return Err("port 0 is not a fixed port, and others have to know the port".to_owned());
        }
        Ok(Self { host, port })
    }
}

/// An address as descriptors have it, with the default port if it has none.
pub(crate) fn parse_address(text: &str) -> Result<String, String> {
    let GivenAddress { host, port } = text.parse()?;
    Ok(format!("{host}:{}", port.unwrap_or(super::DEFAULT_BASE_PORT)))
}

/// The address of admin pages as descriptors have it. It needs a port, and may stand for all addresses of a machine.
pub(crate) fn parse_admin(text: &str) -> Result<String, String> {
    if let Some(address) = text.parse::<SocketAddr>().ok().filter(|address| address.port() != 0) {
        return Ok(address.to_string());
    }
    let GivenAddress { host, port } = text.parse()?;
    Ok(format!("{host}:{}", port.ok_or("write a port too, like 127.0.0.1:7601")?))
}

/// Splits off the port, and removes the brackets of an IPv6 address.
fn split(text: &str) -> Result<(&str, Option<u16>), String> {
    let port = |digits: &str| digits.parse::<u16>().map_err(|_| format!("`{digits}` is no port, which is 1 to 65535"));
    if let Some((host, rest)) = text.strip_prefix('[').and_then(|text| text.split_once(']')) {
        return match rest.strip_prefix(':') {
            Some(digits) => Ok((host, Some(port(digits)?))),
            None if rest.is_empty() => Ok((host, None)),
            None => Err(format!("after the bracket comes nothing or a port, not `{rest}`")),
        };
    }
    let last = text.rsplit_once(':');
    if text.parse::<Ipv6Addr>().is_ok() {
        // Ambiguous: the last group of fd00::1:7600 may be meant as a port.
        return match last {
            Some((host, digits)) if host.parse::<Ipv6Addr>().is_ok() && port(digits).is_ok() => {
                Err(format!("write [{text}] if all of it is the address, or [{host}]:{digits} if it ends with a port"))
            }
            _ => Ok((text, None)),
        };
    }
    last.map_or(Ok((text, None)), |(host, digits)| Ok((host, Some(port(digits)?))))
}

fn reachable(address: IpAddr) -> Result<IpAddr, String> {
    let why = match address {
        _ if address.is_unspecified() => "stands for all addresses of a machine; name the one that others reach it at",
        _ if address.is_multicast() || address == Ipv4Addr::BROADCAST => "belongs to no single machine",
        IpAddr::V6(address) if address.is_unicast_link_local() => {
            "is valid on one link only; name another address of that machine"
        }
        _ => return Ok(address),
    };
    Err(format!("{address} {why}"))
}

fn name(text: &str) -> Result<String, String> {
    let is_letter = |letter: char| letter.is_ascii_alphanumeric() || matches!(letter, '-' | '_');
    let labels: Vec<&str> = text.strip_suffix('.').unwrap_or(text).split('.').collect();
    let is_label =
        |label: &str| (1..=63).contains(&label.len()) && !label.starts_with('-') && label.chars().all(is_letter);
    let is_name = labels.iter().all(|label| is_label(label));
    // The system would read 10.0.1 as 10.0.0.1.
    let is_number = labels.last().is_some_and(|label| label.chars().all(|letter| letter.is_ascii_digit()));
    if is_name && !is_number && text.len() <= 253 {
        return Ok(text.to_ascii_lowercase());
    }
    Err("write a name or an IP address, with a port if you like: alpha, 10.0.0.1:7600 or [fd00::1]:7600; and a comma \
         between two of them"
        .to_owned())
}

/// Gives the port `port` to each address without one, and a port for the admin pages to each replica.
///
/// # Errors
/// If two replicas have the same address, or if only some of the addresses are loopback addresses, which other machines
/// cannot reach.
pub(crate) fn derive_sites(addresses: &[GivenAddress], port: u16) -> Result<Vec<Site>, Failure> {
    let refuse = |sentence| Err(Failure::new(Cause::Usage, format_args!("--address: {sentence}")));
    let given: Vec<(&Host, u16)> = addresses.iter().map(|given| (&given.host, given.port.unwrap_or(port))).collect();
    for (position, &(host, port)) in given.iter().enumerate() {
        if let Some(other) = given[..position].iter().position(|other| *other == (host, port)) {
            return refuse(format!(
                "replicas {other} and {position} are both at {host}:{port}; those that share a machine need a port each"
            ));
        }
    }
    let (near, far): (Vec<&Host>, Vec<&Host>) =
        given.iter().map(|(host, _)| *host).partition(|host| host.is_loopback());
    if let (Some(near), Some(far)) = (near.first(), far.first()) {
        return refuse(format!("only its own machine reaches a replica at {near}, so the one at {far} could not"));
    }
    let mut taken: BTreeSet<(Host, u16)> = given.iter().map(|(host, port)| (host.machine(), *port)).collect();
    let sites = given.into_iter().map(|(host, port)| {
        let mut others = (port..=u16::MAX).skip(1).chain((1..port).rev());
        let admin_port = others.find(|port| taken.insert((host.machine(), *port)));
        let admin_port = admin_port.expect("a hundred replicas do not take all ports of a machine");
        Site { host: host.clone(), port, admin_port }
    });
    Ok(sites.collect())
}

impl Host {
    fn is_loopback(&self) -> bool {
        match self {
            Self::Address(address) => address.is_loopback(),
            Self::Name(name) => name == "localhost",
        }
    }

    /// One value for all hosts that are known to be the same machine.
    fn machine(&self) -> Self {
        if self.is_loopback() { Self::Address(Ipv4Addr::LOCALHOST.into()) } else { self.clone() }
    }
}

/// Formats it so that a port can follow: an IPv6 address has brackets.
impl fmt::Display for Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Address(IpAddr::V6(address)) => write!(f, "[{address}]"),
            Self::Address(IpAddr::V4(address)) => address.fmt(f),
            Self::Name(name) => name.fmt(f),
        }
    }
}

impl Site {
    /// The host under which others reach it.
    pub(crate) fn host(&self) -> &impl fmt::Display {
        &self.host
    }

    /// The port on which it listens.
    pub(crate) fn port(&self) -> u16 {
        self.port
    }

    /// The addresses for the descriptor. The admin pages listen on the loopback address only, because they have no
    /// authentication.
    pub(crate) fn endpoints(&self) -> Endpoints {
        let admin = SocketAddr::new(Ipv4Addr::LOCALHOST.into(), self.admin_port).to_string();
        Endpoints { address: format!("{}:{}", self.host, self.port), admin }
    }

    /// The replica's local settings: it listens on all addresses of its machine. The address that others use may belong
    /// to a router in front of the machine, and a machine often resolves its own name to a loopback address.
    pub(crate) fn settings(&self) -> ReplicaSettings {
        let all: IpAddr = match self.host {
            Host::Address(IpAddr::V4(_)) => Ipv4Addr::UNSPECIFIED.into(),
            // Listens for IPv6 and IPv4.
            Host::Address(IpAddr::V6(_)) | Host::Name(_) => Ipv6Addr::UNSPECIFIED.into(),
        };
        let listen = (!self.is_loopback()).then(|| SocketAddr::new(all, self.port).to_string());
        ReplicaSettings { listen, ..ReplicaSettings::default() }
    }

    /// Whether only its own machine can reach it.
    pub(crate) fn is_loopback(&self) -> bool {
        self.host.is_loopback()
    }
}

#[cfg(test)]
mod tests;
