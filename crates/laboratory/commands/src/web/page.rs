//! Puts the page together as one file, which works from a server and from a disk alike.
//!
//! The modules and styles here follow those of the status page. Data is JSON in an element that is never executed.

use crate::web::catalogue::catalogue;
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde_json::{Map, Value, json};
use std::time::Duration;
use synod_lab::picture::{MARK, PictureBudget, Run};
use synod_lab::script::EXAMPLES;
use synod_lessons::pictures::{draw_repair, picture, repair_storyboard};
use synod_lessons::{CHAPTERS, lesson, part};
use synod_server::page::Document;

/// How long one script or trace may be simulated.
const TIME_MAX: Duration = Duration::from_secs(20);

/// The run that the page opens on. The page contains it, so that it moves at once.
const OPENING: &str = "cluster pbft, replicas = 4, status interval in ms = 250
c0 put x = 1\nwait 250 ms\nc0 put x = 2\nwait 250 ms\nc0 put x = 3\nwait 250 ms";

macro_rules! modules {
    ($($name:literal),*) => { [$(include_str!(concat!("../../page/src/", $name, ".js"))),*] };
}

const MODULES: &[&str] = &modules![
    "dom",
    "simulator",
    "source",
    "states",
    "captions",
    "verdict",
    "views",
    "model",
    "text",
    "layout",
    "diagram",
    "ring",
    "legend",
    "why",
    "attack",
    "export",
    "playback",
    "viewer",
    "glossary",
    "hall",
    "short-path",
    "course",
    "lesson-texts",
    "slides",
    "lesson",
    "live",
    "editor",
    "play",
    "compare",
    "cluster-demo",
    "app"
];
const STYLE: &str = concat!(
    include_str!("../../page/src/style.css"),
    include_str!("../../page/src/viewer.css"),
    include_str!("../../page/src/hall.css"),
    include_str!("../../page/src/cluster-demo.css")
);

/// The simulator as a module of WebAssembly, which the crate `synod-wasm` is built into.
#[derive(Clone, Debug)]
pub(crate) struct Simulator(Vec<u8>);

impl Simulator {
    /// Bytes of a module, at most.
    pub(crate) const BYTES_MAX: u64 = 64 << 20;

    /// Takes the contents of a module's file.
    ///
    /// # Errors
    /// If they are not the simulator of this release, as a sentence.
    pub(crate) fn new(module: Vec<u8>) -> Result<Self, &'static str> {
        if !module.starts_with(b"\0asm") {
            return Err("this is not a module of WebAssembly");
        }
        let is_ours = module.windows(MARK.len()).any(|bytes| bytes == MARK.as_bytes());
        if is_ours { Ok(Self(module)) } else { Err("this module is not the simulator of this release of synod") }
    }
}

/// The page with this data, of the type `Embedded` in `page/src/types.ts`. Further runs and the simulator come after
/// the script, so that the page moves before they are loaded.
pub(crate) fn page(mut data: Value, runs: &Map<String, Value>, simulator: Option<&Simulator>) -> String {
    if data["run"].is_null() {
        data["catalogue"] = catalogue();
        data["opening"] = json!(simulate(OPENING).ok());
    }
    // Outside of strings JSON has no such character, and in a string it could end the element.
    let [data, runs] = [data, json!(runs)].map(|value| value.to_string().replace('<', "\\u003c"));
    let module = simulator.map(|it| BASE64_STANDARD.encode(&it.0)).unwrap_or_default();
    let document = Document {
        modules: MODULES,
        picture_style: include_str!("../../page/src/pictures.css"),
        style: STYLE,
        before_script: &format!("<script id=\"data\" type=\"application/json\">{data}</script>\n"),
        after_script: &format!(
            "<script id=\"runs\" type=\"application/json\">{runs}</script>\n\
             <script id=\"simulator\" type=\"application/wasm\">{module}</script>\n"
        ),
        runs_webassembly: simulator.is_some(),
    };
    document.to_html()
}

/// A page that shows one run, and needs no server.
pub(crate) fn export_run(run: &Run) -> String {
    page(json!({ "run": run }), &Map::new(), None)
}

/// A page with the whole course and the examples, which needs no server. With a simulator, its runs can be changed.
pub(crate) fn export_course(simulator: Option<&Simulator>) -> String {
    let lessons = CHAPTERS.iter().flat_map(|chapter| &chapter.units);
    let lessons = lessons.flat_map(|unit| ["lesson", "repair"].map(|kind| format!("{kind}/{}", unit.id)));
    let names = lessons.chain(EXAMPLES.iter().map(|(id, ..)| format!("example/{id}")));
    let runs: Map<String, Value> = names.filter_map(|name| Some((name.clone(), named_run(&name)?))).collect();
    page(json!({ "has_simulator": simulator.is_some() }), &runs, simulator)
}

/// Runs a script, a trace or a seed.
///
/// # Errors
/// What is wrong with the text, as a sentence.
pub(crate) fn simulate(text: &str) -> Result<Run, String> {
    Run::of_text(text, PictureBudget::of(TIME_MAX))
}

/// The run with a name such as `lesson/no-commit`, `repair/no-commit` or `example/pbft/two_liars`.
pub(crate) fn named_run(name: &str) -> Option<Value> {
    Some(match name.split_once('/')? {
        ("lesson", id) => match part(id) {
            Some(part) => json!(simulate(part.source).ok()?),
            None => json!(picture(lesson(id).ok()?)?),
        },
        ("repair", id) => json!(draw_repair(repair_storyboard(id)?).ok()?),
        ("example", id) => json!(simulate(EXAMPLES.iter().find(|(known, ..)| *known == id)?.2).ok()?),
        _ => return None,
    })
}
