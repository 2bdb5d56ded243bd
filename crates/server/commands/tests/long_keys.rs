//! The commands take the longest keys and values that the store takes.

use super::edition::develop_with;
use super::governance::json;
use std::fs;

#[test]
fn the_longest_key_is_written_swapped_read_listed_proved_and_deleted() {
    let (site, _) = develop_with("", |_| ());
    let key = "k".repeat(synod_etcd::MAX_KEY_BYTES);
    let kv = |code, line: &str| site.ends_with(code, &format!("kv --dir client {}", line.replace("KEY", &key)));
    assert!(kv(1, "get KEY").contains("is absent"));
    assert!(kv(1, "cas KEY --value red green").contains("the key is absent"));
    assert_eq!(kv(0, "cas KEY --absent red"), "written at revision 3\n");
    assert!(kv(1, "cas KEY --absent green").contains("holds `red`"));
    kv(1, "cas KEY --mod-revision 2 green");
    kv(0, "cas KEY --mod-revision 3 green");
    kv(0, "cas KEY --value green blue");
    assert_eq!(kv(0, "get KEY"), "blue\n");
    kv(0, "put KEY black");
    assert_eq!(kv(0, "range KEY"), format!("{key}\tblack\n"));
    site.run(&format!("proof make {key} --out proof --dir client"));
    site.run(&format!("audit log --key {key} --dir client"));
    assert_eq!(kv(0, "del KEY"), "deleted at revision 7\n");
    assert!(kv(64, "put KEYk red").contains("1001 bytes: at most 1000"));
}

#[test]
fn a_value_of_more_than_a_mebibyte_is_written_read_and_replaced() {
    let (site, _) = develop_with("", |_| ());
    let value = "v".repeat(1_500_000);
    fs::write(site.path("value"), &value).unwrap();
    site.run("kv --dir client put hat --file value");
    assert!(json(&site, "kv --dir client get hat --json")["entry"]["value"] == value);
    let unswapped = site.ends_with(1, "kv --dir client cas hat --absent red --receipt receipt");
    assert!(unswapped.contains("not written: the key holds"));
    site.run("proof verify receipt --descriptor client/descriptor.toml --allow development");
    site.run("kv --dir client cas hat --mod-revision 3 red");

    fs::write(site.path("value"), "v".repeat(3 << 19)).unwrap();
    assert!(site.ends_with(64, "kv --dir client put hat --file value").contains("at most 1572864"));
}
