//! Builds the static site: both books, the files that they link to, and the course.
//!
//! Everything has the same path in the site as in the repository, so relative links hold in both. mdBook renders each
//! book on its own. The results fit into one folder, because it names a book's sidebar and search index by their hash.

mod books;
mod links;
mod mdbook;

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::{env, fs};

use crate::{repository, steps};
use books::Book;

/// The options of `cargo xtask site`.
#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Take this exported course, and build neither synod nor the simulator.
    #[arg(long, value_name = "FILE")]
    course: Option<PathBuf>,
}

/// Builds the site, or prints what is wrong and leaves the last site as it is. Returns whether it was built.
pub(crate) fn run(root: &Path, options: &Options, output: &mut dyn Write) -> io::Result<bool> {
    steps::require_mdbook()?;
    let target = root.join(env::var_os("CARGO_TARGET_DIR").unwrap_or("target".into()));
    let repository = repository::read(root)?;
    let books = [
        Book::from_index("synod: the manual", &["README.md", MANUAL], &repository)?,
        Book::from_index("synod: internals", &[INTERNALS], &repository)?,
    ];
    let mut site = render(&books, &repository, &target.join("site-sources"))?;

    // The course takes minutes to build, so mistakes in the pages are reported first.
    site.insert(COURSE.to_owned(), Vec::new());
    let complaints = [books::misplaced(&books, &repository), links::broken(&site)].concat();
    if !complaints.is_empty() {
        writeln!(output, "{}\nsite: {} errors", complaints.join("\n"), complaints.len())?;
        return Ok(false);
    }
    if options.course.is_none() && !steps::run_one(root, &steps::course(), output)? {
        return Ok(false);
    }
    let course = options.course.clone().unwrap_or(target.join(COURSE));
    site.insert(COURSE.to_owned(), fs::read(&course).map_err(naming(&course))?);

    let folder = target.join("site");
    replace_folder(&folder, &site)?;
    writeln!(output, "site: {} files; open {}", site.len(), folder.join("index.html").display())?;
    Ok(true)
}

const MANUAL: &str = "docs/README.md";
const INTERNALS: &str = "docs/auditing/README.md";
const COURSE: &str = "course/index.html";

/// The contents of files, by their paths from the root of the repository or of the site.
type Files = BTreeMap<String, Vec<u8>>;

/// The site without the course. The folder `scratch` is overwritten.
fn render(books: &[Book], repository: &Files, scratch: &Path) -> io::Result<Files> {
    let mut site = Files::from([("mermaid.min.js".to_owned(), mdbook::mermaid(scratch)?)]);
    for book in books {
        add_missing(&mut site, mdbook::render(book, repository, scratch)?);
    }
    let linked = Book::of_files(&links::absent_targets(&site), repository);
    add_missing(&mut site, mdbook::render(&linked, repository, scratch)?);
    for path in links::absent_targets(&site) {
        if let Some(bytes) = repository.get(&path) {
            site.insert(path, bytes.clone());
        }
    }
    let mut finished = Files::new();
    for (path, html) in links::pages(&site) {
        let html = html.replacen("<main>", &format!("{}<main>", navigation(path)), 1);
        finished.insert(path.to_owned(), links::redirect(path, &html, &site).into_bytes());
    }
    site.extend(finished);
    Ok(site)
}

/// Each book brings a front page, and the site keeps that of the first.
fn add_missing(site: &mut Files, book: Files) {
    for (path, bytes) in book {
        site.entry(path).or_insert(bytes);
    }
}

/// The links to the parts of the site, which stand above every page.
fn navigation(page: &str) -> String {
    let root = "../".repeat(page.matches('/').count());
    let parts = [("Home", "README.md"), ("Manual", MANUAL), ("Internals", INTERNALS), ("Course", COURSE)];
    let links = parts.map(|(name, path)| format!("<a href=\"{root}{}\">{name}</a>", path.replace(".md", ".html")));
    format!("<nav class=\"parts\" aria-label=\"Parts of the site\">{}</nav>", links.concat())
}

/// Makes the folder hold these files and no others.
fn replace_folder(folder: &Path, files: &Files) -> io::Result<()> {
    if folder.exists() {
        fs::remove_dir_all(folder).map_err(naming(folder))?;
    }
    for (path, bytes) in files {
        let path = folder.join(path);
        fs::create_dir_all(path.parent().unwrap_or(folder)).map_err(naming(&path))?;
        fs::write(&path, bytes).map_err(naming(&path))?;
    }
    Ok(())
}

/// Adds the path to an error.
fn naming(path: &Path) -> impl Fn(io::Error) -> io::Error {
    move |error| io::Error::new(error.kind(), format!("{}: {error}", path.display()))
}

#[cfg(test)]
mod tests;
