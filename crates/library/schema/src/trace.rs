//! Finds the shape of a type from what its `Deserialize` asks for.
//!
//! The type is decoded once for each of its parts. A `probe` leads it down one path, notes what it asks for there, and
//! fails. So no value has to be made up, and a type that validates its values is traced like any other. Only the way
//! past the earlier parts of a tuple needs values, which are a `sample`.
//!
//! The result is in the replicated state, so a change of what this module finds needs a new edition.

mod forms;
mod omission;
mod probe;
mod sample;

use crate::shape::{Kind, Node, Shape};
use probe::{Format, Probe, Seen, Step, Way};
use sample::SAMPLES;
use serde::de::DeserializeOwned;
use std::any::TypeId;
use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// Parts that lie deeper than this, or come after so many others, stay unknown.
const DEPTH_MAX: usize = 64;
const NODES_MAX: usize = 50_000;

impl Shape {
    /// The shape of a type.
    pub fn of<T: DeserializeOwned>() -> Self {
        Self(trace::<T>().nodes)
    }
}

fn trace<T: DeserializeOwned>() -> Tracer {
    let look: fn(&[Step]) -> Option<Seen> = |path| look_as::<T>(path, Format::Compact);
    let mut tracer = Tracer { look, nodes: Vec::new(), paths: Vec::new(), path: Vec::new(), ancestors: Vec::new() };
    tracer.add(look(&[]));
    tracer
}

/// What the type asks of this format at the end of a path, if it gets there.
fn look_as<T: DeserializeOwned>(path: &[Step], format: Format) -> Option<Seen> {
    let seen = Cell::new(None);
    // A type may panic at a sample, which then counts as refused.
    let _ = catch_unwind(AssertUnwindSafe(|| T::deserialize(Probe { path, format, seen: &seen }).is_ok()));
    seen.take()
}

struct Tracer {
    look: fn(&[Step]) -> Option<Seen>,
    nodes: Vec<Node>,
    /// The way to each of the nodes.
    paths: Vec<Vec<Step>>,
    /// The way to the part that is being traced.
    path: Vec<Step>,
    /// The named types on that way, with the positions of their nodes.
    ancestors: Vec<(Option<TypeId>, usize)>,
}

impl Tracer {
    /// Adds the node for the end of the path, with all its parts, and returns its position.
    fn add(&mut self, seen: Option<Seen>) -> usize {
        let is_within_limits = self.path.len() <= DEPTH_MAX && self.nodes.len() < NODES_MAX;
        let unknown = Seen { kind: Kind::Unknown, parts: 0, identity: None, name: "" };
        let Seen { kind, parts, identity, .. } = if is_within_limits { seen.unwrap_or(unknown) } else { unknown };
        let is_same = |(other, node): &&(Option<TypeId>, usize)| *other == identity && self.nodes[*node].kind == kind;
        if identity.is_some()
            && let Some((_, ancestor)) = self.ancestors.iter().find(is_same)
        {
            return *ancestor;
        }
        let node = self.nodes.len();
        let ways = self.ways_into(&kind);
        self.nodes.push(Node { kind, parts: Vec::new() });
        self.paths.push(self.path.clone());
        self.ancestors.push((identity, node));
        for position in 0..parts {
            let found = ways.iter().find_map(|way| Some((*way, self.look_at(Step { position, way: *way })?)));
            // There are more names than parts if some of them are aliases.
            if found.is_none() && ways == [Way::ByIndex] {
                break;
            }
            let (way, seen) = found.unzip();
            self.path.push(Step { position, way: way.unwrap_or(Way::ByIndex) });
            let part = self.add(seen);
            self.path.pop();
            self.nodes[node].parts.push(part);
        }
        self.ancestors.pop();
        node
    }

    /// The ways to try for each part of the type at the end of the path.
    fn ways_into(&self, kind: &Kind) -> Vec<Way> {
        let in_order = (0..SAMPLES).map(Way::InOrder).collect();
        match kind {
            Kind::Enum(_) => vec![Way::ByIndex],
            // A derived struct knows its fields by index, one of the standard library by name, and others by order.
            Kind::Struct(_) => [Way::ByIndex, Way::ByName]
                .into_iter()
                .find(|way| self.look_at(Step { position: 0, way: *way }).is_some())
                .map_or(in_order, |way| vec![way]),
            _ => in_order,
        }
    }

    fn look_at(&self, step: Step) -> Option<Seen> {
        (self.look)(&[&self.path[..], &[step]].concat())
    }
}
