//! What the lean program tells its status page. The laboratory's `page/tests` look at that page in a browser.

use super::earlier::found_without_edition;
use super::edition::{develop_with, wait_for};
use super::governance::{http, json};
use super::operators::Site;
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::process::{Child, Stdio};
use synod_folders::ClusterFile;

/// `status --web`, which runs until this is dropped.
struct Page {
    process: Child,
    host: String,
    secret: String,
}

impl Page {
    fn start(site: &Site, folder: &str) -> Self {
        let mut command = site.command(&format!("status --web --port 0 --no-browser --dir {folder}"));
        let mut process = command.stdout(Stdio::piped()).spawn().unwrap();
        let line = BufReader::new(process.stdout.take().unwrap()).lines().next().unwrap().unwrap();
        let (host, secret) = line.split_once("http://").unwrap().1.split_once("/#/?secret=").unwrap();
        Self { process, host: host.to_owned(), secret: secret.to_owned() }
    }

    fn ask(&self, line: &str) -> String {
        let (mut socket, Self { host, secret, .. }) = (TcpStream::connect(&self.host).unwrap(), self);
        write!(socket, "{line} HTTP/1.0\r\nHost: {host}\r\nSynod-Secret: {secret}\r\n\r\n").unwrap();
        std::io::read_to_string(socket).unwrap()
    }

    /// The report, as soon as it has these words.
    fn report_with(&self, words: &str) -> Value {
        wait_for(words, || self.ask("GET /cluster"));
        serde_json::from_str(self.ask("GET /cluster").split_once("\r\n\r\n").unwrap().1).unwrap()
    }
}

impl Drop for Page {
    fn drop(&mut self) {
        self.process.kill().unwrap();
        self.process.wait().unwrap();
    }
}

#[test]
fn a_waiting_vote_reaches_the_page_and_the_metrics_and_the_page_needs_the_secret() {
    let (mut site, admin) = develop_with("", |_| ());
    let printed = site.command("alarm raise nospace --json --dir alice").output().unwrap().stdout;
    let proposed: Value = serde_json::from_slice(&printed).unwrap();
    assert_eq!(proposed["action"], json!({ "kind": "raise-alarm", "alarm": "nospace" }));
    wait_for("synod_waiting_proposals 1", || http(&admin, "GET /metrics", ""));
    let mut page = Page::start(&site, "bob");
    let report = page.report_with(r#""untold":[]"#);
    assert!(report["overview"]["decisions"]["matters"][0]["vote"].as_str().unwrap().ends_with(" vote 1 --dir bob"));
    assert_eq!(report["changes"]["rows"][1][3], "put `hat` (3 bytes)");
    assert!(page.ask("POST /cluster").contains(" 405 ") && page.ask("POST /run").contains(" 404 "));
    let secret = std::mem::replace(&mut page.secret, "0".to_owned());
    assert_eq!(page.report_with("lacks_secret"), json!({ "lacks_secret": true }));
    page.secret = secret;

    site.agree("vote 1 --dir bob");
    wait_for("synod_waiting_proposals 0", || http(&admin, "GET /metrics", ""));
    page.report_with("because an alarm is raised");
    ["carol", "dave"].into_iter().for_each(|name| site.stop(name));
    let report = page.report_with("the proposals and suspensions");
    assert_eq!(report["overview"]["decisions"], json!({ "state": "unknown" }));
}

#[test]
fn a_service_without_a_quota_has_no_live_budget_and_needs_disk_only_for_its_history() {
    let site = found_without_edition("", "shop/shop.card --history-budget 1MiB");
    site.run("kv --dir shop put shop/hat red --timeout 1m");
    let file = ClusterFile::read(&site.path("signed")).unwrap();
    let (text, status) = (site.run("status --dir alice"), json(&site, "status --json --dir alice"));
    assert!(text.contains("HISTORY") && !text.contains("LIVE"), "{text}");
    assert_eq!((&status["budgets"][0]["live"], &status["small_disks"]), (&Value::Null, &json!([])));
    let metrics = http(&file.contents().replicas[0].admin, "GET /metrics", "");
    let growth = metrics.lines().find_map(|line| line.strip_prefix("synod_disk_growth_bytes ")).unwrap();
    assert!((2 << 20..=3 << 20).contains(&growth.parse::<u64>().unwrap()), "{growth}");
    assert!(!metrics.contains(r#"budget="live""#));
}
