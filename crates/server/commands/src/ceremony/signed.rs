//! The file with one operator's signature under a draft, or approval of a change.

use super::text::{self, digits, file_stem, unusable};
use crate::failure::Failure;
use crate::output::typed;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use synod_kernel::change::{Endorsement, has_signed};
use synod_kernel::descriptor::OperatorEntry;
use synod_kernel::ed25519::SecretKey;
use synod_kernel::{Digest, Signature};

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct Signed {
    operator: String,
    #[serde(with = "digits")]
    digest: [u8; 32],
    #[serde(with = "digits")]
    signature: [u8; 64],
}

/// Where an operator's signature goes: beside the file that it is for.
pub(crate) fn beside(file: &Path, operator: &OperatorEntry, extension: &str) -> PathBuf {
    file.with_file_name(format!("{}.{extension}", file_stem(&operator.name)))
}

/// The pattern with which a shell finds all signatures beside a file.
pub(crate) fn all_beside(file: &Path, extension: &str) -> String {
    let folder = file.with_file_name("");
    let folder = if folder.as_os_str().is_empty() { String::new() } else { typed(folder) };
    format!("{folder}*.{extension}")
}

/// Signs a digest, and writes the signature.
pub(crate) fn write(path: &Path, operator: &OperatorEntry, key: &SecretKey, digest: &Digest) -> Result<(), Failure> {
    let signed = Signed { operator: operator.name.clone(), digest: *digest.as_bytes(), signature: key.sign(digest).0 };
    text::write_toml(path, "The signature of an operator of synod. Anybody may see it.", &signed)
}

/// Reads and verifies signatures under a digest. Returns one for each operator that has signed, in their order.
pub(crate) fn read(
    paths: &[PathBuf],
    operators: &[OperatorEntry],
    digest: &Digest,
) -> Result<Vec<Endorsement>, Failure> {
    let mut signatures = BTreeMap::new();
    for path in paths {
        let signed: Signed = text::read_toml(path, "a signature or an approval")?;
        let name = &signed.operator;
        let signature = Signature(signed.signature);
        let refuse = |why| Err(unusable(path, why));
        if signed.digest != *digest.as_bytes() {
            let other = hex::encode(&signed.digest[..4]);
            return refuse(format!("{name} has signed another file (digest {other}…); have {name} sign this one"));
        }
        let Some((position, operator)) = (0..).zip(operators).find(|(_, operator)| operator.name == *name) else {
            return refuse(format!("{name} is no operator of this cluster; leave this file out"));
        };
        if !has_signed(&operator.key, digest, &signature) {
            return refuse(format!("the signature is damaged, or not that of {name}; get the file again"));
        }
        signatures.insert(position, signature);
    }
    Ok(signatures.into_iter().map(|(position, signature)| Endorsement { position, signature }).collect())
}
