//! Recognises the requests of web pages. A browser on the callers' machine can reach a gateway, whatever it shows.

use hyper::Request;
use hyper::header::{HOST, ORIGIN, REFERER};
use hyper::http::uri::Authority;
use std::net::{IpAddr, Ipv4Addr};

/// Whether a request names the origin of a page, as a browser does with every POST and every WebSocket. A gateway
/// serves no page, so every origin is foreign. This check is enough where GET shows nothing of the state.
pub fn names_origin<B>(request: &Request<B>) -> bool {
    request.headers().contains_key(ORIGIN)
}

/// Why a gateway whose GET shows the state refuses a request, if it does. `hosts` are the gateway's further names, or
/// none on a Unix socket. A page whose name was made to resolve to the gateway is recognised by that name.
pub fn refusal<B>(request: &Request<B>, hosts: Option<&[String]>) -> Option<&'static str> {
    let headers = request.headers();
    let is_fetched = headers.get("sec-fetch-site").is_some_and(|site| site != "none");
    if names_origin(request) || headers.contains_key(REFERER) || is_fetched {
        return Some("web pages cannot call this gateway");
    }
    let hosts = hosts?;
    // Browsers always name the host.
    if !headers.contains_key(HOST) {
        return None;
    }
    let is_own = |authority: Authority| {
        let name = authority.host().to_ascii_lowercase();
        ip_of(&name).is_some_and(|ip| !ip.is_unspecified()) || hosts.iter().any(|own| own.eq_ignore_ascii_case(&name))
    };
    let refusal = "this gateway has another host name; use `localhost` or its address";
    (!host_of(request).is_some_and(is_own)).then_some(refusal)
}

/// The host that a request names.
pub fn host_of<B>(request: &Request<B>) -> Option<Authority> {
    request.uri().authority().cloned().or_else(|| request.headers().get(HOST)?.to_str().ok()?.parse().ok())
}

/// The address that a host stands for without a look-up.
pub fn ip_of(host: &str) -> Option<IpAddr> {
    if host == "localhost" { Some(Ipv4Addr::LOCALHOST.into()) } else { host.trim_matches(['[', ']']).parse().ok() }
}

#[cfg(test)]
mod tests;
