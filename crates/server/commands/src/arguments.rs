//! Values that several commands take.

use std::ops::RangeInclusive;
use std::time::Duration;

/// The longest duration that the command line accepts.
const DURATION_MAX: Duration = Duration::from_secs(24 * 60 * 60);

/// Reads `500ms`, `30s`, `2m`.
pub fn parse_duration(text: &str) -> Result<Duration, String> {
    let split = text.find(|letter: char| !letter.is_ascii_digit()).unwrap_or(text.len());
    let (digits, unit) = text.split_at(split);
    let explain = || "write a number and a unit, like 500ms, 30s or 2m".to_owned();
    let number: u32 = digits.parse().map_err(|_| explain())?;
    let duration = match unit {
        "ms" => Duration::from_millis(number.into()),
        "s" => Duration::from_secs(number.into()),
        "m" => Duration::from_secs(60 * u64::from(number)),
        _ => return Err(explain()),
    };
    if duration.is_zero() || duration > DURATION_MAX {
        return Err("a time between 1ms and one day is needed".to_owned());
    }
    Ok(duration)
}

/// Reads whole seconds, `10`, `10s` or `2m`, and checks that they are in the range `allowed`.
pub fn parse_seconds(text: &str, allowed: RangeInclusive<u64>) -> Result<u64, String> {
    let (digits, unit) = match (text.strip_suffix('s'), text.strip_suffix('m')) {
        (Some(digits), _) => (digits, 1),
        (None, Some(digits)) => (digits, 60),
        (None, None) => (text, 1),
    };
    let number: u32 = digits.parse().map_err(|_| "write whole seconds or minutes, like 10, 10s or 2m".to_owned())?;
    let seconds = u64::from(number) * unit;
    if allowed.contains(&seconds) {
        return Ok(seconds);
    }
    Err(format!("between {} and {} seconds are possible", allowed.start(), allowed.end()))
}

#[cfg(test)]
mod tests;
