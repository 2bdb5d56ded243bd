//! Snapshots and proofs go through pipes and into prepared files, as shell scripts have them do.

use super::PROGRAM;
use super::etcd_snapshot;
use super::operators::Site;
use std::fs;
use std::process::Command;
use synod_folders::genesis::DevOptions;
use synod_kernel::Protocol;

impl Site {
    /// A cluster of one replica with a value that is longer than a pipe. `c` is its client.
    fn with_store() -> Self {
        let mut site = Self::new();
        let free = DevOptions::on_free_ports(Protocol::Pbft, 1, 0).unwrap().unwrap();
        let port = free.endpoints[0].address.to_string().rsplit_once(':').unwrap().1.to_owned();
        site.run(&format!("genesis dev --replicas 1 --checkpoint-interval 8 --base-port {port} --dir cluster"));
        site.script(0, "mkdir one; mv cluster/replica-0 one/replica; mv cluster/client c");
        site.start("one");
        site.script(0, "head -c 900000 /dev/zero | synod kv --dir c put long --file - --timeout 1m");
        site
    }

    /// Runs a script until a command fails, checks its exit code, and returns its standard error on one line.
    #[track_caller]
    fn script(&self, code: i32, script: &str) -> String {
        let script = format!(r#"synod() {{ "$0" "$@"; }}; {script}"#);
        let mut bash = Command::new("bash");
        bash.args(["-e", "-o", "pipefail", "-c", &script, PROGRAM]).current_dir(self.path(""));
        let ended = bash.env("TMPDIR", self.path("")).output().unwrap();
        let errors = String::from_utf8(ended.stderr).unwrap();
        assert_eq!(ended.status.code(), Some(code), "{script}\n{errors}");
        assert!(!self.path("-").exists(), "{script}");
        errors.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    #[track_caller]
    fn refuses(&self, code: i32, script: &str, why: &str) {
        let said = self.script(code, script);
        assert!(said.contains(why), "{script}\n{said}");
    }
}

#[test]
fn a_backup_goes_through_pipes_from_the_cluster_to_the_folder_of_a_new_replica() {
    let site = Site::with_store();
    assert_eq!(site.script(0, "synod snapshot save - --dir c | gzip > backup.gz"), "", "cron would mail it");
    site.refuses(4, "gzip -dc backup.gz | synod snapshot verify - --descriptor c --allow development", "one replica");
    let verify = "synod snapshot verify --descriptor c --allow single-replica,development";
    site.script(0, &format!("gzip -dc backup.gz | {verify} -"));
    site.script(0, "gzip -dc backup.gz | synod state diff - <(gzip -dc backup.gz)");
    let report = site.script(0, "gzip -dc backup.gz | synod snapshot restore - --descriptor c --out - | cat > first");
    assert!(report.contains("Its digest is") && report.contains("--from FILE"), "{report}");
    site.script(0, "cat first | synod snapshot restore <(gzip -dc backup.gz) --descriptor c --check -");
    site.script(0, "cat first | synod genesis dev --from - --replicas 3 --protocol paxos --dir new");
    site.script(0, "cmp first new/replica-0/first.state; cmp first new/replica-1/first.state");

    site.script(0, &format!("synod snapshot save /dev/stdout --dir c > direct; {verify} direct"));
    site.script(0, &format!("synod snapshot save - --dir c --json 2> report | {verify} -; grep signers report"));
    site.script(0, &format!("mkfifo pipe; synod snapshot save pipe --dir c & {verify} pipe; wait $!; test -p pipe"));
    site.script(0, &format!("file=$(mktemp); synod snapshot save $file --dir c; {verify} $file"));

    site.refuses(74, "synod snapshot save - --dir c | head -c 1", "standard output: cannot write it");
    site.refuses(64, "synod snapshot save - --dir c 2>&1 | cat >&2", "without 2>&1");
    site.refuses(4, &format!("head -c 500000 direct | {verify} -"), "standard input: it is cut off");
    site.refuses(4, &format!("{verify} backup.gz"), "compressed with gzip; unpack it with `gzip -dc`");
    site.refuses(4, "synod genesis dev --from - --dir none < /dev/zero", "no snapshot");
    site.refuses(64, "synod state diff - - < direct", "only one file");
}

#[test]
fn proofs_go_through_pipes_and_links_and_into_empty_files() {
    let site = Site::with_store();
    let verify = "synod proof verify --descriptor c --allow single-replica,development";
    for make in ["synod proof make --dir c absent --out", "synod kv --dir c put color blue --receipt"] {
        site.script(0, &format!("{make} - | {verify} -"));
        site.script(0, &format!("file=$(mktemp); {make} $file; {verify} $file; test $(stat -c %a $file) = 600"));
        site.script(0, &format!("ln -s proof link; {make} link; {verify} proof; test -L link"));
        site.script(0, &format!("umask 022; {make} new; test $(stat -c %a new) = 600; rm new"));
        site.refuses(64, &format!("{make} link"), "exists already");
        site.script(0, &format!("rm link proof; mkfifo pipe; {make} pipe & {verify} pipe; wait $!; rm pipe"));
    }
    site.refuses(74, "synod kv --dir c put color red --receipt - > /dev/full", "WAS executed");
    site.refuses(64, "synod change propose --pipeline 4 --dir c --out -", "give it a name");
    site.refuses(64, "synod genesis draft a.card --out -", "give it a name");
}

#[test]
fn a_snapshot_of_etcd_is_imported_from_a_pipe_and_named_if_it_is_compressed() {
    let site = Site::new();
    fs::write(site.path("etcd.db"), etcd_snapshot("3.5")).unwrap();
    site.script(0, "gzip -k etcd.db; gzip -dc etcd.db.gz | synod snapshot import --file - --out - | cat > first");
    site.script(0, "synod snapshot import --file etcd.db --check first");
    site.script(0, "file=$(mktemp); synod snapshot import --file <(cat etcd.db) --out $file; cmp first $file");
    site.refuses(78, "synod snapshot import --file etcd.db --out first", "this file exists");
    site.refuses(4, "synod snapshot import --file etcd.db.gz --out none", "compressed with gzip");
    site.refuses(4, "synod snapshot import --file - --out none < etcd.db.gz", "compressed with gzip");
    site.refuses(4, "synod snapshot import --file - --out none < /dev/zero", "neither a snapshot nor a database");
}
