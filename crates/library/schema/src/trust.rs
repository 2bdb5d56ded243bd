//! The file that a verifier trusts.

use crate::{JsonForm, Shape};
use serde::{Deserialize, Serialize};

/// The first line of a file whose types need no [`JsonForm`].
const PLAIN: &[u8] = b"synod trust 1\n";
/// The first line of a file that ends with the two forms.
const WITH_FORMS: &[u8] = b"synod trust 2\n";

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
    /// The notes on the JSON of the operations.
    #[serde(skip)]
    pub operation_form: JsonForm,
    /// The notes on the JSON of the answers.
    #[serde(skip)]
    pub answer_form: JsonForm,
}

impl TrustFile {
    /// The content of the file.
    pub fn to_vec(&self) -> Vec<u8> {
        let is_plain = self.operation_form == JsonForm::default() && self.answer_form == JsonForm::default();
        let (first_line, body) = if is_plain {
            (PLAIN, postcard::to_vec(self))
        } else {
            (WITH_FORMS, postcard::to_vec(&(self, &self.operation_form, &self.answer_form)))
        };
        [first_line, &body.expect("lists and texts can be encoded")].concat()
    }

    /// Reads the content of a file of either format.
    pub fn parse(bytes: &[u8]) -> Option<Self> {
        if let Some(body) = bytes.strip_prefix(PLAIN) {
            return postcard::from_bytes_exact(body).ok();
        }
        let (file, operation_form, answer_form) = postcard::from_bytes_exact(bytes.strip_prefix(WITH_FORMS)?).ok()?;
        Some(Self { operation_form, answer_form, ..file })
    }
}
