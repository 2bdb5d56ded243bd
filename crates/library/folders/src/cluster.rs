//! Reads and writes the descriptor as a text file: TOML, with keys and signatures in hexadecimal digits.
//!
//! Unknown and missing fields are errors, so that a typing error never results in a default value. Reading returns the
//! content of the file; only [`ClusterFile::verify`] checks it. The signatures are over the kernel's encoding, not
//! over this text, so comments and layout may differ between copies.
//!
//! When a cluster changes, the successors of its first descriptor are added to the file with their proofs.

mod document;

pub use document::RightsTable;

use super::durable;
use super::error::{FileError, FileProblem};
use document::Document;
use std::path::Path;
use synod_kernel::Signature;
use synod_kernel::change::{Chain, Link, Successor};
use synod_kernel::descriptor::{Cluster, Descriptor, DescriptorError, ServiceName};

/// Bytes of the file, at most. This is enough for every entry that the kernel accepts.
pub(super) const MAX_BYTES: u64 = 16 << 20;
const WHAT: &str = "the cluster descriptor";

/// The content of a descriptor's file: the descriptor, the service that it names, and the signatures, not verified.
#[derive(Clone, Debug, PartialEq)]
pub struct ClusterFile {
    descriptor: Descriptor,
    service: Option<ServiceName>,
    signatures: Vec<OperatorSignature>,
    links: Vec<Link>,
    proposal: Option<Successor>,
    /// The cards from which a draft or a proposal was made. Only the operators' commands read them.
    cards: Vec<toml::Table>,
}

/// No card that a command writes has a floating-point number.
impl Eq for ClusterFile {}

/// The signature of one operator under a descriptor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OperatorSignature {
    /// The operator's position in the descriptor.
    pub operator: u16,
    /// Made with the operator's key over the descriptor's digest.
    pub signature: Signature,
}

impl ClusterFile {
    /// A descriptor for the cluster of a service. Each operator signs
    /// [`digest_with`](Descriptor::digest_with) that service.
    pub fn new(descriptor: Descriptor, service: Option<ServiceName>, signatures: Vec<OperatorSignature>) -> Self {
        Self { descriptor, service, signatures, links: Vec::new(), proposal: None, cards: Vec::new() }
    }

    /// Returns this file with the successors in this chain, which begins with the file's descriptor, and without a
    /// proposal.
    #[must_use]
    pub fn with_chain(self, chain: &Chain) -> Self {
        Self { links: chain.links().iter().map(|link| Link::clone(link)).collect(), ..self.without_proposal() }
    }

    /// The same as the file of a change, which proposes a successor of its last descriptor.
    #[must_use]
    pub fn with_proposal(self, proposal: Successor) -> Self {
        Self { proposal: Some(proposal), ..self }
    }

    /// Returns this file without a proposal, and without cards.
    #[must_use]
    pub fn without_proposal(self) -> Self {
        Self { proposal: None, cards: Vec::new(), ..self }
    }

    /// Returns this file with the cards from which the draft or the proposal was made.
    #[must_use]
    pub fn with_cards(self, cards: Vec<toml::Table>) -> Self {
        Self { cards, ..self }
    }

    /// The cards in the file, not verified.
    pub fn cards(&self) -> &[toml::Table] {
        &self.cards
    }

    /// The change that the file proposes, not verified.
    pub fn proposal(&self) -> Option<&Successor> {
        self.proposal.as_ref()
    }

    /// Writes it over the file at `path`, durably and atomically.
    ///
    /// # Errors
    /// If the system refuses.
    pub fn replace(&self, path: &Path) -> Result<(), FileError> {
        let text = self.render().map_err(|problem| FileError::new(path, problem))?;
        durable::replace_shared(path, 0o644, &text)
    }

    /// Adds the links of a chain to the file at `path`, unless the file has as many.
    pub(crate) fn save_chain(path: &Path, chain: &Chain) -> Result<(), FileError> {
        // Without the lock, a race may at worst leave a shorter chain, which is still valid.
        let _lock = durable::lock_parent(path);
        let file = Self::read(path)?;
        let is_behind = file.links.len() < chain.links().len();
        let is_same = file.descriptor.digest_with(file.service.as_ref()) == chain.current().scope().domain.cluster;
        if is_behind && is_same { file.with_chain(chain).replace(path) } else { Ok(()) }
    }

    /// Verifies the first descriptor and every successor. `path` names the file in an error.
    ///
    /// # Errors
    /// If one of them is not valid.
    pub fn chain(&self, path: &Path) -> Result<Chain, FileError> {
        let first = self.verify_first().map_err(|error| FileError::new(path, FileProblem::Descriptor(error)))?;
        let mut chain = Chain::new(first);
        for link in &self.links {
            let epoch = chain.epoch().next();
            chain.extend(link.clone()).map_err(|error| {
                let why = "the file is damaged or forged; copy that of a running replica";
                let place = format!("the descriptor of epoch {epoch} is not proved ({error})");
                FileError::new(path, FileProblem::Value { place, why })
            })?;
        }
        Ok(chain)
    }

    /// The first descriptor.
    pub fn contents(&self) -> &Descriptor {
        &self.descriptor
    }

    /// The service that the replicas run, if the file names one.
    pub fn service(&self) -> Option<&ServiceName> {
        self.service.as_ref()
    }

    /// The signatures of the operators, in any order, at most one of each.
    pub fn signatures(&self) -> &[OperatorSignature] {
        &self.signatures
    }

    /// Reads the file at `path`.
    ///
    /// # Errors
    /// If the file is missing or too large, or is not a descriptor.
    pub fn read(path: &Path) -> Result<Self, FileError> {
        let text = durable::read_text(&mut durable::open(path, WHAT)?, path, WHAT, MAX_BYTES)?;
        if text.trim().is_empty() {
            let message =
                "it is empty; copy that of any other folder of this cluster, they are all the same".to_owned();
            return Err(FileError::new(path, FileProblem::Syntax { message }));
        }
        Self::parse(&text).map_err(|problem| FileError::new(path, problem))
    }

    /// Parses the text of a descriptor.
    ///
    /// # Errors
    /// If it is not a descriptor, or has too many values to be parsed in bounded memory.
    pub fn parse(text: &str) -> Result<Self, FileProblem> {
        crate::parser_memory::check(text)?;
        let syntax = |error| FileProblem::Syntax { message: crate::text::toml_complaint(text, &error) };
        let document: Document = toml::from_str(text).map_err(syntax)?;
        document.into_file().map_err(FileProblem::shortened)
    }

    /// The descriptor as text.
    ///
    /// # Errors
    /// If a number exceeds 2^63 - 1, the largest that TOML can represent.
    pub fn render(&self) -> Result<String, FileProblem> {
        let body = toml::to_string(&Document::from_file(self));
        let body = body.map_err(|error| FileProblem::Syntax { message: error.to_string() })?;
        Ok(format!(
            "# The descriptor of a synod cluster. Every operator signs its content; change nothing after signing.\n\
             # The cluster's name is the digest {}.\n\n{body}",
            hex::encode(self.descriptor.digest_with(self.service.as_ref()).as_bytes())
        ))
    }

    /// Writes it to a new file, durably.
    ///
    /// # Errors
    /// If the file exists already, or the system refuses.
    pub fn write(&self, path: &Path) -> Result<(), FileError> {
        let text = self.render().map_err(|problem| FileError::new(path, problem))?;
        durable::write_new(path, 0o644, &text)
    }

    /// Verifies the descriptor, the signatures of all operators, and the successors. Returns the newest descriptor.
    ///
    /// # Errors
    /// If a descriptor is not valid or a signature is missing or wrong.
    pub fn verify(self) -> Result<Cluster, DescriptorError> {
        let follow = |cluster: Cluster, link: &Link| link.verify(&cluster);
        let newest = self.links.iter().try_fold(self.verify_first()?, follow);
        newest.map_err(|_| DescriptorError::Parameter("a successor of the descriptor is not proved"))
    }

    fn verify_first(&self) -> Result<Cluster, DescriptorError> {
        let mut signatures = vec![None; self.descriptor.operators.len()];
        for OperatorSignature { operator, signature } in &self.signatures {
            if let Some(slot) = signatures.get_mut(usize::from(*operator)) {
                *slot = Some(*signature);
            }
        }
        self.descriptor.clone().verify_with(self.service.clone(), &signatures)
    }

    /// Reads and verifies the file at `path`. Returns the newest descriptor.
    ///
    /// # Errors
    /// If the file cannot be read or does not verify.
    pub fn open(path: &Path) -> Result<Cluster, FileError> {
        Ok(Cluster::clone(Self::read(path)?.chain(path)?.current()))
    }
}

#[cfg(test)]
mod tests;
