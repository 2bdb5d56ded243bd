//! Finds, redirects and checks the links in the HTML that mdBook has written. Links to other sites are not followed.
//!
//! Patterns are enough to read that HTML, because mdBook quotes every attribute and escapes `<` in text and code.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use regex::{Captures, Regex};

use super::Files;

/// The path from the root that a link on `page` leads to. For a link that leaves the root, it is no file's path.
pub(super) fn resolve(page: &str, link: &str) -> String {
    if link.is_empty() {
        return page.to_owned();
    }
    // Such a link would break when the site is served below a prefix.
    if link.starts_with('/') {
        return link.to_owned();
    }
    let mut parts: Vec<&str> = page.split('/').collect();
    parts.pop();
    for part in link.split('/') {
        match part {
            "" | "." => {}
            ".." if parts.last().is_some_and(|last| *last != "..") => drop(parts.pop()),
            name => parts.push(name),
        }
    }
    parts.join("/").replace("%2E", ".")
}

/// The path and the HTML of each page.
pub(super) fn pages(site: &Files) -> impl Iterator<Item = (&str, &str)> {
    let pages = site.iter().filter(|(path, _)| path.ends_with(".html"));
    pages.filter_map(|(path, bytes)| Some((path.as_str(), str::from_utf8(bytes).ok()?)))
}

/// The paths that pages link to, and for which the site has neither a file nor a folder with an index.
pub(super) fn absent_targets(site: &Files) -> BTreeSet<String> {
    let targets = pages(site).flat_map(|(page, html)| links(html).map(move |(link, _)| resolve(page, link)));
    targets.filter(|path| !site.contains_key(path) && !site.contains_key(&format!("{path}/index.html"))).collect()
}

/// Points the links to a README, a folder or a file of the repository at the page that shows it.
pub(super) fn redirect(page: &str, html: &str, site: &Files) -> String {
    let redirected = LINK.replace_all(html, |found: &Captures| {
        let (whole, [tag, link, anchor]) = found.extract();
        if tag != "<a href" || link.is_empty() {
            return whole.to_owned();
        }
        let folder = link.trim_end_matches('/');
        let candidates =
            [format!("{link}.html"), format!("{folder}/index.html"), link.replace("README.html", "index.html")];
        match candidates.iter().find(|candidate| site.contains_key(&resolve(page, candidate))) {
            Some(link) => format!("{tag}=\"{link}{anchor}\""),
            None => whole.to_owned(),
        }
    });
    redirected.into_owned()
}

/// A complaint for each link to a file or an anchor that the site lacks.
pub(super) fn broken(site: &Files) -> Vec<String> {
    let ids: BTreeMap<&str, BTreeSet<&str>> = pages(site).map(|(page, html)| (page, ids(html))).collect();
    let mut complaints = Vec::new();
    for (page, html) in pages(site) {
        for (link, anchor) in links(html) {
            let target = resolve(page, link);
            if !site.contains_key(&target) {
                complaints.push(format!("{page}: the link to `{link}` leads to no file, or to a page in no book"));
            } else if !anchor.is_empty() && !ids.get(target.as_str()).is_some_and(|ids| ids.contains(anchor)) {
                complaints.push(format!("{page}: {target} has no anchor `#{anchor}`"));
            }
        }
    }
    complaints
}

/// A tag up to the name of the attribute, an address without a scheme, and its anchor.
static LINK: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r##"(<[a-z]+ (?:[^<>]* )?(?:href|src))="([^"#:]*)(#[^"]*|)""##).expect("it is written here")
});
static ID: LazyLock<Regex> = LazyLock::new(|| Regex::new(r#"<[a-z][^<>]* id="([^"]*)""#).expect("it is written here"));

/// The address and the anchor of each link. Either may be empty.
fn links(html: &str) -> impl Iterator<Item = (&str, &str)> {
    let found = LINK.captures_iter(html).map(|found| found.extract());
    found.map(|(_, [_, link, anchor])| (link, anchor.trim_start_matches('#')))
}

fn ids(html: &str) -> BTreeSet<&str> {
    ID.captures_iter(html).map(|found| found.extract()).map(|(_, [id])| id).collect()
}
