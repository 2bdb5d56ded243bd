//! How the command line reads durations and quotas.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::ceremony::review;

#[test]
fn times_have_a_number_and_a_unit() {
    assert_eq!(parse_duration("500ms"), Ok(Duration::from_millis(500)));
    assert_eq!(parse_duration("30s"), Ok(Duration::from_secs(30)));
    assert_eq!(parse_duration("2m"), Ok(Duration::from_secs(120)));
    assert_eq!(parse_duration("1.5s"), Ok(Duration::from_millis(1500)));
    assert_eq!(parse_duration("1h30m"), Ok(Duration::from_secs(5400)));
    for nonsense in ["", "5", "s", "-1s", "5x", "99999999999999999999s"] {
        assert!(parse_duration(nonsense).unwrap_err().contains("like 500ms, 30s or 2m"), "{nonsense:?}");
    }
}

#[test]
fn times_are_bounded() {
    assert_eq!(parse_duration("1ms"), Ok(Duration::from_millis(1)));
    assert_eq!(parse_duration("1440m"), Ok(Duration::from_secs(86_400)));
    for far in ["0s", "999us", "86400001ms", "2d", "99999999999s"] {
        assert!(parse_duration(far).unwrap_err().contains("between 1ms and one day"), "{far:?}");
    }
}

#[test]
fn seconds_are_whole_and_bounded() {
    let parse = |text| parse_seconds(text, 1..=3600);
    assert_eq!([parse("10"), parse("10s"), parse("2m"), parse("3600")], [Ok(10), Ok(10), Ok(120), Ok(3600)]);
    assert_eq!([parse("+10"), parse("+010s"), parse("1h"), parse("1.5m")], [Ok(10), Ok(10), Ok(3600), Ok(90)]);
    for nonsense in ["", "s", "500ms", "1.5", "1.5s", "-1", "ten"] {
        assert!(parse(nonsense).unwrap_err().contains("like 10, 10s or 2m"), "{nonsense:?}");
    }
    for far in ["0", "0s", "3601", "61m"] {
        assert!(parse(far).unwrap_err().contains("between 1 and 3600 seconds"), "{far:?}");
    }
}

#[test]
fn a_unit_that_could_mean_minutes_or_months_is_refused() {
    for text in ["6m", "6M", "6 m", "1.5m", "1y 6m", "6m 2days", "1h 30M"] {
        let refusals = [parse_retention(text).err(), parse_validity(text).err()];
        assert!(refusals.into_iter().all(|why| why.unwrap().contains("minutes or months")), "{text}");
    }
    assert!(parse_seconds("5M", 0..=u64::MAX).unwrap_err().contains("minutes or months"));
    for (text, seconds) in [("6min", 360), ("1h30m", 5400), ("1m 30s", 90), ("1day 5m", 86_700), ("1month", 2_630_016)]
    {
        assert_eq!(parse_retention(text), Ok(seconds));
    }
}

#[test]
fn a_retention_is_printed_with_whole_words_and_is_read_as_it_was_printed() {
    assert_eq!([360, 90_001, 604_800].map(review::duration), ["6minutes", "1day 1hour 1second", "7days"]);
    for seconds in (1..=MAX_RETENTION_SECONDS).step_by(99_991).chain([60, MAX_RETENTION_SECONDS - 1]) {
        assert_eq!(parse_retention(&review::duration(seconds)), Ok(seconds));
        // Files that earlier releases have exported have this notation.
        let exported = humantime::format_duration(Duration::from_secs(seconds)).to_string();
        assert!(seconds == 60 || parse_retention(&exported) == Ok(seconds), "{exported}");
    }
}

#[test]
fn a_sum_that_overflows_is_refused() {
    let sum = "18446744073709551615s 1000ms";
    assert!(parse_duration(sum).is_err() && parse_seconds(sum, 1..=10).is_err());
}

#[test]
fn a_quota_is_rounded_up_to_mebibytes_and_needs_its_unit() {
    let read = |text| parse_quota(text).map(|quota| quota.to_string());
    for (text, quota) in [("64Gi", "64GiB"), ("1TiB", "1024GiB"), ("1G", "954MiB"), ("1073741824", "1GiB")] {
        assert_eq!(read(text).unwrap(), quota);
    }
    assert!(read("512").unwrap_err().contains("with its unit"));
    assert!(read("4PiB").unwrap_err().contains("below 4PiB"));
}
