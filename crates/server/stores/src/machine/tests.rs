//! The machine of a replica tells governance what its store does.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_etcd::AuthRequest;
use synod_kernel::{ClientId, Digest};

#[test]
fn the_machine_of_a_replica_names_the_settings_of_its_store() {
    let name = StoreName::parse(ServiceName::new("etcd").ok().as_ref()).unwrap();
    let store = EtcdStore::new([ClientId::new([1; 32])], 1, 1 << 20);
    let levels = Levels { cluster: Digest::ZERO, first: Level::NEWEST, needed: 1 };
    let machine: Box<dyn StateMachine> = Box::new(EtcdMachine::new(name, store, levels));
    let disable = synod_etcd::Operation::Auth(AuthRequest::Disable).to_bytes().into();
    let setting = machine.setting_of(&disable);
    assert!(setting.is_some());
    assert_eq!(setting, synod_etcd::setting_of(&disable));
}
