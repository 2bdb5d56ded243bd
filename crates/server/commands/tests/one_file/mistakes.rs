//! A mistake in the file is an error with its line, and the way in which the file was saved is none.

use super::with_shop;
use std::fs;

#[test]
fn a_mistake_is_named_with_its_line_and_nothing_is_proposed() {
    let site = with_shop("");
    site.add_client("new", "read = ['']");
    let good = site.file();
    let mistakes = [
        ("write = ['shop/']", "wirte = ['shop/']", "unknown field `wirte`"),
        ("write = ['shop/']", "write = 'shop/'", "expected a sequence"),
        ("[clients.shop]", "[client.shop]", "unknown field `client`"),
        ("card = 'shop/shop.card'", "card = 'shop.card'", "shop.card"),
        ("card = 'shop/shop.card'", "card = 'new/new.card'", "this card is of new"),
        ("[clients.client]", "[clients.customer]", "cannot be renamed"),
        ("[clients.shop]", "[clients.shop] # One budget.\nlive_budget = '1GiB'", "give both"),
        ("retention = \"7days\"", "retension = '7days'", "there is no term retension"),
        ("retention = \"7days\"", "retention = 'soon'", "write a time"),
        ("retention = \"7days\"", "retention = 'none'", "always keeps one"),
        ("edition = 2028", "edition = 2027", "cannot go back"),
        ("edition = 2028", "faults = 2", "make no cluster"),
        ("[clients.new]", "[clients.nobody]\n[clients.new]", "needs a card or a fingerprint"),
    ];
    for (right, wrong, words) in mistakes {
        site.write_file(&good);
        site.edit(right, wrong);
        let line = 1 + good[..good.find(right).unwrap()].matches('\n').count();
        let error = site.apply_ends_with(78, "alice", &"0".repeat(64));
        assert!(error.contains(&format!(": line {line}: ")) && error.contains(words), "{wrong}: {error}");
    }
    site.write_file(&format!("{good}account = 'a'\nlive_budget = '1GiB'\nhistory_budget = '1GiB'\n"));
    site.edit("write = ['shop/']", "account = 'a'");
    assert!(site.ends_with(78, "plan cluster.toml --dir alice").contains("shop has other budgets than new in line"));
    assert!(site.has_no_proposals());

    site.write_file(&good);
    let digest = site.digest();
    let windows = format!("\u{feff}{}", good.replace('\n', "\r\n").replace("new/new", "new\\new"));
    for bytes in [windows.clone().into_bytes(), windows.encode_utf16().flat_map(u16::to_le_bytes).collect()] {
        fs::write(site.path("cluster.toml"), bytes).unwrap();
        assert_eq!(site.digest(), digest);
    }
}
