//! The secrets with which a client encrypts the values below chosen prefixes. No replica has them.
//!
//! * `cipher` is the format of a stored value.
//! * `keyring` says which secret encrypts and decrypts which key.
//! * `text` is the format of a keyring's file, and `file` keeps that file in a client's folder.
//! * `shares` splits a keyring, so that it outlasts the loss of a machine.
//!
//! Prefixes and secrets never come from the store, where a writer could replace them. `docs/auditing/encryption.md` has
//! the formats and the argument.

mod cipher;
mod file;
mod keyring;
mod shares;
mod text;

pub use cipher::{MAX_OVERHEAD_BYTES, is_encrypted};
pub use file::{KeyringFile, WatchedKeyring};
pub use keyring::{ChangeError, Generation, Keyring, MAX_GENERATIONS, NoSecret, Stored, Unreadable};
pub use shares::{MAX_SHARES, Share, ShareError, Sharing};
pub use text::{MAX_FILE_BYTES, TextError};
