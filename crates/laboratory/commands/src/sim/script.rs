//! `synod sim script`: runs a script and shows everything that happens.

use super::arguments::Script as Arguments;
use super::traces::{refused, text};
use crate::failure::{Cause, Failure};
use crate::output::{self, Layout};
use synod_lab::Script;
use synod_lab::script::BYTES_MAX;

/// Runs a script, and checks that the events are the ones written in it.
pub(super) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let file = &arguments.file;
    let script = Script::parse(&text(file, BYTES_MAX)?).map_err(|error| refused(file, &error))?;
    let performance = script.play().map_err(|error| refused(file, &error))?;
    // A panic message may contain any characters.
    output::print(&output::escaped(script.with(&performance).as_bytes(), Layout::Lines))?;
    let failed = |why: &dyn std::fmt::Display| Failure::new(Cause::Failed, format_args!("{}: {why}", file.display()));
    if arguments.write {
        let rewritten = script.rewritten(&performance);
        let rewritten =
            rewritten.map_err(|other| failed(&format!("not written, because the run breaks other rules: {other}")))?;
        return crate::results::write(file, &rewritten, |earlier| Script::parse(earlier).is_ok());
    }
    match script.difference(&performance) {
        None => Ok(()),
        Some(_) if script.is_cut_short(&performance) => {
            let sentence =
                "the script ends before the run does: a part of the file is missing, or --write has to add it";
            Err(Failure::new(Cause::Usage, format_args!("{}: {sentence}", file.display())))
        }
        Some(difference) => Err(failed(&difference)),
    }
}
