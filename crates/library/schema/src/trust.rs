//! The file that a verifier trusts.

use crate::Shape;
use serde::{Deserialize, Serialize};

const FIRST_LINE: &[u8] = b"synod trust 1\n";

/// All that a verifier needs of a cluster and its service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrustFile {
    /// The encoded draft of the cluster's first descriptor, whose digest is the cluster's name.
    pub first: Vec<u8>,
    /// The encoded lineage of the newest epoch that the file's maker knew.
    pub lineage: Vec<u8>,
    /// The name of the service, with its version.
    pub service: String,
    /// The shape of its operations.
    pub operation: Shape,
    /// The shape of its answers.
    pub answer: Shape,
    /// The shape of the reasons why an operation has no answer.
    pub failure: Shape,
}

impl TrustFile {
    /// The content of the file.
    pub fn to_vec(&self) -> Vec<u8> {
        [FIRST_LINE, &postcard::to_vec(self).expect("lists and texts can be encoded")].concat()
    }

    /// Reads the content of a file of this format.
    pub fn parse(bytes: &[u8]) -> Option<Self> {
        postcard::from_bytes_exact(bytes.strip_prefix(FIRST_LINE)?).ok()
    }
}
