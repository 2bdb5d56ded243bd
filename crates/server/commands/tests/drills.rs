//! `snapshot drill` restores a backup, and tells a timer whether that has worked. All checks say how old a backup is.

use super::edition::{develop_with, wait_for};
use super::governance::json;
use super::history::flowed;
use std::fs;
use std::time::{Duration, SystemTime};

#[test]
fn a_drill_reads_every_key_tries_the_shares_and_leaves_nothing_behind() {
    let (site, _) = develop_with("--clients 2", |_| ());
    site.run("keyring add secrets/ --shares 3 --threshold 2 --out shares --dir client");
    site.run("keyring add tokens/ --shares 2 --threshold 2 --out others --dir client-2");
    site.run("kv --dir client put secrets/pin 1234");
    for folder in ["backups", "temporary"] {
        fs::create_dir(site.path(folder)).unwrap();
    }
    site.run("snapshot save backups/Mon.snapshot --dir client");
    let drill = |code: i32, options: &str| {
        let line =
            format!("snapshot drill --descriptor client --allow development --metrics-file drill.prom {options}");
        let ended = site.command(&line).env("TMPDIR", site.path("temporary")).output().unwrap();
        assert_eq!(ended.status.code(), Some(code), "{ended:?}");
        assert_eq!(fs::read_dir(site.path("temporary")).unwrap().count(), 0);
        let metrics = fs::read_to_string(site.path("drill.prom")).unwrap();
        assert!(metrics.ends_with(if code == 0 { "} 0\n" } else { "} 1\n" }), "{metrics}");
        flowed(&String::from_utf8([ended.stdout, ended.stderr].concat()).unwrap())
    };
    let report = drill(0, "backups --shares shares/share-1.toml shares/share-3.toml");
    assert!(report.contains("all its 2 keys") && report.contains("Read 1 value below `secrets/`"), "{report}");
    assert!(report.contains("No shares were tried for the encrypted values below `tokens/`."), "{report}");
    drill(78, "backups --shares shares/share-1.toml");

    site.run("snapshot save current.snapshot --current --dir client");
    assert!(drill(4, "current.snapshot").contains("lacks the history"));
    drill(0, "current.snapshot --current");

    let mut damaged = fs::read(site.path("backups/Mon.snapshot")).unwrap();
    let middle = damaged.len() / 2;
    damaged[middle] ^= 1;
    fs::write(site.path("backups/Tue.snapshot"), damaged).unwrap();
    assert!(drill(4, "backups").contains("Tue.snapshot"));
}

#[test]
fn a_check_and_a_restore_print_the_last_agreed_time() {
    let begun = SystemTime::now() - Duration::from_secs(1);
    let (site, _) = develop_with("--window 16", |_| ());
    wait_for("The last agreed time", || {
        site.run("snapshot save full --dir client");
        flowed(&site.run("snapshot verify full --descriptor client --allow development"))
    });
    let verified = json(&site, "snapshot verify full --descriptor client --allow development --json");
    let time = verified["agreed_time"].as_str().unwrap();
    assert!((begun..SystemTime::now()).contains(&humantime::parse_rfc3339(time).unwrap()), "{time}");
    assert!(site.run("snapshot restore full --descriptor client --out first").contains(time));
    assert_eq!(json(&site, "snapshot restore full --descriptor client --check first --json")["agreed_time"], time);

    site.run("snapshot save current --current --dir client");
    let said = flowed(&site.run("snapshot verify current --current --descriptor client --allow development"));
    assert!(said.contains("not show how old"), "{said}");
}

#[test]
fn a_snapshot_that_somebody_could_have_made_up_verifies_only_if_each_weakness_is_allowed() {
    let (site, _) = develop_with("--window 16", |_| ());
    let checks = [
        "snapshot verify",
        "snapshot drill",
        "audit verify --snapshot",
        "audit log --snapshot",
        "audit status --snapshot",
    ];
    let checks = checks.map(|command| format!("{command} old --descriptor client"));
    site.run("snapshot save old --dir client");
    for check in &checks {
        let refusal = flowed(&site.ends_with(4, check));
        assert!(refusal.ends_with("add --allow development"), "{refusal}");
        site.run(&format!("{check} --allow development"));
    }

    site.run("change propose --retention 2days --dir alice --out change");
    site.run(&site.approve("change"));
    wait_for("epoch 1", || flowed(&site.run("snapshot save new --dir client --timeout 1m")));
    for check in &checks {
        let refusal = flowed(&site.ends_with(4, &format!("{check} --allow development")));
        assert!(refusal.ends_with("add --allow development,ended-epoch"), "{refusal}");
        site.run(&format!("{check} --allow development,ended-epoch"));
    }
    let restored = flowed(&site.run("snapshot restore old --descriptor client --out first"));
    assert!(restored.contains("its epoch has ended") && restored.contains("--allow development,ended"), "{restored}");
    let warnings = json(&site, "snapshot restore old --descriptor client --check first --json")["warnings"].to_string();
    assert!(warnings.contains("its epoch has ended"), "{warnings}");
}
