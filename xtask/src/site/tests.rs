//! Tables of contents and links, on a few made-up files. The step `site` of CI runs mdBook on the real ones.
#![allow(clippy::unwrap_used)]

use super::books::{Book, misplaced};
use super::links::{absent_targets, broken, redirect};
use super::{Files, MANUAL};

fn files(files: &[(&str, &str)]) -> Files {
    files.iter().map(|(path, text)| (path.to_string(), text.as_bytes().to_vec())).collect()
}

fn manual(repository: &Files) -> Book {
    Book::from_index("manual", &[MANUAL], repository).unwrap()
}

#[test]
fn the_first_column_of_the_index_is_the_table_of_contents() {
    let index = "# Index\n## Prose\nSee [C](c.md).\n## Part\n| [B](b.md), [A](../a.md) | like [C](c.md) |\n";
    let book = manual(&files(&[(MANUAL, index), ("a.md", ""), ("docs/b.md", ""), ("docs/c.md", "")]));
    assert_eq!(book.summary, "- [Index](docs/README.md)\n\n# Part\n\n- [B](docs/b.md)\n- [A](a.md)\n");
}

#[test]
fn a_folder_in_the_index_stands_for_its_pages() {
    let book = manual(&files(&[(MANUAL, "| [All](d/) |"), ("docs/d/1.md", "# One"), ("docs/d2/2.md", "# Two")]));
    assert!(book.summary.ends_with("- [All](docs/d/README.md)\n  - [One](docs/d/1.md)\n"), "{}", book.summary);
    assert_eq!(book.pages["docs/d/README.md"], "# All\n\n- [One](1.md)\n");
}

#[test]
fn a_listed_page_has_to_exist() {
    let error = Book::from_index("manual", &[MANUAL], &files(&[(MANUAL, "| [A](a.md) |")])).unwrap_err();
    assert!(error.to_string().starts_with("docs/a.md: "), "{error}");
}

#[test]
fn each_page_under_docs_is_in_exactly_one_book() {
    let repository = files(&[(MANUAL, ""), ("docs/lost.md", ""), ("docs/a.svg", ""), ("crates/README.md", "")]);
    let complaints = misplaced(&[manual(&repository)], &repository);
    assert!(complaints.len() == 1 && complaints[0].starts_with("docs/lost.md: is in no book"), "{complaints:?}");
    let complaints = misplaced(&[manual(&repository), manual(&repository)], &repository);
    assert!(complaints[0].starts_with("docs/README.md: is in both books"), "{complaints:?}");
}

#[test]
fn linked_files_and_folders_get_pages_and_pictures_do_not() {
    let repository = files(&[("a.rs", "/// ```\n"), ("unlinked.rs", ""), ("deploy/x/b.md", ""), ("c.svg", "")]);
    let site = files(&[("index.html", r#"<a href="a.rs"><a href="deploy/"><img src="c.svg"><a href="gone">"#)]);
    let book = Book::of_files(&absent_targets(&site), &repository);
    assert_eq!(book.pages.keys().collect::<Vec<_>>(), ["a.rs.md", "deploy/README.md"]);
    assert!(book.pages["a.rs.md"].ends_with("\n````rs\n/// ```\n````\n"));
    let listing = files(&[("deploy/index.html", &book.pages["deploy/README.md"])]);
    assert_eq!(Vec::from_iter(absent_targets(&listing)), ["deploy/x/b.md"]);
}

#[test]
fn links_to_readmes_folders_and_files_lead_to_their_pages() {
    let site = files(&[("index.html", ""), ("deploy/index.html", ""), ("a.yml", ""), ("a.yml.html", "")]);
    for (link, expected) in [
        ("../README.html#limits", "../index.html#limits"),
        ("../deploy", "../deploy/index.html"),
        ("../deploy/", "../deploy/index.html"),
        ("../a.yml", "../a.yml.html"),
        ("#here", "#here"),
        ("https://example.org/README.html", "https://example.org/README.html"),
    ] {
        assert_eq!(redirect("docs/a.html", &format!("<a href=\"{link}\">"), &site), format!("<a href=\"{expected}\">"));
    }
    let download = r#"<a download="" href="a.yml">"#;
    assert_eq!(redirect("a.yml.html", download, &site), download);
}

#[test]
fn a_link_is_broken_unless_the_site_has_its_file_and_its_anchor() {
    let count = |html: &str| broken(&files(&[("docs/a.html", html), ("b.html", r#"<h2 id="there">"#)])).len();
    for link in ["../b.html", "../b.html#there", "./a.html", "https://example.org/#x"] {
        assert_eq!(count(&format!("<a href=\"{link}\">")), 0, "{link}");
    }
    for link in ["b.html", "../b.html#gone", "#there", "../../b.html", "/a.html", "/b.html", "//example.org/a.html"] {
        assert_eq!(count(&format!("<a href=\"{link}\">")), 1, "{link}");
    }
    assert_eq!(count(r#"<img alt="x" src="gone.svg">"#), 1);
    assert_eq!(count(r#"<code>&lt;a href="gone"&gt;</code>"#), 0);
}
