//! How many early answers a client needs, and for how long they count.

use super::*;
use synod_kernel::Digest;
use synod_kernel::reply::AcceptedIn;

const PATIENCE: Duration = Duration::from_millis(20);

struct Asking(Client, Request, Ticket);

impl Asking {
    fn new(path: Path) -> Self {
        let (mut client, mut out) = (client(), Vec::new());
        let ticket = client.submit_by(path, vec![Bytes::from_static(b"x")], Destination::Primary, &mut out).unwrap();
        let request = request_under(&client, sent_key(&out));
        Self(client, request, ticket)
    }

    /// Whether the request has its outcome with this answer.
    fn hear(&mut self, from: u16, kind: AnswerKind, view: u64, history: u8) -> bool {
        let (result, key) = (Resolution::encoded(&self.1, executed(b"r")), self.1.key());
        let accepted = AcceptedIn { view: View::new(view), history: Digest([history; 32]) };
        let reply = Reply::speculative(replica(from), accepted, key, Seq::new(7), result);
        let input = match kind {
            AnswerKind::Signed => reply_to(view, from, &self.1, 7, &executed(b"r")),
            AnswerKind::Speculative => ClientInput::Reply { from: replica(from), reply },
            AnswerKind::Prepared => ClientInput::Reply { from: replica(from), reply: reply.when_prepared() },
        };
        !outcomes(&step(&mut self.0, input)).is_empty()
    }
}

#[test]
fn a_strong_quorum_of_answers_when_prepared_with_one_view_and_history_is_believed() {
    let mut asking = Asking::new(Path::Prepared(PATIENCE));
    assert!(!asking.hear(0, AnswerKind::Prepared, 1, 1) && !asking.hear(1, AnswerKind::Prepared, 1, 1));
    assert!(!asking.hear(2, AnswerKind::Prepared, 2, 1) && !asking.hear(2, AnswerKind::Prepared, 1, 2));
    assert!(!asking.hear(2, AnswerKind::Speculative, 1, 1) && !asking.hear(3, AnswerKind::Signed, 1, 1));
    assert!(asking.hear(2, AnswerKind::Prepared, 1, 1));
}

#[test]
fn answers_when_prepared_count_only_for_a_request_that_asks_for_them() {
    for path in [Path::Signed, Path::Speculative(PATIENCE)] {
        let mut asking = Asking::new(path);
        assert!((0..4).all(|from| !asking.hear(from, AnswerKind::Prepared, 1, 1)));
    }
}

#[test]
fn speculative_answers_count_until_the_request_is_repeated_or_a_replica_returns() {
    for (timeouts, has_returned, is_believed) in [(1, false, true), (2, false, false), (0, true, false)] {
        let mut asking = Asking::new(Path::Speculative(PATIENCE));
        assert!((0..3).all(|from| !asking.hear(from, AnswerKind::Speculative, 1, 1)));
        (0..timeouts).for_each(|_| drop(step(&mut asking.0, ClientInput::Timeout(ClientTimer::Retransmit(asking.2)))));
        if has_returned {
            asking.0.reconnected(replica(0), &mut Vec::new());
        }
        assert_eq!(asking.hear(3, AnswerKind::Speculative, 1, 1), is_believed);
    }
}
