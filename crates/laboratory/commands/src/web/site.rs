//! What the laboratory serves: its page, and the runs that the page asks for.

use crate::web::page::{named_run, page, simulate};
use serde_json::{Map, json};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use synod_server::page::{Runs, Site, Source};

/// The laboratory, with a screen for a real cluster if there is a source.
pub(crate) fn site(source: Option<Arc<dyn Source>>) -> Site {
    let page = page(json!({ "is_served": true, "has_cluster": source.is_some() }), &Map::new(), None);
    Site { page, source, runs: Some(Arc::new(Simulations::default())) }
}

#[derive(Default)]
struct Simulations {
    /// The runs of lessons and examples that were asked for. There are only so many.
    named: Mutex<BTreeMap<String, String>>,
}

impl Runs for Simulations {
    fn of_text(&self, text: &str) -> Result<String, String> {
        simulate(text).map(|run| json!(run).to_string())
    }

    fn named(&self, name: &str) -> Option<String> {
        let known = || self.named.lock().unwrap_or_else(PoisonError::into_inner);
        let run = known().get(name).cloned();
        run.or_else(|| {
            Some(named_run(name)?.to_string()).inspect(|run| drop(known().insert(name.to_owned(), run.clone())))
        })
    }
}
