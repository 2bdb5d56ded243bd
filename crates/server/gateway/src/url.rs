//! URLs as etcd's options have them: `http://HOST:PORT` and `unix://PATH`, and with TLS `https` and `unixs`.

use crate::Address;
use hyper::http::uri::Authority;
use std::net::SocketAddr;
use std::str::FromStr;
use std::{fmt, mem};
use synod_net::http::web_pages::ip_of;

/// Where clients reach a gateway. The host may be a name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Url {
    location: Location,
    has_tls: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Location {
    Host { name: String, port: u16 },
    File(String),
}

/// Where a gateway listens, and how it speaks there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListenUrl {
    /// The socket.
    pub address: Address,
    /// Whether clients speak TLS there.
    pub has_tls: bool,
}

/// Why a text is no URL for a gateway.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum UrlError {
    /// It has another form.
    #[error("write http://HOST:PORT, https://HOST:PORT, unix://PATH or unixs://PATH")]
    Form,
    /// It is for listening, and its host is a name.
    #[error("the host to listen on has to be an IP address or localhost")]
    Name,
}

impl Url {
    /// The URL that a client has used, from the host in its request. `None` if that names no port or no machine.
    pub(crate) fn dialled(authority: &Authority, at: &ListenUrl) -> Option<Self> {
        if !matches!(at.address, Address::Tcp(_)) {
            return None;
        }
        let location = Location::of(authority)?;
        Some(Self { location, has_tls: at.has_tls }).filter(|url| !url.is_unspecified())
    }

    /// Whether the URL means something else on each machine.
    pub(crate) fn is_local(&self) -> bool {
        match &self.location {
            Location::Host { name, .. } => ip_of(name).is_some_and(|ip| ip.to_canonical().is_loopback()),
            Location::File(_) => true,
        }
    }

    /// Whether a client that uses `other` can use this URL in the same way: both have the same scheme.
    pub(crate) fn is_like(&self, other: &Self) -> bool {
        self.has_tls == other.has_tls && mem::discriminant(&self.location) == mem::discriminant(&other.location)
    }

    /// Whether the host stands for all addresses of a machine, which no client elsewhere can dial.
    pub fn is_unspecified(&self) -> bool {
        matches!(&self.location, Location::Host { name, .. } if ip_of(name).is_some_and(|ip| ip.is_unspecified()))
    }
}

impl Location {
    fn of(authority: &Authority) -> Option<Self> {
        let name = authority.host().to_owned();
        let port = authority.port_u16()?;
        (!name.is_empty() && !authority.as_str().contains('@')).then_some(Self::Host { name, port })
    }
}

impl FromStr for Url {
    type Err = UrlError;

    fn from_str(text: &str) -> Result<Self, UrlError> {
        let (scheme, rest) = text.trim().split_once(':').ok_or(UrlError::Form)?;
        let location = match (scheme, rest.strip_prefix("//")) {
            ("http" | "https", Some(host)) => host.parse().ok().and_then(|authority| Location::of(&authority)),
            ("unix" | "unixs", path) => {
                Some(path.unwrap_or(rest)).filter(|path| !path.is_empty()).map(|path| Location::File(path.to_owned()))
            }
            _ => None,
        };
        Ok(Self { location: location.ok_or(UrlError::Form)?, has_tls: scheme.ends_with('s') })
    }
}

impl fmt::Display for Url {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let secure = if self.has_tls { "s" } else { "" };
        match &self.location {
            Location::Host { name, port } => write!(f, "http{secure}://{name}:{port}"),
            Location::File(path) => write!(f, "unix{secure}://{path}"),
        }
    }
}

impl ListenUrl {
    /// Whether everybody who reaches a gateway at `other` would also reach one that listens here.
    pub fn covers(&self, other: &Self) -> bool {
        let is_as_wide = match (&self.address, &other.address) {
            (Address::Tcp(own), Address::Tcp(other)) => {
                let ip = own.ip();
                let other_ip = other.ip();
                own.port() == other.port()
                    && (ip.is_unspecified() || ip == other_ip || (ip.is_loopback() && other_ip.is_loopback()))
            }
            (own, other) => own == other,
        };
        is_as_wide && (other.has_tls || !self.has_tls)
    }
}

impl FromStr for ListenUrl {
    type Err = UrlError;

    fn from_str(text: &str) -> Result<Self, UrlError> {
        let Url { location, has_tls } = text.parse()?;
        let address = match location {
            Location::Host { name, port } => Address::Tcp(SocketAddr::new(ip_of(&name).ok_or(UrlError::Name)?, port)),
            Location::File(path) => Address::Unix(path.into()),
        };
        Ok(Self { address, has_tls })
    }
}

impl From<&ListenUrl> for Url {
    fn from(url: &ListenUrl) -> Self {
        let location = match &url.address {
            Address::Tcp(SocketAddr::V4(own)) => Location::Host { name: own.ip().to_string(), port: own.port() },
            Address::Tcp(SocketAddr::V6(own)) => Location::Host { name: format!("[{}]", own.ip()), port: own.port() },
            Address::Unix(path) => Location::File(path.display().to_string()),
        };
        Self { location, has_tls: url.has_tls }
    }
}

impl fmt::Display for ListenUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Url::from(self).fmt(f)
    }
}
