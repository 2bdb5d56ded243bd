//! What the record says of a small pair of crates, and how it is compared.
#![allow(clippy::unwrap_used)]

use super::{FORMAT, check_format, compare, exports, overdue};
use serde_json::json;
use std::collections::BTreeSet;

#[test]
fn a_re_export_is_followed_into_its_crate_and_filed_under_its_feature() {
    let needs_testing = json!([{ "other": "#[attr = CfgTrace([NameValue { value: Some(\"testing\") }])]" }]);
    let open = json!({ "crate_id": 0, "kind": "function", "path": ["inner", "open"] });
    let synod = json!({
        "root": 0,
        "index": {
            "0": { "crate_id": 0, "inner": { "module": { "items": [1] } } },
            "1": { "crate_id": 0, "attrs": needs_testing, "inner": { "use": { "name": "start", "id": 2 } } },
        },
        "paths": { "2": { "crate_id": 1, "kind": "function", "path": ["inner", "open"] } },
    });
    let signature = json!({
        "inputs": [["port", { "primitive": "u16" }]],
        "output": { "resolved_path": { "path": "Socket", "id": 8 } },
    });
    let inner = json!({
        "index": { "7": { "crate_id": 0, "inner": { "function": { "sig": signature } } }, "8": { "crate_id": 0 } },
        "paths": { "7": open },
    });
    let lines = exports::lines(&[("synod".to_owned(), synod), ("inner".to_owned(), inner)].into()).unwrap();
    let expected = BTreeSet::from(["synod::start function(u16) -> internal Socket".to_owned()]);
    assert_eq!(lines, [BTreeSet::new(), expected, BTreeSet::new(), BTreeSet::new()]);
}

#[test]
fn another_format_of_rustdoc_is_an_error() {
    let check = |format: u64| check_format(&[("synod".to_owned(), json!({ "format_version": format }))].into());
    assert!(check(FORMAT).is_ok());
    assert!(check(FORMAT + 1).unwrap_err().to_string().contains(&format!("format {}", FORMAT + 1)));
}

#[test]
fn a_line_that_has_changed_is_both_gone_and_new() {
    let differences = compare("same\nold\n", &["same", "changed"].map(str::to_owned).into());
    assert_eq!(differences, ["GONE, which breaks programs: old", "new, and promised for ever: changed"]);
}

#[test]
fn an_unstable_item_may_go_and_has_to_be_decided_on_in_the_next_release() {
    let docs = "Undoes a write.\n\n**Unstable in 0.8.** It may change.";
    let synod = json!({
        "root": 0,
        "index": {
            "0": { "crate_id": 0, "inner": { "module": { "items": [1] } } },
            "1": { "crate_id": 0, "name": "undo", "docs": docs, "inner": { "function": {} } },
        },
    });
    let [lines, ..] = exports::lines(&[("synod".to_owned(), synod)].into()).unwrap();
    let line = "synod::undo function() // unstable in 0.8";
    assert_eq!(compare("", &lines), [format!("new: {line}")]);
    assert_eq!(compare(line, &BTreeSet::new()), [format!("gone: {line}")]);
    assert_eq!([overdue(&lines, "0.8").count(), overdue(&lines, "0.9").count()], [0, 1]);
}
