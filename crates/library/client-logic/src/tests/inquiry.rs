//! What a client finds out before it sends requests in a session.

use super::*;

fn client_that_asks() -> Client {
    client().asking_first()
}

/// The requests in these effects, in order, with their targets.
fn sent(effects: &[ClientEffect]) -> Vec<(u16, Request)> {
    let sent = |effect: &ClientEffect| match effect {
        ClientEffect::Send { to, request, .. } => Some((to.get(), request.clone())),
        ClientEffect::Arm { .. } | ClientEffect::Disarm(_) | ClientEffect::Done { .. } => None,
    };
    effects.iter().filter_map(sent).collect()
}

const USABLE: Refusal = Refusal::Stale { floor: RequestId::new(0) };

fn never_opened(highest: u64) -> Refusal {
    Refusal::SessionNeverOpened { highest: SessionId::new(highest) }
}

fn evicted(highest: u64) -> Refusal {
    Refusal::SessionEvicted { highest: SessionId::new(highest) }
}

/// Replicas 1, 2 and 3 answer the inquiry in `asked`.
fn find(client: &mut Client, asked: &[ClientEffect], answers: [Refusal; 3]) -> Vec<ClientEffect> {
    let question = sent(asked)[0].1.clone();
    let answer = |(from, refusal)| step(client, reply_to(0, from, &question, 0, &ReplyBody::Refused(refusal)));
    (1..).zip(answers).flat_map(answer).collect()
}

fn key(session: u64, id: u64) -> RequestKey {
    RequestKey { client: ALICE, session: SessionId::new(session), id: RequestId::new(id) }
}

#[test]
fn before_the_first_request_replicas_are_asked_with_one_that_is_never_executed() {
    let mut client = client_that_asks();
    let (ticket, asked) = submit(&mut client);
    assert_eq!(targets(&asked), [0, 1, 2, 3], "so a silent replica delays nothing");
    assert_eq!(sent_key(&asked), key(10, 0));
    let mut service = fixture::service();
    let question = &sent(&asked)[0].1;
    assert_eq!(fixture::refusal(&fixture::run(&mut service, 1, question)), Some(USABLE));
    assert_eq!(fixture::count(&service), 0);
    let effects = find(&mut client, &asked, [USABLE; 3]);
    assert_eq!(effects[0], ClientEffect::Disarm(ClientTimer::Retransmit(Ticket::default())));
    assert_eq!((targets(&effects), sent_key(&effects)), (vec![0], key(10, 1)));
    assert_eq!(targets(&submit(&mut client).1), [0], "nothing is asked twice");
    answer(&mut client, 1, key(10, 1), 7, &executed(b"r"));
    assert_eq!(outcomes(&answer(&mut client, 2, key(10, 1), 7, &executed(b"r")))[0].0, ticket);
}

#[test]
fn a_request_without_an_inquiry_is_sent_at_once_and_the_next_request_still_asks() {
    let (mut client, mut effects) = (client_that_asks(), Vec::new());
    client.submit_without_inquiry(Path::Signed, vec![Bytes::new()], Destination::Primary, &mut effects).unwrap();
    assert_eq!((targets(&effects), sent_key(&effects)), (vec![0], key(10, 1)));
    assert_eq!(sent_key(&submit(&mut client).1), key(10, 0));
}

#[test]
fn a_client_whose_clock_is_behind_goes_on_above_the_newest_session() {
    for refusal in [never_opened, evicted] {
        let mut client = client_that_asks().with_stride(7);
        let first = submit(&mut client).1;
        let second = submit(&mut client).1;
        assert_eq!(targets(&second), [], "one question is enough");
        // Other programs open sessions all the time, so the replicas need not agree.
        let effects = find(&mut client, &first, [refusal(500), refusal(498), refusal(499)]);
        let keys: Vec<RequestKey> = sent(&effects).iter().map(|(_, request)| request.key()).collect();
        assert_eq!((outcomes(&effects), keys), (vec![], vec![key(506, 1), key(506, 2)]));
    }
}

#[test]
fn f_liars_neither_use_up_the_numbers_nor_hide_that_a_session_is_over() {
    for lie in [never_opened(u64::MAX), evicted(u64::MAX), USABLE, never_opened(0), Refusal::TooFarAhead] {
        for liar in 0..3 {
            let mut client = client_that_asks();
            let asked = submit(&mut client).1;
            let mut answers = [evicted(500); 3];
            answers[liar] = lie;
            let mut effects = find(&mut client, &asked, answers);
            if lie == Refusal::TooFarAhead {
                assert_eq!(targets(&effects), [], "that is no answer, and two are too few");
                let question = sent(&asked)[0].1.clone();
                effects = step(&mut client, reply_to(0, 0, &question, 3, &ReplyBody::Refused(evicted(500))));
            }
            assert_eq!(sent_key(&effects), key(501, 1), "replica {} says {lie}", liar + 1);
        }
    }
}

#[test]
fn what_answers_another_question_is_not_heard() {
    let mut client = client_that_asks();
    let asked = submit(&mut client).1;
    let question = sent(&asked)[0].1.clone();
    let body = ReplyBody::Refused(USABLE);
    let foreign = fixture::ask(10, 0, &[b"of another program"]);
    for from in 0..4 {
        assert_eq!(step(&mut client, reply_to(0, from, &foreign, 0, &body)), []);
        assert_eq!(step(&mut client, reply_to(0, 1, &question, 0, &body)), [], "one replica is one witness");
        assert_eq!(answer(&mut client, from, key(10, 1), 7, &executed(b"r")), [], "nothing was sent under this key");
    }
}

#[test]
fn the_question_is_repeated_ever_more_rarely() {
    let mut client = client_that_asks();
    submit(&mut client);
    let none = Ticket::default();
    assert_eq!(step(&mut client, ClientInput::Unreachable { ticket: none }), [], "there is nobody else");
    let mut pauses = Vec::new();
    for _ in 0..3 {
        let effects = step(&mut client, ClientInput::Timeout(ClientTimer::Retransmit(none)));
        assert_eq!(targets(&effects), [0, 1, 2, 3]);
        let Some(ClientEffect::Arm { after, .. }) = effects.last() else { panic!("armed") };
        pauses.push(after.as_millis());
    }
    assert_eq!(pauses, [300, 600, 1200]);
}

#[test]
fn what_was_held_back_was_certainly_not_executed() {
    let mut client = client_that_asks();
    let (ticket, asked) = submit(&mut client);
    assert_eq!(deadline(&mut client, ticket), [(ticket, Outcome::Unavailable)]);
    assert_eq!(client.outstanding(), 0);
    let timer = ClientTimer::Retransmit(Ticket::default());
    assert_eq!(step(&mut client, ClientInput::Timeout(timer)), [], "nobody wants to know");
    assert_eq!(targets(&find(&mut client, &asked, [USABLE; 3])), []);
    assert_eq!(sent_key(&submit(&mut client).1), key(10, 0));
    let (forgotten, _) = submit(&mut client);
    client.forget(forgotten, &mut Vec::new());
    assert_eq!(client.outstanding(), 1);
}

#[test]
fn a_client_that_was_idle_asks_again_and_keeps_what_it_does_not_know() {
    let mut client = client_that_asks();
    let asked = submit(&mut client).1;
    let (unknown, _) = submit(&mut client);
    find(&mut client, &asked, [USABLE; 3]);
    deadline(&mut client, unknown);
    client.doubt_session();
    let before = sent(&asked)[0].1.digest();
    let asked = submit(&mut client).1;
    assert_eq!(sent_key(&asked), key(10, 0));
    assert_ne!(sent(&asked)[0].1.digest(), before, "or replicas would repeat what they answered before");
    assert_eq!(sent_key(&find(&mut client, &asked, [evicted(99); 3])), key(100, 1));
    let mut out = Vec::new();
    client.retry(unknown, &mut out).unwrap();
    assert_eq!(sent_key(&out), key(10, 2), "what may have been executed keeps its key");
    answer(&mut client, 0, key(10, 2), 0, &ReplyBody::Refused(evicted(99)));
    let effects = answer(&mut client, 1, key(10, 2), 0, &ReplyBody::Refused(evicted(99)));
    assert_eq!(outcomes(&effects), [(unknown, Outcome::Rejected(evicted(99)))]);
    assert_eq!(targets(&effects), [], "and is not sent under another");
}

#[test]
fn a_session_that_is_left_for_no_certain_one_is_asked_about() {
    let mut client = client_that_asks();
    let asked = submit(&mut client).1;
    let effects = find(&mut client, &asked, [USABLE; 3]);
    let different = ReplyBody::Refused(Refusal::DifferentBody);
    answer(&mut client, 1, sent_key(&effects), 7, &different);
    let asked = answer(&mut client, 2, sent_key(&effects), 7, &different);
    assert_eq!((targets(&asked), sent_key(&asked)), (vec![0, 1, 2, 3], key(11, 0)));
    assert_eq!(sent_key(&find(&mut client, &asked, [USABLE; 3])), key(11, 1));
}

#[test]
fn all_requests_leave_a_session_that_another_program_has_used() {
    let mut client = client_that_asks();
    let asked = submit(&mut client).1;
    let sent = [find(&mut client, &asked, [USABLE; 3]), submit(&mut client).1].map(|effects| sent_key(&effects));
    let mut refuse =
        |key| [1, 2].map(|from| answer(&mut client, from, key, 7, &ReplyBody::Refused(Refusal::DifferentBody)));
    let ([_, asked], [_, second]) = (refuse(sent[0]), refuse(sent[1]));
    assert_eq!(outcomes(&second), []);
    let resent = find(&mut client, &asked, [USABLE; 3]).into_iter().filter_map(|effect| match effect {
        ClientEffect::Send { request, .. } => Some(request.key()),
        _ => None,
    });
    assert_eq!(resent.collect::<Vec<_>>(), [key(11, 1), key(11, 2)]);
}

#[test]
fn the_last_numbers_are_given_out_sparingly_and_after_them_nothing_is_sent() {
    let mut highest = u64::MAX - (1 << 20);
    let mut sessions = 0;
    loop {
        let mut client = client().with_stride(1 << 24).asking_first();
        let (ticket, asked) = submit(&mut client);
        let effects = find(&mut client, &asked, [evicted(highest); 3]);
        if highest == u64::MAX {
            assert_eq!(outcomes(&effects), [(ticket, Outcome::Rejected(never_opened(u64::MAX)))]);
            assert_eq!((targets(&effects), client.outstanding()), (vec![], 0));
            break;
        }
        assert!(sent_key(&effects).session.get() > highest);
        (highest, sessions) = (sent_key(&effects).session.get(), sessions + 1);
    }
    assert!(sessions > 1000, "{sessions} more clients, although one used a number near the end");
}
