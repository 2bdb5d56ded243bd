//! What the review says that a load needs.

use super::edition::develop_with;
use super::governance::json;
use super::history::flowed;

#[test]
fn the_disk_that_a_load_needs_is_that_of_the_plan_for_all_clients() {
    let (site, _) = develop_with("--clients 4", |_| ());
    let sizing = &json(&site, "change propose --dry-run --json --dir alice --rate 130 --value-size 2KiB")["sizing"];
    assert_eq!(sizing["writers"], 4);
    let budget = sizing["needs"]["history_bytes"].as_u64().unwrap();
    assert_eq!(sizing["needs"]["disk_bytes"], (12 << 30) + 4 * 3 * budget);
}

#[test]
fn the_plan_says_which_budget_and_disk_a_load_needs_and_what_a_shorter_retention_saves() {
    let (site, _) = develop_with("", |_| ());
    let ask = |load: &str| format!("change propose --dry-run --dir alice --rate {load}");
    let updates = flowed(&site.run(&ask("130 --value-size 2KiB --changed-size 20B")));
    for words in ["about 419 bytes", "7days 31GiB 105GiB", "1day 4676MiB 26GiB, which saves 79GiB", "carries that load"]
    {
        assert!(updates.contains(words), "{words}: {updates}");
    }
    let whole = flowed(&site.run(&ask("130 --value-size 2KiB")));
    assert!(whole.contains("IS TOO SMALL for that. Give --history-budget 175GiB"), "{whole}");

    let sizing = &json(&site, &ask("0.5 --value-size 100B --key-size 10B --retention 16h --json"))["sizing"];
    assert_eq!(sizing["needs"]["history_bytes"], 17 * 3600 / 2 * (240 + 20 + 100));
    for wrong in ["130", "0 --value-size 1KiB", "NaN --value-size 1KiB", "1 --value-size 1KiB --changed-size 2KiB"] {
        site.ends_with(64, &ask(wrong));
    }
}
