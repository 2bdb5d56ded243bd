//! The settings by which etcd restricts access, and for which the gateway has no option.
//!
//! A gateway takes the place of etcd, often with its environment. A restriction in there must not get lost without a
//! word: either the gateway keeps it as it is, or it does not start. As in etcd, an empty variable counts as none.
//!
//! These need no check. `ETCD_CORS`: the gateway answers no web page at all. `ETCD_PEER_…`: it has no peers.

use crate::passwords::COST;
use crate::{Address, Options};
use std::net::{IpAddr, Ipv4Addr};

/// Limits of resources, which keep nobody out. The gateway and the cluster have their own.
const LIMITS: [&str; 2] = ["ETCD_MAX_CONCURRENT_STREAMS", "ETCD_QUOTA_BACKEND_BYTES"];

/// A setting of etcd that the gateway would not keep.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{variable}={value} restricts access to etcd, but {why}; unset it to start without that restriction")]
pub struct Unsupported {
    variable: &'static str,
    value: String,
    why: &'static str,
}

/// Checks the environment of a gateway that listens at `address` with these options. `lookup` gives the value of a
/// variable.
///
/// # Errors
/// The first restriction that this gateway would not keep. A value that is not understood counts as one.
pub fn check_environment(
    lookup: impl Fn(&str) -> Option<String>,
    address: &Address,
    options: &Options,
) -> Result<(), Unsupported> {
    let value = |variable| lookup(variable).filter(|value| !value.is_empty());
    let check = |variable, why, is_kept: &dyn Fn(&str) -> bool| match value(variable) {
        Some(value) if !is_kept(&value) => Err(Unsupported { variable, value, why }),
        Some(_) | None => Ok(()),
    };
    let (has_tls, never) = (options.tls.is_some(), &|_: &str| false);
    check("ETCD_CONFIG_FILE", "the gateway does not read that file", never)?;
    check("ETCD_CA_FILE", "the gateway takes the authorities from ETCD_TRUSTED_CA_FILE", never)?;
    check("ETCD_CLIENT_CERT_ALLOWED_HOSTNAME", "the gateway does not check the hosts in certificates", never)?;
    check("ETCD_LISTEN_CLIENT_HTTP_URLS", "the gateway serves gRPC and HTTP on one address", never)?;
    check("ETCD_LISTEN_CLIENT_URLS", "--listen is none of these addresses, or https lacks --cert-file", &|urls| {
        urls.split(',').any(|url| allows(url.trim(), address, options))
    })?;
    check("ETCD_AUTO_TLS", "the gateway makes no certificate: give --cert-file", &|on| has_tls || is_false(on))?;
    // etcd looks at the host only without TLS.
    check("ETCD_HOST_WHITELIST", "the gateway does not check the host of a request", &|hosts| {
        has_tls || hosts.split(',').any(|host| host == "*")
    })?;
    check("ETCD_ENABLE_GRPC_GATEWAY", "the gateway always answers JSON, too", &is_true)?;
    check("ETCD_AUTH_TOKEN", "the gateway has tokens of its own, for --auth-token-ttl", &|kind| kind == "simple")?;
    check("ETCD_BCRYPT_COST", "the gateway hashes passwords at a cost of 10", &|cost| {
        cost.parse().is_ok_and(|cost: u32| cost <= COST)
    })?;
    for variable in LIMITS.into_iter().filter(|variable| value(variable).is_some()) {
        tracing::warn!("{variable} is ignored: the gateway and the cluster have limits of their own");
    }
    Ok(())
}

fn is_true(value: &str) -> bool {
    ["1", "t", "T", "true", "True", "TRUE"].contains(&value)
}

fn is_false(value: &str) -> bool {
    ["0", "f", "F", "false", "False", "FALSE"].contains(&value)
}

/// Whether everybody who reaches the gateway would reach an etcd that listens at this URL.
fn allows(url: &str, address: &Address, options: &Options) -> bool {
    let Some((scheme, place)) = url.split_once("://") else { return false };
    let has_tls = options.tls.is_some();
    match address {
        Address::Unix(path) => (scheme == "unix" || (scheme == "unixs" && has_tls)) && path.as_os_str() == place,
        Address::Tcp(own) => {
            let Some((host, port)) = place.rsplit_once(':') else { return false };
            let host = match host.trim_matches(['[', ']']) {
                "localhost" => Ok(IpAddr::V4(Ipv4Addr::LOCALHOST)),
                host => host.parse(),
            };
            let covers =
                |ip: IpAddr| ip.is_unspecified() || ip == own.ip() || (ip.is_loopback() && own.ip().is_loopback());
            (scheme == "http" || (scheme == "https" && has_tls))
                && port.parse() == Ok(own.port())
                && host.is_ok_and(covers)
        }
    }
}
