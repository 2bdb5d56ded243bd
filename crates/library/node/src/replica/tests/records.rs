//! A record that cannot be read is an error of each call that needs it, and unwinds through none of them.

use crate::fixture::Site;
use crate::replica::data::{self, States};
use crate::replica::machine::Machine;
use bytes::Bytes;
use std::fs;
use std::sync::Arc;
use synod_driver::{Asker, EpochCoordinator, Observer, Policy, Role};
use synod_folders::ReplicaFolder;
use synod_kernel::Seq;
use synod_kernel::process::KeyRange;
use synod_state::map::MerkleMap;
use synod_storage::{Executor, Opened, RealDisk, StateOptions};

const SEQ: Seq = Seq::new(8);

/// The folder of a replica with a state on disk, and its checkpoints. No record is cached.
fn with_records(site: &Site) -> (ReplicaFolder, States) {
    let (folder, mut map) = (ReplicaFolder::open(site.folder(0)).unwrap(), MerkleMap::new());
    fs::create_dir(folder.data()).unwrap();
    let (disk, machine) = (RealDisk::open(&folder.data()).unwrap(), Arc::new(Machine::idle()));
    let Opened { mut executor, mut saver, .. } =
        Executor::open_within(disk.clone(), folder.identity(), machine, StateOptions::within(0, 0)).unwrap();
    map.insert(b"key", b"value").unwrap();
    executor.adopt(&mut saver, SEQ, map.seal()).unwrap();
    (folder, States { executor, saver, syncs: disk.syncs().clone() })
}

fn destroy_records(folder: &ReplicaFolder) {
    let files = fs::read_dir(folder.data()).unwrap().map(Result::unwrap);
    let records = files.filter(|file| file.file_name().to_string_lossy().starts_with("records-"));
    records.for_each(|file| fs::write(file.path(), []).unwrap());
}

#[test]
fn the_executor_returns_a_failed_read() {
    let site = Site::new();
    let (folder, States { mut executor, saver, .. }) = with_records(&site);
    let (cluster, machine) = (folder.cluster(), Arc::new(Machine::idle()));
    executor.enter(cluster.clone(), machine.clone()).unwrap();
    destroy_records(&folder);
    assert_eq!(saver.check_records(), Ok(()));
    let error = executor.enter(cluster.clone(), machine).unwrap_err();
    assert!(data::unreadable(&folder)(error.clone()).is_damaged_record(), "{error}");
    assert_eq!((saver.check_records(), executor.read(|_| ())), (Err(error.clone()), Err(error.clone())));
    assert_eq!(executor.erasing(), Err(error.clone()));
    assert_eq!(Observer::default().look(&executor, None).err(), Some(error.clone()));
    assert_eq!(executor.rewind(&saver), Err(error.into()));
}

#[test]
fn the_coordinator_returns_a_failed_read_and_the_owner_of_the_states_learns_of_it() {
    let site = Site::new();
    let (folder, states) = with_records(&site);
    let held = || states.executor.durable_states();
    let begin = || EpochCoordinator::new(folder.chain().clone(), Vec::new(), held(), Policy::default());
    let (mut coordinator, mut asker) = (begin().unwrap(), Asker::new([1; 32]));
    let observation = Observer::default().look(&states.executor, None).unwrap().unwrap();
    coordinator.admit(&mut asker, Role::Replica).unwrap();
    coordinator.survey(&mut asker, folder.cluster().epoch(), true);
    destroy_records(&folder);
    let error = asker.chunk(SEQ, &KeyRange::new(Bytes::new(), None).unwrap(), 1 << 10).unwrap_err();
    let errors = [
        states.saver.check_records().err(),
        begin().err(),
        coordinator.observe(observation).err(),
        coordinator.rest(folder.chain(), [0; 32], held()).err(),
        states.show_to(&mut coordinator).err(),
    ];
    assert!(errors.iter().all(|other| other.as_ref() == Some(&error)), "{errors:?}");
}
