//! What a file says about the state in it.

use super::SnapshotError;
use synod_handover::{StateCertificate, StateName};
use synod_kernel::change::{Chain, Lineage, Link, MAX_LINKS};
use synod_kernel::descriptor::{Draft, MAX_SERVICE_NAME, Origin, ServiceName};
use synod_kernel::{Decode, Encode, Malformed, Reader, Writer, wire};

/// Bytes of [`FirstState::source`], at most.
pub const MAX_SOURCE_BYTES: usize = 1024;

/// The beginning of a file, not verified.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(clippy::large_enum_variant, reason = "a file has one")]
pub enum Header {
    /// The file holds a state that a cluster had.
    Backup(Backup),
    /// The file holds a state from which a new cluster can start.
    First(FirstState),
}

/// What proves that a cluster had a state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Backup {
    /// The first descriptor of the cluster.
    pub first: Draft,
    /// The links up to the epoch of the state.
    pub links: Vec<Link>,
    /// The signatures of that epoch's replicas.
    pub certificate: StateCertificate,
}

/// A state that no cluster has had yet. It has no certificate: the operators vouch for it by signing a descriptor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FirstState {
    /// What that descriptor names.
    pub origin: Origin,
    /// The service that can run on the state.
    pub service: Option<ServiceName>,
    /// Where the state comes from, in its maker's words.
    pub source: String,
    /// For a restored state, the newest descriptor that its maker had of the old cluster. The new cluster inherits
    /// terms from it. Nothing proves it, so operators review those terms like any others.
    pub old_cluster: Option<Draft>,
}

/// The kinds of header in a file.
#[allow(clippy::large_enum_variant, reason = "a file has one")]
enum Kind {
    Backup(Backup),
    First { origin: Origin, service: Option<ServiceName>, source: String },
    Restored { origin: Origin, service: Option<ServiceName>, source: String, old_cluster: Draft },
}

wire!(struct Backup { first, links: list("links", MAX_LINKS), certificate });
wire!(enum Kind("kind of snapshot") {
    0 => Backup(backup),
    1 => First { origin, service: with(write_service, read_service), source: with(write_source, read_source) },
    2 => Restored {
        origin,
        service: with(write_service, read_service),
        source: with(write_source, read_source),
        old_cluster
    },
});

impl Encode for Header {
    fn encode(&self, writer: &mut Writer) {
        let kind = match self.clone() {
            Self::Backup(backup) => Kind::Backup(backup),
            Self::First(FirstState { origin, service, source, old_cluster }) => match old_cluster {
                None => Kind::First { origin, service, source },
                Some(old_cluster) => Kind::Restored { origin, service, source, old_cluster },
            },
        };
        kind.encode(writer);
    }
}

impl Decode for Header {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
        Ok(match Kind::decode(reader)? {
            Kind::Backup(backup) => Self::Backup(backup),
            Kind::First { origin, service, source } => {
                Self::First(FirstState { origin, service, source, old_cluster: None })
            }
            Kind::Restored { origin, service, source, old_cluster } => {
                Self::First(FirstState { origin, service, source, old_cluster: Some(old_cluster) })
            }
        })
    }
}

impl Header {
    /// Which state the file holds.
    pub fn name(&self) -> StateName {
        match self {
            Self::Backup(backup) => backup.certificate.name,
            Self::First(first) => StateName { seq: first.origin.seq, root: first.origin.state },
        }
    }

    /// The service that the state belongs to.
    pub fn service(&self) -> Option<&ServiceName> {
        match self {
            Self::Backup(backup) => {
                backup.links.last().map_or(&backup.first, |link| &link.successor.draft).service.as_ref()
            }
            Self::First(first) => first.service.as_ref(),
        }
    }
}

impl Backup {
    /// That of a state of the newest epoch in a chain.
    pub fn new(chain: &Chain, certificate: StateCertificate) -> Self {
        let first = &chain.clusters()[0];
        let first = Draft { descriptor: first.contents().clone(), service: first.service().cloned() };
        Self { first, links: Lineage::of(chain, chain.epoch()).links, certificate }
    }

    /// Verifies that the cluster of a trusted descriptor had the state. Returns the chain up to the state's epoch.
    ///
    /// # Errors
    /// If the header is of another cluster, or proves nothing.
    pub fn verify(&self, trusted: &Chain) -> Result<Chain, SnapshotError> {
        let chain = Lineage { cluster: self.first.digest(), links: self.links.clone() }.verify(trusted)?;
        // The keys of an epoch that has ended may be in other hands by now.
        let is_late = trusted.link_after(chain.epoch()).is_some_and(|end| end.seq <= self.certificate.name.seq);
        if is_late || !self.certificate.is_valid(chain.current()) { Err(SnapshotError::Uncertified) } else { Ok(chain) }
    }
}

#[allow(clippy::ref_option, reason = "the macro passes a reference to the field")]
fn write_service(service: &Option<ServiceName>, writer: &mut Writer) {
    writer.bytes(service.as_ref().map_or("", ServiceName::as_str).as_bytes());
}

fn read_service(reader: &mut Reader<'_>) -> Result<Option<ServiceName>, Malformed> {
    let name = reader.bytes("name of a service", MAX_SERVICE_NAME)?;
    let parsed = str::from_utf8(&name).ok().and_then(|name| ServiceName::new(name).ok());
    if parsed.is_some() || name.is_empty() {
        Ok(parsed)
    } else {
        Err(Malformed::Inconsistent("not the name of a service"))
    }
}

fn write_source(source: &str, writer: &mut Writer) {
    let end = (0..=MAX_SOURCE_BYTES).rfind(|end| source.is_char_boundary(*end)).unwrap_or_default();
    writer.bytes(&source.as_bytes()[..end]);
}

fn read_source(reader: &mut Reader<'_>) -> Result<String, Malformed> {
    let source = String::from_utf8(reader.bytes("source", MAX_SOURCE_BYTES)?.to_vec());
    source.map_err(|_| Malformed::Inconsistent("a source that is not UTF-8"))
}
