//! Which events count before and after a crash.

use super::*;
use synod_kernel::Seq;

fn append(record: &'static str) -> Event {
    Event::Append(record.into())
}

fn start(records: &[&str]) -> Event {
    Event::Start { log: log_digest(Digest::ZERO, records), seq: Seq::default(), state: Digest::ZERO }
}

/// What counts of these events, apart from the starts.
fn counted(events: impl IntoIterator<Item = Event>) -> Vec<Event> {
    let mut queue = Queue::default();
    [start(&[])].into_iter().chain(events).for_each(|event| queue.push(event));
    let events =
        queue.ready.into_iter().filter_map(|item| if let Item::Event(event) = item { Some(event) } else { None });
    events.filter(|event| !matches!(event, Event::Start { .. })).collect()
}

#[test]
fn an_event_counts_when_the_records_before_it_are_durable() {
    assert_eq!(counted([append("a"), Event::RecoveryFinished]), []);
    assert_eq!(
        counted([append("a"), Event::RecoveryFinished, append("b"), Event::Durable(1)]),
        [append("a"), Event::RecoveryFinished]
    );
}

#[test]
fn the_log_at_a_start_tells_which_records_have_survived() {
    let before = || [append("a"), Event::RecoveryFinished, Event::Replace(vec!["b".into()]), append("c")].into_iter();
    for (log, survivors) in [(&[][..], 0), (&["a"], 1), (&["b"], 3), (&["b", "c"], 4)] {
        assert_eq!(counted(before().chain([start(log)])), before().take(survivors).collect::<Vec<_>>());
    }
}

#[test]
fn a_log_without_a_durable_record_has_forgotten() {
    let events = [append("a"), append("b"), Event::Durable(2), start(&["a"])];
    assert_eq!(counted(events), [append("a"), append("b"), Event::Forgot]);
}
