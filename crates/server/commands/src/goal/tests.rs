//! A cluster's file beside its cards, and what a folder does with it that cannot ask the cluster.
#![allow(clippy::unwrap_used)]

use super::file::Goal;
use super::signed::{Record, SignedFolder};
use super::{Apply, founding, offline};
use crate::ceremony::card::Card;
use crate::ceremony::folders::{self, Role};
use crate::ceremony::text::now_ms;
use crate::change::Proposed;
use crate::change::tests::card;
use crate::change::tests::fixtures::{SHOP, TILL, assert_refused, client_card, cluster, dated, draft, file_of, folder};
use crate::change::tests::fixtures::{joined_folder, new_quota, parsed, restored_at};
use crate::failure::Failure;
use std::fs;
use std::path::{Path, PathBuf};
use synod_folders::{ClusterFile, DESCRIPTOR_FILE};
use synod_kernel::Digest;
use synod_kernel::change::Chain;
use tempfile::TempDir;

pub(super) const FOUNDERS: [&str; 4] = ["alice", "bob", "carol", "dave"];

/// A folder with the cards of the founders, of erin, and of the clients `shop` and `till`.
pub(super) struct Repository(TempDir);

impl Repository {
    pub(super) fn new() -> Self {
        let repository = Self(tempfile::tempdir().unwrap());
        for card in (0..5).map(card).chain([client_card("shop", SHOP), client_card("till", TILL)]) {
            let text = toml::to_string(&card).unwrap();
            fs::write(repository.path(&format!("{}.card", card.name)), text).unwrap();
        }
        repository
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Reads a file with these operators, which goes on with `rest`.
    pub(super) fn read(&self, operators: &[&str], rest: &str) -> Result<Goal, Failure> {
        let tables: String = operators.iter().map(|it| format!("[operators.{it}]\ncard = '{it}.card'\n")).collect();
        fs::write(self.path("cluster.toml"), tables + rest).unwrap();
        Goal::read(&self.path("cluster.toml"))
    }

    fn signed(&self) -> SignedFolder {
        SignedFolder::beside(&self.path("cluster.toml"))
    }

    /// The arguments of `apply`, with which it asks nobody.
    fn apply(&self, dir: &Path, expect: Option<Digest>) -> Apply {
        let file = self.path("cluster.toml");
        Apply { expect, ..parsed(&[file.to_str().unwrap(), "--json", "--dir", dir.to_str().unwrap()]) }
    }

    /// Keeps the record of a plan that starts from a cluster, and returns the plan's digest.
    fn keep_plan(&self, chain: &Chain, change: Option<&Proposed>) -> Digest {
        let record = Record::new(chain.current().digest(), Digest::ZERO, [].into_iter(), change.map(Proposed::content));
        self.signed().keep_record(&record).unwrap();
        record.digest()
    }
}

/// The table of a client with its card.
pub(super) fn client(name: &str, rest: &str) -> String {
    format!("[clients.{name}]\ncard = '{name}.card'\n{rest}\n")
}

#[test]
fn a_client_joins_only_the_cluster_from_which_the_expected_plan_starts() {
    let repository = Repository::new();
    let signed = repository.signed();
    let goal = repository.read(&FOUNDERS, "").unwrap();
    let dir = folder(&repository.path("erin"), 4, Role::Client);
    let plan = repository.keep_plan(&cluster(), None);
    let enter = |expect| founding::enter(&goal, &signed, &repository.apply(&dir, expect));

    signed.publish(&file_of(&restored_at(1))).unwrap();
    assert_refused(enter(Some(plan)), "another cluster than --expect says");
    signed.publish(&file_of(&cluster())).unwrap();
    assert_refused(enter(None), "add --expect");
    enter(Some(plan)).unwrap();
    assert_eq!(folders::chain(&dir).unwrap().current().digest(), cluster().current().digest());
}

#[test]
fn a_founder_signs_only_the_draft_that_is_expected() {
    let repository = Repository::new();
    let goal = repository.read(&FOUNDERS, "[terms]\nthreshold = 2").unwrap();
    let alice = folder(&repository.path("alice"), 0, Role::Operator);
    let arguments = repository.apply(&alice, Some(draft().digest()));
    assert_refused(founding::enter(&goal, &repository.signed(), &arguments), "another plan than --expect names");
    assert!(!repository.signed().0.exists());
}

#[test]
fn a_founder_who_has_signed_one_draft_signs_no_edited_file_unasked() {
    let repository = Repository::new();
    let signed = repository.signed();
    let alice = folder(&repository.path("alice"), 0, Role::Operator);
    let goal = repository.read(&FOUNDERS, "").unwrap();
    founding::enter(&goal, &signed, &repository.apply(&alice, Some(draft().digest()))).unwrap();
    founding::enter(&goal, &signed, &repository.apply(&alice, None)).unwrap();
    let edited = repository.read(&FOUNDERS, "[terms]\nthreshold = 2").unwrap();
    assert_refused(founding::enter(&edited, &signed, &repository.apply(&alice, None)), "nothing was signed");
}

#[test]
fn a_founder_signs_for_no_replica_in_its_name_that_it_has_not_endorsed() {
    let repository = Repository::new();
    let planted = Card { name: "alice".to_owned(), replica: card(5).replica, ..Card::default() };
    planted.write(&repository.path("planted.card")).unwrap();
    let replicas = "replicas = [{ card = 'alice.card' }, { card = 'planted.card' }]";
    let goal = repository.read(&["bob", "carol", "dave", "alice"], replicas).unwrap();
    let alice = folder(&repository.path("alice"), 0, Role::Operator);
    let entered = founding::enter(&goal, &repository.signed(), &repository.apply(&alice, None));
    assert_refused(entered, "alice has not signed");
}

#[test]
fn a_new_cluster_serves_no_client_that_the_file_calls_stolen() {
    let repository = Repository::new();
    let goal = repository.read(&FOUNDERS, &client("shop", "write = ['']\nstolen_after = 3")).unwrap();
    let arguments = repository.apply(&repository.path("alice"), None);
    assert_refused(founding::show_plan(&goal, &arguments.source), "no history to undo");
}

#[test]
fn another_draft_in_the_place_of_the_expected_one_is_passed_over() {
    let repository = Repository::new();
    let signed = repository.signed();
    let goal = repository.read(&FOUNDERS, "").unwrap();
    let expected = Digest([7; 32]);
    let other = draft();
    let file = ClusterFile::new(other.descriptor, other.service, Vec::new());
    signed.write_descriptor(&signed.draft_path(&expected), &file).unwrap();
    let dir = folder(&repository.path("erin"), 4, Role::Client);
    assert_refused(founding::enter(&goal, &signed, &repository.apply(&dir, Some(expected))), "it has no draft");
    assert!(!dir.join(DESCRIPTOR_FILE).exists());
}

#[test]
fn an_offline_key_approves_the_change_of_a_plan_only_with_the_usual_dates() {
    let repository = Repository::new();
    let signed = repository.signed();
    let chain = cluster();
    let alice = joined_folder(&repository.path("alice"), Role::Operator, &chain);
    let change = new_quota(&chain, "4GiB");
    let arguments = repository.apply(&alice, Some(repository.keep_plan(&chain, Some(&change))));
    for (days, is_approved) in [(3650, false), (14, true)] {
        let change = dated(&change, now_ms(), days);
        let path = signed.change_path(&change);
        signed.write_descriptor(&path, &change.to_file(file_of(&chain))).unwrap();
        assert_eq!(offline::apply(&signed, &arguments).is_ok(), is_approved);
        assert_eq!(path.with_file_name("alice.approval").exists(), is_approved);
    }
}
