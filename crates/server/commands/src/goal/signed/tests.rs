//! What the digest of a plan stands for, and that nobody gains by writing into the folder.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::change::tests::fixtures::{assert_refused, cluster, dated, file_of, made, new_quota};
use crate::change::tests::seed;
use std::os::unix::fs::symlink;
use synod_kernel::ed25519::SecretKey;

/// A plan with two votes and a change.
fn plan() -> Record {
    Record { descriptor: Hex([1; 32]), change: Some(Hex([2; 32])), clients: Hex([3; 32]), votes: votes(&[4, 5]) }
}

fn votes(steps: &[u8]) -> BTreeSet<Hex> {
    steps.iter().map(|step| Hex([*step; 32])).collect()
}

/// Plans that do something that [`plan`] does not, or leave its change out.
fn other_plans() -> [Record; 6] {
    [
        Record { descriptor: Hex([9; 32]), ..plan() },
        Record { change: Some(Hex([9; 32])), ..plan() },
        Record { change: None, ..plan() },
        Record { change: None, votes: votes(&[2, 4, 5]), ..plan() },
        Record { clients: Hex([9; 32]), ..plan() },
        Record { votes: votes(&[4, 9]), ..plan() },
    ]
}

#[test]
fn the_digest_of_a_plan_covers_its_start_its_change_its_clients_and_each_vote() {
    for (case, other) in other_plans().iter().enumerate() {
        assert_ne!(other.digest(), plan().digest(), "{case}");
    }
}

#[test]
fn the_rest_of_a_plan_differs_from_it_only_by_votes_that_are_decided() {
    assert!(plan().covers(&Record { votes: votes(&[5]), ..plan() }));
    for (case, other) in other_plans().iter().enumerate() {
        assert!(!plan().covers(other), "{case}");
    }
}

#[test]
fn a_plan_whose_change_was_cut_out_of_the_file_has_not_ended() {
    let empty = |descriptor| Record { descriptor, change: None, votes: votes(&[]), ..plan() };
    assert!(!plan().ends_with(&empty(plan().descriptor)));
    assert!(plan().ends_with(&empty(Hex([9; 32]))));
}

#[test]
fn of_several_datings_of_a_change_the_usable_one_with_the_most_approvals_is_found() {
    let repository = tempfile::tempdir().unwrap();
    let folder = SignedFolder(repository.path().join("cluster.signed"));
    let chain = cluster();
    let change = new_quota(&chain, "4GiB");
    let mut datings = [1, 2, 3].map(|days| dated(&change, 0, days));
    datings.sort_by_key(|dating| folder.change_path(dating));
    for (dating, approvals) in datings.iter().zip([1, 2, 0]) {
        let path = folder.change_path(dating);
        folder.write_descriptor(&path, &dating.to_file(file_of(&chain))).unwrap();
        for (owner, operator) in (0..approvals).zip(&chain.current().contents().operators) {
            let key = SecretKey::from_seed(&seed(owner, 0));
            let approval = signed::beside(&path, operator, "approval");
            signed::write(&approval, operator, &key, &dating.successor.draft.digest()).unwrap();
        }
    }
    let best = folder.change(&change.content(), |_| true).unwrap().unwrap();
    assert_eq!(best.path, folder.change_path(&datings[1]));
    let other = folder.change(&change.content(), |it| it.successor != datings[1].successor).unwrap().unwrap();
    assert_eq!(other.path, folder.change_path(&datings[0]));

    // The name of a folder has only the beginning of the content.
    let mut similar = change.content();
    similar.0[31] ^= 1;
    assert!(folder.change(&similar, |_| true).unwrap().is_none());
}

#[test]
fn an_approval_in_an_operators_name_counts_only_with_its_key() {
    let repository = tempfile::tempdir().unwrap();
    let file = repository.path().join("change.toml");
    let chain = cluster();
    let operators = &chain.current().contents().operators;
    let key_of_dave = SecretKey::from_seed(&seed(3, 0));
    for operator in operators {
        signed::write(&signed::beside(&file, operator, "approval"), operator, &key_of_dave, &Digest::ZERO).unwrap();
    }
    let approvals = Signatures::beside(&file, "approval", operators, &Digest::ZERO).unwrap();
    assert_eq!(approvals.missing, ["alice", "bob", "carol"]);
}

#[test]
fn nothing_is_written_or_removed_if_the_folder_itself_is_a_symbolic_link() {
    let repository = tempfile::tempdir().unwrap();
    let keys = tempfile::tempdir().unwrap();
    let folder = SignedFolder(repository.path().join("cluster.signed"));
    symlink(keys.path(), &folder.0).unwrap();
    fs::write(keys.path().join(DESCRIPTOR_FILE), "trusted").unwrap();
    assert_refused(folder.publish(&file_of(&cluster())), "symbolic link");
    assert_refused(folder.clear(&folder.descriptor_path()), "symbolic link");
    assert_eq!(fs::read(keys.path().join(DESCRIPTOR_FILE)).unwrap(), b"trusted");
}

#[test]
fn the_published_descriptors_never_go_back_to_an_earlier_epoch() {
    let repository = tempfile::tempdir().unwrap();
    let folder = SignedFolder(repository.path().join("cluster.signed"));
    let first = cluster();
    let second = made(&new_quota(&first, "4GiB"));
    for (chain, epoch) in [(&first, 0), (&second, 1), (&first, 1)] {
        folder.publish(&file_of(chain)).unwrap();
        assert_eq!(folder.chain().unwrap().unwrap().epoch().get(), epoch);
    }
}
