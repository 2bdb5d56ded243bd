//! Runs mdBook and its plugin for Mermaid in a scratch folder, so that neither writes into the repository.

use std::path::Path;
use std::process::Command;
use std::{fs, io};

use super::books::Book;
use super::{Files, naming, replace_folder};

/// The script that draws diagrams, which the plugin carries.
pub(super) fn mermaid(scratch: &Path) -> io::Result<Vec<u8>> {
    replace_folder(scratch, &Files::from([("book.toml".to_owned(), Vec::new())]))?;
    run(Command::new("mdbook-mermaid").arg("install").arg(scratch))?;
    let script = scratch.join("mermaid.min.js");
    fs::read(&script).map_err(naming(&script))
}

/// The files of one book, rendered with the settings in `docs/site`.
pub(super) fn render(book: &Book, repository: &Files, scratch: &Path) -> io::Result<Files> {
    let mut sources = Files::from([("src/SUMMARY.md".to_owned(), book.summary.clone().into_bytes())]);
    for (path, text) in &book.pages {
        sources.insert(format!("src/{path}"), text.clone().into_bytes());
    }
    for (path, bytes) in repository {
        if let Some(name) = path.strip_prefix("docs/site/") {
            sources.insert(name.to_owned(), bytes.clone());
        }
    }
    replace_folder(scratch, &sources)?;
    run(Command::new("mdbook").arg("build").arg(scratch).env("MDBOOK_BOOK__TITLE", book.title))?;
    read_folder(&scratch.join("book"))
}

/// Warnings are errors. mdBook only warns of a word like `<name>`, which it takes for a tag and does not show.
fn run(command: &mut Command) -> io::Result<()> {
    let ended = command.env("MDBOOK_LOG", "warn").output()?;
    let log = String::from_utf8_lossy(&ended.stderr);
    if !ended.status.success() || log.contains("WARN") {
        return Err(io::Error::other(format!("{} reports:\n{log}", command.get_program().display())));
    }
    Ok(())
}

fn read_folder(folder: &Path) -> io::Result<Files> {
    let mut files = Files::new();
    for entry in fs::read_dir(folder).map_err(naming(folder))? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if entry.file_type()?.is_dir() {
            let below = read_folder(&entry.path())?;
            files.extend(below.into_iter().map(|(path, bytes)| (format!("{name}/{path}"), bytes)));
        } else {
            files.insert(name, fs::read(entry.path())?);
        }
    }
    Ok(files)
}
