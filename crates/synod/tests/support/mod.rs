//! Runs the `synod` binary and checks how it ends.

use serde_json::Value;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use synod_folders::genesis::{self, DEV_OPERATORS, DevOptions};
use synod_folders::{ClusterFile, OperatorSignature, read_key};
use synod_kernel::Protocol;
use synod_kernel::descriptor::{Descriptor, ServiceName};
use synod_kernel::ed25519::SecretKey;
use tempfile::TempDir;

/// The result of a run.
#[derive(Debug)]
pub(crate) struct Ended {
    /// The exit code.
    pub(crate) code: i32,
    /// Standard output.
    pub(crate) output: String,
    /// Standard error.
    pub(crate) errors: String,
}

impl Ended {
    /// Fails the test unless the run ended with `code`, and standard error has all of `words`.
    #[track_caller]
    pub(crate) fn expect(self, code: i32, words: &[&str]) -> Self {
        assert_eq!(self.code, code, "{self:#?}");
        for word in words {
            assert!(self.errors.contains(word), "no {word:?} in {self:#?}");
        }
        self
    }

    /// The digest in the JSON of a command that has to have succeeded.
    #[track_caller]
    pub(crate) fn digest(self) -> String {
        self.expect(0, &[]).json()["digest"].as_str().unwrap().to_owned()
    }

    /// Standard output as JSON.
    #[track_caller]
    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(&self.output).unwrap_or_else(|error| panic!("{error}: {self:#?}"))
    }
}

impl From<Output> for Ended {
    fn from(output: Output) -> Self {
        Self {
            code: output.status.code().unwrap_or(-1),
            output: String::from_utf8(output.stdout).unwrap(),
            errors: String::from_utf8(output.stderr).unwrap(),
        }
    }
}

/// The command to run the binary, not started yet.
pub(crate) fn command(arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_synod"));
    command.args(arguments).env_remove("SYNOD_LOG");
    command
}

/// Runs the binary to its end.
pub(crate) fn synod(arguments: &[&str]) -> Ended {
    command(arguments).output().unwrap().into()
}

/// The answer to a call of etcd's interface as JSON.
pub(crate) fn post(address: &str, path: &str, body: &Value) -> Value {
    let body = body.to_string();
    let mut socket = TcpStream::connect(address).unwrap();
    let length = body.len();
    write!(socket, "POST {path} HTTP/1.0\r\nHost: x\r\nContent-Length: {length}\r\n\r\n{body}").unwrap();
    let mut response = String::new();
    socket.read_to_string(&mut response).unwrap();
    serde_json::from_str(response.split_once("\r\n\r\n").unwrap().1).unwrap()
}

/// A path as an argument.
pub(crate) fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

/// A development cluster in a temporary folder, which is removed when this is dropped.
pub(crate) struct Cluster {
    folder: TempDir,
}

impl Cluster {
    /// Creates four replicas on free ports.
    pub(crate) fn new() -> Self {
        Self::of(4)
    }

    /// Creates so many replicas on free ports.
    pub(crate) fn of(replicas: u16) -> Self {
        Self::with(replicas, &[])
    }

    /// Creates a cluster as earlier releases did: a plain store without an edition, whose only operator is `dev`. Its
    /// replicas have no clocks, so they order nothing by themselves.
    pub(crate) fn plain(protocol: Protocol) -> Self {
        Self::plain_of(4, protocol)
    }

    /// The same with so many replicas.
    pub(crate) fn plain_of(replicas: u16, protocol: Protocol) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let options = DevOptions::on_free_ports(protocol, replicas, (replicas - 1) / 3).unwrap().unwrap();
        genesis::Ungoverned::default().create(&folder.path().join("cluster"), &options).unwrap();
        Self { folder }
    }

    /// Creates a cluster with etcd's data model as earlier releases did, whose replicas still have to raise the level.
    pub(crate) fn at_level_2() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let options = DevOptions::on_free_ports(Protocol::Pbft, 4, 1).unwrap().unwrap();
        let service = ServiceName::new("etcd/level-2").unwrap();
        genesis::Ungoverned { service: Some(service), has_replica_clients: true, ..Default::default() }
            .create(&folder.path().join("cluster"), &options)
            .unwrap();
        Self { folder }
    }

    /// Creates so many replicas on free ports, with more options of `genesis dev`.
    pub(crate) fn with(replicas: u16, more: &[&str]) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let (port, replicas) = (free_ports(2 * replicas).to_string(), replicas.to_string());
        let dir = folder.path().join("cluster");
        let arguments = ["genesis", "dev", "--dir", text(&dir), "--base-port", &port, "--replicas", &replicas];
        synod(&[&arguments, more].concat()).expect(0, &[]);
        Self { folder }
    }

    /// Starts its four replicas, which run until the result is dropped.
    pub(crate) fn run(&self) -> [Running; 4] {
        [0, 1, 2, 3].map(|id| Running::start(self, &format!("replica-{id}"), "runs"))
    }

    /// Has three operators approve the change in this file, and returns the command line that applies it.
    pub(crate) fn approve(&self, change: &str) -> String {
        let digest = self.run_line(&format!("change approve {change} --dir alice --dry-run --json")).digest();
        for name in &DEV_OPERATORS[..3] {
            self.run_line(&format!("change approve {change} --dir {name} --digest {digest}")).expect(0, &[]);
        }
        format!("change apply {change} alice.approval bob.approval carol.approval --dir client")
    }

    /// Runs a command line in its folder.
    pub(crate) fn run_line(&self, line: &str) -> Ended {
        command(&line.split_whitespace().collect::<Vec<_>>()).current_dir(self.path("")).output().unwrap().into()
    }

    /// The descriptor in one of its folders.
    pub(crate) fn descriptor(&self, name: &str) -> Descriptor {
        ClusterFile::read(&self.path(name).join("descriptor.toml")).unwrap().contents().clone()
    }

    /// The path of one of its folders.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join("cluster").join(name)
    }
}

/// Has three operators of the development cluster of this client approve a change with these options. Returns what
/// applies the change, with further options.
pub(crate) fn approved(client: &Path, options: &[&str]) -> impl Fn(&[&str]) -> Ended + use<> {
    let place = tempfile::tempdir().unwrap();
    let client = client.to_owned();
    let run =
        move |words: &[&[&str]]| -> Ended { command(&words.concat()).current_dir(&place).output().unwrap().into() };
    let proposer = client.with_file_name("alice");
    let digest =
        run(&[&["change", "propose", "--json", "--dir", text(&proposer), "--out", "change.toml"], options]).digest();
    for name in &DEV_OPERATORS[..3] {
        let operator = client.with_file_name(name);
        run(&[&["change", "approve", "change.toml", "--digest", &digest, "--dir", text(&operator)]]).expect(0, &[]);
    }
    let apply = ["change", "apply", "change.toml", "alice.approval", "bob.approval", "carol.approval"];
    move |more| run(&[&apply, &["--dir", text(&client)], more])
}

/// The first of `count` free ports in a row, which no other test gets.
pub(crate) fn free_ports(count: u16) -> u16 {
    synod_folders::ports::free(count).expect("a machine has free ports")
}

/// Changes the descriptor in one replica's folder, and signs it with the operators' keys.
pub(crate) fn sign_again(cluster: &Cluster, name: &str, change: impl FnOnce(&mut Descriptor)) {
    let path = cluster.path(name).join("descriptor.toml");
    let file = ClusterFile::read(&path).unwrap();
    let mut descriptor = file.contents().clone();
    change(&mut descriptor);
    let digest = descriptor.digest_with(file.service());
    let mut signatures = Vec::new();
    for (operator, name) in (0..).zip(DEV_OPERATORS) {
        let seed = read_key(&cluster.path(name).join("operator/operator.key")).unwrap();
        signatures.push(OperatorSignature { operator, signature: SecretKey::from_seed(&seed).sign(&digest) });
    }
    std::fs::remove_file(&path).unwrap();
    ClusterFile::new(descriptor, file.service().cloned(), signatures).write(&path).unwrap();
}

/// Runs a replica to its end.
pub(crate) fn start(cluster: &Cluster, name: &str) -> Ended {
    synod(&["start", "--dir", text(&cluster.path(name))])
}

/// A replica that runs until this is dropped.
pub(crate) struct Running(pub(crate) Child);

impl Running {
    /// Starts the replica and waits until it logs `word`.
    pub(crate) fn start(cluster: &Cluster, name: &str, word: &str) -> Self {
        Self::start_in(&cluster.path(name), word)
    }

    /// The same for any replica folder.
    pub(crate) fn start_in(folder: &Path, word: &str) -> Self {
        Self::start_with(folder, word, &[])
    }

    /// The same with more options of `start`.
    pub(crate) fn start_with(folder: &Path, word: &str, more: &[&str]) -> Self {
        let mut starting = command(&["start", "--dir", text(folder), "--until-stdin-closes"]);
        starting.args(more);
        let mut child = starting.stdin(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let errors = BufReader::new(child.stderr.take().unwrap());
        let mut running = Self(child);
        let mut lines = errors.lines().map_while(Result::ok);
        let mut said = String::new();
        let has_started = lines.any(|line| {
            said.extend([&line, "\n"]);
            line.contains(word)
        });
        assert!(has_started, "{} ended without saying {word:?}: {:?}\n{said}", folder.display(), running.0.wait());
        // Reads the rest of the log, so that the replica does not block on a full pipe.
        std::thread::spawn(move || lines.for_each(drop));
        running
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
