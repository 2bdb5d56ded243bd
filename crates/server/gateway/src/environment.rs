//! The variables of etcd for which the gateway has no option.
//!
//! A gateway takes the place of etcd, often with its environment. No setting in there gets lost without a word: a
//! restriction of access holds or the gateway does not start, and all else gets a warning. As in etcd, an empty
//! variable counts as none.

use crate::passwords::COST;
use crate::{ListenUrl, Options};

/// A setting of etcd that the gateway would not keep.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{variable}={value} restricts access to etcd, but {why}; unset it to start without that restriction")]
pub struct Unsupported {
    variable: String,
    value: String,
    why: &'static str,
}

/// What becomes of a variable.
enum Verdict {
    /// The gateway does as etcd would.
    Kept,
    /// The gateway does not, and that lets nobody in whom etcd would keep out.
    Ignored(&'static str),
    /// The gateway does not, and that may let somebody in.
    Refused(&'static str),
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
    use Verdict::{Ignored, Kept, Refused};
    let Some(name) = variable.strip_prefix("ETCD_").filter(|_| !value.is_empty()) else { return Ok(None) };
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
        _ => Ignored("the gateway has no such setting"),
    };
    match verdict {
        Kept => Ok(None),
        Ignored(why) => Ok(Some(format!("{variable} is ignored: {why}"))),
        Refused(why) => Err(Unsupported { variable: variable.to_owned(), value: value.to_owned(), why }),
    }
}

fn is_true(value: &str) -> bool {
    ["1", "t", "T", "true", "True", "TRUE"].contains(&value)
}

fn is_false(value: &str) -> bool {
    ["0", "f", "F", "false", "False", "FALSE"].contains(&value)
}
