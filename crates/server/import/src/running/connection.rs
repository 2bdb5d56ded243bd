//! Calls to one member of an etcd, with TLS and a login as `etcdctl` has them.

use super::verifier::{Verifier, refusal};
use super::{Changed, RunningError};
use crate::fit::Impossible;
use crate::messages::{AuthStatusResponse, AuthenticateRequest, AuthenticateResponse, Empty};
use prost::Message;
use std::error::Error;
use std::fs::File;
use std::io::Read;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::time::timeout;
use tonic::client::Grpc;
use tonic::metadata::AsciiMetadataValue;
use tonic::transport::{self, Channel, ClientTlsConfig, Endpoint};
use tonic::{Code, Request, Status};
use tonic_prost::ProstCodec;

/// Bytes of one answer, at most.
pub(super) const ANSWER_BYTES_MAX: usize = 64 << 20;
/// Bytes of a file with certificates or a key, at most.
const PEM_BYTES_MAX: u64 = 4 << 20;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const CALL_TIMEOUT: Duration = Duration::from_secs(60);

/// How to reach an etcd.
#[derive(Clone, Default)]
pub struct Access {
    /// `http://HOST:PORT`, `https://HOST:PORT` or `unix://PATH`. Without a scheme, files for TLS mean `https`. A
    /// login at another machine needs these files or a scheme.
    pub endpoint: String,
    /// The certificates, in PEM, of which one must be etcd's or have issued it. Those of the system are not used.
    pub authorities: Option<PathBuf>,
    /// What to show if etcd asks for a certificate.
    pub identity: Option<Identity>,
    /// Who logs in, if etcd has authentication enabled.
    pub login: Option<Login>,
}

/// The files of a client, in PEM.
#[derive(Clone)]
pub struct Identity {
    /// Its certificate.
    pub certificate: PathBuf,
    /// Its private key.
    pub key: PathBuf,
}

/// A user of etcd.
#[derive(Clone)]
pub struct Login {
    /// Its name.
    pub user: String,
    /// Its password.
    pub password: String,
}

pub(super) struct Connection<'a> {
    channel: Channel,
    login: Option<&'a Login>,
    token: Mutex<Option<AsciiMetadataValue>>,
}

impl<'a> Connection<'a> {
    pub(super) async fn open(access: &'a Access) -> Result<Self, RunningError> {
        let connected = timeout(CONNECT_TIMEOUT, endpoint(access)?.connect()).await;
        let channel = connected.map_err(|_| RunningError::Unreachable(too_late(CONNECT_TIMEOUT)))?;
        let channel = channel.map_err(|error| {
            refusal(&error).map_or_else(|| RunningError::Unreachable(first_cause(&error)), RunningError::Untrusted)
        })?;
        let connection = Self { channel, login: access.login.as_ref(), token: Mutex::default() };
        connection.log_in().await?;
        Ok(connection)
    }

    /// The login, if etcd has found its password right.
    pub(super) fn accepted_login(&self) -> Option<&'a Login> {
        if self.token().is_some() { self.login } else { None }
    }

    /// Makes a call, such as `KV/Range`. A token that has expired is replaced once.
    pub(super) async fn call<A: Message + Default + 'static>(
        &self,
        method: &str,
        request: &(impl Message + Clone + 'static),
    ) -> Result<A, RunningError> {
        let token = self.token().clone();
        match self.send(method, request.clone(), token).await {
            Err(status) if status.code() == Code::Unauthenticated => self.log_in().await?,
            answer => return answer.map_err(explain),
        }
        let token = self.token().clone();
        self.send(method, request.clone(), token).await.map_err(explain)
    }

    pub(super) async fn auth_status(&self) -> Result<AuthStatusResponse, RunningError> {
        match self.call("Auth/AuthStatus", &Empty {}).await {
            // etcd 3.4 lacks this call. It tells by the way in which it refuses a login without a name.
            Err(RunningError::Refused(why)) if why.contains("unknown method") => {
                let is_enabled = match self.authenticate(AuthenticateRequest::default()).await {
                    Err(RunningError::Denied(_)) => true,
                    answer => answer?.is_some(),
                };
                Ok(AuthStatusResponse { is_enabled, revision: 0 })
            }
            answer => answer,
        }
    }

    async fn log_in(&self) -> Result<(), RunningError> {
        if let Some(Login { user, password }) = self.login.cloned() {
            let token = self.authenticate(AuthenticateRequest { name: user, password }).await?;
            *self.token() = token;
        }
        Ok(())
    }

    /// Returns a token, or `None` if authentication is not enabled.
    async fn authenticate(&self, request: AuthenticateRequest) -> Result<Option<AsciiMetadataValue>, RunningError> {
        match self.send("Auth/Authenticate", request, None).await {
            Ok(AuthenticateResponse { token }) => {
                Ok(Some(token.parse().map_err(|_| Impossible("a token is no text"))?))
            }
            Err(status) if status.message() == "etcdserver: authentication is not enabled" => Ok(None),
            Err(status) => Err(explain(status)),
        }
    }

    fn token(&self) -> MutexGuard<'_, Option<AsciiMetadataValue>> {
        self.token.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn send<Q: Message + 'static, A: Message + Default + 'static>(
        &self,
        method: &str,
        message: Q,
        token: Option<AsciiMetadataValue>,
    ) -> Result<A, Status> {
        let mut request = Request::new(message);
        if let Some(token) = token {
            request.metadata_mut().insert("token", token);
        }
        let path = format!("/etcdserverpb.{method}").try_into().expect("the names of methods are paths");
        let mut client = Grpc::new(self.channel.clone()).max_decoding_message_size(ANSWER_BYTES_MAX);
        let answer = timeout(CALL_TIMEOUT, async {
            client.ready().await.map_err(|error| Status::unavailable(first_cause(&error)))?;
            client.unary(request, path, ProstCodec::<Q, A>::default()).await
        });
        Ok(answer.await.map_err(|_| Status::deadline_exceeded(too_late(CALL_TIMEOUT)))??.into_inner())
    }
}

fn endpoint(Access { endpoint, authorities, identity, login }: &Access) -> Result<Endpoint, RunningError> {
    const FORM: RunningError =
        RunningError::Options("name one endpoint: http://HOST:PORT, https://HOST:PORT or unix://PATH");
    let wants_tls = authorities.is_some() || identity.is_some();
    let has_scheme = endpoint.contains("://");
    let (scheme, host) = endpoint.split_once("://").unwrap_or((if wants_tls { "https" } else { "http" }, endpoint));
    let endpoint = Endpoint::from_shared(format!("{scheme}://{host}")).ok();
    let endpoint = endpoint
        .filter(|it| scheme == "unix" || it.uri().port().is_some() && !host.contains([',', '@']))
        .ok_or(FORM)?;
    match (scheme, authorities) {
        ("http" | "unix", _) if wants_tls => Err(RunningError::Options("certificates need an endpoint with https://")),
        ("http", _) if login.is_some() && !has_scheme && !is_on_this_machine(&endpoint) => Err(RunningError::Options(
            "the password would cross the network in the clear; add --cacert, or begin the endpoint with http://",
        )),
        ("http" | "unix", _) => Ok(endpoint),
        ("https", None) => Err(RunningError::Options("TLS needs --cacert, the authority of etcd's certificate")),
        ("https", Some(authorities)) => {
            let mut tls = ClientTlsConfig::new().domain_name(host_of(&endpoint));
            let verifier = Verifier::new(&read_pem(authorities, "CERTIFICATE")?)
                .map_err(|why| RunningError::File { path: authorities.clone(), why })?;
            if let Some(Identity { certificate, key }) = identity {
                tls = tls.identity(transport::Identity::from_pem(
                    read_pem(certificate, "CERTIFICATE")?,
                    read_pem(key, "PRIVATE KEY")?,
                ));
            }
            endpoint
                .tls_config_with_verifier(tls, Arc::new(verifier))
                .map_err(|error| RunningError::Tls(first_cause(&error)))
        }
        _ => Err(FORM),
    }
}

fn host_of(endpoint: &Endpoint) -> &str {
    // The library takes the brackets of an IPv6 address for a part of the name.
    endpoint.uri().host().unwrap_or_default().trim_matches(['[', ']'])
}

fn is_on_this_machine(endpoint: &Endpoint) -> bool {
    let host = host_of(endpoint);
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

fn read_pem(path: &Path, label: &str) -> Result<String, RunningError> {
    let mut bytes = Vec::new();
    let refuse = |why: String| RunningError::File { path: path.to_owned(), why };
    let read = File::open(path).and_then(|file| file.take(PEM_BYTES_MAX + 1).read_to_end(&mut bytes));
    read.map_err(|error| refuse(error.to_string()))?;
    if bytes.len() as u64 > PEM_BYTES_MAX {
        return Err(refuse(format!("it has more than {PEM_BYTES_MAX} bytes")));
    }
    let text = synod_folders::text::decode(&bytes).map_err(|error| refuse(error.to_string()))?;
    if text.contains(&format!("{label}-----")) {
        Ok(text)
    } else {
        Err(refuse(format!("it has no {} in PEM", label.to_lowercase())))
    }
}

/// etcd's clients tell its errors apart by their texts.
fn explain(status: Status) -> RunningError {
    let text = status.source().map_or_else(|| status.message().to_owned(), first_cause);
    let says = |words: &[&str]| words.iter().any(|words| text.contains(words));
    match status.code() {
        Code::Unavailable | Code::DeadlineExceeded => RunningError::Unreachable(text),
        _ if status.source().is_some() => RunningError::Unreachable(text),
        _ if says(&["required revision has been compacted"]) => RunningError::Compacted,
        _ if says(&["user name not found", "role name not found", "revision of auth store is old"]) => {
            RunningError::Changed(Changed::Users)
        }
        _ if says(&["message length too large", "larger than max"]) => RunningError::TooLarge,
        Code::Unauthenticated | Code::PermissionDenied => RunningError::Denied(text),
        _ if says(&["user name is empty", "authentication failed"]) => RunningError::Denied(text),
        _ => RunningError::Refused(text),
    }
}

/// The errors around the first one say only "transport error".
fn first_cause(error: &(dyn Error + 'static)) -> String {
    std::iter::successors(Some(error), |error| (*error).source()).last().unwrap_or(error).to_string()
}

fn too_late(limit: Duration) -> String {
    format!("nothing came for {} s", limit.as_secs())
}

#[cfg(test)]
mod tests;
