//! Values that several commands take.

use crate::files::is_standard;
use clap::builder::{PathBufValueParser, TypedValueParser};
use std::fmt::Display;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;
use synod_folders::SIZE_FORMS;
use synod_kernel::descriptor::MAX_RETENTION_SECONDS;
use synod_stores::quota::Quota;

/// The default of `--dir` for the commands that any client can use. It is where `genesis dev --dir cluster` puts the
/// first client. A command that acts for an operator or a replica has no default.
pub const CLIENT_FOLDER: &str = "cluster/client";

/// The durations that the command line accepts.
const DURATIONS: RangeInclusive<Duration> = Duration::from_millis(1)..=Duration::from_secs(24 * 60 * 60);

/// Digits of a duration, at most.
const DIGITS_MAX: usize = 16;

/// Reads a duration in the notation of [`humantime`], such as `500ms`, `30s` or `1h30m`.
pub fn parse_duration(text: &str) -> Result<Duration, String> {
    let duration = read(text).ok_or("write a number and a unit, like 500ms, 30s or 2m")?;
    if !DURATIONS.contains(&duration) {
        return Err("a time between 1ms and one day is needed".to_owned());
    }
    Ok(duration)
}

/// Reads a duration with its unit, and returns it in the whole milliseconds that a descriptor holds.
pub(crate) fn parse_milliseconds(text: &str) -> Result<u32, String> {
    let whole = Some(parse_duration(text)?).filter(|duration| duration.subsec_nanos().is_multiple_of(1_000_000));
    let milliseconds = whole.and_then(|duration| u32::try_from(duration.as_millis()).ok());
    milliseconds.ok_or_else(|| "write whole milliseconds, like 250ms or 2s".to_owned())
}

/// Reads a size of at most `most` bytes, such as `256`, `64KiB` or `1Mi`.
pub fn parse_size<T: TryFrom<u64> + Ord + Display + Copy>(text: &str, most: T) -> Result<T, String> {
    let bytes = synod_folders::parse_size(text).ok_or(SIZE_FORMS)?;
    T::try_from(bytes).ok().filter(|bytes| *bytes <= most).ok_or_else(|| format!("at most {most} bytes are possible"))
}

/// Reads a quota or a budget, and rounds it up to whole mebibytes.
pub(crate) fn parse_quota(text: &str) -> Result<Quota, String> {
    let bytes = synod_folders::parse_size(text).ok_or(SIZE_FORMS)?;
    // Whoever writes a small number has most likely forgotten its unit.
    if bytes < 1_000_000 {
        return Err("this is less than 1MiB; write a size with its unit, like 512MiB".to_owned());
    }
    Quota::of_at_least(bytes).ok_or_else(|| "the size has to be below 4PiB".to_owned())
}

/// Reads for how long a change is valid.
pub(crate) fn parse_validity(text: &str) -> Result<Duration, String> {
    refuse_ambiguous_unit(text)?;
    let allowed = Duration::from_secs(1)..=Duration::from_secs(366 * 24 * 60 * 60);
    let duration = read(text).filter(|duration| allowed.contains(duration));
    duration.ok_or_else(|| "write a time between one second and one year, like 12h or 30days".to_owned())
}

/// Reads a retention, in seconds.
pub(crate) fn parse_retention(text: &str) -> Result<u64, String> {
    refuse_ambiguous_unit(text)?;
    let seconds = read(text).filter(|duration| duration.subsec_nanos() == 0).map(|duration| duration.as_secs());
    let seconds = seconds.filter(|seconds| (1..=MAX_RETENTION_SECONDS).contains(seconds));
    seconds.ok_or_else(|| "write a time between one second and ten years, like 12h or 30days".to_owned())
}

/// Reads whole seconds, `10`, `10s` or `2m`, and checks that they are in the range `allowed`.
pub fn parse_seconds(text: &str, allowed: RangeInclusive<u64>) -> Result<u64, String> {
    // Nobody means months by `m` here, but `M` would be read as months.
    if text.contains('M') {
        refuse_ambiguous_unit(text)?;
    }
    // humantime accepts neither a plus sign nor a number without a unit.
    let with_unit = || read(text.strip_prefix('+').unwrap_or(text));
    let duration = text.parse().ok().map(Duration::from_secs).or_else(with_unit);
    let whole = duration.filter(|duration| duration.subsec_nanos() == 0);
    let seconds = whole.ok_or("write whole seconds or minutes, like 10, 10s or 2m")?.as_secs();
    if allowed.contains(&seconds) {
        return Ok(seconds);
    }
    Err(format!("between {} and {} seconds are possible", allowed.start(), allowed.end()))
}

/// Reads the name of a file to write, for a command that does not stream it through standard output.
pub fn named_file() -> impl TypedValueParser<Value = PathBuf> {
    let why = "this file cannot go to standard output; give it a name";
    PathBufValueParser::new().try_map(move |path| if is_standard(&path) { Err(why) } else { Ok(path) })
}

/// Refuses `M`, and `m` unless its neighbour shows that it means minutes, as in `1h30m`. People write both letters for
/// minutes and for months.
fn refuse_ambiguous_unit(text: &str) -> Result<(), String> {
    let units: Vec<&str> = text.split(|letter: char| !letter.is_alphabetic()).filter(|unit| !unit.is_empty()).collect();
    for (position, unit) in units.iter().enumerate() {
        let follows_hours_or_days = units[..position].last().is_some_and(|before| before.starts_with(['h', 'd']));
        let precedes_seconds = units.get(position + 1).is_some_and(|after| after.starts_with('s'));
        if *unit == "M" || (*unit == "m" && !follows_hours_or_days && !precedes_seconds) {
            return Err(format!("the unit `{unit}` could mean minutes or months; write it out, like 6min or 6months"));
        }
    }
    Ok(())
}

/// humantime panics if a sum exceeds 2^64 seconds by a fraction. That takes more digits than any valid duration has.
fn read(text: &str) -> Option<Duration> {
    let digits = text.bytes().filter(u8::is_ascii_digit).count();
    if digits > DIGITS_MAX { None } else { humantime::parse_duration(text).ok() }
}

#[cfg(test)]
mod tests;
