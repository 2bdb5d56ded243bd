//! The gateway tells systemd when it is ready. A socket of the test's own stands in for systemd.

use super::{PROGRAM, exit_code};
use std::os::unix::net::{UnixDatagram, UnixStream};
use std::process::{Command, Stdio};
use std::time::Duration;

#[test]
fn a_gateway_is_ready_when_it_listens_even_without_replicas() {
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name).to_str().unwrap().to_owned();
    // The gateway dials the replicas' ports, so they must not be those of a cluster that runs on this machine.
    let genesis = ["genesis", "dev", "--service", "etcd", "--base-port", "19870", "--dir", &path("cluster")];
    assert_eq!(exit_code(&genesis), Some(0));
    let manager = UnixDatagram::bind(path("notify")).unwrap();
    manager.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
    let mut gateway = Command::new(PROGRAM)
        .args(["gateway", "--dir", &path("cluster/client"), "--listen", &format!("unix://{}", path("gateway"))])
        .env("NOTIFY_SOCKET", path("notify"))
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let mut message = [0; 64];
    let (received, connected) = (manager.recv(&mut message), UnixStream::connect(path("gateway")));
    gateway.kill().unwrap();
    gateway.wait().unwrap();
    assert_eq!(&message[..received.unwrap()], b"READY=1\n");
    connected.unwrap();
}
