//! Under an edition, history expires by the time that has passed, and by no date.

use crate::governed::Governed;
use crate::joint::{ALICE, CLOCKS, SHOP};
use synod_governance::audit::{AuditAnswer, AuditQuestion, MAX_TICK_MS, TickReport, date_in};
use synod_governance::{Denial, SystemAnswer, SystemOperation};
use synod_kernel::descriptor::{Budget, Edition, Retention};
use synod_kernel::{Encode, Epoch};
use synod_state::Space;

const DAY: u64 = 24 * 3600;
const LIAR: u8 = CLOCKS[3];

impl Governed {
    pub(crate) fn retaining_for(seconds: u64) -> Self {
        let (mut it, budget) = (Self::joint(), Budget { live_bytes: 0, history_bytes: 1 << 30 });
        it.change_rules(|rules| rules.retention = Some(Retention { seconds, budget }));
        it
    }

    pub(crate) fn with_edition(mut self) -> Self {
        self.change_rules(|rules| rules.edition = Some(Edition::NEWEST));
        self
    }

    fn seals(&mut self) -> usize {
        let answer = self.answer(ALICE, &SystemOperation::Audit(AuditQuestion::Seals { before: u64::MAX }));
        let SystemAnswer::Audit(AuditAnswer::Seals(seals)) = answer else { panic!() };
        seals.len()
    }

    fn retained(&mut self) -> u64 {
        self.timed().0.records - self.timed().0.expired
    }
}

#[test]
fn no_date_at_any_number_of_replicas_shortens_or_prolongs_the_retention() {
    for dates in [[0, 0], [u64::MAX, u64::MAX], [0, u64::MAX], [u64::MAX, 0]] {
        let mut it = Governed::retaining_for(600).with_edition();
        it.send(SHOP, b"add");
        for minute in 0..=10 {
            assert!(it.retained() > 0, "{dates:?}");
            it.tick(60_000, dates[minute % 2]);
        }
        assert_eq!(it.retained(), 0, "{dates:?}");
    }
}

#[test]
fn a_liar_that_reports_first_in_every_tick_keeps_no_record_from_expiring() {
    let mut it = Governed::retaining_for(600).with_edition();
    it.send(SHOP, b"add");
    for _ in 0..=10 {
        let report = TickReport { records: 0, ..it.tick_report(0, 0) };
        it.answer(LIAR, &SystemOperation::Tick(report));
        it.tick(60_000, 1);
    }
    assert_eq!(it.retained(), 0);
}

#[test]
fn a_liar_can_neither_speed_the_clock_up_nor_slow_it_down_nor_forge_a_date() {
    for lie in [0, u64::MAX] {
        let mut it = Governed::retaining_for(DAY).with_edition();
        it.tick(5000, 1_000_000);
        it.send(SHOP, b"add");
        let (before, record) = (it.timed().1.time_ms, it.timed().0.records - 1);
        for (clock, elapsed_ms, date_ms) in
            [(LIAR, lie, lie), (CLOCKS[0], 7000, 2_000_000), (CLOCKS[1], 7000, 2_000_000)]
        {
            assert_eq!(it.timed().1.time_ms, before);
            let report = it.tick_report(elapsed_ms, date_ms);
            it.answer(clock, &SystemOperation::Tick(report));
        }
        assert_eq!((it.timed().1.time_ms - before, it.service.audit_log().date_of(record)), (7000, Some(2_000_000)));
    }
}

#[test]
fn a_report_counts_only_for_its_own_tick_and_epoch() {
    let mut it = Governed::retaining_for(DAY).with_edition();
    let repeated = it.tick_report(60_000, 0);
    it.tick(60_000, 0);
    let (before, current) = (it.timed().1, it.tick_report(60_000, 0));
    for report in [repeated, TickReport { tick: 2, ..current }, TickReport { epoch: Epoch::new(1), ..current }] {
        CLOCKS.into_iter().for_each(|clock| drop(it.answer(clock, &SystemOperation::Tick(report))));
    }
    CLOCKS[..2].iter().for_each(|clock| drop(it.answer(*clock, &SystemOperation::Tick(current))));
    it.change(|_| {});
    let report = it.tick_report(60_000, 0);
    it.answer(LIAR, &SystemOperation::Tick(report));
    assert_eq!((it.timed().1.tick, it.timed().1.time_ms), (before.tick, before.time_ms));
    assert_eq!(it.govern(SHOP, &SystemOperation::Tick(report)), Err(Denial::NotAllowed));
    it.tick(u64::MAX, 0);
    assert_eq!(it.timed().1.time_ms, before.time_ms + MAX_TICK_MS);
}

#[test]
fn dates_count_only_without_an_edition_and_ticks_only_with_it() {
    let mut it = Governed::retaining_for(DAY);
    let tick = TickReport { epoch: it.cluster.epoch(), tick: 0, elapsed_ms: 0, records: 0, date_ms: 0 };
    assert_eq!(it.govern(LIAR, &SystemOperation::Tick(tick)), Err(Denial::Malformed));
    assert_eq!(it.govern(SHOP, &SystemOperation::Seal), Err(Denial::Malformed));
    let report = SystemOperation::Report { records: 0, now_ms: 0 };
    assert_eq!(it.with_edition().govern(LIAR, &report), Err(Denial::Malformed));
}

#[test]
fn history_from_before_the_edition_keeps_its_age_even_if_a_later_seal_has_a_wrong_date() {
    let (mut it, now_ms) = (Governed::retaining_for(3600), 1_000_000_000);
    for date_ms in [now_ms - 3_000_000, now_ms + 400 * DAY * 1000] {
        it.send(SHOP, b"add");
        for (position, clock) in CLOCKS[..3].iter().enumerate() {
            // Only the seal gets the wrong date. Two reports of it would end the older history at once.
            it.report(*clock, if position == 0 || date_ms < now_ms { date_ms } else { now_ms });
        }
    }
    let mut it = it.with_edition();
    it.pass_at(540, now_ms);
    assert_eq!(it.timed().0.expired, 0);
    it.pass_at(120, now_ms);
    assert_eq!(it.timed().0.expired, 1);
    it.pass_at(3300, now_ms);
    assert_eq!(it.retained(), 0);
}

#[test]
fn a_busy_log_gets_a_seal_an_hour_and_a_limited_number_for_witnesses() {
    for (asks, expected) in [(false, 3), (true, 10 + 24)] {
        let mut it = Governed::retaining_for(7 * DAY).with_edition();
        it.tick(5000, 0);
        for _ in 0..120 {
            it.send(SHOP, b"add");
            asks.then(|| it.answer(SHOP, &SystemOperation::Seal));
            it.tick(60_000, 0);
        }
        assert!(it.seals().abs_diff(expected) <= 1, "{} seals", it.seals());
    }
}

#[test]
fn the_agreed_date_never_goes_back_and_the_last_report_of_a_tick_does_not_decide_it() {
    let mut it = Governed::retaining_for(DAY).with_edition();
    for (date_ms, latest_ms) in [(2000, 2000), (1000, 2000), (3000, 3000)] {
        for (clock, date_ms) in [(CLOCKS[0], date_ms), (CLOCKS[1], date_ms), (LIAR, u64::MAX)] {
            let report = it.tick_report(60_000, date_ms);
            it.answer(clock, &SystemOperation::Tick(report));
        }
        assert_eq!(it.service.audit_log().latest_date_ms(), Some(latest_ms));
    }
}

#[test]
fn a_state_shows_its_last_agreed_date_and_no_entry_of_the_service_passes_for_one() {
    let mut it = Governed::retaining_for(DAY).with_edition();
    it.send(SHOP, b"add");
    it.tick(60_000, 1000);
    it.tick(60_000, 2000);
    let mut map = it.service.seal().to_map();
    for first_byte in 0..=u8::MAX {
        Space::new(&mut map).set(&[first_byte], &u64::MAX.to_bytes());
    }
    assert_eq!(map.iter().filter_map(|(key, value)| date_in(key, value)).max(), Some(2000));
}
