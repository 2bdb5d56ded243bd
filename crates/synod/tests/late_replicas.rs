//! `change apply` runs before the replicas do, as in a script that has just restarted them.

use crate::support::{Cluster, Ended, Running, command};
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

#[test]
fn a_change_waits_for_replicas_as_long_as_its_timeout_says() {
    let cluster = Cluster::new();
    let prepare = |line: &str| -> Command {
        let mut command = command(&line.split(' ').collect::<Vec<_>>());
        command.current_dir(cluster.path(""));
        command
    };
    let run = |line: &str| Ended::from(prepare(line).output().unwrap());
    let running = cluster.run();
    run("kv put a b --dir client --timeout 1m").expect(0, &[]);
    run("change propose --pipeline 4 --dir client --out change.toml").expect(0, &[]);
    let apply = cluster.approve("change.toml") + " --timeout";
    drop(running);

    let begun = Instant::now();
    let ended = run(&format!("{apply} 1s")).expect(3, &["needs 3 of the replicas, and has 0"]);
    assert!(begun.elapsed() >= Duration::from_secs(1), "it gave up after {:?}", begun.elapsed());
    assert_eq!(ended.output.matches("Replica 2 does not take part").count(), 1, "{ended:#?}");

    let mut applying = Running(prepare(&format!("{apply} 2m")).stdout(Stdio::piped()).spawn().unwrap());
    let mut lines = BufReader::new(applying.0.stdout.take().unwrap()).lines().map(Result::unwrap);
    assert!(lines.any(|line| line.contains("Waiting for an answer from 3 of the replicas")));
    let _running = cluster.run();
    let rest: Vec<String> = lines.collect();
    assert!(applying.0.wait().unwrap().success(), "{rest:#?}");
}
