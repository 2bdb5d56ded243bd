//! Makes the clusters of earlier releases, which no command makes any more, and which have to keep working.

use super::operators::{NAMES, Site, make_cards};
use synod_folders::{ClusterFile, OperatorSignature, read_key};
use synod_kernel::descriptor::{Rules, ServiceName};
use synod_kernel::ed25519::SecretKey;

/// Starts a cluster of four operators that has no edition and runs PBFT, and makes the client `shop` for it. `options`
/// are those of the draft, and `service` is empty for the plain store.
pub(crate) fn found_without_edition(service: &str, options: &str) -> Site {
    let mut site = Site::new();
    make_cards(&site);
    site.run("client init --name shop --write shop/ --dir shop");
    let cards = "alice/alice.card bob/bob.card carol/carol.card dave/dave.card";
    site.run(&format!("genesis draft {cards} {options} --protocol pbft --window 16 --out draft"));

    let mut descriptor = ClusterFile::read(&site.path("draft")).unwrap().contents().clone();
    let governance = descriptor.governance.as_mut().unwrap();
    let rules = governance.rules.take().filter(|rules| rules.is_joint);
    governance.rules = rules.map(|rules| Rules { edition: None, ..rules });
    let service = ServiceName::new(service).ok();
    if service.is_none() && !descriptor.is_joint() {
        descriptor.clients.retain(|client| !client.name.starts_with("replica-"));
    }
    ClusterFile::new(descriptor.clone(), service.clone(), Vec::new()).write(&site.path("unsigned")).unwrap();
    let refusal = site.ends_with(78, "genesis sign unsigned --dir alice");
    assert!(refusal.contains("no edition"), "{refusal}");

    let digest = descriptor.digest_with(service.as_ref());
    let mut signatures = Vec::new();
    for (operator, name) in (0..).zip(&NAMES[..4]) {
        let seed = read_key(&site.path(&format!("{name}/operator/operator.key"))).unwrap();
        signatures.push(OperatorSignature { operator, signature: SecretKey::from_seed(&seed).sign(&digest) });
    }
    ClusterFile::new(descriptor, service, signatures).write(&site.path("signed")).unwrap();
    for name in &NAMES[..4] {
        site.run(&format!("join signed --dir {name}"));
        site.start(name);
    }
    site.run("join signed --dir shop");
    site
}

#[test]
fn a_gateway_refuses_a_key_that_an_administrator_has_made_an_administrator() {
    let site = found_without_edition("etcd/level-2", "--governance individual");
    site.run("client add shop/shop.card --write shop/ --administer --dir alice --timeout 1m");
    // A gateway that took the key would end at this address, instead of serving for ever.
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let refusal = site.ends_with(78, &format!("gateway --dir shop --listen {}", taken.local_addr().unwrap()));
    assert!(refusal.contains("administrator's"), "{refusal}");
}
