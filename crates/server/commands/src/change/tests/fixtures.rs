//! Clusters, changes and folders for the tests of all commands of operators. No replica runs.
//!
//! An owner is a position in [`NAMES`], and all its keys follow from that number.

use super::*;
use crate::ceremony::folders::{OWN_CARD, Role};
use crate::change::Proposed;
use crate::failure::Failure;
use clap::{Args, Command};
use std::fs;
use std::path::{Path, PathBuf};
use synod_folders::{ClusterFile, DESCRIPTOR_FILE, OperatorSignature};
use synod_governance::{Registration, Rights};
use synod_kernel::ClientId;
use synod_kernel::change::Link;
use synod_kernel::descriptor::Origin;

pub(crate) const SHOP: u8 = 10;
pub(crate) const TILL: u8 = 11;

/// The draft of alice, bob, carol and dave, with the recommended terms.
pub(crate) fn draft() -> Draft {
    compose((0..4).map(card).collect(), &Terms::default(), None).unwrap()
}

/// The cluster of that draft.
pub(crate) fn cluster() -> Chain {
    signed(4, draft())
}

/// Another cluster with the same keys, which starts from a state with this number.
pub(crate) fn restored_at(seq: u64) -> Chain {
    let mut draft = draft();
    draft.descriptor.governance.as_mut().unwrap().origin = Some(Origin { seq: Seq::new(seq), state: Digest([1; 32]) });
    signed(4, draft)
}

pub(super) fn change_by(chain: &Chain, edits: &Edits) -> Proposed {
    let (successor, _) = propose(chain, edits).unwrap();
    Proposed { chain: chain.clone(), successor, cards: edits.cards().cloned().collect() }
}

pub(crate) fn new_quota(chain: &Chain, quota: &str) -> Proposed {
    let terms = Terms { quota: quota.parse().ok(), ..Terms::default() };
    change_by(chain, &Edits { terms, ..Edits::default() })
}

pub(crate) fn addition(chain: &Chain, card: Card) -> Proposed {
    change_by(chain, &Edits { add: vec![card], ..Edits::default() })
}

/// The change that gives alice the operator's key of `owner`, with the signatures of both keys.
pub(crate) fn rotation_of_alice(chain: &Chain, owner: u8) -> Proposed {
    let replaces = Some(Retired(Key::of(&seed(0, 0)).key));
    let operator = Some(Key::of(&seed(owner, 0)));
    let card = Card { name: "alice".to_owned(), replaces, operator, ..Card::default() };
    change_by(chain, &Edits { rotate: vec![card.signed(&[seed(0, 0), seed(owner, 0)])], ..Edits::default() })
}

/// The same change, proposed at this time and valid for so many days.
pub(crate) fn dated(change: &Proposed, proposed_ms: u64, days: u64) -> Proposed {
    let dates = *change.successor.draft.descriptor.succession().unwrap();
    change.dated(Succession { proposed_ms, expires_ms: proposed_ms + days * 24 * 3600 * 1000, ..dates })
}

/// The chain after alice, bob and carol have made a change.
pub(crate) fn made(change: &Proposed) -> Chain {
    let endorsements = |purpose, digest: Digest| {
        let sign = |owner| SecretKey::from_seed(&seed(owner, purpose)).sign(&digest);
        (0..3).map(|owner| Endorsement { position: owner.into(), signature: sign(owner) }).collect()
    };
    let approvals = endorsements(0, change.successor.draft.digest());
    let successor = Successor { approvals, ..change.successor.clone() };
    let mut link = Link { successor, seq: Seq::new(5), state: Digest::ZERO, votes: Vec::new() };
    link.votes = endorsements(1, link.closing().digest(change.chain.current()));
    let mut chain = change.chain.clone();
    chain.extend(link).unwrap();
    chain
}

/// The file `descriptor.toml` of a cluster that the first four owners have founded.
pub(crate) fn file_of(chain: &Chain) -> ClusterFile {
    let first = &chain.clusters()[0];
    let sign = |owner| SecretKey::from_seed(&seed(owner, 0)).sign(&first.digest());
    let signatures = (0..4).map(|owner| OperatorSignature { operator: owner.into(), signature: sign(owner) });
    ClusterFile::new(first.contents().clone(), first.service().cloned(), signatures.collect()).with_chain(chain)
}

/// Makes an owner's folder for a role in `home`, as `init` does.
pub(crate) fn folder(home: &Path, owner: u8, role: Role) -> PathBuf {
    let purpose = match role {
        Role::Operator => 0,
        Role::Replica => 1,
        Role::Client => 3,
    };
    let folder = home.join(role.name());
    fs::create_dir_all(&folder).unwrap();
    synod_folders::write_key(&folder.join(role.key_file()), "key", &seed(owner, purpose)).unwrap();
    card(owner).write(&folder.join(OWN_CARD)).unwrap();
    folder
}

/// Makes alice's folder for a role in `home`, and has it belong to a cluster.
pub(crate) fn joined_folder(home: &Path, role: Role, chain: &Chain) -> PathBuf {
    let folder = folder(home, 0, role);
    file_of(chain).write(&folder.join(DESCRIPTOR_FILE)).unwrap();
    folder
}

/// The signed card of a client.
pub(crate) fn client_card(name: &str, owner: u8) -> Card {
    let seeds = [seed(owner, 3), seed(owner, 4)];
    Card { name: name.to_owned(), client: Some(Pair::of(&seeds)), ..Card::default() }.signed(&seeds)
}

pub(crate) fn client_id(owner: u8) -> ClientId {
    ClientId::new(Key::of(&seed(owner, 3)).key)
}

/// An owner's client, as a cluster lists it.
pub(crate) fn served(name: &str, owner: u8, rights: Rights) -> Registration {
    let transport_key = Key::of(&seed(owner, 4)).key;
    Registration { client: client_id(owner), transport_key, name: name.to_owned(), rights, by: None, is_replica: false }
}

pub(crate) fn writer(prefix: &'static str) -> Rights {
    Rights { read: vec![prefix.into()], write: vec![prefix.into()], ..Rights::default() }
}

/// The arguments of a command.
pub(crate) fn parsed<T: Args>(words: &[&str]) -> T {
    let command = T::augment_args(Command::new("synod").no_binary_name(true));
    T::from_arg_matches(&command.try_get_matches_from(words).unwrap()).unwrap()
}

#[track_caller]
pub(crate) fn assert_refused<T>(result: Result<T, Failure>, why: &str) {
    let Err(failure) = result else { panic!("it was not refused: {why}") };
    assert!(failure.message().unwrap().contains(why), "{failure:?}");
}
