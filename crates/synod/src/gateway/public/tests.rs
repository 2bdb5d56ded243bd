//! The limit on the rate.

use super::*;

#[test]
fn a_ration_allows_its_rate_and_saves_up_no_more_than_a_second() {
    let ration = Ration::new(10);
    let begun = Instant::now();
    let taken = |after_ms| {
        std::iter::repeat_n(begun + Duration::from_millis(after_ms), 100).filter(|now| ration.take(*now)).count()
    };
    assert_eq!([taken(0), taken(0), taken(300), taken(60_000)], [10, 0, 3, 10]);
    assert!(!Ration::new(0).take(begun));
}
