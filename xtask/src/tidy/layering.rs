//! Which of our crates may depend on which: drivers know no protocol, and protocols know no driver.
//!
//! The compiler refuses cycles only. This rule refuses every arrow that is not drawn here, so a new arrow is a decision
//! that somebody makes in this file.

use toml::{Table, Value};

use super::{Complaint, Files};

/// The crates that export functions to a browser, which the workspace's lint against `unsafe` would forbid.
const WASM: [&str; 2] = ["synod-wasm", "synod-verifier"];
/// Any crate of ours.
const ANY: &[&str] = &["*"];
/// What tests of protocols and attacks may use besides.
const WORLD: &[&str] = &["synod-testkit", "synod-sim", "synod-state", "synod-kv", "synod-storage"];

/// From the bottom up: a crate, the crates of ours that it may use, and those that its tests may use besides.
const LAYERS: [(&str, &[&str], &[&str]); 41] = [
    ("synod-kernel", &[], ANY),
    ("synod-disk", &[], &[]),
    ("synod-testkit", &["synod-kernel", "synod-disk"], &[]),
    ("synod-protocols", &["synod-kernel"], WORLD),
    ("synod-attacks", &["synod-kernel", "synod-testkit", "synod-protocols"], WORLD),
    ("synod-map", &["synod-kernel"], &[]),
    ("synod-governance", &["synod-kernel", "synod-map"], &["synod-state", "synod-testkit"]),
    ("synod-handover", &["synod-governance", "synod-kernel", "synod-map"], &["synod-state", "synod-testkit"]),
    ("synod-state", &["synod-kernel", "synod-governance", "synod-map"], ANY),
    ("synod-client-logic", &["synod-kernel", "synod-state"], &["synod-testkit"]),
    ("synod-schema", &["synod-kernel"], &[]),
    ("synod-verifier", &["synod-kernel", "synod-client-logic", "synod-schema"], &["synod-state", "synod-testkit"]),
    ("synod-kv", &["synod-kernel", "synod-state"], ANY),
    ("synod-etcd", &["synod-kernel", "synod-state", "synod-kv", "synod-governance"], ANY),
    ("synod-storage", &["synod-kernel", "synod-state", "synod-governance", "synod-disk"], ANY),
    ("synod-driver", &["synod-kernel", "synod-state", "synod-storage", "synod-governance", "synod-handover"], &[]),
    (
        "synod-sim",
        &["synod-kernel", "synod-testkit", "synod-state", "synod-storage", "synod-driver", "synod-client-logic"],
        &["synod-protocols", "synod-attacks", "synod-kv"],
    ),
    ("synod-spec", &[], &[]),
    // Translates what PBFT does into steps of the specification.
    (
        "synod-conformance",
        &["synod-kernel", "synod-protocols", "synod-driver", "synod-sim", "synod-spec"],
        &["synod-testkit"],
    ),
    ("synod-net", &["synod-kernel", "synod-state", "synod-driver", "synod-handover"], ANY),
    ("synod-folders", &["synod-kernel", "synod-storage", "synod-net", "synod-handover"], &[]),
    (
        "synod-client",
        &[
            "synod-kernel",
            "synod-state",
            "synod-storage",
            "synod-net",
            "synod-folders",
            "synod-client-logic",
            "synod-governance",
            "synod-handover",
        ],
        ANY,
    ),
    (
        "synod-node",
        &[
            "synod-kernel",
            "synod-state",
            "synod-storage",
            "synod-driver",
            "synod-net",
            "synod-folders",
            "synod-client",
            "synod-client-logic",
            "synod-governance",
            "synod-handover",
        ],
        ANY,
    ),
    (
        "synod-gateway",
        &[
            "synod-kernel",
            "synod-state",
            "synod-etcd",
            "synod-net",
            "synod-folders",
            "synod-client",
            "synod-client-logic",
            "synod-governance",
            "synod-keyring",
        ],
        ANY,
    ),
    ("synod-keyring", &["synod-kernel", "synod-folders", "synod-etcd"], ANY),
    (
        "synod-import",
        &["synod-kernel", "synod-state", "synod-folders", "synod-etcd"],
        &["synod-client", "synod-gateway", "synod-governance", "synod-testkit"],
    ),
    // Brings protocols, attacks and services together with the simulator, which knows none of them.
    (
        "synod-clusters",
        &[
            "synod-conformance",
            "synod-kernel",
            "synod-testkit",
            "synod-protocols",
            "synod-attacks",
            "synod-state",
            "synod-kv",
            "synod-storage",
            "synod-sim",
        ],
        &[],
    ),
    // The simulator's runs in which a cluster changes.
    (
        "synod-epochs",
        &[
            "synod-conformance",
            "synod-kernel",
            "synod-testkit",
            "synod-protocols",
            "synod-attacks",
            "synod-state",
            "synod-storage",
            "synod-driver",
            "synod-client-logic",
            "synod-etcd",
            "synod-governance",
            "synod-handover",
            "synod-kv",
            "synod-sim",
            "synod-stores",
        ],
        &["synod-spec"],
    ),
    (
        "synod-lab",
        &[
            "synod-kernel",
            "synod-testkit",
            "synod-protocols",
            "synod-attacks",
            "synod-state",
            "synod-etcd",
            "synod-sim",
            "synod-clusters",
        ],
        &["synod-epochs"],
    ),
    ("synod-lessons", &["synod-sim", "synod-lab"], &["synod-kernel"]),
    ("synod-wasm", &["synod-lab"], &[]),
    // What commands share: exit codes, output, logs, signals.
    ("synod-terminal", &["synod-folders", "synod-node"], &[]),
    // Where protocols and the node meet.
    (
        "synod-replica",
        &[
            "synod-kernel",
            "synod-protocols",
            "synod-state",
            "synod-net",
            "synod-folders",
            "synod-node",
            "synod-handover",
        ],
        &["synod-testkit"],
    ),
    (
        "synod-stores",
        &["synod-kernel", "synod-state", "synod-kv", "synod-etcd", "synod-governance"],
        &["synod-testkit"],
    ),
    // The lean program: nothing of the laboratory, neither here nor in the crates that it names.
    (
        "synod-server",
        &[
            "synod-kernel",
            "synod-state",
            "synod-storage",
            "synod-net",
            "synod-folders",
            "synod-client",
            "synod-node",
            "synod-replica",
            "synod-kv",
            "synod-etcd",
            "synod-stores",
            "synod-gateway",
            "synod-import",
            "synod-keyring",
            "synod-terminal",
            "synod-schema",
            "synod-client-logic",
            "synod-governance",
            "synod-handover",
        ],
        &["synod-testkit"],
    ),
    (
        "synod-liars",
        &[
            "synod-kernel",
            "synod-testkit",
            "synod-protocols",
            "synod-attacks",
            "synod-state",
            "synod-folders",
            "synod-node",
            "synod-replica",
        ],
        &[],
    ),
    ("synod-lab-commands", ANY, ANY),
    ("synod", ANY, ANY),
    // Written from docs/reference/wire.md alone: what it shared with the product could be wrong in both.
    ("synod-hostile", &[], &[]),
    ("xtask", &[], &[]),
    ("test-features", &[], &["synod"]),
];

/// Every dependency between our crates is one of the arrows above. Versions and lints are those of the workspace, which
/// forbids `unsafe`, and names each dependency below a reason.
pub(super) fn check(files: &Files) -> Vec<Complaint> {
    let mut complaints = Vec::new();
    for (path, text) in files.iter().filter(|(path, _)| path.ends_with("Cargo.toml")) {
        let sentences = match text.parse::<Table>() {
            Ok(manifest) if path == "Cargo.toml" => workspace(&manifest, text),
            // A workspace of its own, which nothing of ours is built with.
            Ok(manifest) if manifest.contains_key("workspace") => Vec::new(),
            Ok(manifest) => package(&manifest),
            Err(error) => vec![error.to_string()],
        };
        complaints.extend(sentences.into_iter().map(|sentence| (path.clone(), 1, sentence)));
    }
    complaints
}

fn workspace(manifest: &Table, text: &str) -> Vec<String> {
    let mut complaints = Vec::new();
    let workspace = &manifest["workspace"];
    if workspace["lints"]["rust"]["unsafe_code"].as_str() != Some("forbid") {
        complaints.push("unsafe code is not forbidden".to_owned());
    }
    let lines: Vec<&str> = text.lines().collect();
    for (name, dependency) in workspace["dependencies"].as_table().into_iter().flatten() {
        let line = lines.iter().position(|line| line.starts_with(&format!("{name} = ")));
        let is_explained = line.is_some_and(|line| lines[line - 1].starts_with("# "));
        if dependency.get("path").is_none() && !is_explained {
            complaints.push(format!("say in a comment above {name} why the project depends on it"));
        }
    }
    complaints
}

fn package(manifest: &Table) -> Vec<String> {
    let mut complaints = Vec::new();
    let name = manifest["package"]["name"].as_str().unwrap_or_default();
    if manifest.get("lints").and_then(|lints| lints.get("workspace")) != Some(&Value::Boolean(true))
        && !WASM.contains(&name)
    {
        complaints.push("add `[lints]` with `workspace = true`".to_owned());
    }
    let Some((_, uses, tests_use)) = LAYERS.iter().find(|(layer, ..)| *layer == name) else {
        complaints
            .push(format!("decide what {name} may depend on, and add it to LAYERS in xtask/src/tidy/layering.rs"));
        return complaints;
    };
    for kind in ["dependencies", "dev-dependencies", "build-dependencies"] {
        for (other, dependency) in manifest.get(kind).and_then(Value::as_table).into_iter().flatten() {
            if dependency.get("workspace").is_none() {
                complaints.push(format!("write `{other}.workspace = true`, and name its version once, in the root"));
            }
            // A crate may name itself, to switch on a feature for its own tests.
            let is_test = kind == "dev-dependencies";
            let further = if is_test { *tests_use } else { &[] };
            let mut allowed = uses.iter().chain(further);
            let is_ours = LAYERS.iter().any(|(layer, ..)| layer == other);
            if is_ours && !allowed.any(|it| it == other || *it == "*") && !(is_test && other == name) {
                complaints
                    .push(format!("{name} may not depend on {other} ({kind}); move what they share further down"));
            }
        }
    }
    complaints
}
