//! Many connections from one source keep out nobody from another, and least of all members.
#![allow(clippy::unwrap_used)]

use super::*;
use std::net::Ipv4Addr;

fn limits() -> Limits {
    Limits {
        handshakes_max: 4,
        handshakes_per_second: 20,
        handshakes_per_source: 10,
        handshake_timeout: Duration::from_secs(5),
        ..Limits::default()
    }
}

fn ip(last: u8) -> IpAddr {
    IpAddr::V4(Ipv4Addr::new(10, 0, 0, last))
}

/// How long an admitted connection has to wait, and its slot, which it has until this is dropped.
fn admitted(admission: Admission) -> Option<(Duration, oneshot::Receiver<()>)> {
    match admission {
        Admission::After(wait, slot) => Some((wait, slot)),
        Admission::TooFast => None,
    }
}

fn is_evicted(slot: &mut oneshot::Receiver<()>) -> bool {
    slot.try_recv() == Err(oneshot::error::TryRecvError::Closed)
}

#[test]
fn one_source_waits_and_is_refused_long_before_others() {
    let now = Instant::now();
    let mut strangers = Strangers::new(&limits(), now);
    let mut come = |from| admitted(strangers.admit(ip(from), now)).map(|(wait, _)| wait);
    for _ in 0..10 {
        assert_eq!(come(1), Some(Duration::ZERO), "a second's worth at once");
    }
    assert_eq!(come(1), Some(Duration::from_millis(100)));
    let waiting = (0..1000).filter(|_| come(1).is_some()).count();
    assert_eq!(waiting, 49, "five seconds' worth may wait");
    // Another stranger is only slowed down by the common rate, and members are not affected.
    assert!(come(2).unwrap() < Duration::from_secs(3));
    assert_eq!(admitted(strangers.admit_member(ip(2), now)).map(|(wait, _)| wait), Some(Duration::ZERO));
}

#[test]
fn the_oldest_of_the_crowd_is_dropped() {
    let now = Instant::now();
    let mut strangers = Strangers::new(&limits(), now);
    let mut come = |from| admitted(strangers.admit(ip(from), now)).unwrap().1;
    let mut modest = come(1);
    let mut crowd = [come(2), come(2), come(2)];
    let mut another = come(3);
    assert!(is_evicted(&mut crowd[0]));
    assert!([&mut modest, &mut another].into_iter().all(|slot| !is_evicted(slot)));
    assert!(!is_evicted(&mut crowd[1]));
}

#[test]
fn a_slot_that_is_given_up_is_free() {
    let now = Instant::now();
    let mut strangers = Strangers::new(&limits(), now);
    let mut kept = admitted(strangers.admit(ip(1), now)).unwrap().1;
    for _ in 0..9 {
        drop(strangers.admit(ip(1), now));
    }
    assert!(!is_evicted(&mut kept));
    assert!(strangers.evict() && is_evicted(&mut kept));
    assert!(!strangers.evict(), "nobody is left");
}

#[test]
fn sources_are_bounded_and_forgotten() {
    let mut now = Instant::now();
    let mut strangers = Strangers::new(&Limits { handshakes_per_second: 1 << 20, ..limits() }, now);
    for number in 0..10_000_u32 {
        drop(strangers.admit(IpAddr::V4(Ipv4Addr::from_bits(number)), now));
    }
    assert_eq!(strangers.others.sources.len(), SOURCES_MAX);
    now += Duration::from_secs(2);
    drop(strangers.admit(ip(1), now));
    assert_eq!(strangers.others.sources.len(), 1);
}

#[test]
fn the_newer_addresses_count_by_network() {
    let of = |text: &str| source_of(text.parse().unwrap());
    assert_eq!(of("2001:db8::1"), of("2001:db8::ffff:1"));
    assert_ne!(of("2001:db8:0:1::1"), of("2001:db8:0:2::1"));
    assert_eq!(of("::ffff:10.0.0.1"), ip(1));
}
