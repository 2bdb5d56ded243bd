//! What a folder knows of its client without asking the replicas.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::genesis::{DevOptions, Ungoverned};
use synod_kernel::descriptor::Governance;

#[test]
fn a_client_is_an_administrator_already_by_the_change_that_it_awaits() {
    let place = tempfile::tempdir().unwrap();
    let options = DevOptions::local(4, 1, 7000, 7100).unwrap();
    let made = Ungoverned::default().create(&place.path().join("cluster"), &options).unwrap();
    let mut folder = ClientFolder::open(&made.client).unwrap();
    assert!(!folder.is_administrator());
    let governance = Some(Governance { administrators: vec![folder.id()], ..Governance::usual(4, 1) });
    folder.awaited = Some(Arc::new(Descriptor { governance, ..folder.cluster().contents().clone() }));
    assert!(folder.is_administrator());
}
