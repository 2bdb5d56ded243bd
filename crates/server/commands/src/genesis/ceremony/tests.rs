//! What an operator refuses to sign as the first descriptor of a cluster.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::change::tests::fixtures::{assert_refused, cluster, joined_folder, new_quota};
use crate::change::tests::fixtures::{draft as usual_draft, restored_at};

fn read(Draft { descriptor, service }: Draft) -> Result<(Draft, Vec<Card>), Failure> {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("draft.toml");
    ClusterFile::new(descriptor, service, Vec::new()).write(&path).unwrap();
    read_draft(&path)
}

fn edited(edit: fn(&mut Descriptor)) -> Draft {
    let mut draft = usual_draft();
    edit(&mut draft.descriptor);
    draft
}

#[test]
fn a_successor_is_not_signed_as_a_draft_because_that_would_approve_it() {
    read(usual_draft()).unwrap();
    assert_refused(read(new_quota(&cluster(), "4GiB").successor.draft), "this is a change and no draft");
}

#[test]
fn a_draft_that_no_command_would_make_is_refused() {
    let without_edition = edited(|it| it.governance.as_mut().unwrap().rules.as_mut().unwrap().edition = None);
    assert_refused(read(without_edition), "has no edition");
    assert_refused(read(edited(|it| it.dev = true)), "not from `synod genesis draft`");
    assert_refused(read(edited(|it| it.replicas[3].address += ", 0000-0000")), "is no HOST:PORT");
}

#[test]
fn a_key_that_belongs_to_a_cluster_signs_no_other_draft() {
    let home = tempfile::tempdir().unwrap();
    let alice = joined_folder(home.path(), Role::Operator, &restored_at(1));
    assert_refused(Signer::of(&alice, Path::new("draft.toml"), &usual_draft()), "belongs to another cluster");
}
