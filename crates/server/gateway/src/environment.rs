//! The variables of etcd for which the gateway has no option.
//!
//! A gateway takes the place of etcd, often with its environment. No setting in there gets lost without a word: a
//! restriction of access holds or the gateway does not start, and all else gets a warning. As in etcd, an empty
//! variable counts as none, and so does a misspelt one. But where either was probably meant to keep somebody out, the
//! gateway does not start without that restriction.

use crate::passwords::COST;
use crate::{Address, ListenUrl, Options};

/// A restriction that the gateway would not keep. The message never has the value, which may be a secret.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Unsupported {
    /// etcd has this setting, and the gateway does not.
    #[error("{variable} restricts access to etcd, but {why}; unset it to start without that restriction")]
    Setting {
        /// The variable.
        variable: String,
        /// What the gateway does.
        why: &'static str,
    },
    /// The variable has no effect, because it is empty.
    #[error("{0} is empty, so it keeps nobody out; give it a value, or unset it to start without that restriction")]
    Empty(String),
    /// The variable has no effect, because of its name.
    #[error(
        "{variable} seems meant to restrict access, but the gateway has no such setting; write {meant}, or unset it \
         to start without that restriction"
    )]
    Misspelt {
        /// The variable.
        variable: String,
        /// The variable that it resembles.
        meant: &'static str,
    },
}

/// What becomes of a variable.
enum Verdict {
    /// The gateway does as etcd would.
    Kept,
    /// The gateway does not, and that lets nobody in whom etcd would keep out.
    Ignored(&'static str),
    /// The gateway does not, and that may let somebody in.
    Refused(&'static str),
    /// The gateway does not know the variable.
    Unknown,
}

/// Checks a variable from which no option is taken, for a gateway that serves clients at these URLs. Returns the
/// warning about it, if there is one. A warning never has the value, which may be a secret.
///
/// # Errors
/// If the variable restricts access in a way that this gateway would not. A value that is not understood counts as
/// such.
pub fn check_variable(
    variable: &str,
    value: &str,
    clients: &[ListenUrl],
    options: &Options,
) -> Result<Option<String>, Unsupported> {
    use Verdict::{Ignored, Kept, Refused, Unknown};
    let capitals = variable.to_ascii_uppercase();
    let Some(name) = capitals.strip_prefix("ETCD_") else { return Ok(None) };
    if value.is_empty() {
        // A template whose value is missing leaves such a variable.
        let is_restriction = matches!(name, "TRUSTED_CA_FILE" | "CLIENT_CERT_AUTH" | "CLIENT_CRL_FILE");
        if is_restriction && missing_restriction(name, clients, options).is_some() {
            return Err(Unsupported::Empty(variable.to_owned()));
        }
        return Ok(None);
    }
    let verdict = match name {
        "CONFIG_FILE" => Refused("the gateway does not read that file"),
        "CA_FILE" => Refused("the gateway takes the authorities from ETCD_TRUSTED_CA_FILE"),
        "CLIENT_CERT_ALLOWED_HOSTNAME" => Refused("the gateway does not check the hosts in certificates"),
        "LISTEN_CLIENT_HTTP_URLS" => Refused("the gateway serves gRPC and HTTP on the same addresses"),
        "AUTO_TLS" if options.tls.is_some() || is_false(value) => Kept,
        "AUTO_TLS" => Refused("the gateway makes no certificate: give --cert-file"),
        // etcd looks at the host only without TLS.
        "HOST_WHITELIST" if clients.iter().all(|url| url.has_tls) || value.split(',').any(|host| host == "*") => Kept,
        "HOST_WHITELIST" => Refused("the gateway does not check the host of a request"),
        "ENABLE_GRPC_GATEWAY" if is_true(value) => Kept,
        "ENABLE_GRPC_GATEWAY" => Refused("the gateway always answers JSON, too"),
        "AUTH_TOKEN" if value == "simple" => Kept,
        "AUTH_TOKEN" => Refused("the gateway has tokens of its own, for --auth-token-ttl"),
        "BCRYPT_COST" => match value.parse::<u32>() {
            Ok(COST) => Kept,
            Ok(..COST) => Ignored("the gateway hashes passwords at a cost of 10"),
            Ok(_) | Err(_) => Refused("the gateway hashes passwords at a cost of 10"),
        },
        "CORS" => Ignored("the gateway answers no web page"),
        "QUOTA_BACKEND_BYTES" => Ignored("the quota is the cluster's, from `synod genesis dev --quota`"),
        "MAX_CONCURRENT_STREAMS" => Ignored("the gateway has a limit of its own"),
        _ if name.starts_with("LOG") => Ignored("the gateway logs to standard error, by SYNOD_LOG and --log-format"),
        _ if name.contains("PEER") || name.starts_with("INITIAL_") || name.starts_with("DISCOVERY") => {
            Ignored("the gateway has no peers, and finds the replicas in the descriptor in --dir")
        }
        _ => Unknown,
    };
    match verdict {
        Kept => Ok(None),
        Ignored(why) => Ok(Some(format!("{variable} is ignored: {why}"))),
        Refused(why) => Err(Unsupported::Setting { variable: variable.to_owned(), why }),
        Unknown => match missing_restriction(name, clients, options) {
            Some(meant) => Err(Unsupported::Misspelt { variable: variable.to_owned(), meant }),
            None => Ok(Some(format!("{variable} is ignored: the gateway has no such setting"))),
        },
    }
}

/// The variable that this name resembles, if that variable keeps somebody out who gets in with these options.
fn missing_restriction(name: &str, clients: &[ListenUrl], options: &Options) -> Option<&'static str> {
    let has_word = |words: &[&str]| name.split(['_', '-']).any(|word| words.contains(&word));
    let certificates = options.client_certificates();
    if name.contains("CRL") {
        return certificates.is_none_or(|it| it.revoked.is_none()).then_some("ETCD_CLIENT_CRL_FILE");
    }
    if name.contains("TRUST") || has_word(&["CA", "CAFILE", "CACERT"]) {
        return certificates.is_none().then_some("ETCD_TRUSTED_CA_FILE");
    }
    if name.contains("CERT") && name.contains("AUTH") {
        return certificates.is_none().then_some("ETCD_CLIENT_CERT_AUTH");
    }
    if name.contains("LISTEN") && !name.contains("METRIC") {
        // It may name a Unix socket, and every user of the machine can connect to a port.
        let has_port = clients.iter().any(|url| matches!(url.address, Address::Tcp(_)));
        return has_port.then_some("ETCD_LISTEN_CLIENT_URLS");
    }
    None
}

fn is_true(value: &str) -> bool {
    ["1", "t", "T", "true", "True", "TRUE"].contains(&value)
}

fn is_false(value: &str) -> bool {
    ["0", "f", "F", "false", "False", "FALSE"].contains(&value)
}
