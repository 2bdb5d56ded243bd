//! Clients take turns, each with its oldest request, whatever is pushed and removed between.
#![allow(clippy::unwrap_used)]

use super::*;
use alloc::vec::Vec;
use synod_kernel::{RequestId, SessionId};

fn key(client: u8, id: u64) -> RequestKey {
    RequestKey { client: ClientId::new([client; 32]), session: SessionId::new(1), id: RequestId::new(id) }
}

/// Takes everything, and says of whom and which.
fn drain(queue: &mut Queue) -> Vec<(u8, u64)> {
    let mut taken = Vec::new();
    while let Some(RequestKey { client, id, .. }) = queue.first() {
        taken.push((client.as_bytes()[0], id.get()));
        queue.pop_first();
    }
    taken
}

/// Pushes a request that has arrived after all others in the queue.
fn push(queue: &mut Queue, key: RequestKey, bytes: usize) -> Position {
    let last = queue.waiting.keys().map(|position| position.arrival).max();
    queue.push(key, last.map_or(0, |last| last + 1), bytes)
}

#[test]
fn a_client_with_one_request_waits_for_one_of_every_other() {
    let mut queue = Queue::default();
    (1..=128).for_each(|id| {
        push(&mut queue, key(5, id), 1);
    });
    push(&mut queue, key(1, 1), 1);
    push(&mut queue, key(9, 1), 1);
    let taken = drain(&mut queue);
    assert_eq!(taken.len(), 130);
    assert_eq!(&taken[..4], [(1, 1), (5, 1), (9, 1), (5, 2)]);
}

#[test]
fn turns_go_on_where_they_stopped() {
    let mut queue = Queue::default();
    for client in [3, 1, 2] {
        push(&mut queue, key(client, 1), 1);
        push(&mut queue, key(client, 2), 1);
    }
    queue.pop_first();
    queue.pop_first();
    // Somebody whose turn has passed does not get another one by coming back.
    push(&mut queue, key(0, 1), 1);
    assert_eq!(drain(&mut queue), [(3, 1), (0, 1), (1, 2), (2, 2), (3, 2)]);
}

#[test]
fn a_clients_own_requests_keep_their_order_of_arrival() {
    let mut queue = Queue::default();
    push(&mut queue, key(1, 9), 1);
    (1..=3).for_each(|id| {
        push(&mut queue, key(1, id), 1);
    });
    assert_eq!(drain(&mut queue), [(1, 9), (1, 1), (1, 2), (1, 3)], "later ones never overtake");
}

#[test]
fn what_is_removed_is_not_proposed() {
    let mut queue = Queue::default();
    let positions: Vec<Position> =
        [(1, 1), (1, 2), (2, 1)].map(|(client, id)| push(&mut queue, key(client, id), 1)).into();
    queue.remove(positions[0]);
    queue.remove(positions[0]);
    assert_eq!(drain(&mut queue), [(1, 2), (2, 1)]);
    push(&mut queue, key(1, 1), 1);
    queue.clear();
    assert_eq!(queue.first(), None);
}
