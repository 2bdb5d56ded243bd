//! Durations as etcd's options have them, in the notation of Go: `5s`, `1.5h`, `1h30m`.
//!
//! A value from etcd's configuration has to mean the same here, and no library reads exactly this notation. `humantime`
//! refuses `+5s` and `.5m`, and accepts `1d` and `5 s`. Of the ports from Go, `go-duration` 0.2 refuses `0`, and
//! `go-parse-duration` 0.1 panics on the micro sign.

use std::time::Duration;

/// The longest duration that Go can hold, some 292 years. Any [`std::time::Instant`] can be moved by so much.
pub(crate) const DURATION_MAX: Duration = Duration::from_nanos(i64::MAX.unsigned_abs());

/// A text that is no duration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("write a duration below 292 years with the units h, m, s, ms, us or ns, such as 5s or 1h30m")]
pub struct NoDuration;

/// Reads a duration that is not negative.
///
/// # Errors
/// [`NoDuration`].
pub fn parse_duration(text: &str) -> Result<Duration, NoDuration> {
    let mut rest = text.strip_prefix('+').unwrap_or(text);
    if rest == "0" {
        return Ok(Duration::ZERO);
    }
    let is_number = |letter: char| letter.is_ascii_digit() || letter == '.';
    let mut sum = Duration::ZERO;
    loop {
        let (number, tail) = rest.split_at(rest.find(|letter| !is_number(letter)).ok_or(NoDuration)?);
        let (unit, tail) = tail.split_at(tail.find(is_number).unwrap_or(tail.len()));
        let seconds = match unit {
            "h" => 3600.0,
            "m" => 60.0,
            "s" => 1.0,
            "ms" => 1e-3,
            "us" | "\u{b5}s" | "\u{3bc}s" => 1e-6,
            "ns" => 1e-9,
            _ => return Err(NoDuration),
        };
        let part = Duration::try_from_secs_f64(number.parse::<f64>().map_err(|_| NoDuration)? * seconds);
        sum = part.ok().and_then(|part| sum.checked_add(part)).filter(|sum| *sum <= DURATION_MAX).ok_or(NoDuration)?;
        if tail.is_empty() {
            return Ok(sum);
        }
        rest = tail;
    }
}
