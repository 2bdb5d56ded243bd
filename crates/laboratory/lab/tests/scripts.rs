//! Performs each script, and compares everything that happens with its transcript.

use std::fs;
use std::path::{Path, PathBuf};
use synod_lab::Script;

/// Every script, in the order of their names.
fn scripts(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let mut found: Vec<PathBuf> =
        entries.flat_map(|path| if path.is_dir() { scripts(&path) } else { vec![path] }).collect();
    found.sort_unstable();
    found
}

/// Performs a script and compares it, or writes its transcript again if `SYNOD_REWRITE` is set.
fn play(path: &Path) -> Result<(), String> {
    let name = path.strip_prefix(env!("CARGO_MANIFEST_DIR")).unwrap().display();
    let text = fs::read_to_string(path).unwrap();
    if !text.starts_with("# ") {
        return Err(format!("{name}: the first lines have to describe the script"));
    }
    let script = Script::parse(&text).map_err(|error| format!("{name}: {error}"))?;
    let performance = script.play().map_err(|error| format!("{name}: {error}"))?;
    if std::env::var_os("SYNOD_REWRITE").is_some() {
        let rewritten = script.rewritten(&performance);
        fs::write(
            path,
            rewritten.map_err(|other| format!("{name}: another verdict is not to be written down: {other}"))?,
        )
        .unwrap();
        return Ok(());
    }
    match script.difference(&performance) {
        Some(difference) => Err(format!("{name}: {difference}")),
        None => Ok(()),
    }
}

#[test]
fn every_script_comes_out_as_it_is_written() {
    let all = scripts(&Path::new(env!("CARGO_MANIFEST_DIR")).join("scripts"));
    assert!(!all.is_empty(), "there are no scripts");
    let failures: Vec<String> = all.iter().filter_map(|path| play(path).err()).collect();
    let rewrite = "if that is right, SYNOD_REWRITE=1 cargo test -p synod-lab scripts writes it down";
    assert!(failures.is_empty(), "{}\n{rewrite}", failures.join("\n"));
}
