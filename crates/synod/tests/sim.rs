//! `synod sim`: verdicts, exit codes, and invalid arguments.

use crate::support::{Ended, synod, text};
use std::fs;
use std::path::{Path, PathBuf};

/// Runs `synod sim` with these arguments.
fn sim(arguments: &[&str]) -> Ended {
    synod(&[&["sim"], arguments].concat())
}

#[test]
fn a_campaign_is_judged_and_summed_up() {
    let four = ["--attack", "any", "--seeds", "4", "--jobs", "2"];
    let ended = sim(&four).expect(0, &["4 seeds, 2 at once"]);
    assert!(ended.output.ends_with("\nGOOD: no rule was broken in 4 seeds\n"), "the verdict comes last: {ended:#?}");
    assert!(ended.output.lines().count() < 15, "nobody finds a verdict in all that: {ended:#?}");
    let ended = sim(&[&four[..], &["--counts"]].concat()).expect(0, &[]);
    for part in ["What happened", "messages", "stable checkpoint", "GOOD: no rule was broken in 4 seeds"] {
        assert!(ended.output.contains(part), "no {part} in {ended:#?}");
    }
    let json = sim(&["--seed", "3", "--json"]).expect(0, &[]).json();
    assert_eq!((&json["seeds"], &json["violations"], &json["first"]), (&1.into(), &0.into(), &3.into()));
    assert!(json["messages"].as_u64().unwrap() > 100 && json["simulated_seconds"].as_f64().unwrap() > 0.01);
    assert!(json["sometimes"]["operations"].as_u64().unwrap() >= 200);
}

#[test]
fn clients_lie_where_somebody_wants_it() {
    let seed = ["--seed", "3", "--json"];
    let json = sim(&[&["--client-attack", "garble"], &seed[..]].concat()).expect(0, &[]).json();
    assert_eq!(json["clients"], "garble");
    assert!(json["sometimes"]["lies executed"].as_u64().unwrap() > 0, "{json}");
    let json = sim(&seed).expect(0, &[]).json();
    assert_eq!((&json["clients"], &json["sometimes"]["lies of clients"]), (&"none".into(), &0.into()));
}

#[test]
fn too_many_liars_do_harm_and_that_is_as_expected() {
    let beyond = ["--attack", "silent", "--beyond-f", "--seeds", "2"];
    let ended = sim(&beyond).expect(0, &[]);
    assert!(ended.output.contains("AS EXPECTED: with more liars than are tolerated, 2 of 2 seeds"), "{ended:#?}");
    let json = sim(&[&beyond[..], &["--json"]].concat()).expect(0, &[]).json();
    assert_eq!((&json["violations"], &json["broken"]["Liveness"]), (&2.into(), &2.into()));
    let replay = json["failures"][0]["replay"].as_str().unwrap();
    let again: Vec<&str> = replay.split(' ').skip(1).collect();
    assert!(synod(&again).expect(0, &[]).output.contains("1 of 1 seeds broke a rule"));
}

#[test]
fn nothing_run_is_inconclusive() {
    let ended = sim(&["--seeds", "0"]).expect(2, &[]);
    assert!(ended.output.contains("INCONCLUSIVE"), "{ended:#?}");
}

#[test]
fn few_seeds_are_not_complete() {
    sim(&["--seed", "3", "--complete"]).expect(2, &["not complete; never happened: ", "torn logs"]);
}

#[test]
fn shards_are_merged_to_what_one_run_comes_to() {
    let folder = tempfile::tempdir().unwrap();
    let campaign = ["--attack", "any", "--seeds", "4", "--first", "1", "--json"];
    let mut whole = sim(&campaign).expect(0, &[]).json();
    let files = ["0/2", "1/2"].map(|shard| {
        let file = folder.path().join(shard.replace('/', "-"));
        fs::write(&file, sim(&[&campaign[..], &["--shard", shard]].concat()).expect(0, &[]).output).unwrap();
        file
    });
    let [one, other] = [text(&files[0]), text(&files[1])];
    let mut merged = sim(&["merge", one, other, "--json"]).expect(0, &[]).json();
    for summary in [&mut whole, &mut merged] {
        for time in ["seconds", "processor_seconds"] {
            assert!(summary[time].take().as_f64().unwrap() > 0.0);
        }
    }
    assert_eq!(merged, whole);
    sim(&["merge", one]).expect(2, &["nobody knows what happened in 1/2"]);
    sim(&["merge", one, one]).expect(64, &["shard 0/2 is there twice"]);
    sim(&["merge", "no such file"]).expect(64, &["no such file"]);
    fs::write(&files[1], "{}").unwrap();
    sim(&["merge", one, other]).expect(64, &["not what `synod sim --json` writes"]);
}

#[test]
fn what_makes_no_sense_is_refused_by_name() {
    sim(&["--attack", "equivcoate"]).expect(64, &["no attack `equivcoate`", "did you mean `equivocate`?"]);
    sim(&["--protocol", "pbtf"]).expect(64, &["no protocol `pbtf`", "did you mean `pbft`?"]);
    sim(&["--attack", "silent", "--corrupt", "2"]).expect(64, &["--corrupt 2", "4 replicas tolerate 1", "--beyond-f"]);
    sim(&["--attack", "silent", "--corrupt", "1", "--beyond-f"]).expect(64, &["--corrupt 1 is not more than the 1"]);
    sim(&["--attack", "two-values"]).expect(64, &["no attack on pbft", "--protocol paxos --attack two-values"]);
    let json = sim(&["--attack", "SAFETY", "--seed", "1", "--json"]).expect(0, &[]).json();
    assert_eq!(json["attack"], "equivocate");
    sim(&["--attack", "flood"]).expect(64, &["done by clients", "--client-attack flood"]);
    sim(&["--corrupt", "1"]).expect(64, &["needs an --attack"]);
    sim(&["--attack", "silent", "--corrupt", "0"]).expect(64, &["nobody is there to carry it out"]);
    sim(&["--attack", "silent", "--corrupt", "5", "--beyond-f"]).expect(64, &["only 4 replicas"]);
    sim(&["--client-attack", "floood"]).expect(64, &["no attack of clients `floood`", "did you mean `flood`?"]);
    sim(&["--faults", "2"]).expect(64, &["--replicas 4 --faults 2", "at least 7"]);
    sim(&["--shard", "4/4"]).expect(64, &["0/4 for the first of four"]);
    sim(&["--seed", "1", "--seeds", "2"]).expect(64, &["cannot be used with"]);
    sim(&["--seeds", "x"]).expect(64, &["--seeds"]);
}

#[test]
fn the_catalogue_has_every_attack_with_its_story() {
    let catalogue = synod(&["attacks"]).expect(0, &[]).output;
    let json = synod(&["attacks", "--json"]).expect(0, &[]).json();
    let attacks = json.as_array().unwrap();
    for liars in ["replicas", "clients"] {
        assert!(attacks.iter().filter(|attack| attack["liars"] == liars).count() >= 2, "{json}");
    }
    for attack in attacks {
        for key in ["name", "story", "withstood"] {
            assert!(!attack[key].as_str().unwrap().is_empty(), "{attack}");
        }
        assert!(catalogue.contains(attack["name"].as_str().unwrap()));
        assert!(!attack["protocols"].as_array().unwrap().is_empty(), "{attack}");
    }
    let brief = synod(&["attacks", "--brief"]).expect(0, &[]).output;
    assert_eq!(brief.lines().count(), attacks.len(), "{brief}");
    for text in [&brief, &catalogue] {
        assert!(text.lines().all(|line| line.chars().count() <= 80), "wider than a terminal: {text}");
    }
    let two = synod(&["attacks", "silent", "flood", "--json"]).expect(0, &[]).json();
    assert_eq!(two.as_array().unwrap().len(), 2, "{two}");
    for attack in attacks {
        let Some(other) = attack["also_called"].as_str() else { continue };
        let shown = synod(&["attacks", other, "--json"]).expect(0, &[]).json();
        assert!(shown.as_array().unwrap().contains(attack), "{other} does not show {attack}");
    }
    synod(&["attacks", "SAFTY"]).expect(64, &["did you mean `SAFETY`?"]);
    synod(&["attacks", "silnt"]).expect(64, &["there is no attack `silnt`", "did you mean `silent`?"]);
}

/// Runs a simulation in which two of four replicas lie, and returns its trace in `folder` and the broken rule.
fn broken(folder: &Path) -> (PathBuf, String) {
    let keep = ["--failures", text(folder), "--fail-fast", "--jobs", "1"];
    let beyond = ["--attack", "equivocate", "--corrupt", "2", "--beyond-f", "--first", "1", "--seeds", "60"];
    let ended = sim(&[&beyond[..], &keep].concat()).expect(0, &["breaks ", "synod sim shrink"]);
    assert!(ended.output.contains("AS EXPECTED"), "{ended:#?}");
    let path = fs::read_dir(folder).unwrap().next().unwrap().unwrap().path();
    let name = path.file_stem().unwrap().to_str().unwrap().to_owned();
    (path, name.split('-').nth(2).unwrap().to_owned())
}

#[test]
fn a_failure_is_kept_shrunk_and_told_and_plays_again() {
    let folder = tempfile::tempdir().unwrap();
    let (file, rule) = broken(folder.path());
    let (name, short) = (text(&file), folder.path().join("short.trace"));
    let ended = sim(&["replay", name]).expect(0, &[]);
    let parts =
        ["r0 to r3, of which 1 may be faulty", "The attacker owns", &format!("{rule} was broken"), "as expected"];
    for part in parts {
        assert!(ended.output.contains(part), "no {part} in {ended:#?}");
    }
    let shrunk = sim(&["shrink", name, "--attempts", "400", "--out", text(&short)]).expect(0, &["events and"]);
    let replayed = sim(&["replay", text(&short)]).expect(0, &[]);
    assert_eq!(shrunk.output, replayed.output);
    // "380 events and 185 choices, of 2,960 and 3,758". A long run is printed only in part, so the number of lines
    // proves nothing.
    let sizes = shrunk.errors.lines().find(|line| line.contains("events and")).unwrap().replace([',', ';'], "");
    let sizes: Vec<u64> = sizes.split(' ').filter_map(|word| word.parse().ok()).collect();
    assert!(2 * sizes[0] < sizes[2] && 2 * sizes[1] < sizes[3], "{shrunk:#?}");

    let changed = fs::read_to_string(&short).unwrap();
    let expected = changed.replace(&format!("expected breaks {rule}"), "expected breaks Wire");
    fs::write(&short, expected).unwrap();
    let other = sim(&["replay", text(&short), "--near"]).expect(1, &[]);
    assert!(other.output.contains("NOT AS EXPECTED: in this trace Wire was broken"), "{other:#?}");
    // The original trace certainly has choices.
    let long = fs::read_to_string(&file).unwrap();
    let (head, choices) = long.split_once("\nchoices ").unwrap();
    fs::write(&file, format!("{head}\nchoices {}", choices.replacen('/', " or not/", 1))).unwrap();
    sim(&["replay", name]).expect(70, &["not the run of the trace", "or not`", "--near"]);
}

#[test]
fn what_is_no_trace_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("some.trace");
    let replay = |contents: &str| {
        fs::write(&file, contents).unwrap();
        sim(&["replay", text(&file)])
    };
    replay("").expect(64, &["some.trace: line 1: this is no trace"]);
    replay("synod-trace 99\n").expect(64, &["line 1: the trace has version 99, and this program reads version 1"]);
    replay("synod-trace 1\nsynod 0.1.0\n").expect(64, &["line 3: the trace ends here", "cut off"]);
    fs::write(&file, b"a\x80b").unwrap();
    sim(&["shrink", text(&file)]).expect(64, &["some.trace: line 1 is not UTF-8"]);
    sim(&["replay", "no such file"]).expect(64, &["no such file"]);
    sim(&["replay"]).expect(64, &["FILE"]);
}

#[test]
fn a_script_is_played_compared_and_written() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("some.txt");
    fs::write(&file, "# One puts.\n\ncluster pbft\nc0 put x = 1\nrun\n").unwrap();
    let script = ["script", text(&file)];
    let ended = sim(&script).expect(0, &[]);
    assert!(ended.output.contains("r0 r1 r2 r3 executes  1: put x = 1"), "{ended:#?}");
    sim(&["script", text(&file), "--write"]).expect(0, &[]);
    let written = fs::read_to_string(&file).unwrap();
    assert_eq!(written, ended.output);
    let as_windows_saves_it = format!("\u{feff}{}", written.replace('\n', "\r\n"));
    fs::write(&file, &as_windows_saves_it).unwrap();
    assert_eq!(sim(&script).expect(0, &[]).output, written);
    fs::write(&file, as_windows_saves_it.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>()).unwrap();
    assert_eq!(sim(&script).expect(0, &[]).output, written);
    fs::write(&file, written.replace("executes  1: put x = 1", "executes  1: put x = 2")).unwrap();
    sim(&script).expect(1, &["some.txt: line ", "put x = 2` was expected, and `", "put x = 1` came"]);
    fs::write(&file, "cluster pbft\nrnu\n").unwrap();
    sim(&script).expect(64, &["some.txt: line 2: there is no command `rnu`; did you mean `run`?"]);
}
