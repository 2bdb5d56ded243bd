//! Properties of the readers of files in this crate, for any input.

use crate::verdict::Verdict;
use std::sync::LazyLock;
use synod_client::snapshot::{Header, Reader, SnapshotError};
use synod_folders::{ClusterFile, OperatorSignature, SecretSeed, read_key, write_key};
use synod_kernel::change::Chain;
use synod_kernel::descriptor::{ClientEntry, Descriptor, OperatorEntry, Parameters, ReplicaEntry};
use synod_kernel::ed25519::SecretKey;
use synod_kernel::{Protocol, Seq, Signature};
use synod_state::map::{MerkleMap, Snapshot};
use tempfile::TempDir;

/// A known seed, for tests only.
pub(crate) fn seed(number: u8) -> SecretSeed {
    SecretSeed::new([number; 32])
}

/// The only descriptor that the test's operator has signed.
pub(crate) static SIGNED: LazyLock<ClusterFile> = LazyLock::new(|| {
    let public = |number| SecretKey::from_seed(&seed(number)).public().to_bytes();
    let replica = |number: u8| ReplicaEntry {
        operator: 0,
        voting_key: public(10 + number),
        transport_key: public(20 + number),
        address: format!("127.0.0.1:700{number}"),
        admin: format!("127.0.0.1:710{number}"),
    };
    let descriptor = Descriptor {
        dev: true,
        governance: None,
        epoch: 0,
        protocol: Protocol::Pbft,
        faults: 1,
        parameters: Parameters::default(),
        operators: vec![OperatorEntry { name: "ours".to_owned(), key: public(1) }],
        replicas: (0..4).map(replica).collect(),
        clients: vec![ClientEntry { name: "dev".to_owned(), key: public(30), transport_key: public(31) }],
    };
    let signature: Signature = descriptor.sign(&SecretKey::from_seed(&seed(1)));
    ClusterFile::new(descriptor, None, vec![OperatorSignature { operator: 0, signature }])
});

/// Checks the text of a descriptor: what is read can be written and read again, and what verifies is the signed
/// descriptor.
pub(crate) fn descriptor(input: &[u8]) -> Verdict {
    let Some(file) = str::from_utf8(input).ok().and_then(|text| ClusterFile::parse(text).ok()) else {
        return Verdict::Malformed;
    };
    let text = file.render().expect("numbers that TOML said, it can say");
    assert_eq!(ClusterFile::parse(&text).ok().as_ref(), Some(&file), "what is written is read");
    match file.verify() {
        Ok(cluster) => {
            assert_eq!(*cluster.contents(), *SIGNED.contents(), "nobody signed this");
            Verdict::Valid
        }
        Err(_) => Verdict::Forged,
    }
}

/// Checks a key file with the right permissions: what is read can be written and read again.
pub(crate) fn key(input: &[u8]) -> Verdict {
    let folder = TempDir::new().expect("a temporary folder");
    let (given, written) = (folder.path().join("given"), folder.path().join("written"));
    std::fs::write(&given, input).expect("a temporary file");
    let mode = std::os::unix::fs::PermissionsExt::from_mode(0o600);
    std::fs::set_permissions(&given, mode).expect("a file of our own");
    let Ok(seed) = read_key(&given) else { return Verdict::Malformed };
    write_key(&written, "key", &seed).expect("a new file");
    assert!(read_key(&written).is_ok_and(|again| again == seed), "what is written is read");
    Verdict::Valid
}

/// The only state that the test's replicas have signed.
pub(crate) static STATE: LazyLock<Snapshot> = LazyLock::new(|| {
    let mut map = MerkleMap::new();
    for key in ["a", "ab", "b"] {
        map.insert(key.as_bytes(), key.repeat(3).as_bytes()).expect("it is short");
    }
    map.seal()
});

/// The descriptors of the cluster that has signed it.
pub(crate) static CHAIN: LazyLock<Chain> = LazyLock::new(|| Chain::new(SIGNED.clone().verify().expect("it is signed")));

/// Checks a snapshot: what verifies is the signed state, and no entry is shown that is not part of the named state.
pub(crate) fn snapshot(input: &[u8]) -> Verdict {
    let Ok(reader) = Reader::new(input) else { return Verdict::Malformed };
    let header = reader.header().clone();
    let is_signed_state = header.name().root == STATE.root();
    let mut seen = 0;
    let read = reader.read(|key, value| {
        assert!(!is_signed_state || STATE.get(key) == Some(value));
        seen += 1;
    });
    match header {
        // A forger would put the right checksum there, so nothing may depend on it.
        _ if !matches!(read, Ok(_) | Err(SnapshotError::Checksum)) => Verdict::Malformed,
        Header::Backup(backup) if backup.verify(&CHAIN).is_ok() => {
            assert!(is_signed_state && backup.certificate.name.seq == Seq::new(128), "nobody signed this");
            assert_eq!(seen, STATE.len());
            Verdict::Valid
        }
        Header::Backup(_) | Header::First(_) => Verdict::Forged,
    }
}
