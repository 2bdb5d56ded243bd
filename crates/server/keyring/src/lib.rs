//! The secrets with which a client encrypts the values below some prefixes. No replica has them.
//!
//! * `cipher` is the format of a stored value, and `keyring` says which secret encrypts and decrypts which key.
//! * `boxes` seals a secret to a client or to a recovery key, and `draft` makes an owner's next declaration.
//! * `memory` is what a folder trusts, `text` its format, and `file` keeps it in the folder.
//! * `follower` brings that memory up to date from the store.
//! * `shares` splits a recovery key, so that the secrets outlast the loss of every folder.
//! * `inherited` is a keyring of release 1.1.0, which has no owner.
//!
//! The store carries declarations, but only an owner whom the folder trusts can make the folder use a secret.
//! `docs/auditing/encryption.md` has the formats and the argument.

mod boxes;
mod cipher;
mod draft;
mod file;
mod follower;
mod inherited;
mod keyring;
mod memory;
mod shares;
#[cfg(test)]
mod tests;
mod text;

pub use boxes::{Identity, RecoveryKey};
pub use cipher::{MAX_OVERHEAD_BYTES, is_encrypted};
pub use draft::{Draft, DraftError};
pub use file::KeyringFile;
pub use follower::{AGE_MAX, AskError, Follower, Knowledge, Store, ask, fetch, revoked_among, rules, standings};
pub use inherited::{Inherited, InheritedError, InheritedGeneration};
pub use keyring::{Keyring, NoSecret, Stored, Unreadable};
pub use memory::{Distrust, Memory};
pub use shares::{Carried, Recovered, Share, ShareError, Sharing};
pub use text::{MAX_FILE_BYTES, TextError};
