//! Commands leave no secret in their messages, in the arguments of other programs, in temporary folders or in git.

use super::edition::{develop_with, wait_for};
use super::etcd_snapshot;
use super::history::flowed;
use super::operators::Site;
use rustix::process::{Pid, Signal, kill_process};
use std::fs::{self, Permissions};
use std::io::{BufRead, BufReader};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

fn mode(path: &Path) -> u32 {
    fs::metadata(path).unwrap().permissions().mode() & 0o777
}

fn temporary_files(site: &Site) -> Vec<PathBuf> {
    fs::read_dir(site.path("tmp")).unwrap().map(|entry| entry.unwrap().path()).collect()
}

/// Sends a signal, and returns the one that the process has died of.
pub(crate) fn end(mut process: Child, signal: Signal) -> Option<i32> {
    // `wait` would close the input, and so end the command in another way.
    let _input = process.stdin.take();
    kill_process(Pid::from_child(&process), signal).unwrap();
    process.wait().unwrap().signal()
}

#[test]
fn a_secret_that_is_given_in_place_of_another_file_is_not_quoted() {
    let site = Site::new();
    site.run("genesis dev --edition 2027 --dir .");
    let key = fs::read_to_string(site.path("client/client.key")).unwrap();
    let digits = key.lines().nth(1).unwrap();
    fs::write(site.path("bare"), digits).unwrap();
    for line in ["snapshot verify s --descriptor FILE", "join FILE --dir client", "change approve FILE --dir alice"] {
        let said = flowed(&site.ends_with(78, &line.replace("FILE", "client/client.key")));
        assert!(said.contains("this is a secret key") && !said.contains(&digits[..16]), "{said}");
        let said = flowed(&site.ends_with(78, &line.replace("FILE", "bare")));
        assert!(said.contains("line 1") && !said.contains(&digits[..16]), "{said}");
    }
}

#[test]
fn a_password_is_not_taken_from_the_command_line() {
    let said = Site::new().ends_with(64, "snapshot import --endpoint no-url --user root:hunter2 --out first");
    assert!(flowed(&said).contains("on standard input") && !said.contains("hunter2"), "{said}");
}

#[test]
fn a_signal_removes_the_temporary_folder_and_after_a_kill_the_next_command_does() {
    let site = Site::new();
    fs::create_dir(site.path("tmp")).unwrap();
    let command = || {
        let mut command = site.command("snapshot import --file - --out first");
        command.env("TMPDIR", site.path("tmp"));
        command
    };
    let begin = || {
        let mut process = command().stdin(Stdio::piped()).spawn().unwrap();
        // A pipe takes less than this, so the command has begun its work when the write returns.
        let input = [etcd_snapshot("3.5"), vec![0; 2 << 20]].concat();
        std::io::Write::write_all(process.stdin.as_mut().unwrap(), &input).unwrap();
        process
    };
    for signal in [Signal::INT, Signal::TERM] {
        let process = begin();
        fs::write(temporary_files(&site)[0].join("records"), "a value").unwrap();
        assert_eq!(end(process, signal), Some(signal.as_raw()));
        assert_eq!(temporary_files(&site), [] as [PathBuf; 0]);
    }
    end(begin(), Signal::KILL);
    assert_eq!(mode(&temporary_files(&site)[0]), 0o700);
    git(&site, "init");
    git(&site, "add -A");
    assert_eq!(git(&site, "ls-files"), "", "git stages nothing that a killed command has left");
    command().stdin(Stdio::null()).output().unwrap();
    assert_eq!(temporary_files(&site), [] as [PathBuf; 0]);
}

#[test]
fn the_browser_gets_the_secret_of_the_page_in_a_private_file() {
    let (site, _) = develop_with("", |_| ());
    fs::create_dir(site.path("tmp")).unwrap();
    fs::write(site.path("xdg-open"), "#!/bin/sh\necho \"$@\" > arguments\n").unwrap();
    fs::set_permissions(site.path("xdg-open"), Permissions::from_mode(0o700)).unwrap();
    let mut command = site.command("status --web --port 0 --dir alice");
    command.env("PATH", site.path("")).env("DISPLAY", "none").env("TMPDIR", site.path("tmp"));
    let mut process = command.stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(process.stdout.take().unwrap()).lines();
    let first = lines.next().unwrap().unwrap();
    let url = first.rsplit_once(' ').unwrap().1;
    let arguments = || fs::read_to_string(site.path("arguments")).unwrap_or_default();
    wait_for("\n", arguments);
    let file = PathBuf::from(arguments().trim());
    let found = fs::read_to_string(&file).map(|page| (page.contains(url), mode(&file)));
    end(process, Signal::INT);
    assert!(!arguments().contains(url.rsplit_once('=').unwrap().1));
    assert_eq!(found.unwrap(), (true, 0o600));
    assert_eq!(temporary_files(&site), [] as [PathBuf; 0]);
}

fn git(site: &Site, line: &str) -> String {
    let mut git = Command::new("git");
    // The user's settings could ignore further files, and a hook's variables would lead to another repository.
    git.env_clear().env("PATH", std::env::var_os("PATH").unwrap());
    let ended = git.args(line.split(' ')).current_dir(site.path("")).output().unwrap();
    assert!(ended.status.success(), "{ended:?}");
    String::from_utf8(ended.stdout).unwrap()
}

#[test]
fn git_stages_the_cards_and_no_file_with_a_secret_or_a_stored_value() {
    let (site, _) = develop_with("--clients 2", |site| drop(git(site, "init")));
    site.run("init --name erin --address erin.example --dir erin");
    site.run("client init --name gateway --dir gateway");
    site.run("rotate --dir replica-0");
    site.run("rotate --dir alice/operator");
    site.run("keyring add a/ --shares 2 --threshold 2 --out shares --dir client");
    site.run("keyring add b/ --shares 2 --threshold 2 --out one --out two --dir client-2");
    site.run("proof make hat --out hat.proof --dir client");
    site.run("snapshot save nightly --dir client");
    site.run("snapshot restore nightly --descriptor client --out first");
    site.run("genesis dev --from first --dir restored");
    // This keeps the first state under another name.
    site.run("snapshot save first --dir client");
    fs::write(site.path("empty"), "").unwrap();
    site.run("snapshot save empty --dir client");
    if cfg!(target_os = "linux") {
        let redirected = fs::File::create(site.path("redirected")).unwrap();
        assert!(site.command("snapshot save - --dir client").stdout(redirected).status().unwrap().success());
    }

    git(&site, "add -A");
    let staged = git(&site, "ls-files");
    let staged: Vec<&str> = staged.lines().filter(|name| Path::new(name).extension() != Some("log".as_ref())).collect();
    let cards =
        ["alice/operator/alice-next.card", "erin/erin.card", "gateway/gateway.card", "replica-0/replica-0-next.card"];
    assert_eq!(staged, [&[".gitignore"][..], &cards].concat());
}

#[test]
fn a_command_keeps_all_folders_of_an_operator_of_an_earlier_release_out_of_git() {
    let site = Site::new();
    git(&site, "init");
    site.run("init --name alice --address alice.example --dir alice");
    for role in ["operator", "replica", "client"] {
        fs::remove_file(site.path(&format!("alice/{role}/.gitignore"))).unwrap();
    }
    site.ends_with(78, "keyring show --dir alice");
    git(&site, "add -A");
    assert_eq!(git(&site, "ls-files"), "alice/alice.card\n");
}

#[test]
fn git_stages_no_trace_of_a_replica() {
    let site = Site::new();
    let port = synod_folders::ports::free(2).unwrap();
    site.run(&format!("genesis dev --replicas 1 --base-port {port} --dir ."));
    git(&site, "init");
    let replica = site.command("start --dir replica-0").env("SYNOD_TRACE", "traces").spawn().unwrap();
    wait_for("true", || site.path("traces/e0-r0-000000.events").exists().to_string());
    end(replica, Signal::KILL);
    git(&site, "add -A");
    assert_eq!(git(&site, "ls-files traces"), "traces/.gitignore\n");
}
