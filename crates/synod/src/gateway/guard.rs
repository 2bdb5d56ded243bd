//! Keeps web pages away. A browser on the callers' machine can reach the gateway, whichever site it shows.

use hyper::HeaderMap;
use hyper::header::{HOST, ORIGIN, REFERER};
use std::net::IpAddr;

/// Why a request is refused, if it is. `hosts` are the further names of the gateway; none on a Unix socket.
///
/// The gateway serves no page, so every origin is another one. A page whose name was made to resolve to the gateway
/// sends no origin with a GET, and is known by that name.
pub(super) fn refusal(headers: &HeaderMap, hosts: Option<&[String]>) -> Option<&'static str> {
    if [ORIGIN, REFERER].iter().any(|it| headers.contains_key(it))
        || headers.get("sec-fetch-site").is_some_and(|site| site != "none")
    {
        return Some("web pages cannot call this gateway");
    }
    let (hosts, host) = (hosts?, headers.get(HOST)?.to_str().unwrap_or_default());
    let name = match host.strip_prefix('[') {
        Some(address) => address.split(']').next(),
        None => host.split(':').next(),
    };
    let is_own = |name: &str| {
        name.parse::<IpAddr>().is_ok_and(|address| !address.is_unspecified())
            || hosts.iter().map(String::as_str).chain(["localhost"]).any(|own| own.eq_ignore_ascii_case(name))
    };
    (!name.is_some_and(is_own)).then_some("this gateway has another host name; use `localhost` or its address")
}
