//! Signatures for simulation: a keyed hash whose keys only a signer and the referee hold.
//!
//! They are about a hundred times cheaper than Ed25519 and just as impossible to forge for whoever is inside the
//! simulation: a [`SymbolicSigner`] signs for its own author, nothing in the protocol can make one for another,
//! and the referee that verifies never signs. They are worth nothing outside a simulation, where the referee's
//! secret would have to be shared, so no configuration of a real node can select them.

use alloc::collections::BTreeMap;
use synod_kernel::digest::Digest;
use synod_kernel::id::ClientId;
use synod_kernel::membership::Membership;
use synod_kernel::signature::{Author, Check, Invalid, Signature, Signer, Verifier};

/// The first bytes of the id of every client that an adversary has invented.
const INVENTED: [u8; 8] = *b"invented";

/// Whether an adversary has invented this client.
pub fn is_invented(client: ClientId) -> bool {
    client.as_bytes().starts_with(&INVENTED)
}

/// Makes signers, and verifies what they signed.
#[derive(Clone, Debug)]
pub struct Referee {
    secret: [u8; 32],
    /// Of everybody there is.
    keys: BTreeMap<Author, [u8; 32]>,
}

/// Signs as one author.
#[derive(Clone)]
pub struct SymbolicSigner {
    author: Author,
    key: [u8; 32],
}

fn tag(key: &[u8; 32], digest: &Digest) -> Signature {
    let mut signature = [0; 64];
    let half = blake3::keyed_hash(key, digest.as_bytes());
    signature[..32].copy_from_slice(half.as_bytes());
    Signature(signature)
}

impl Referee {
    /// A referee for these members and clients. Different seeds give unrelated keys.
    pub fn new(seed: u64, membership: Membership, clients: impl IntoIterator<Item = ClientId>) -> Self {
        let secret = Digest::of("synod symbolic secret", &seed.to_le_bytes()).0;
        let authors = membership.replicas().map(Author::Replica).chain(clients.into_iter().map(Author::Client));
        Self { secret, keys: authors.map(|author| (author, key(&secret, author))).collect() }
    }

    /// The signer of one author, for the world to hand out once.
    pub fn signer(&self, author: Author) -> SymbolicSigner {
        SymbolicSigner { author, key: key(&self.secret, author) }
    }

    /// The signer of a client that an adversary invents from this seed. Its signatures verify, as those of any key do
    /// in a cluster whose clients can be registered later.
    pub fn invent(&self, seed: Digest) -> SymbolicSigner {
        let mut id = seed.0;
        id[..INVENTED.len()].copy_from_slice(&INVENTED);
        self.signer(Author::Client(ClientId::new(id)))
    }

    fn key_of(&self, author: Author) -> Option<[u8; 32]> {
        match author {
            Author::Client(client) if is_invented(client) => Some(key(&self.secret, author)),
            Author::Client(_) | Author::Replica(_) => self.keys.get(&author).copied(),
        }
    }
}

fn key(secret: &[u8; 32], author: Author) -> [u8; 32] {
    let mut hasher = blake3::Hasher::new_keyed(secret);
    match author {
        Author::Replica(id) => hasher.update(&[0]).update(&id.get().to_le_bytes()),
        Author::Client(id) => hasher.update(&[1]).update(id.as_bytes()),
    };
    *hasher.finalize().as_bytes()
}

impl Signer for SymbolicSigner {
    fn author(&self) -> Author {
        self.author
    }
    fn sign(&self, digest: &Digest) -> Signature {
        tag(&self.key, digest)
    }
}

impl Verifier for Referee {
    fn verify(&self, checks: &[Check]) -> Result<(), Invalid> {
        for check in checks {
            let Some(key) = self.key_of(check.author) else {
                return Err(Invalid::UnknownAuthor(check.author));
            };
            if tag(&key, &check.digest) != check.signature {
                return Err(Invalid::BadSignature(check.author));
            }
        }
        Ok(())
    }
}
