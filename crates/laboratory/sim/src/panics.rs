//! Turns a panic inside a world into a violation of the run, instead of the end of the simulator.
//!
//! Where panics unwind, a panic in a run becomes a [`Violation`], with its source position if [`watch`] was called. In
//! profiles where panics abort, the process ends.

use crate::checkers::{Rule, Violation};
use std::any::Any;
use std::cell::{Cell, RefCell};
use std::panic::{self, AssertUnwindSafe};
use std::path::Path;
use std::sync::Once;

thread_local! {
    /// Whether this thread runs a world.
    static IN_WORLD: Cell<bool> = const { Cell::new(false) };
    /// Source position of the last panic in a world.
    static LOCATION: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Installs a panic hook that records the position of panics inside a world silently, and reports others as before.
/// Calling it again changes nothing.
pub fn watch() {
    static WATCH: Once = Once::new();
    // A panic that cannot be caught has to be reported.
    if cfg!(panic = "abort") {
        return;
    }
    WATCH.call_once(|| {
        let report = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if IN_WORLD.get() {
                LOCATION
                    .set(info.location().map(|location| format!("{}:{}", portable(location.file()), location.line())));
            } else {
                report(info);
            }
        }));
    });
}

/// The same path on every machine, because it may become part of a fingerprint: paths of dependencies are absolute.
fn portable(file: &str) -> &str {
    if Path::new(file).is_absolute() { file.rsplit(['/', '\\']).next().unwrap_or(file) } else { file }
}

/// Runs `run`, and returns a panic as a violation. What `run` worked on must not be run again after a panic.
///
/// # Errors
/// What `run` returns, or [`Rule::Assertions`] after a panic.
pub fn caught<T>(run: impl FnOnce() -> Result<T, Violation>) -> Result<T, Violation> {
    let outer = IN_WORLD.replace(true);
    // The world is not run again afterwards; only its counters and its transcript are read.
    let ended = panic::catch_unwind(AssertUnwindSafe(run));
    IN_WORLD.set(outer);
    ended.unwrap_or_else(|payload| {
        let location = LOCATION.take().map_or_else(String::new, |location| format!(" at {location}"));
        Err(Violation::of(Rule::Assertions, format!("panicked{location}: {}", message(&*payload))))
    })
}

fn message(payload: &(dyn Any + Send)) -> String {
    let text = payload.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| payload.downcast_ref::<&str>().copied()).unwrap_or("without a message").to_owned()
}
