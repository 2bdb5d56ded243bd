//! Encrypts and decrypts the values of `synod kv`, which asks the replicas without a gateway.

use super::report::{KvReport, Verified, quoted};
use super::{Kv, ask, long, nonsense};
use crate::failure::{Cause, Failure};
use crate::session::{Mailbox, Session, untold};
use crate::store::store_of;
use bytes::Bytes;
use synod_keyring::{Follower, Keyring, Unreadable};
use synod_kv::{Answer, Expected, KeyValue, Operation};

/// How often a swap is tried while others keep writing the expected value again, at most.
const SWAPS_MAX: usize = 16;

/// Sends an operation with its value encrypted, and returns the answer with its values decrypted.
pub(super) async fn ask_encrypted(
    session: &Session,
    arguments: &Kv,
    operation: &Operation,
) -> Result<Verified, Failure> {
    let follower = session.keyring()?;
    let (Operation::Put { key, value } | Operation::CompareAndSwap { key, value, .. }) = operation else {
        return ask_and_decrypt(session, arguments, &follower, operation).await;
    };
    let known = follower.newest(&Mailbox::of(&session.client)).await.map_err(untold).map_err(|why| {
        let unsent = || KvReport { arguments, operation }.unavailable(session);
        session.refusal_of_key().unwrap_or_else(|| if why.cause() == Cause::Unreachable { unsent() } else { why })
    })?;
    let stored = encrypt(&known.keyring, key, value.clone())?;
    let mut encrypted = operation.clone();
    if let Operation::Put { value, .. } | Operation::CompareAndSwap { value, .. } = &mut encrypted {
        *value = stored;
    }
    let store = store_of(&session.cluster())?;
    long::check(store, operation)?;
    long::check(store, &encrypted).map_err(|why| why.and("that is its size when it is encrypted"))?;
    let outcome = match encrypted {
        Operation::CompareAndSwap { key, expected: Expected::Value(expected), value } if known.keyring.covers(&key) => {
            swap_by_value(session, arguments, &follower, key, &expected, value).await
        }
        _ => ask_and_decrypt(session, arguments, &follower, &encrypted).await,
    };
    match outcome {
        Err(why) if why.cause() == Cause::Failed => {
            let newest = follower.newest(&Mailbox::of(&session.client)).await;
            let has_changed = newest.is_ok_and(|newest| newest.keyring.writer_of(key) != known.keyring.writer_of(key));
            Err(if has_changed {
                why.and("the encryption of this key has changed meanwhile, so try again")
            } else {
                why
            })
        }
        outcome => outcome,
    }
}

/// What is stored for this value of this key.
pub(super) fn encrypt(keyring: &Keyring, key: &[u8], value: Bytes) -> Result<Bytes, Failure> {
    keyring.encrypt(key, value).map_err(|why| Failure::new(Cause::Configuration, format!("key {}: {why}", quoted(key))))
}

/// Replaces the stored values of entries by those that were written. The store is asked for its declarations only if a
/// value needs that.
pub(super) async fn decrypt(session: &Session, follower: &Follower, entries: &mut [KeyValue]) -> Result<(), Failure> {
    let mut known = follower.known();
    if entries.iter().any(|entry| known.keyring.lacks_secret_of(&entry.key, &entry.value)) {
        known = follower.newest(&Mailbox::of(&session.client)).await.map_err(untold)?;
    }
    for entry in entries {
        entry.value = known.keyring.decrypt(&entry.key, &entry.value).map_err(|why| unreadable(&entry.key, why))?;
    }
    Ok(())
}

/// The failure for a value that cannot be decrypted.
pub(super) fn unreadable(key: &[u8], why: Unreadable) -> Failure {
    let key = quoted(key);
    match why {
        Unreadable::Withheld(why) => Failure::new(Cause::Configuration, format_args!("key {key}: {why}")),
        Unreadable::UnknownSecret | Unreadable::NotAuthentic | Unreadable::OtherFormat => {
            Failure::new(Cause::Unverified, format_args!("key {key}: cannot decrypt its value: {why}"))
        }
    }
}

async fn ask_and_decrypt(
    session: &Session,
    arguments: &Kv,
    follower: &Follower,
    operation: &Operation,
) -> Result<Verified, Failure> {
    let mut verified = ask(session, arguments, operation).await?;
    // No answer to an operation that has written something has a value.
    if let Answer::Value { entry, .. } | Answer::NotSwapped { current: entry, .. } = &mut verified.answer {
        decrypt(session, follower, entry.as_mut_slice()).await?;
    }
    Ok(verified)
}

/// The store cannot compare ciphertext. So this compares the value itself, and swaps if the key is unchanged since.
async fn swap_by_value(
    session: &Session,
    arguments: &Kv,
    follower: &Follower,
    key: Bytes,
    expected: &Bytes,
    value: Bytes,
) -> Result<Verified, Failure> {
    if arguments.command.receipt().is_some() {
        let why = "no receipt can show that an encrypted value was compared; expect the revision of the key instead";
        return Err(Failure::new(Cause::Usage, why));
    }
    let read = ask_and_decrypt(session, arguments, follower, &Operation::Get { key: key.clone() }).await?;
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
        last = ask_and_decrypt(session, arguments, follower, &swap).await?;
    }
    match last.answer {
        Answer::NotSwapped { .. } => {
            Err(Failure::new(Cause::Inconclusive, "others keep writing this key, so nothing was swapped; try again"))
        }
        _ => Ok(last),
    }
}
