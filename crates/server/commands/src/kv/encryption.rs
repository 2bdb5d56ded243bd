//! Encrypts and decrypts the values of `synod kv`, which asks the replicas without a gateway.

use super::report::{Verified, quoted};
use super::{Kv, ask, nonsense};
use crate::failure::{Cause, Failure};
use crate::session::Session;
use bytes::Bytes;
use synod_keyring::Keyring;
use synod_kv::{Answer, Expected, KeyValue, Operation};

/// How often a swap is tried while others keep writing the expected value again, at most.
const SWAPS_MAX: usize = 16;

/// Sends an operation with its value encrypted, and returns the answer with its values decrypted.
pub(super) async fn ask_encrypted(
    session: &Session,
    arguments: &Kv,
    operation: &Operation,
) -> Result<Verified, Failure> {
    let keyring = session.keyring()?;
    let mut encrypted = operation.clone();
    if let Operation::Put { key, value } | Operation::CompareAndSwap { key, value, .. } = &mut encrypted {
        *value = encrypt(&keyring, key, value.clone())?;
    }
    encrypted.check().map_err(|why| Failure::new(Cause::Usage, why).and("that is its size when it is encrypted"))?;
    match encrypted {
        Operation::CompareAndSwap { key, expected: Expected::Value(expected), value } if keyring.covers(&key) => {
            swap_by_value(session, arguments, &keyring, key, &expected, value).await
        }
        _ => ask_and_decrypt(session, arguments, &keyring, &encrypted).await,
    }
}

/// What is stored for this value of this key.
pub(super) fn encrypt(keyring: &Keyring, key: &[u8], value: Bytes) -> Result<Bytes, Failure> {
    keyring.encrypt(key, value).map_err(|why| Failure::new(Cause::Configuration, format!("key {}: {why}", quoted(key))))
}

/// Replaces the stored value of an entry by the one that was written.
pub(super) fn decrypt(keyring: &Keyring, entry: &mut KeyValue) -> Result<(), Failure> {
    entry.value = keyring.decrypt(&entry.key, &entry.value).map_err(|why| {
        Failure::new(Cause::Unverified, format_args!("key {}: cannot decrypt its value: {why}", quoted(&entry.key)))
    })?;
    Ok(())
}

async fn ask_and_decrypt(
    session: &Session,
    arguments: &Kv,
    keyring: &Keyring,
    operation: &Operation,
) -> Result<Verified, Failure> {
    let mut verified = ask(session, arguments, operation).await?;
    // No answer to an operation that has written something has a value.
    if let Answer::Value { entry: Some(entry), .. } | Answer::NotSwapped { current: Some(entry), .. } =
        &mut verified.answer
    {
        decrypt(keyring, entry)?;
    }
    Ok(verified)
}

/// The store cannot compare ciphertext. So this compares the value itself, and swaps if the key is unchanged since.
async fn swap_by_value(
    session: &Session,
    arguments: &Kv,
    keyring: &Keyring,
    key: Bytes,
    expected: &Bytes,
    value: Bytes,
) -> Result<Verified, Failure> {
    if arguments.command.receipt().is_some() {
        let why = "no receipt can show that an encrypted value was compared; expect the revision of the key instead";
        return Err(Failure::new(Cause::Usage, why));
    }
    let read = ask_and_decrypt(session, arguments, keyring, &Operation::Get { key: key.clone() }).await?;
    let mut last = match read.answer {
        Answer::Value { entry, revision } => {
            Verified { answer: Answer::NotSwapped { current: entry, revision }, ..read }
        }
        Answer::Invalid(_) => return Ok(read),
        _ => return Err(nonsense()),
    };
    for _ in 0..SWAPS_MAX {
        let unchanged = match &last.answer {
            Answer::NotSwapped { current: Some(current), .. } if current.value == expected => {
                Expected::ModRevision(current.mod_revision)
            }
            _ => return Ok(last),
        };
        let swap = Operation::CompareAndSwap { key: key.clone(), expected: unchanged, value: value.clone() };
        last = ask_and_decrypt(session, arguments, keyring, &swap).await?;
    }
    match last.answer {
        Answer::NotSwapped { .. } => {
            Err(Failure::new(Cause::Inconclusive, "others keep writing this key, so nothing was swapped; try again"))
        }
        _ => Ok(last),
    }
}
