//! The limit, and the report of suppressed lines.

use super::*;

#[test]
fn a_call_site_is_cut_off_until_the_interval_is_over() {
    let (mut call_site, start) = (CallSite::default(), Instant::now());
    let written = (0..LINES_MAX + 5).filter(|_| call_site.admit(start).is_written).count();
    assert_eq!(written, LINES_MAX as usize);
    assert_eq!(call_site.admit(start + INTERVAL / 2), Verdict { is_written: false, left_out: 0 });
    assert_eq!(call_site.admit(start + INTERVAL), Verdict { is_written: true, left_out: 6 });
    assert_eq!(call_site.admit(start + INTERVAL), Verdict { is_written: true, left_out: 0 }, "told once");
}

#[test]
fn who_logs_little_is_never_cut_off() {
    let (mut call_site, start) = (CallSite::default(), Instant::now());
    for second in 0..1000 {
        let verdict = call_site.admit(start + Duration::from_secs(second));
        assert_eq!(verdict, Verdict { is_written: true, left_out: 0 });
    }
}
