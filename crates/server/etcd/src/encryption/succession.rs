//! Who owns declarations: a chain of appointments, which all prefixes of an owner share.
//!
//! Each appointment names an owner and a recovery key. Both sign it, and so does the recovery key before it. The owner
//! never keeps that key, which exists only as shares. So a stolen owner cannot lengthen the chain, and whoever has the
//! shares outranks it.

use super::{ClientKeys, MAX_APPOINTMENTS};
use alloc::vec::Vec;
use synod_kernel::descriptor::{read_key, write_key};
use synod_kernel::ed25519::{PublicKey, SecretKey};
use synod_kernel::{Digest, Encode, Malformed, Signature, Signer, wire};

/// The owners and recovery keys so far. It is never empty.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Succession {
    appointments: Vec<Appointment>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Appointment {
    owner: ClientKeys,
    recovery_key: [u8; 32],
    by_owner: Signature,
    by_recovery_key: Signature,
    /// The first appointment has no predecessor, and its own recovery key signs here, too.
    by_earlier_recovery_key: Signature,
}

wire!(struct Succession { appointments: list("appointments", MAX_APPOINTMENTS) => expect_some(&appointments) });
wire!(struct Appointment {
    owner,
    recovery_key: with(write_key, read_key),
    by_owner,
    by_recovery_key,
    by_earlier_recovery_key,
});

fn expect_some(appointments: &[Appointment]) -> Result<(), Malformed> {
    if appointments.is_empty() { Err(Malformed::Inconsistent("a succession has an appointment")) } else { Ok(()) }
}

/// What the signers of an appointment sign. It covers the appointment before, and so the whole chain.
fn statement(earlier: Option<&Appointment>, owner: &ClientKeys, recovery_key: &[u8; 32]) -> Digest {
    let earlier = earlier.map_or(Digest::ZERO, Appointment::digest);
    Digest::of_parts("synod encryption appointment v1", &[earlier.as_bytes(), &owner.to_bytes(), recovery_key])
}

/// Whether the holder of a public key has signed a digest.
pub(super) fn has_signed(key: &[u8; 32], digest: &Digest, signature: &Signature) -> bool {
    PublicKey::parse(*key).is_ok_and(|key| key.verifies(digest, signature))
}

impl Appointment {
    fn sign(earlier: Option<&Self>, owner: ClientKeys, signer: &dyn Signer, [old, new]: [&SecretKey; 2]) -> Self {
        let recovery_key = new.public().to_bytes();
        let statement = statement(earlier, &owner, &recovery_key);
        Self {
            owner,
            recovery_key,
            by_owner: signer.sign(&statement),
            by_recovery_key: new.sign(&statement),
            by_earlier_recovery_key: old.sign(&statement),
        }
    }

    fn is_valid_after(&self, earlier: Option<&Self>) -> bool {
        let statement = statement(earlier, &self.owner, &self.recovery_key);
        let before = earlier.unwrap_or(self);
        (self.owner == before.owner || self.recovery_key == before.recovery_key)
            && has_signed(self.owner.client.as_bytes(), &statement, &self.by_owner)
            && has_signed(&self.recovery_key, &statement, &self.by_recovery_key)
            && has_signed(&before.recovery_key, &statement, &self.by_earlier_recovery_key)
    }

    fn digest(&self) -> Digest {
        Digest::of("synod encryption succession v1", &self.to_bytes())
    }
}

impl Succession {
    /// Begins a succession. `signer` is that of the owner.
    pub fn found(owner: ClientKeys, signer: &dyn Signer, recovery_key: &SecretKey) -> Self {
        Self { appointments: Vec::from([Appointment::sign(None, owner, signer, [recovery_key, recovery_key])]) }
    }

    /// This succession with a further appointment, which changes the owner or the recovery key. `recovery_keys` are the
    /// present key and the next one. None if the succession is as long as it may be.
    pub fn appoint(&self, owner: ClientKeys, signer: &dyn Signer, recovery_keys: [&SecretKey; 2]) -> Option<Self> {
        let mut appointments = self.appointments.clone();
        appointments.push(Appointment::sign(Some(self.last()), owner, signer, recovery_keys));
        (appointments.len() <= MAX_APPOINTMENTS).then_some(Self { appointments })
    }

    /// The present owner.
    pub fn owner(&self) -> ClientKeys {
        self.last().owner
    }

    /// The public half of the present recovery key.
    pub fn recovery_key(&self) -> [u8; 32] {
        self.last().recovery_key
    }

    /// The owner and the recovery key of each appointment, the first one first.
    pub fn appointed(&self) -> impl Iterator<Item = (ClientKeys, [u8; 32])> {
        self.appointments.iter().map(|appointment| (appointment.owner, appointment.recovery_key))
    }

    /// The digest of the first appointment, which all later forms of this succession share.
    pub fn founding(&self) -> Digest {
        self.appointments[0].digest()
    }

    /// How many appointments there are.
    pub fn length(&self) -> usize {
        self.appointments.len()
    }

    /// Whether this is the other succession, or a later form of it.
    pub fn extends(&self, other: &Self) -> bool {
        self.appointments.starts_with(&other.appointments)
    }

    /// Whether each appointment has its three signatures.
    pub(super) fn is_valid(&self) -> bool {
        let earlier = [None].into_iter().chain(self.appointments.iter().map(Some));
        self.appointments.iter().zip(earlier).all(|(appointment, earlier)| appointment.is_valid_after(earlier))
    }

    fn last(&self) -> &Appointment {
        self.appointments.last().expect("a succession is never empty")
    }
}

#[cfg(test)]
mod tests;
