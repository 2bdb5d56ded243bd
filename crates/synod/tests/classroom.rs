//! `synod lab coordinator`, `synod lab node` and `synod lab demo`: what people type in terminals, and what they read
//! there.

use crate::support::{command, free_ports, synod};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::thread;

/// A process in a terminal of its own, which is ended when this is dropped.
struct Terminal {
    child: Child,
    lines: Receiver<String>,
}

impl Terminal {
    /// Keeps the standard input of the process open, without typing anything.
    fn open(arguments: &[&str]) -> Self {
        let mut starting = command(&[&["lab"], arguments].concat());
        let starting = starting.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = starting.spawn().unwrap();
        let (shown, lines) = channel();
        let screens: [Box<dyn Read + Send>; 2] =
            [Box::new(child.stdout.take().unwrap()), Box::new(child.stderr.take().unwrap())];
        for screen in screens {
            let shown = shown.clone();
            // Reads on even if the test does not, so that the process does not block on a full pipe.
            thread::spawn(move || {
                BufReader::new(screen).lines().map_while(Result::ok).all(|line| shown.send(line).is_ok())
            });
        }
        Self { child, lines }
    }

    /// Reads until each of these words was on some line, and returns the last line.
    #[track_caller]
    fn read(&self, words: &[&str]) -> String {
        let (mut missing, mut seen) = (words.to_vec(), Vec::new());
        while !missing.is_empty() {
            let Ok(line) = self.lines.recv() else { panic!("it ended without {missing:?}: {seen:#?}") };
            missing.retain(|word| !line.contains(word));
            seen.push(line);
        }
        seen.pop().unwrap_or_default()
    }

    fn say(&mut self, line: &str) {
        writeln!(self.child.stdin.as_ref().unwrap(), "{line}").unwrap();
    }

    fn signal(&self, name: &str) {
        assert!(Command::new("kill").args([name, &self.child.id().to_string()]).status().unwrap().success());
    }

    /// Waits until the process has ended, with its standard input still open.
    fn ended(&mut self) -> Option<i32> {
        let stdin = self.child.stdin.take();
        let code = self.child.wait().unwrap().code();
        drop(stdin);
        code
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// A coordinator, and the arguments with which nodes find it.
struct Coordinator {
    terminal: Terminal,
    port: String,
    key: String,
}

impl Coordinator {
    fn open(nodes: &str) -> Self {
        let terminal = Terminal::open(&["coordinator", "127.0.0.1", "0", "--replicas", nodes]);
        let line = terminal.read(&["--coord-port"]);
        let after = |word| line.split_whitespace().skip_while(|other| *other != word).nth(1).unwrap().to_owned();
        Self { port: after("--coord-port"), key: after("--coord-key"), terminal }
    }

    /// The arguments to start a node at this port.
    fn invite<'a>(&'a self, port: &'a str, more: &[&'a str]) -> Vec<&'a str> {
        let known = ["node", "127.0.0.1", port, "--coord-ip", "127.0.0.1", "--coord-port", &self.port];
        [&known, more].concat()
    }

    fn node(&self, port: &str) -> Terminal {
        Terminal::open(&self.invite(port, &["--coord-key", &self.key]))
    }
}

#[test]
fn values_are_propagated_and_seen_everywhere_until_all_are_told_to_exit() {
    let mut coordinator = Coordinator::open("3");
    let mut nodes = [(); 3].map(|()| coordinator.node("0"));
    let terminal = &mut coordinator.terminal;
    terminal.read(&["node 0: is ready", "node 1: is ready", "node 2: is ready"]);
    terminal.say("propagate 1 0 first words");
    let everywhere = [0, 1, 2].map(|node| format!("node {node}: position 0 is first words"));
    let everywhere = everywhere.each_ref().map(String::as_str);
    terminal.read(&[&everywhere[..], &["node 1: was answered: first words stands there"]].concat());
    terminal.say("propagate 2 5 too early");
    terminal.read(&["node 2: was answered: that position is in the future; 1 is next"]);
    terminal.say("propagate 0 0 too late");
    terminal.read(&["node 0: was answered: first words stands there"]);
    terminal.say("exit 2");
    terminal.read(&["node 2: is gone"]);
    terminal.say("propagate 2 1 nobody");
    terminal.read(&["node 2 is gone"]);
    terminal.say("propagate 1 1 two of three");
    terminal.read(&["node 0: position 1 is two of three"]);
    terminal.say("exit");
    assert_eq!(terminal.ended(), Some(0));
    assert_eq!(nodes.each_mut().map(Terminal::ended), [Some(0); 3]);
}

#[test]
fn a_node_can_be_stopped_and_started_again_while_others_gather() {
    let port = free_ports(1).to_string();
    let mut coordinator = Coordinator::open("3");
    let mut first = coordinator.node(&port);
    coordinator.terminal.read(&["registered from"]);
    let second = synod(&[&["lab"], &coordinator.invite(&port, &[])[..]].concat());
    second.expect(1, &["cannot listen on 127.0.0.1:", &port]);
    first.signal("-INT");
    assert_eq!(first.ended(), Some(0));
    coordinator.terminal.read(&["node 0 has left"]);
    let mut again = coordinator.node(&port);
    coordinator.terminal.read(&["registered from"]);
    coordinator.terminal.signal("-INT");
    assert_eq!(coordinator.terminal.ended(), Some(0));
    again.read(&["the coordinator is gone"]);
    assert_eq!(again.ended(), Some(3));
}

#[test]
fn what_is_mistyped_on_a_node_costs_the_cluster_no_place() {
    let mut coordinator = Coordinator::open("1");
    let stranger = "ab".repeat(32);
    for (more, code, words) in [
        (&["--attack", "saftey"][..], 64, "there is no attack `saftey`"),
        (&["--attack", "equivocate"], 64, "there is no attack `equivocate`"),
        (&["--attack", "ignore_prepared"], 64, "so few replicas tolerate no faulty one"),
        (&["--guard"], 64, "give --guard to its coordinator, too"),
        (&["--coord-key", &stranger], 4, "has the key"),
    ] {
        synod(&[&["lab"], &coordinator.invite("0", more)[..]].concat()).expect(code, &[words]);
    }
    let mut node = coordinator.node("0");
    coordinator.terminal.read(&["node 0: is ready"]);
    let late = synod(&[&["lab"], &coordinator.invite("0", &[])[..]].concat());
    late.expect(1, &["the coordinator refuses this node: all 1 nodes are there already"]);
    // It continues without anybody typing anything.
    node.signal("-KILL");
    coordinator.terminal.read(&["all nodes are gone"]);
    assert_eq!(coordinator.terminal.ended(), Some(0));
    assert_eq!(node.ended(), None);
}

#[test]
fn nodes_end_when_the_coordinator_vanishes() {
    for (signal, code) in [("-KILL", None), ("-INT", Some(0))] {
        let mut coordinator = Coordinator::open("1");
        let mut node = coordinator.node("0");
        coordinator.terminal.read(&["node 0: is ready"]);
        coordinator.terminal.signal(signal);
        assert_eq!(coordinator.terminal.ended(), code);
        node.read(&["the coordinator is gone"]);
        assert_eq!(node.ended(), Some(3));
    }
}

/// The exit code and the report of a demonstration.
fn demo(arguments: &[&str]) -> (i32, serde_json::Value) {
    let ended = synod(&[&["lab", "demo", "--exit", "--json"], arguments].concat());
    (ended.code, ended.json())
}

#[test]
fn three_nodes_agree_on_a_value_at_each_position() {
    let (code, report) = demo(&[]);
    assert_eq!((code, &report["verdict"], &report["positions"]), (0, &"safe".into(), &6.into()), "{report}");
}

#[test]
fn nodes_with_a_guard_prove_that_a_leader_proposed_two_values() {
    let (code, report) = demo(&["--attack", "SAFETY"]);
    assert_eq!((code, &report["verdict"]), (1, &"violated".into()), "{report}");
    let (code, report) = demo(&["--attack", "SAFETY", "--guard"]);
    let accused = vec![0].into();
    assert_eq!((code, &report["verdict"], &report["accused"]), (0, &"detected".into(), &accused), "{report}");
}

#[test]
fn there_are_as_many_nodes_as_the_protocol_needs_to_tolerate_a_faulty_one() {
    for protocol in ["pbft", "byzantine-paxos"] {
        let (code, report) = demo(&["--protocol", protocol, "--attack", "safety"]);
        assert_eq!((code, &report["nodes"]), (0, &4.into()), "{report}");
    }
}

#[test]
fn mistakes_are_explained_before_anything_starts() {
    // Something listens at this port, and it is no coordinator.
    let other = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = other.local_addr().unwrap().port().to_string();
    thread::spawn(move || other.incoming().for_each(drop));
    let node = ["lab", "node", "127.0.0.1", "0", "--coordip", "127.0.0.1", "--coordport", &port];
    for (arguments, code, words) in [
        (
            &["lab", "demo", "--protocol", "pbft", "--replicas", "3", "--attack", "safety"][..],
            64,
            "--replicas 3: so few",
        ),
        (&["lab", "demo", "--attack", "saftey"], 64, "there is no attack `saftey`"),
        (&["lab", "demo", "--protocol", "pbft", "--guard", "--replicas", "4"], 64, "nothing to guard"),
        (&node, 3, "no coordinator at 127.0.0.1:"),
    ] {
        synod(arguments).expect(code, &[words]);
    }
}
