//! What people type, and what they are told.
#![allow(clippy::unwrap_used)]

use super::*;

fn typed(line: &str) -> Result<Option<Command>, String> {
    let membership = Protocol::Pbft.membership(4, 1).unwrap();
    parse(line.as_bytes(), Protocol::Pbft, &membership)
}

#[track_caller]
fn is(line: &str, command: Command) {
    assert_eq!(typed(line), Ok(Some(command)), "{line}");
}

#[track_caller]
fn refused(line: &str, words: &str) {
    let told = typed(line).unwrap_err();
    assert!(told.contains(words), "{line}: {told}");
}

#[test]
fn a_backslash_begins_what_is_about_the_replicas() {
    is(r"\status", Command::Status);
    is(r"  \kill 3 ", Command::Kill(ReplicaId::new(3)));
    is(r"\start 0", Command::Start(ReplicaId::new(0)));
    is(r"\lie 2 lying-replies", Command::Lie(ReplicaId::new(2), "lying-replies"));
    is(r"\partition 0 3", Command::Partition([0, 3].map(ReplicaId::new).into()));
    is(r"\q", Command::Quit);
    assert_eq!(typed("  "), Ok(None));
}

#[test]
fn the_rest_is_for_the_store_and_quoted_as_in_a_shell() {
    let words = |words: &[&str]| Command::Store(words.iter().map(|word| (*word).to_owned()).collect());
    is("put hello 'my world'", words(&["put", "hello", "my world"]));
    is(r#"range "" --limit 5"#, words(&["range", "", "--limit", "5"]));
    is("delete $HOME", words(&["delete", "$HOME"]));
}

#[test]
fn errors_name_what_to_type_instead() {
    refused(r"\kill", r"type \kill N, where N is a replica: 0 to 3");
    refused(r"\kill 4", "there is no replica `4`: they are 0 to 3");
    refused(r"\kill alice", "0 to 3");
    refused(r"\lie 1", r"type \lie N ATTACK");
    refused(r"\lie 1 lying-reply", "did you mean `lying-replies`?");
    refused(r"\partition 0 1 2 3", "only some");
    refused(r"\hlep", r"\help");
    refused("quit", r"\quit");
    refused("etcdctl put a b", "put, import, get");
    refused("put 'a", "a quote has no end");
    let told = parse(br"\lie 1 equivocate", Protocol::Paxos, &Protocol::Paxos.membership(3, 1).unwrap());
    assert!(told.unwrap_err().contains("equivocate"), "Paxos does not withstand it");
}
