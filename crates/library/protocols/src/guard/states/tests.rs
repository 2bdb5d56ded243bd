//! Whose word is enough.

use super::*;

fn state(content: &[u8]) -> Digest {
    Digest::of("test", content)
}

#[test]
fn a_state_is_believed_when_enough_tell_of_the_same_or_something_was_accepted_there() {
    let (one, other, liar) = (ReplicaId::new(0), ReplicaId::new(1), ReplicaId::new(2));
    let mut states = States::default();
    let nowhere = |_| false;
    states.note_announced(liar, Seq::new(1 << 40), state(b"lie"));
    states.note_announced(liar, Seq::new(8), state(b"lie"));
    states.note_announced(one, Seq::new(4), state(b"four"));
    states.note_announced(one, Seq::new(8), state(b"eight"));
    states.note_announced(other, Seq::new(4), state(b"four"));
    assert_eq!(states.vouched(liar, 2, nowhere), None);
    assert_eq!(states.vouched(one, 2, nowhere), Some((Seq::new(4), state(b"four"))));
    assert_eq!(states.vouched(one, 1, nowhere), Some((Seq::new(8), state(b"eight"))), "all others are away");
    assert_eq!(states.vouched(one, 2, |seq| seq == Seq::new(8)), Some((Seq::new(8), state(b"eight"))));
}

#[test]
fn nobody_pushes_out_what_others_tell() {
    let (one, other, liar) = (ReplicaId::new(0), ReplicaId::new(1), ReplicaId::new(2));
    let mut states = States::default();
    states.note_announced(one, Seq::new(4), state(b"four"));
    states.note_announced(other, Seq::new(4), state(b"four"));
    (100..200).for_each(|seq| states.note_announced(liar, Seq::new(seq), state(b"lie")));
    assert_eq!(states.vouched(one, 2, |_| false), Some((Seq::new(4), state(b"four"))));
    assert_eq!(states.announced[&liar].len(), STATES_MAX);
}

#[test]
fn who_lags_for_long_believes_one() {
    let (one, other) = (ReplicaId::new(0), ReplicaId::new(1));
    let mut states = States::default();
    states.note_announced(one, Seq::new(4), state(b"four"));
    let believed = |states: &States| states.vouched(one, 2, |_| false);
    for executed in 0..100 {
        // One is ahead of a replica that gets on by itself, then of one that is where the other is.
        states.on_status_interval(Seq::new(executed.min(1)), 2);
    }
    assert_eq!(believed(&states), None);
    states.note_announced(other, Seq::new(8), state(b"eight"));
    for _ in 0..STUCK_TIMEOUT {
        assert_eq!(believed(&states), None);
        states.on_status_interval(Seq::new(1), 2);
    }
    assert_eq!(believed(&states), Some((Seq::new(4), state(b"four"))));
    states.on_status_interval(Seq::new(4), 2);
    assert_eq!(believed(&states), None, "it got on");

    // It may take long to fetch a state. As long as enough tell of it, nobody else's is believed.
    states.note_announced(one, Seq::new(8), state(b"eight"));
    let liar = ReplicaId::new(2);
    states.note_announced(liar, Seq::new(12), state(b"lie"));
    (0..2 * STUCK_TIMEOUT).for_each(|_| states.on_status_interval(Seq::new(4), 2));
    assert_eq!(states.vouched(liar, 2, |_| false), None);
}
