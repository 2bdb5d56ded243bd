//! What a client does when a replica is connected again.

use super::*;

fn reconnected(client: &mut Client, position: u16) -> Vec<ClientEffect> {
    let mut out = Vec::new();
    client.reconnected(replica(position), &mut out);
    out
}

fn pauses(effects: &[ClientEffect]) -> Vec<u128> {
    let pause = |effect: &ClientEffect| match effect {
        ClientEffect::Arm { timer: ClientTimer::Retransmit(_), after } => Some(after.as_millis()),
        ClientEffect::Arm { .. } | ClientEffect::Disarm(_) | ClientEffect::Send { .. } | ClientEffect::Done { .. } => {
            None
        }
    };
    effects.iter().filter_map(pause).collect()
}

#[test]
fn after_an_outage_requests_and_inquiries_are_repeated_at_once_and_soon_again() {
    for (mut client, id) in [(client(), 1), (client().asking_first(), 0)] {
        submit(&mut client);
        let timeout = ClientInput::Timeout(ClientTimer::Retransmit(if id == 0 { INQUIRY } else { client.last_ticket }));
        let waited: Vec<u128> = (0..8).flat_map(|_| pauses(&step(&mut client, timeout.clone()))).collect();
        assert_eq!(waited.last(), Some(&2000));
        let effects = reconnected(&mut client, 2);
        assert_eq!((targets(&effects), sent_key(&effects).id.get(), pauses(&effects)), (vec![2], id, vec![300]));
        assert_eq!(pauses(&step(&mut client, timeout)), [600]);
    }
}

#[test]
fn a_primary_that_reconnects_does_not_postpone_asking_the_others() {
    let mut client = client();
    submit(&mut client);
    let effects = reconnected(&mut client, 0);
    assert_eq!((targets(&effects), pauses(&effects)), (vec![0], vec![]));
}

#[test]
fn a_request_that_left_at_a_reconnection_only_may_have_been_executed() {
    let mut client = client();
    let (ticket, _) = submit(&mut client);
    step(&mut client, ClientInput::Unreachable { ticket });
    reconnected(&mut client, 1);
    let effects = step(&mut client, ClientInput::Timeout(ClientTimer::Deadline(ticket)));
    assert_eq!(outcomes(&effects), [(ticket, Outcome::Unknown)]);
    assert_eq!(reconnected(&mut client, 2), [], "nobody waits for it any more");
}
