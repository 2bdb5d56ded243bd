//! `synod kv import`: printed keys are written, and invalid lines are reported.

use crate::support::{Cluster, Ended, command, synod, text};
use std::fs::File;
use std::io::{Read, Write};
use std::process::Stdio;
use synod_kernel::Protocol;

fn import(cluster: &Cluster, input: &str, more: &[&str]) -> Ended {
    let dir = cluster.path("client");
    let mut child = command(&[&["kv", "--dir", text(&dir), "import"], more].concat());
    let mut child = child.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
    child.wait_with_output().unwrap().into()
}

/// The same from a file, which the command can read twice.
fn import_file(cluster: &Cluster, input: &[u8]) -> Ended {
    let (dir, file) = (cluster.path("client"), cluster.path("input"));
    std::fs::write(&file, input).unwrap();
    let mut child = command(&["kv", "--dir", text(&dir), "--timeout", "60s", "import"]);
    child.stdin(File::open(file).unwrap()).output().unwrap().into()
}

#[test]
fn what_is_printed_is_written_and_can_be_read_as_it_was_given() {
    let cluster = Cluster::new();
    let _running = cluster.run();
    // More entries than one answer can hold.
    let line = |number| format!("key-{number:04}\tvalue {number}\n");
    let input: String = (0..1100).map(line).collect();
    let printed = import(&cluster, &input, &["--timeout", "60s"]).expect(0, &[]).output;
    let mut keys: Vec<&str> = printed.lines().collect();
    keys.sort_unstable();
    assert_eq!(keys, (0..1100).map(|number| format!("key-{number:04}")).collect::<Vec<_>>());
    let dir = cluster.path("client");
    let range = |more: &[&str]| synod(&[&["kv", "--dir", text(&dir), "range", ""], more].concat());
    assert_eq!(range(&[]).expect(0, &[]).output, input);
    let limited = range(&["--limit", "1050", "--json"]).expect(0, &[]).json();
    assert_eq!((limited["entries"].as_array().unwrap().len(), &limited["more"]), (1050, &true.into()));
    assert_eq!(range(&["--limit", "1050"]).expect(0, &["more, after `key-1049`"]).output.lines().count(), 1050);

    // From a pipe, the lines before the first invalid one are written; from a file, none are.
    let wrong = "a\t1\nb\t2\nno tab\nc\t3\n";
    let printed = import(&cluster, wrong, &["--json"]);
    let printed = printed.expect(64, &["line 3: no tab", "2 keys were written"]).output;
    let keys: Vec<serde_json::Value> = printed.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!([&keys[0]["key"], &keys[1]["key"]], ["a", "b"]);
    assert!(keys[0]["revision"].as_u64() < keys[1]["revision"].as_u64());
    let ended = import_file(&cluster, wrong.replace("a\t1", "a\tother").as_bytes());
    assert_eq!(ended.expect(64, &["line 3: no tab", "nothing was written"]).output, "");
    assert_eq!(range(&["b"]).expect(0, &[]).output, "a\t1\n");
}

#[test]
fn without_replicas_nothing_is_printed_and_the_end_is_3() {
    let cluster = Cluster::new();
    let ended = import(&cluster, "a\t1\n", &["--timeout", "1s"]);
    assert_eq!(ended.expect(3, &["too few replicas answered", "0 keys were written"]).output, "");
}

#[test]
fn a_value_from_a_file_is_written_byte_by_byte_up_to_the_largest() {
    let cluster = Cluster::plain(Protocol::Pbft);
    let _running = cluster.run();
    let (dir, file) = (cluster.path("client"), cluster.path("value"));
    let largest: String = "-1\t\n ".chars().cycle().take(1 << 20).collect();
    std::fs::write(&file, &largest).unwrap();
    let kv = |arguments: &[&str]| synod(&[&["kv", "--dir", text(&dir), "--timeout", "60s"], arguments].concat());
    kv(&["put", "large", "--file", text(&file)]).expect(0, &[]);
    assert_eq!(kv(&["get", "large", "--json"]).expect(0, &[]).json()["entry"]["value"], largest);
    assert!(kv(&["get", "large", "--raw"]).expect(0, &[]).output == largest, "other bytes came back");
    kv(&["put", "below zero", "-5"]).expect(0, &[]);
    assert_eq!(kv(&["get", "below zero"]).expect(0, &[]).output, "-5\n");
    assert_eq!(kv(&["get", "below zero", "--raw"]).expect(0, &[]).output, "-5");

    let refused = kv(&["range", "l"]).expect(64, &["key `large`", "the end of a line in the value", "--jsonl"]);
    assert_eq!(refused.output, "");
    let exported = kv(&["range", "", "--jsonl"]).expect(0, &[]).output;
    kv(&["del", "large"]).expect(0, &[]);
    import_file(&cluster, exported.as_bytes()).expect(0, &[]);
    assert!(kv(&["range", "", "--jsonl"]).expect(0, &[]).output == exported, "other bytes came back");

    let two_lines = import(&cluster, "{\"key\":\"a\\nb\",\"value\":\"\"}", &["--timeout", "60s"]);
    assert_eq!(two_lines.expect(0, &[]).output, "a\\nb\n", "one line for each key");

    // One answer holds one such value. The command is blocked on its output, so this write happens before the next page
    // is read.
    kv(&["put", "larger", "--file", text(&file)]).expect(0, &[]);
    let mut reading = command(&["kv", "--dir", text(&dir), "--timeout", "60s", "range", "l", "--jsonl"]);
    let mut reading = reading.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut first = [0];
    reading.stdout.as_mut().unwrap().read_exact(&mut first).unwrap();
    kv(&["put", "meanwhile", ""]).expect(0, &[]);
    let read: Ended = reading.wait_with_output().unwrap().into();
    let read = read.expect(1, &["not at one time"]).output;
    assert_eq!(read.lines().count(), 3);
}

#[test]
fn keys_move_to_a_store_with_etcds_data_model_and_can_be_saved_while_others_write() {
    let (old, new) = (Cluster::plain(Protocol::Pbft), Cluster::new());
    let _running = (old.run(), new.run());
    let kv = |cluster: &Cluster, arguments: &[&str]| {
        synod(&[&["kv", "--dir", text(&cluster.path("client")), "--timeout", "60s"], arguments].concat())
    };
    let entry = |key: String, value: &str| format!("{{\"key\":{key},\"value\":{value}}}\n");
    // More than one answer can hold, and what is hard to write: bytes, line ends, nothing, the longest key.
    let large = format!("\"{}\"", "x".repeat(1 << 20));
    let mut input: String = (0..5).map(|number| entry(format!("\"large-{number}\""), &large)).collect();
    input += &entry(r#"{"hex":"00ff"}"#.to_owned(), r#""two\nlines""#);
    input += &entry(format!("\"{}\"", "k".repeat(512)), r#""""#);
    import(&old, &input, &["--timeout", "60s", "--json"]).expect(0, &[]);
    let exported = kv(&old, &["range", "", "--jsonl"]).expect(0, &[]).output;
    import(&new, &exported, &["--timeout", "60s", "--json"]).expect(0, &[]);
    assert!(kv(&new, &["range", "", "--jsonl"]).expect(0, &[]).output == exported, "other bytes came back");

    // Only this store has such keys.
    let longer = entry(format!("\"{}\"", "k".repeat(1000)), r#""""#);
    import(&old, &longer, &[]).expect(64, &["1000 bytes: at most 512"]);
    import(&new, &longer, &["--timeout", "60s"]).expect(0, &[]);
    assert_eq!(kv(&new, &["range", "k", "l", "--jsonl", "--limit", "2"]).expect(0, &[]).output.lines().count(), 2);
    kv(&new, &["range", "k", "--limit", "2"]).expect(0, &["there is more, after `kkk"]);

    // The command is blocked on its output, so the key is written before the last page is read.
    let mut reading = command(&["kv", "--dir", text(&new.path("client")), "--timeout", "60s", "range", "l", "--jsonl"]);
    let mut reading = reading.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut first = [0];
    reading.stdout.as_mut().unwrap().read_exact(&mut first).unwrap();
    kv(&new, &["put", "meanwhile", ""]).expect(0, &[]);
    let read = Ended::from(reading.wait_with_output().unwrap()).expect(0, &[]).output;
    assert_eq!(read.lines().count(), 5);
}
