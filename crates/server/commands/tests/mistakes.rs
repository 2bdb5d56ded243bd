//! An error names the mistake that was made.

use super::governance::found;
use super::history::flowed;
use super::operators::{Site, make_cards};
use std::fs;

#[test]
fn a_folder_that_has_not_joined_is_told_so_and_no_genesis_is_advised() {
    let site = Site::new();
    make_cards(&site);
    for line in ["start --dir alice", "recover --dir alice", "kv import --dir alice", "gateway --dir alice/client"] {
        let said = site.ends_with(78, line);
        assert!(said.contains("synod join") && !said.contains("genesis"), "{line}: {said}");
    }
    assert!(site.ends_with(78, "gateway --dir alice").contains("but in alice/client"));
}

#[test]
fn a_file_that_is_one_long_list_is_refused_in_a_few_words() {
    let site = Site::new();
    assert!(site.run("genesis dev --replicas 1 --faults 0 --dir .").contains("of 1 replica that"));
    fs::write(site.path("wide"), format!("format = 1\nx = [{}]", "1,".repeat(8_000_000))).unwrap();
    for line in ["change approve wide --dry-run --dir alice", "keyring recover wide --dir client"] {
        let said = site.ends_with(78, line);
        assert!(said.contains("so many values") && said.len() < 1000, "{line}");
    }
}

#[test]
fn after_a_restore_a_needless_card_and_an_earlier_snapshot_are_named() {
    let mut site = found("shop/shop.card");
    site.stop("alice");
    site.start_in("alice", "alice");
    site.run("kv --dir shop put shop/hat red --timeout 1m");
    for operator in ["alice", "bob"] {
        site.run(&format!("client grant shop --add --snapshots --dir {operator} --timeout 1m"));
    }
    site.run("snapshot save nightly --dir shop");
    site.run("snapshot restore nightly --descriptor shop --out first");
    let said = site.ends_with(78, "genesis draft erin/erin.card shop/shop.card --faults 0 --from first --out new");
    assert!(said.contains("shop/shop.card: the first state keeps this client"), "{said}");

    site.run("genesis dev --from first --dir restored");
    let said = flowed(&site.ends_with(4, "snapshot verify nightly --descriptor restored/client"));
    assert!(said.contains("needs the descriptor of the old cluster"), "{said}");
}
