//! What documents promise is there: files that they link to, papers that the code cites, tests that show what is
//! withstood.

use std::collections::BTreeMap;

use super::{Complaint, Files, line_at, regex};

/// Every link of a document to a file of the repository names one that exists.
pub(super) fn links(files: &Files) -> Vec<Complaint> {
    // Code is blanked, as it may look like a link.
    let code = regex("(?ms)^ *```.*?^ *```|`[^`\n]*`");
    let link = regex(r"\]\(<?([^)#?\s>]+)[^)]*\)|(?m)^\[[^\]]+\]: +(\S+)");
    let mut complaints = Vec::new();
    for (path, text) in files.iter().filter(|(path, _)| path.ends_with(".md")) {
        let text = code.replace_all(text, |code: &regex::Captures| "\n".repeat(code[0].matches('\n').count()));
        for found in link.captures_iter(&text) {
            let target = found.get(1).or(found.get(2)).map_or("", |target| target.as_str());
            let mut parts: Vec<&str> = path.split('/').collect();
            parts.pop();
            for part in target.trim_end_matches('/').split('/') {
                match part {
                    "." => {}
                    ".." => drop(parts.pop()),
                    name => parts.push(name),
                }
            }
            let wanted = parts.join("/");
            let is_there =
                files.contains_key(&wanted) || files.keys().any(|file| file.starts_with(&format!("{wanted}/")));
            if !target.contains(':') && !is_there {
                let line = line_at(&text, found.get(0).map_or(0, |found| found.start()));
                complaints.push((path.clone(), line, format!("the link to `{target}` leads nowhere")));
            }
        }
    }
    complaints
}

/// Comments cite papers as `[PBFT-OSDI99 §4.4]`, by keys that docs/auditing/papers.md lists.
pub(super) fn citations(files: &Files) -> Vec<Complaint> {
    let citation = regex(r"//.*?\[([A-Z][A-Z0-9]+-[A-Z0-9-]+)( §[^\]]*)?\]([^(]|$)");
    let papers = files.get("docs/auditing/papers.md").map_or("", String::as_str);
    let mut complaints = Vec::new();
    for (path, text) in files.iter().filter(|(path, _)| path.ends_with(".rs")) {
        for found in citation.captures_iter(text).filter(|found| !papers.contains(&format!("[{}]", &found[1]))) {
            let line = line_at(text, found.get(1).map_or(0, |key| key.start()));
            complaints.push((path.clone(), line, format!("[{}] is not in docs/auditing/papers.md", &found[1])));
        }
    }
    complaints
}

/// The last column of the matrix of faults names tests that exist: `file::test`, and `::test` for another test in
/// the same file. The first column has ids, and no id of a family is left out.
pub(super) fn faults(files: &Files) -> Vec<Complaint> {
    const FAULTS: &str = "crates/laboratory/lab/faults.md";
    let id = regex(r"^([A-Z])-(\d\d)$");
    let test = regex(r"^([\w/.-]*)::(\w+)$");
    let mut families: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    let mut complaints = Vec::new();
    for (number, line) in (1..).zip(files.get(FAULTS).map_or("", String::as_str).lines()) {
        let cells: Vec<&str> = line.split('|').map(str::trim).collect();
        let [_, ids, _, _, shown_by, _] = cells[..] else { continue };
        for id in ids.split(", ").filter_map(|word| id.captures(word)) {
            families.entry(id[1].to_owned()).or_default().push(id[2].parse().unwrap_or_default());
        }
        let mut file = String::new();
        for word in shown_by.split([';', ',']).map(str::trim).filter(|word| !word.trim_matches('-').is_empty()) {
            let Some(cited) = test.captures(word) else {
                if word != "shown by" {
                    complaints.push((FAULTS.to_owned(), number, format!("{word:?} names no test; write file::test")));
                }
                continue;
            };
            if !cited[1].is_empty() {
                file = format!("crates/{}", &cited[1]);
            }
            let is_test = regex(&format!(r"#\[(tokio::)?test\b[^;{{}}]*fn {}\(", &cited[2]));
            if !files.get(&file).is_some_and(|text| is_test.is_match(text)) {
                complaints.push((FAULTS.to_owned(), number, format!("{file} has no test {}", &cited[2])));
            }
        }
    }
    for (family, numbers) in families {
        let missing =
            (1..=numbers.iter().copied().max().unwrap_or_default()).filter(|number| !numbers.contains(number));
        complaints.extend(missing.map(|number| (FAULTS.to_owned(), 1, format!("{family}-{number:02} has no row"))));
    }
    complaints
}
