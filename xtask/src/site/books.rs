//! Decides which pages each book has, and in which order. The tables on a book's index page are the only list of them.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use regex::Regex;

use super::Files;
use super::links::resolve;

/// What mdBook needs to render one book.
#[derive(Debug, Default)]
pub(super) struct Book {
    pub(super) title: &'static str,
    /// The table of contents, in the format of mdBook's `SUMMARY.md`.
    pub(super) summary: String,
    /// The Markdown of each page, by its path.
    pub(super) pages: BTreeMap<String, String>,
}

impl Book {
    /// The book that opens with the pages `front`, the last of which is its index.
    ///
    /// Each link in the first column of a table is a chapter, and the heading above the table names a part. A link that
    /// ends with a slash stands for all pages in that folder. Fails if a listed page does not exist.
    pub(super) fn from_index(title: &'static str, front: &[&str], repository: &Files) -> io::Result<Self> {
        let mut book = Self { title, ..Self::default() };
        for path in front {
            let text = page(path, repository)?;
            book.add(&format!("- [{}]", heading(&text)), path, text);
        }
        let index = front.last().expect("a book has an index");
        let link = Regex::new(r"\[([^\]]+)\]\(([^)]+)\)").expect("it is written here");
        let mut part = None;
        for line in page(index, repository)?.lines() {
            part = line.strip_prefix("## ").or(part);
            let first_cell = line.strip_prefix('|').and_then(|row| row.split('|').next()).unwrap_or_default();
            for (_, [name, target]) in link.captures_iter(first_cell).map(|found| found.extract()) {
                if let Some(part) = part.take() {
                    book.summary += &format!("\n# {part}\n\n");
                }
                let path = resolve(index, target);
                if target.ends_with('/') {
                    book.add_folder(name, &path, repository)?;
                } else {
                    book.add(&format!("- [{name}]"), &path, page(&path, repository)?);
                }
            }
        }
        Ok(book)
    }

    /// The book that shows those of `paths` which are text files or folders of the repository.
    pub(super) fn of_files(paths: &BTreeSet<String>, repository: &Files) -> Self {
        let mut book = Self { title: "synod: files", ..Self::default() };
        for path in paths.iter().filter(|path| !path.ends_with(".svg")) {
            let list: String = names_in(path, repository).map(|name| format!("- {}\n", raw_link(name))).collect();
            if !list.is_empty() {
                book.add(&format!("- [{path}/]"), &format!("{path}/README.md"), format!("# {path}/\n\n{list}"));
            } else if let Some(Ok(text)) = repository.get(path).map(|bytes| str::from_utf8(bytes)) {
                book.add(&format!("- [{path}]"), &format!("{path}.md"), file_page(path, text));
            }
        }
        book
    }

    fn add(&mut self, entry: &str, path: &str, text: String) {
        self.summary += &format!("{entry}({path})\n");
        self.pages.insert(path.to_owned(), text);
    }

    /// Adds a page that lists the pages of a folder, and those pages below it.
    fn add_folder(&mut self, title: &str, folder: &str, repository: &Files) -> io::Result<()> {
        let index = format!("{folder}/README.md");
        self.summary += &format!("- [{title}]({index})\n");
        let mut list = format!("# {title}\n\n");
        for name in names_in(folder, repository).filter(|name| name.ends_with(".md") && *name != "README.md") {
            let path = format!("{folder}/{name}");
            let text = page(&path, repository)?;
            list += &format!("- [{}]({name})\n", heading(&text));
            self.add(&format!("  - [{}]", heading(&text)), &path, text);
        }
        let text = page(&index, repository).unwrap_or(list);
        self.pages.insert(index, text);
        Ok(())
    }
}

/// A complaint for each page under `docs/` that is in no book, and for each page that is in several.
pub(super) fn misplaced(books: &[Book], repository: &Files) -> Vec<String> {
    let mut complaints = Vec::new();
    for path in repository.keys().filter(|path| path.ends_with(".md")) {
        let count = books.iter().filter(|book| book.pages.contains_key(path)).count();
        if count == 0 && path.starts_with("docs/") {
            complaints.push(format!("{path}: is in no book; list it in {} or {}", super::MANUAL, super::INTERNALS));
        } else if count > 1 {
            complaints.push(format!("{path}: is in both books; list it in one index only"));
        }
    }
    complaints
}

fn page(path: &str, repository: &Files) -> io::Result<String> {
    match repository.get(path) {
        Some(bytes) => Ok(String::from_utf8_lossy(bytes).into_owned()),
        None => Err(io::Error::other(format!("{path}: an index lists this page, but it does not exist"))),
    }
}

fn heading(page: &str) -> &str {
    page.lines().find_map(|line| line.strip_prefix("# ")).unwrap_or("Untitled")
}

/// The files at any depth below a folder, by their paths from that folder.
fn names_in<'a>(folder: &'a str, repository: &'a Files) -> impl Iterator<Item = &'a str> {
    repository.keys().filter_map(move |path| path.strip_prefix(folder)?.strip_prefix('/'))
}

/// A page that shows a file, which browsers would otherwise only offer to save.
fn file_page(path: &str, text: &str) -> String {
    let name = path.rsplit('/').next().unwrap_or(path);
    let language = name.rsplit_once('.').map_or("text", |(_, extension)| extension);
    let mut fence = "```".to_owned();
    while text.contains(&fence) {
        fence.push('`');
    }
    format!("# {path}\n\nDownload {}.\n\n{fence}{language}\n{}\n{fence}\n", raw_link(name), text.trim_end())
}

/// A link to the file itself, and not to a page that shows it.
fn raw_link(name: &str) -> String {
    // mdBook would turn the ending `.md` into `.html`.
    format!("<a download href=\"{}\">`{name}`</a>", name.replace(".md", "%2Emd"))
}
