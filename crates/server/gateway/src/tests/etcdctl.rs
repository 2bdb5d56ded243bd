//! etcd's own command, as people use it.

use super::Served;
use std::io::Write;
use std::process::Stdio;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::Command;

impl Served {
    fn etcdctl(&self, arguments: &[&str]) -> Command {
        let program = std::env::var_os("ETCDCTL").unwrap_or("etcdctl".into());
        let mut command = Command::new(program);
        command.env("ETCDCTL_API", "3").arg(format!("--endpoints={}", self.address)).args(arguments);
        command.stdin(Stdio::null()).kill_on_drop(true);
        command
    }
}

/// A gateway, if there is an etcdctl. With `SYNOD_STRICT`, which CI sets, there has to be one.
async fn start() -> Option<Served> {
    let gateway = Served::start().await;
    if gateway.etcdctl(&["version"]).output().await.is_err() {
        let why = "there is no etcdctl; install it, or name it in ETCDCTL";
        assert!(std::env::var_os("SYNOD_STRICT").is_none_or(|strict| strict.is_empty()), "{why}");
        // The test harness would hide what `eprintln!` writes.
        writeln!(std::io::stderr(), "skipped: {why}").unwrap();
        return None;
    }
    Some(gateway)
}

#[tokio::test]
async fn etcdctl_administers_users() {
    let Some(gateway) = start().await else { return };
    for (arguments, expected) in [
        (&["user", "add", "root:r"][..], "User root created\n"),
        // It gives this user the role that it needs.
        (&["auth", "enable"], "Authentication Enabled\n"),
        (&["put", "a", "1"], ""),
        (&["--user=root:r", "role", "add", "a"], "Role a created\n"),
        (&["--user=root:r", "role", "grant-permission", "a", "readwrite", "a", "b"], "Role a updated\n"),
        (&["--user=root:r", "user", "add", "ann:a"], "User ann created\n"),
        (&["--user=root:r", "user", "grant-role", "ann", "a"], "Role a is granted to user ann\n"),
        (&["--user=ann:a", "put", "a", "1"], "OK\n"),
        (&["--user=ann:a", "put", "b", "1"], ""),
        (&["--user=ann:a", "user", "get", "ann"], "User: ann\nRoles: a\n"),
        (&["--user=root:r", "auth", "disable"], "Authentication Disabled\n"),
        (&["put", "b", "1"], "OK\n"),
    ] {
        let arguments = [&["--dial-timeout=60s"], arguments].concat();
        let output = gateway.etcdctl(&arguments).output().await.unwrap();
        assert_eq!(String::from_utf8(output.stdout).unwrap(), expected, "{arguments:?}: {:?}", output.stderr);
    }
}

#[tokio::test]
async fn etcdctl_works_as_it_is() {
    let Some(gateway) = start().await else { return };
    let mut watch = gateway.etcdctl(&["watch", "--prefix", "f", "--rev=2"]);
    let mut watch = watch.stdout(Stdio::piped()).spawn().unwrap();
    for (arguments, expected) in [
        (&["put", "foo", "bar"][..], "OK\n"),
        (&["get", "foo"], "foo\nbar\n"),
        (&["put", "--prev-kv", "foo", "baz"], "OK\nfoo\nbar\n"),
        (&["del", "foo"], "1\n"),
        (&["get", "--rev=3", "--print-value-only", "foo"], "baz\n"),
        (&["compact", "4"], "compacted revision 4\n"),
        (&["lock", "mutex", "echo", "held"], "held\n"),
        (&["alarm", "list"], ""),
    ] {
        let output = gateway.etcdctl(arguments).output().await.unwrap();
        let (text, errors) = (String::from_utf8(output.stdout).unwrap(), String::from_utf8(output.stderr).unwrap());
        assert_eq!(text, expected, "{arguments:?}: {errors}");
    }
    let health = gateway.etcdctl(&["endpoint", "health"]).output().await.unwrap();
    assert!(health.status.success(), "{health:?}");
    let mut lines = BufReader::new(watch.stdout.take().unwrap()).lines();
    for expected in ["PUT", "foo", "bar", "PUT", "foo", "baz", "DELETE", "foo"] {
        assert_eq!(lines.next_line().await.unwrap().as_deref(), Some(expected));
    }
}
