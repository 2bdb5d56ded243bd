//! Says who makes a call: whom its token names, or else the certificate of its connection.
//!
//! The caller is only named here. The replicas decide what it may do, in the state in which its operation runs.

use crate::ListenUrl;
use crate::gateway::Gateway;
use hyper::header::{AUTHORIZATION, HeaderMap, HeaderName};
use std::sync::{Arc, Mutex, PoisonError};
use synod_etcd::Caller;

static TOKEN: HeaderName = HeaderName::from_static("token");

/// Those who call on one connection.
pub(crate) struct Callers {
    /// The gateway for calls without a token.
    without_token: Arc<Gateway>,
    /// The gateway for the latest call with a token. Most connections have one user.
    with_token: Mutex<Arc<Gateway>>,
    /// The gateway's end of the connection.
    pub(super) url: ListenUrl,
}

impl Callers {
    /// `user` is the one that the client's certificate names.
    pub(crate) fn new(gateway: &Gateway, user: Option<Caller>, url: ListenUrl) -> Self {
        let without_token = gateway.on_behalf_of(user.unwrap_or(Caller::Anonymous));
        Self { with_token: Mutex::new(without_token.clone()), without_token, url }
    }

    /// The gateway of this connection, for what is the same for all its callers.
    pub(crate) fn gateway(&self) -> &Gateway {
        &self.without_token
    }

    /// The gateway on behalf of whoever has sent these headers.
    pub(super) fn gateway_for(&self, headers: &HeaderMap) -> Arc<Gateway> {
        let Some(token) = headers.get(&TOKEN).or_else(|| headers.get(AUTHORIZATION)) else {
            return self.without_token.clone();
        };
        let token = token.to_str().unwrap_or_default();
        let bearer = token.split_once(' ').filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"));
        let caller = self.without_token.tokens.caller(bearer.map_or(token, |(_, token)| token.trim_start()));

        let mut latest = self.with_token.lock().unwrap_or_else(PoisonError::into_inner);
        if latest.caller.as_ref() != Some(&caller) {
            *latest = self.without_token.on_behalf_of(caller);
        }
        latest.clone()
    }
}
