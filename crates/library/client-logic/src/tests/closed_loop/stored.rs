//! A program that stores its requests and crashes at any moment. Each of its calls is executed exactly once.

use super::*;

const CALLS: usize = 6;

#[derive(Clone, Default)]
struct Call {
    /// What outlasts a crash.
    stored: Option<Request>,
    result: Option<Bytes>,
    /// What does not.
    ticket: Option<Ticket>,
}

impl World {
    /// Takes one step of a call, as the gateway of a service does.
    fn advance(&mut self, call: &mut Call) {
        let mut out = Vec::new();
        match (call.ticket, call.stored.clone()) {
            _ if call.result.is_some() => {}
            (None, None) => {
                let prepared = self.client.prepare(Path::Signed, vec![Bytes::from_static(b"x")], Destination::All);
                (call.ticket, call.stored) = prepared.ok().unzip();
            }
            (None, Some(request)) => call.ticket = self.client.adopt(request).ok(),
            (Some(ticket), _) => match self.outcomes.remove(&ticket) {
                None => {
                    self.client.retry(ticket, &mut out).unwrap();
                    let timer =
                        [ClientTimer::Deadline, ClientTimer::Retransmit][self.chooser.choose("timer", 8).min(1)];
                    self.client.step(ClientInput::Timeout(timer(ticket)), &mut out);
                    self.client.step(ClientInput::Timeout(ClientTimer::Retransmit(INQUIRY)), &mut out);
                }
                Some(Outcome::Committed { results, .. }) => call.result = Some(results[0].clone()),
                Some(Outcome::Unknown) => self.client.forget(call.ticket.take().unwrap(), &mut out),
                Some(Outcome::Unavailable | Outcome::Rejected(Refusal::SessionNeverOpened { .. })) => {
                    *call = Call::default();
                }
                Some(Outcome::Rejected(refusal)) => panic!("{refusal}"),
            },
        }
        self.perform(out);
    }
}

#[test]
fn a_stored_request_is_executed_once_whenever_its_program_crashes() {
    for seed in 0..100 {
        let (mut world, mut calls) = (World::new(seed, 1 << 30), vec![Call::default(); CALLS]);
        for turn in 0..3000 {
            let call = world.chooser.choose("call", CALLS);
            world.advance(&mut calls[call]);
            world.order();
            world.received.drain(..world.received.len().saturating_sub(10));
            for reply in core::mem::take(&mut world.replies) {
                let effects = step(&mut world.client, reply);
                world.perform(effects);
            }
            if turn < 100 && world.chooser.choose("crash", 15) == 0 {
                // The clock may have been set back.
                let [session, stride] = [1 << 31, 1 << 24].map(|most| 1 + world.chooser.choose("session", most) as u64);
                (world.client, world.outcomes) = (World::new(0, session).client.with_stride(stride), BTreeMap::new());
                if world.flip() {
                    world.client = world.client.asking_first();
                }
                calls.iter_mut().for_each(|call| call.ticket = None);
            }
            if calls.iter().all(|call| call.result.is_some()) {
                break;
            }
        }
        (0..30).for_each(|_| world.order());
        let mut results: Vec<Bytes> = calls.into_iter().map(|call| call.result.unwrap()).collect();
        results.sort();
        let counts = (1..=fixture::count(&world.service)).map(|count| count.to_be_bytes().to_vec());
        assert_eq!(results, counts.collect::<Vec<_>>(), "seed {seed}");
    }
}

#[test]
fn later_requests_do_not_push_an_unknown_outcome_out_of_its_session() {
    let mut client = client();
    let (ticket, stored) = client.prepare(Path::Signed, vec![Bytes::from_static(b"x")], Destination::All).unwrap();
    client.retry(ticket, &mut Vec::new()).unwrap();
    step(&mut client, ClientInput::Timeout(ClientTimer::Deadline(ticket)));
    assert!(sent_key(&submit(&mut client).1).session > stored.key().session);
}

#[test]
fn an_adopted_request_that_reaches_nobody_may_still_have_been_executed() {
    let (mut client, mut out) = (client(), Vec::new());
    let ticket = client.adopt(fixture::ask(5, 1, &[b"x"])).unwrap();
    client.retry(ticket, &mut out).unwrap();
    targets(&out).iter().for_each(|_| drop(step(&mut client, ClientInput::Unreachable { ticket })));
    let effects = step(&mut client, ClientInput::Timeout(ClientTimer::Deadline(ticket)));
    assert_eq!(outcomes(&effects), [(ticket, Outcome::Unknown)]);
}
