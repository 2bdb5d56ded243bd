//! Dave is a faulty operator of a cluster of real processes. He can do little, and nothing after his removal.

use super::earlier::found_without_edition;
use super::operators::{NAMES, Site, make_cards};
use serde_json::Value;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

pub(crate) fn found(options: &str) -> Site {
    let mut site = Site::new();
    make_cards(&site);
    site.run("client init --name shop --write shop/ --dir shop");
    site.run(&format!(
        "genesis draft alice/alice.card bob/bob.card carol/carol.card dave/dave.card {options} --window 16 --out draft"
    ));
    NAMES[..4].iter().for_each(|name| _ = site.agree(&format!("genesis sign draft --dir {name}")));
    for name in &NAMES[..4] {
        site.run(&format!("join draft alice.signature bob.signature carol.signature dave.signature --dir {name}"));
        site.start(name);
    }
    site.run("join alice/client/descriptor.toml --dir shop");
    site
}

/// A gateway that runs until it is dropped. Its log is the file `gateway.log`.
pub(crate) struct Gateway {
    process: Child,
    pub(crate) address: String,
}

/// The whole answer of an HTTP server to a request with this line and this body.
pub(crate) fn http(address: &str, line: &str, body: &str) -> String {
    let (mut socket, length) = (TcpStream::connect(address).unwrap(), body.len());
    write!(socket, "{line} HTTP/1.0\r\nHost: localhost\r\nContent-Length: {length}\r\n\r\n{body}").unwrap();
    std::io::read_to_string(socket).unwrap()
}

impl Gateway {
    pub(crate) fn start(site: &Site, folder: &str) -> Self {
        let mut command = site.command(&format!("gateway --dir {folder} --listen 127.0.0.1:0"));
        let log = std::fs::File::create(site.path("gateway.log")).unwrap();
        let mut process = command.stdout(Stdio::piped()).stderr(log).spawn().unwrap();
        let line = BufReader::new(process.stdout.take().unwrap()).lines().next().unwrap().unwrap();
        Self { process, address: line.rsplit_once("http://").unwrap().1.to_owned() }
    }

    pub(crate) fn is_green(&self, path: &str) -> bool {
        http(&self.address, &format!("GET {path}"), "").lines().next().unwrap().contains(" 200 ")
    }
}

impl Drop for Gateway {
    fn drop(&mut self) {
        self.process.kill().unwrap();
        self.process.wait().unwrap();
    }
}

pub(crate) fn json(site: &Site, line: &str) -> Value {
    let ended = site.command(line).output().unwrap();
    assert!(ended.status.success(), "{line}\n{}", String::from_utf8_lossy(&ended.stderr));
    serde_json::from_slice(&ended.stdout).unwrap()
}

fn names_of_clients(site: &Site) -> Vec<String> {
    let all = json(site, "client list --json --dir alice");
    let others = all.as_array().unwrap().iter().filter(|client| client["replica"] == false);
    others.map(|client| client["name"].as_str().unwrap().to_owned()).collect()
}

/// Proposes that erin takes dave's place, and starts her replica. Returns the plan.
pub(crate) fn propose_replacement(site: &mut Site) -> String {
    let plan = site.run("change propose --replace 3=erin/erin.card --remove-operator dave --dir alice --out change");
    site.run("join change --dir erin");
    site.start("erin");
    plan
}

#[test]
fn under_joint_governance_one_operator_can_only_suspend_one_client_and_is_removed() {
    let mut site = found("shop/shop.card --retention none");
    site.run("kv --dir shop put shop/hat red --timeout 1m");
    for line in ["kv --dir dave get shop/hat", "kv --dir dave/client del shop/hat"] {
        assert!(site.ends_with(1, line).contains("lacks the right"));
    }
    assert!(!site.command("snapshot save stolen --dir dave/client").output().unwrap().status.success());
    for line in ["client revoke shop", "alarm raise corrupt", "auth reset-root", "client grant dave --write shop/"] {
        assert!(site.run(&format!("{line} --dir dave")).contains("1 of 2 votes"));
    }
    site.agree("vote 1 --dir dave");
    site.run("kv --dir shop put shop/hat green");
    assert_eq!(json(&site, "status --json --dir bob/client")["governance"]["proposals"][3]["proposer"], "dave");

    let gateway = Gateway::start(&site, "shop");
    site.run("client suspend shop --dir dave");
    site.ends_with(1, "kv --dir shop get shop/hat");
    assert!(site.run("status --dir shop").contains("The client shop is SUSPENDED by dave."));
    assert!(!gateway.is_green("/health") && !gateway.is_green("/readyz") && gateway.is_green("/livez"));
    site.ends_with(1, "vote --dir shop");
    let removal = "change propose --remove 3 --remove-operator dave --faults 0 --faulty-operators 0";
    let careless = site.ends_with(64, &format!("{removal} --dir alice --out careless"));
    assert!(careless.contains("dave has suspended shop"), "{careless}");
    site.run("client resume shop --dir alice");
    assert!(site.agree("vote 5 --dir bob").contains("resume the client shop"));
    assert!(gateway.is_green("/health") && gateway.is_green("/readyz"));
    site.ends_with(1, "client suspend shop --dir dave");

    assert!(
        propose_replacement(&mut site).contains("Only these clients keep rights. All others are revoked:\n  shop, ")
    );
    site.run(&site.approve("change"));
    assert_eq!(names_of_clients(&site), ["alice", "bob", "carol", "erin", "shop"]);
    assert_eq!(json(&site, "vote --json --dir erin")["proposals"], Value::Array(Vec::new()));
    assert_eq!(site.run("kv --dir shop get shop/hat"), "green\n");

    site.run("alarm raise corrupt --dir erin");
    site.run("alarm raise corrupt --dir bob");
    site.ends_with(1, "kv --dir shop put shop/hat blue");
    site.run("alarm disarm --dir erin");
    site.agree("vote 7 --dir carol");
    site.run("client grant shop --replace --write shop/ --snapshots --dir erin");
    site.agree("vote 8 --dir alice");
    site.run("kv --dir shop put shop/hat blue");
    site.run("snapshot save nightly --dir shop");
    site.run("snapshot restore nightly --descriptor shop --out first");
    site.run("init --name zoe --address 127.0.0.1:9 --dir zoe");
    let draft = "genesis draft zoe/zoe.card --faults 0 --from first --out new";
    assert!(site.ends_with(78, &format!("{draft} --governance individual")).contains("--governance"));
    site.run(draft);

    // Each question waits for the cluster to order it.
    site.run("client revoke shop --valid-for 1s --dir alice");
    let deadline = Instant::now() + Duration::from_secs(60);
    while site.run("vote --dir bob").contains("Proposal 9") {
        assert!(Instant::now() < deadline, "the replicas do not end the ballot");
    }
    site.ends_with(1, "vote 9 --dir erin");
}

#[test]
fn what_an_administrator_has_registered_ends_with_a_restore_a_removal_and_the_adoption_of_joint_governance() {
    let mut site = found_without_edition("etcd/level-2", "--governance individual");
    site.run("client add shop/shop.card --write shop/ --dir alice --timeout 1m");
    assert!(site.run("status --dir alice/client").contains("each operator alone can delete everything"));
    site.run("client init --name backdoor --descriptor dave/client/descriptor.toml --dir backdoor");
    site.run("client add backdoor/backdoor.card --write shop/ --administer --dir dave");
    site.run("client grant backdoor --write shop/ --administer --dir backdoor");

    site.run("snapshot save nightly --dir alice/client");
    let restore = "snapshot restore nightly --descriptor alice/client";
    let restored = site.run(&format!("{restore} --keep shop --out first"));
    let (left_out, kept) = restored.split_once("Wrote the first state").unwrap();
    assert!(["dave", "backdoor"].iter().all(|name| left_out.contains(name) && !kept.contains(name)), "{restored}");
    assert!(site.ends_with(1, &format!("{restore} --check first")).contains("other clients"));

    // Dave spoils the newcomer's replica as well as he can, with the card that everybody may see.
    propose_replacement(&mut site);
    site.run("client add erin/erin.card --read shop/ --dir backdoor");
    site.run(&site.approve("change"));
    assert_eq!(names_of_clients(&site), ["alice", "bob", "carol", "erin", "shop"]);

    site.run("client grant shop --replace --write shop/ --dir erin");
    let careless = site.run("change propose --governance joint --dir erin --out careless");
    assert!(careless.split_once("ARE REVOKED").unwrap().1.contains("shop"), "{careless}");
    site.run("change propose --governance joint --keep shop --dir erin --out joint");
    site.run(&site.approve("joint"));
    site.run("kv --dir shop put shop/hat red --timeout 1m");
    site.ends_with(1, "kv --dir alice/client del shop/hat");
}

#[test]
fn a_new_administrator_finds_the_cluster_after_all_replicas_of_a_handover_have_gone() {
    let mut site = Site::new();
    make_cards(&site);
    let ports = synod_folders::genesis::DevOptions::on_free_ports(synod_kernel::Protocol::Pbft, 4, 1).unwrap().unwrap();
    synod_folders::genesis::Ungoverned::default().create(&site.path("dev"), &ports).unwrap();
    let old = ["dev/replica-0", "dev/replica-1", "dev/replica-2", "dev/replica-3"];
    old.into_iter().for_each(|folder| site.start_in(folder, folder));
    site.run("kv --dir dev/client put color blue --timeout 1m");
    let replaced: String = (0..4).map(|at| format!(" --replace {at}={0}/{0}.card", NAMES[at])).collect();
    site.run(&format!(
        "change propose{replaced} --remove-operator dev --remove-client dev --governance joint --dir dev/client \
         --out change"
    ));
    for name in &NAMES[..4] {
        assert!(site.run(&format!("join change --dir {name}")).contains("development cluster"));
        site.start(name);
    }
    site.agree("change approve change --dir dev/operator");
    site.run("change apply change dev.approval --dir dev/client");
    old.into_iter().for_each(|folder| site.await_end(folder));
    site.run("client grant bob --read color --dir alice --timeout 1m");
    site.agree("vote 1 --dir carol");
    assert_eq!(site.run("kv --dir bob/client get color"), "blue\n");
}

#[test]
fn a_replica_that_has_missed_the_rotation_of_its_keys_fetches_the_state_with_the_new_ones() {
    let mut site = found("shop/shop.card");
    site.run("rotate --dir bob/replica");
    site.stop("bob");
    let mut copy = Command::new("cp");
    assert!(copy.arg("-a").args([site.path("bob/replica"), site.path("before")]).status().unwrap().success());
    site.start("bob");
    site.run("change propose --rotate bob/replica/replica-1-next.card --dir alice --out change");
    site.run(&site.approve("change"));
    site.stop("bob");
    site.start_in("before", "before");
    let deadline = Instant::now() + Duration::from_secs(60);
    while !std::fs::read_to_string(site.path("before.log")).unwrap().contains("fetched the state") {
        assert!(Instant::now() < deadline, "the replica gets no state");
        site.run("kv --dir shop put shop/color blue --timeout 1m");
    }
}
