//! The house rules of docs/contributing/style.md that the compiler, its lints and the formatter do not check.
//!
//! Rules read text, so they need no code that compiles. Most are rows of a table; the rest are functions from all files
//! to complaints.

mod documents;
mod layering;

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::Path;

use regex::Regex;

/// Lines of a Rust file, at most.
const FILE_LINES_MAX: usize = 600;

/// Text that no line may have.
struct Forbidden {
    /// In files whose paths match this,
    files: &'static str,
    /// but not this,
    except: &'static str,
    /// whatever matches this. Written such that this file does not match it itself.
    text: &'static str,
    /// What is wrong, and what to do about it.
    sentence: &'static str,
}

const NONE: &str = "^$";
/// Files that are compiled for tests only, by their names.
const TESTS: &str = r"tests(/.*)?\.rs$";
/// The same, and examples, each of which shows a service and its tests in one file.
const TESTS_AND_EXAMPLES: &str = r"tests(/.*)?\.rs$|/examples/";
/// Examples only.
const EXAMPLES: &str = "/examples/";

/// The sources that give results and states, which have to be those of the release that has written a log.
const REPLICATED: &str = r"^crates/\w+/(state|governance|etcd|kv|stores)/src/";

const FORBIDDEN: [Forbidden; 11] = [
    Forbidden {
        files: r"\.rs$",
        except: TESTS,
        text: r"^ *(let )?\(+[^()=\n]*,[^=\n]*\)(: [^=\n]*)? =\s*\(",
        sentence: "one statement does one thing; give each value a statement of its own",
    },
    Forbidden {
        files: r"\.rs$",
        except: TESTS,
        // The method of a `Map` with this name takes the space first.
        text: r"\.filter\(\|_\||\.(try_)?for_each\(([^s]|s[^p])",
        sentence: "a combinator hides a branch or an effect; write `if` or `for`",
    },
    Forbidden {
        files: REPLICATED,
        // A rule of an earlier release may ask anything. One file defines the levels, and one table says at which level
        // each operation begins.
        except: r"tests(/.*)?\.rs$|/legacy(/.*)?\.rs$|/etcd/src/(level|operation)\.rs$",
        text: concat!(
            // What comes before it in the line is no comment.
            r"^ *([^/ \n].*)?(\.(edition|format)\(\)|\.(rules\(\)|governance)\.is_(some|none)",
            r"|Level::(LARGE|LONG|REPLICAS)|LEVEL_OF_|(level|levels\.of\(\w+\))\.number *[<>=!])"
        ),
        sentence: "ask the `Rulebook`, and never the edition, a level or a format",
    },
    Forbidden {
        files: r"\.(rs|py)$|^checks/run$",
        except: NONE,
        text: "^.{121,}",
        sentence: "the line has more than 120 columns; break it",
    },
    Forbidden {
        files: r"\.(rs|py|md)$",
        except: NONE,
        text: r"\b(TO[D]O($|[^(]|\([^#])|FIX[M]E\b|XX[X]\b)",
        sentence: "unfinished; finish it, or name an issue: `(#n)`",
    },
    Forbidden {
        files: r"\.(rs|py|md)$",
        except: NONE,
        text: r"\b[Ff]or no[w]\b",
        sentence: "promises work without saying when; finish it or state the limit as a fact",
    },
    Forbidden {
        files: r"\.(rs|py|md)$",
        except: TESTS,
        text: r"(^|[^\w.~})>*/-])/(wor[k]|roo[t]|tm[p])/",
        sentence: "exists on one machine only; name a path inside the repository",
    },
    Forbidden {
        files: r"^(crates|xtask|checks/hostile)/.*\.rs$",
        except: TESTS_AND_EXAMPLES,
        text: r"^\s*#\[(tokio::)?tes[t]\b",
        sentence: "tests live in files of their own; move it to a sibling tests.rs",
    },
    Forbidden {
        files: r"\.rs$",
        except: EXAMPLES,
        text: r"^\s*mod test[s] \{",
        sentence: "tests live in files of their own; write `mod tests;`",
    },
    Forbidden {
        files: TESTS,
        except: NONE,
        text: r"(thread|time)::slee[p]\([^/]*$",
        sentence: "tests wait for events, not for time",
    },
    Forbidden {
        files: r"^crates/\w+/(kernel|protocols|attacks|state|kv|etcd)/src/",
        except: TESTS,
        text: r"extern crate st[d]",
        sentence: "this crate has no clock, no I/O, no threads and no randomness",
    },
];

/// Every file that version control knows or would take, by its path from the root; nothing for what is no text.
type Files = BTreeMap<String, String>;

/// What is wrong: where, from the first line on, and what to do about it.
type Complaint = (String, usize, String);

/// Checks the repository at `root` and prints what is wrong with it to `output`. Returns whether nothing is.
pub(crate) fn run(root: &Path, output: &mut dyn Write) -> io::Result<bool> {
    // What earlier releases wrote stays as it was.
    let files = crate::repository::read(root)?.into_iter().filter(|(path, _)| !path.contains("/tests/released/"));
    let files: Files = files.map(|(path, bytes)| (path, String::from_utf8(bytes).unwrap_or_default())).collect();
    let complaints = check(&files);
    for (path, line, sentence) in &complaints {
        writeln!(output, "{path}:{line}: {sentence}")?;
    }
    writeln!(output, "tidy: {} files, {} errors", files.len(), complaints.len())?;
    Ok(complaints.is_empty() && !files.is_empty())
}

/// What all rules find, in the order of the files.
fn check(files: &Files) -> Vec<Complaint> {
    let rules =
        [lines, sources, test_modules, layering::check, documents::links, documents::citations, documents::faults];
    let mut complaints: Vec<Complaint> = rules.iter().flat_map(|rule| rule(files)).collect();
    complaints.sort();
    complaints
}

fn regex(pattern: &str) -> Regex {
    Regex::new(pattern).expect("it is written here")
}

/// The number of the line that contains an offset in a text, counted from 1.
fn line_at(text: &str, offset: usize) -> usize {
    text[..offset].matches('\n').count() + 1
}

/// No line has what the table forbids.
fn lines(files: &Files) -> Vec<Complaint> {
    let mut complaints = Vec::new();
    for Forbidden { files: which, except, text: forbidden, sentence } in FORBIDDEN {
        let which = regex(which);
        let except = regex(except);
        let forbidden = regex(&format!("(?m){forbidden}"));
        for (path, text) in files.iter().filter(|(path, _)| which.is_match(path) && !except.is_match(path)) {
            let found = forbidden.find_iter(text);
            complaints.extend(found.map(|found| {
                (path.clone(), line_at(text, found.start()), format!("`{}`: {sentence}", found.as_str().trim()))
            }));
        }
    }
    complaints
}

/// Files open with documentation and are short, and crates that must be deterministic are `no_std`.
fn sources(files: &Files) -> Vec<Complaint> {
    let mut complaints = Vec::new();
    let is_ours =
        |path: &str, text: &str| !path.starts_with("fuzz/") && !text.starts_with("// This file is @generated");
    let pure = "kernel|protocols|attacks|map|governance|handover|state|client-logic|driver|kv|etcd";
    let is_pure = regex(&format!(r"^crates/\w+/({pure})/src/lib\.rs$"));
    for (path, text) in files.iter().filter(|(path, text)| path.ends_with(".rs") && is_ours(path, text)) {
        let mut complain = |line, sentence: &str| complaints.push((path.clone(), line, sentence.to_owned()));
        if !text.starts_with("//!") {
            complain(1, "start with `//!`: what the module is, what invariant it keeps, what it leaves out");
        }
        if text.lines().count() > FILE_LINES_MAX {
            complain(FILE_LINES_MAX, "the file is longer than 600 lines; part it by what it is about");
        }
        if is_pure.is_match(path) && !text.contains("no_std)]") {
            complain(1, "has to be deterministic; add `#![cfg_attr(not(test), no_std)]`");
        }
    }
    complaints
}

/// Where the tests of a crate are one program, it has all their files.
fn test_modules(files: &Files) -> Vec<Complaint> {
    let mut complaints = Vec::new();
    for (path, main) in files.iter().filter(|(path, _)| path.ends_with("/tests/main.rs")) {
        let folder = path.trim_end_matches("main.rs");
        let others = files.keys().filter_map(|path| path.strip_prefix(folder)?.strip_suffix(".rs"));
        for name in others.filter(|name| *name != "main" && !name.contains('/')) {
            if !main.contains(&format!("\nmod {name};\n")) {
                complaints.push((format!("{folder}{name}.rs"), 1, format!("never runs; add `mod {name};` to main.rs")));
            }
        }
    }
    complaints
}

#[cfg(test)]
mod tests;
