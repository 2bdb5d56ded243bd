//! Writes what a program can rely on of an item: its signature, its members, and the traits that it implements.
//!
//! Names of parameters are left out. A type of ours is called what `synod` exports it as, or is marked as internal.

use super::UNSTABLE;
use super::exports::{Crates, Definition};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// Traits that the compiler implements and that no program of a user asks for.
const INCIDENTAL: [&str; 7] =
    ["Freeze", "RefUnwindSafe", "StructuralPartialEq", "TrivialClone", "Unpin", "UnsafeUnpin", "UnwindSafe"];

/// Writes the items of one crate.
pub(super) struct Names<'a> {
    pub(super) crates: &'a Crates<'a>,
    pub(super) exported: &'a BTreeMap<Definition, String>,
    pub(super) within: &'a str,
}

/// The elements of an array; none for anything else.
pub(super) fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// The name and the contents of a variant of one of rustdoc's enums.
fn variant(value: &Value) -> (&str, &Value) {
    let only = value.as_object().and_then(|object| object.iter().next());
    only.map_or((value.as_str().unwrap_or_default(), &Value::Null), |(name, inner)| (name, inner))
}

/// The parts that are not empty, between brackets if there are any.
fn joined(open: &str, parts: impl Iterator<Item = String>, separator: &str, close: &str) -> String {
    let parts: Vec<String> = parts.filter(|part| !part.is_empty()).collect();
    if parts.is_empty() { String::new() } else { format!("{open}{}{close}", parts.join(separator)) }
}

/// The release in which an item is unstable, if its documentation says so: `**Unstable in 0.8.**`.
fn unstable_in(item: &Value) -> Option<&str> {
    Some(item["docs"].as_str()?.split_once("**Unstable in ")?.1.split_once(".**")?.0)
}

impl Names<'_> {
    /// Lines about an item, each to be written after its path.
    pub(super) fn item(&self, definition: &Definition) -> Vec<String> {
        let item = self.crates.item(definition);
        let (kind, inner) = variant(&item["inner"]);
        let (shape, fields) = variant(&inner["kind"]);
        let fields = if shape == "tuple" { fields } else { fields.get("fields").unwrap_or(&Value::Null) };
        let can_grow = item["attrs"].to_string().contains("non_exhaustive")
            || inner["kind"]["plain"]["has_stripped_fields"] == true
            || list(fields).any(Value::is_null);
        let detail = match kind {
            "function" => {
                let flags = ["is_const", "is_async"].into_iter().filter(|flag| inner["header"][flag] == true);
                let required = (inner["has_body"] == false).then_some("is_required");
                self.signature(&inner["sig"]) + &joined(" (", flags.chain(required).map(|it| it[3..].into()), ", ", ")")
            }
            "struct_field" => format!(": {}", self.show(inner)),
            _ => joined(": ", [self.bounds(&inner["bounds"]), self.show(&inner["type"])].into_iter(), " = ", ""),
        };
        let growth = if can_grow { " (can grow)" } else { "" };
        let mut lines = vec![format!(" {kind}{}{detail}{growth}", self.generics(&inner["generics"]))];
        let of = |id: &Value| (self.within.to_owned(), id.to_string());
        let impls: Vec<&Value> = list(&inner["impls"]).map(|id| &self.crates.item(&of(id))["inner"]["impl"]).collect();
        let methods = impls.iter().filter(|it| it["trait"].is_null()).flat_map(|it| list(&it["items"]));
        for id in list(fields).chain(list(&inner["variants"])).chain(list(&inner["items"])).chain(methods) {
            // A hidden member is for our own crates, and no promise.
            let member = self.crates.item(&of(id));
            if let Some(name) = member["name"].as_str().filter(|_| !member["attrs"].to_string().contains("doc(hidden)"))
            {
                lines.extend(self.item(&of(id)).iter().map(|line| format!("::{name}{line}")));
            }
        }
        let own = impls.iter().filter(|it| it["blanket_impl"].is_null() && it["is_negative"] == false);
        let in_synod = Names { within: "synod", ..*self };
        let added = self.crates.added_impls.get(definition).into_iter().flatten();
        let traits: BTreeSet<String> =
            own.map(|it| self.path(&it["trait"])).chain(added.map(|it| in_synod.path(&it["trait"]))).collect();
        let traits =
            traits.into_iter().filter(|name| !INCIDENTAL.contains(&name.as_str()) && !name.contains("internal"));
        lines.extend(Some(joined(" is ", traits, " + ", "")).filter(|line| !line.is_empty()));
        if let Some(release) = unstable_in(item) {
            lines.iter_mut().for_each(|line| *line += &format!("{UNSTABLE}{release}"));
        }
        lines
    }

    fn signature(&self, signature: &Value) -> String {
        let inputs = list(&signature["inputs"]).map(|input| self.show(input.get(1).unwrap_or(input)));
        let output = joined(" -> ", [self.show(&signature["output"])].into_iter(), "", "");
        format!("({}){output}", joined("", inputs, ", ", ""))
    }

    fn generics(&self, generics: &Value) -> String {
        let bounded = |name: String, bounds: &Value| joined("", [name, self.bounds(bounds)].into_iter(), ": ", "");
        let written = list(&generics["params"]).filter(|it| it["kind"]["type"]["is_synthetic"] != true);
        let parameters = written.map(|it| bounded(self.show(&it["name"]), &it["kind"]["type"]["bounds"]));
        let conditions = list(&generics["where_predicates"]).map(|it| variant(it).1);
        joined("<", parameters.chain(conditions.map(|it| bounded(self.show(&it["type"]), &it["bounds"]))), ", ", ">")
    }

    fn bounds(&self, bounds: &Value) -> String {
        joined("", list(bounds).map(|bound| self.show(bound)), " + ", "")
    }

    /// A type, a bound or an argument.
    fn show(&self, value: &Value) -> String {
        let (kind, inner) = variant(value);
        match kind {
            _ if !value.is_object() => kind.to_owned(),
            "resolved_path" => self.path(inner),
            "trait_bound" => {
                format!("{}{}", if inner["modifier"] == "maybe" { "?" } else { "" }, self.path(&inner["trait"]))
            }
            "borrowed_ref" => {
                let marks =
                    [self.show(&inner["lifetime"]), if inner["is_mutable"] == true { "mut" } else { "" }.into()];
                format!("&{}{}", joined("", marks.into_iter(), " ", " "), self.show(&inner["type"]))
            }
            "tuple" => format!("({})", joined("", list(inner).map(|part| self.show(part)), ", ", "")),
            "slice" => format!("[{}]", self.show(inner)),
            "array" => format!("[{}; {}]", self.show(&inner["type"]), self.show(&inner["len"])),
            "impl_trait" => format!("impl {}", self.bounds(inner)),
            "dyn_trait" => joined("dyn ", list(&inner["traits"]).map(|it| self.path(&it["trait"])), " + ", ""),
            "qualified_path" => format!("{}::{}", self.show(&inner["self_type"]), self.show(&inner["name"])),
            "function_pointer" => format!("fn{}", self.signature(&inner["sig"])),
            "parenthesized" => self.signature(inner),
            "angle_bracketed" => {
                let bound = |it: &Value| format!("{} = {}", self.show(&it["name"]), self.show(&it["binding"]));
                let arguments = list(&inner["args"]).map(|argument| self.show(argument));
                joined("<", arguments.chain(list(&inner["constraints"]).map(bound)), ", ", ">")
            }
            "constraint" => self.bounds(inner),
            "const" => self.show(&inner["expr"]),
            _ => self.show(inner),
        }
    }

    /// A type or trait by its name, with its arguments.
    fn path(&self, path: &Value) -> String {
        let last = |path: &str| path.rsplit("::").next().unwrap_or_default().to_owned();
        let written = last(path["path"].as_str().unwrap_or_default());
        let name = match self.crates.resolve(self.within, &path["id"]) {
            Some(ours) => self.exported.get(&ours).map_or_else(|| format!("internal {written}"), |path| last(path)),
            None => written,
        };
        name + &self.show(&path["args"])
    }
}
