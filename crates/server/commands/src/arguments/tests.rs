//! How the command line reads durations and quotas.
#![allow(clippy::unwrap_used)]

use super::{parse_duration, parse_quota, parse_seconds};
use std::time::Duration;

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
