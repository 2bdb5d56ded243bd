//! The interface of the module, which `clients/js/index.js` calls.
//!
//! JavaScript and the module share one buffer. JavaScript [reserves](reserve) it, writes a [`Command`] into it as JSON,
//! and calls [`run`], which leaves the result there. No pointer is followed on this side.
#![allow(unsafe_code, reason = "only for the attribute that exports a function")]

use crate::{Error, Progress, Verifier};
use hex::FromHex;
use serde::{Deserialize, Deserializer};
use serde_json::{Value, json};
use std::cell::RefCell;
use std::fmt::Display;
use synod_kernel::ed25519::SecretKey;

thread_local! {
    static BUFFER: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
    static VERIFIER: RefCell<Option<Verifier>> = const { RefCell::new(None) };
}

/// Bytes as hexadecimal digits.
struct Hex<T>(T);

impl<'de, T: FromHex<Error: Display>> Deserialize<'de> for Hex<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        T::from_hex(String::deserialize(deserializer)?).map(Self).map_err(serde::de::Error::custom)
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Command {
    Open { file: Hex<Vec<u8>>, development: bool },
    User { secret: Hex<[u8; 32]> },
    Read { operation: String, nonce: Hex<[u8; 16]> },
    Counter { user: Hex<[u8; 32]>, nonce: Hex<[u8; 16]> },
    Sign { secret: Hex<[u8; 32]>, counter: u64, operation: String },
    Progress,
    Verify { request: Hex<Vec<u8>>, before: Progress, receipt: Hex<Vec<u8>> },
}

/// Gives the buffer this many bytes.
#[unsafe(no_mangle)]
pub extern "C" fn reserve(bytes: usize) {
    BUFFER.set(vec![0; bytes]);
}

/// Where the buffer is now.
#[unsafe(no_mangle)]
pub extern "C" fn buffer() -> *mut u8 {
    BUFFER.with_borrow_mut(Vec::as_mut_ptr)
}

/// How many bytes the buffer has now.
#[unsafe(no_mangle)]
pub extern "C" fn length() -> usize {
    BUFFER.with_borrow(Vec::len)
}

/// Carries out the command in the buffer, and replaces it by `{"Ok": value}` or `{"Err": error}`.
#[unsafe(no_mangle)]
pub extern "C" fn run() {
    let command = serde_json::from_slice(&BUFFER.take()).map_err(|why| Error::Operation(why.to_string()));
    let result = VERIFIER.with_borrow_mut(|verifier| carry_out(command?, verifier));
    BUFFER.set(serde_json::to_vec(&result).expect("a result has only texts as keys"));
}

fn carry_out(command: Command, opened: &mut Option<Verifier>) -> Result<Value, Error> {
    let verifier = opened.as_mut().ok_or_else(|| Error::Trust("no trust file was opened".to_owned()));
    let key = |secret: Hex<[u8; 32]>| SecretKey::from_seed(&secret.0.into());
    let bytes = match command {
        Command::Open { file, development } => {
            let verifier = opened.insert(Verifier::open(&file.0, development)?);
            return Ok(json!({ "cluster": hex::encode(verifier.cluster().0), "service": verifier.service() }));
        }
        Command::Progress => return Ok(json!(verifier?.progress()?)),
        Command::Verify { request, before, receipt } => {
            return Ok(json!(verifier?.verify(&request.0, before, receipt.0)?));
        }
        Command::User { secret } => key(secret).public().to_bytes().to_vec(),
        Command::Read { operation, nonce } => verifier?.read(&operation, &nonce.0)?,
        Command::Counter { user, nonce } => verifier?.counter(user.0, &nonce.0),
        Command::Sign { secret, counter, operation } => verifier?.sign(&key(secret), counter, &operation)?,
    };
    Ok(hex::encode(bytes).into())
}
