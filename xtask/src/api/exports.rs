//! Follows the modules and re-exports of `synod` into the crates that define its items.

use super::FEATURES;
use super::signature::{Names, list};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// Where an item is defined: the crate, and its id there.
pub(super) type Definition = (String, String);

/// One path by which a program can name an item. The least of an item's paths stands for the item.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Export {
    /// The position in [`FEATURES`] from which on it exists.
    features: usize,
    is_hidden: bool,
    depth: usize,
    path: String,
}

/// rustdoc's descriptions of our crates.
pub(super) struct Crates<'a> {
    pub(super) described: &'a BTreeMap<String, Value>,
    /// The items of all crates, by their kinds and the paths at which they are defined.
    definitions: BTreeMap<String, Definition>,
    /// What `synod` itself implements for types of the other crates, whose own descriptions lack that.
    pub(super) added_impls: BTreeMap<Definition, Vec<&'a Value>>,
}

impl Crates<'_> {
    pub(super) fn item(&self, (name, id): &Definition) -> &Value {
        &self.described[name]["index"][id]
    }

    /// The item that has this id in a crate, if one of our crates defines it.
    pub(super) fn resolve(&self, name: &str, id: &Value) -> Option<Definition> {
        let here = (name.to_owned(), id.to_string());
        if self.item(&here)["crate_id"] == 0 {
            return Some(here);
        }
        self.definitions.get(&key(&self.described[name]["paths"][&here.1])).cloned()
    }

    /// Notes the paths of everything in a module, which itself has this path.
    fn walk(&self, module: &Definition, at: &Export, found: &mut Vec<(Export, Option<Definition>)>) {
        for id in list(&self.item(module)["inner"]["module"]["items"]) {
            let item = self.item(&(module.0.clone(), id.to_string()));
            let (import, attributes) = (&item["inner"]["use"], item["attrs"].to_string());
            let needs = |feature: &&str| attributes.contains(&format!("Some(\\\"{feature}\\\")"));
            let features = FEATURES.iter().rposition(needs).unwrap_or(0).max(at.features);
            let is_hidden = at.is_hidden || attributes.contains("doc(hidden)");
            let target = self.resolve(&module.0, if import.is_null() { id } else { &import["id"] });
            let name = import["name"].as_str().or(item["name"].as_str()).unwrap_or_default();
            let export = match import["is_glob"] == true {
                true => Export { features, is_hidden, ..at.clone() },
                false => Export { features, is_hidden, depth: at.depth + 1, path: format!("{}::{name}", at.path) },
            };
            match target {
                Some(inner) if self.item(&inner)["inner"]["module"].is_object() => self.walk(&inner, &export, found),
                target => found.push((export, target)),
            }
        }
    }
}

fn key(summary: &Value) -> String {
    format!("{} {}", summary["kind"], summary["path"])
}

/// The record for each set of features.
pub(super) fn lines(described: &BTreeMap<String, Value>) -> Result<[BTreeSet<String>; FEATURES.len()], &'static str> {
    let mut crates = Crates { described, definitions: BTreeMap::new(), added_impls: BTreeMap::new() };
    for (name, description) in described {
        let own = description["paths"].as_object().into_iter().flatten().filter(|(_, it)| it["crate_id"] == 0);
        crates.definitions.extend(own.map(|(id, summary)| (key(summary), (name.clone(), id.clone()))));
    }
    let root =
        ("synod".to_owned(), described.get("synod").ok_or("rustdoc has not described synod")?["root"].to_string());
    for item in described["synod"]["index"].as_object().into_iter().flat_map(|index| index.values()) {
        let added = &item["inner"]["impl"];
        let target = crates.resolve("synod", &added["for"]["resolved_path"]["id"]);
        if let Some(target) = target.filter(|(name, _)| name != "synod" && item["crate_id"] == 0) {
            crates.added_impls.entry(target).or_default().push(added);
        }
    }
    let mut found = Vec::new();
    crates.walk(&root, &Export { features: 0, is_hidden: false, depth: 0, path: "synod".to_owned() }, &mut found);
    found.sort();
    let mut first = BTreeMap::new();
    for (export, definition) in &found {
        definition.iter().for_each(|definition| _ = first.entry(definition.clone()).or_insert(export.path.clone()));
    }
    let mut lines: [BTreeSet<String>; FEATURES.len()] = Default::default();
    for (Export { features, is_hidden, path, .. }, definition) in found {
        let told = match &definition {
            None => vec![" from another project".to_owned()],
            Some(definition) if first[definition] != path => vec![format!(" = {}", first[definition])],
            Some(definition) => Names { crates: &crates, exported: &first, within: &definition.0 }.item(definition),
        };
        let mark = if is_hidden { "hidden " } else { "" };
        lines[features].extend(told.iter().map(|rest| format!("{mark}{path}{rest}")));
    }
    Ok(lines)
}
