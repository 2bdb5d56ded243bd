//! How a replica reacts to bad input from strangers, disks and operators.

use crate::gateway::wait_until;
use crate::support::{Cluster, Ended, Running, sign_again, start, synod, text};
use std::collections::BTreeMap;
use std::fs;
use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::time::Duration;
use synod_kernel::Protocol;

const ALONE: &str = "waiting: 1 of 3 needed";

/// The files in a folder, with their contents.
fn contents(folder: &Path) -> BTreeMap<String, Vec<u8>> {
    let files = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    files.map(|path| (text(&path).to_owned(), fs::read(&path).unwrap())).collect()
}

#[test]
fn a_damaged_log_that_nobody_else_can_make_up_for_is_refused_and_left_as_it_is() {
    let cluster = Cluster::of(1);
    drop(Running::start(&cluster, "replica-0", "ready: 1"));
    let data = cluster.path("replica-0").join("data");
    let log = data.join("log-00000000000000000001");
    let good = fs::read(&log).unwrap();
    for (byte, offset) in [(40, "offset 0:"), (4096 + 20, "offset 4096:")] {
        let mut damaged = good.clone();
        damaged[byte..byte + 9].fill(0xee);
        // Without the parity at the end of the file nobody can tell what stood there.
        let parity = damaged.len() - (1 << 20);
        damaged[parity..].fill(0);
        fs::write(&log, damaged).unwrap();
        let before = contents(&data);
        start(&cluster, "replica-0")
            .expect(74, &["log-00000000000000000001", offset, "damaged", "nothing was changed"]);
        assert!(contents(&data) == before, "something was changed");
    }
    // A lost block alone is put right.
    let mut damaged = good.clone();
    damaged[4096..2 * 4096].fill(0);
    fs::write(&log, damaged).unwrap();
    drop(Running::start(&cluster, "replica-0", "log-00000000000000000001 was damaged"));
    assert!(fs::read(&log).unwrap()[4096..2 * 4096] == good[4096..2 * 4096]);
}

#[test]
fn a_disk_that_takes_no_more_is_named_and_a_later_start_succeeds() {
    let cluster = Cluster::new();
    // Limits files to 32 KiB, less than a log segment. The signal for exceeding the limit is ignored, so the write
    // fails.
    let limited = "trap '' XFSZ; ulimit -f 64; exec \"$0\" start --dir \"$1\"";
    let binary = env!("CARGO_BIN_EXE_synod");
    let dir = cluster.path("replica-0");
    let ended: Ended = Command::new("sh").args(["-c", limited, binary, text(&dir)]).output().unwrap().into();
    ended.expect(74, &["data/log-spare-", "write"]);
    drop(Running::start(&cluster, "replica-0", ALONE));
}

#[cfg(target_os = "linux")]
#[test]
fn a_disk_that_takes_no_more_while_a_replica_runs_ends_it() {
    // A clock would write by itself, and could end the replica before the put has reached it.
    let cluster = Cluster::plain_of(1, Protocol::Pbft);
    let (dir, client, errors) = (cluster.path("replica-0"), cluster.path("client"), cluster.path("errors"));
    let ignoring = ["-c", "trap '' XFSZ; exec \"$0\" start --dir \"$1\"", env!("CARGO_BIN_EXE_synod"), text(&dir)];
    let child = Command::new("sh").args(ignoring).stderr(fs::File::create(&errors).unwrap()).spawn().unwrap();
    let mut running = Running(child);
    // The put has to cause the first write that fails. So no request comes before it, whose decision would be logged
    // later, and the next log segment is filled already.
    let length = |name: &str| fs::metadata(dir.join("data").join(name)).ok().map(|file| file.len());
    wait_until(|| fs::read_to_string(&errors).unwrap().contains("runs"));
    wait_until(|| length("log-spare-00000000000000000001") == length("log-00000000000000000001"));
    let lowered = Command::new("prlimit").args(["--pid", &running.0.id().to_string(), "--fsize=4096"]).status();
    assert!(lowered.unwrap().success());
    // The session is checked without a write, so the put is sent before the replica ends.
    let put = synod(&["kv", "--dir", text(&client), "--timeout", "10s", "put", "key", "value"]);
    put.expect(3, &["THE OUTCOME IS UNKNOWN"]);
    assert_eq!(running.0.wait().unwrap().code(), Some(74));
    let said = fs::read_to_string(&errors).unwrap();
    assert!(["error: ", "data/log-00000000000000000001", "write"].iter().all(|word| said.contains(word)), "{said}");
}

#[cfg(target_os = "linux")]
#[test]
fn a_disk_that_cannot_be_written_to_is_named() {
    let cluster = Cluster::new();
    let data = cluster.path("replica-0").join("data");
    // Nobody can create files there, not even root.
    std::os::unix::fs::symlink("/sys", &data).unwrap();
    start(&cluster, "replica-0").expect(74, &["replica-0/data/checkpoint.lock"]);
    fs::remove_file(&data).unwrap();
    fs::write(&data, "not a folder").unwrap();
    start(&cluster, "replica-0").expect(74, &["replica-0/data"]);
}

#[test]
fn a_descriptor_with_keys_that_prove_nothing_is_refused_although_it_is_signed() {
    let cluster = Cluster::new();
    let untouched = fs::read(cluster.path("replica-0").join("descriptor.toml")).unwrap();
    sign_again(&cluster, "replica-0", |descriptor| {
        descriptor.replicas[2].voting_key = descriptor.replicas[1].voting_key;
    });
    let same = "voting key of replica 1 and the voting key of replica 2 are the same key";
    start(&cluster, "replica-0").expect(78, &["descriptor.toml", same]);
    fs::write(cluster.path("replica-0").join("descriptor.toml"), untouched).unwrap();
    // The neutral element of the curve: a public key for which signatures that anybody can make are valid.
    sign_again(&cluster, "replica-0", |descriptor| {
        descriptor.replicas[2].voting_key = std::array::from_fn(|place| u8::from(place == 0));
    });
    start(&cluster, "replica-0").expect(78, &["descriptor.toml", "voting key of replica 2", "small-order"]);
}

#[test]
fn a_client_whose_key_is_not_in_a_descriptor_without_administrators_is_refused() {
    let (cluster, other) = (Cluster::plain(Protocol::Pbft), Cluster::new());
    let client = cluster.path("client");
    fs::copy(other.path("client").join("client.key"), client.join("client.key")).unwrap();
    synod(&["kv", "--dir", text(&client), "get", "key"]).expect(78, &["client.key", "key of any client"]);
}

/// Sends bytes to a port, and returns the answer when the other side has closed the connection.
#[track_caller]
fn say(address: &str, bytes: &[u8]) -> Vec<u8> {
    let mut stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
    // The connection may be closed before everything is sent.
    let _ = stream.write_all(bytes);
    let mut answer = Vec::new();
    if let Err(error) = stream.read_to_end(&mut answer) {
        let was_cut_off = matches!(error.kind(), ErrorKind::ConnectionReset | ErrorKind::BrokenPipe);
        assert!(was_cut_off, "it is still listened to: {error}");
    }
    answer
}

#[test]
fn garbage_on_any_port_ends_its_connection_and_nothing_else() {
    let cluster = Cluster::new();
    let descriptor = cluster.descriptor("replica-0");
    let replica = &descriptor.replicas[0];
    let _running = Running::start(&cluster, "replica-0", ALONE);
    let noise: Vec<u8> = (0..100_000_u32).map(|number| number.wrapping_mul(2_654_435_761).to_le_bytes()[3]).collect();
    let endless_header = [b"GET /healthz HTTP/1.1\r\nX: ".as_slice(), &[b'x'; 100_000]].concat();
    // A TLS record, and a frame, that claim the largest possible length.
    let record = [&[0x16, 3, 1, 0xff, 0xff], noise.as_slice()].concat();
    let frame = [&[0xff; 4], noise.as_slice()].concat();
    for address in [&replica.address, &replica.admin] {
        for garbage in [&noise, &endless_header, &record, &frame] {
            say(address, garbage);
        }
    }
    let alive = say(&replica.admin, b"GET /healthz HTTP/1.1\r\nHost: admin\r\n\r\n");
    assert!(alive.ends_with(b"alive\n"), "{}", String::from_utf8_lossy(&alive));
}
