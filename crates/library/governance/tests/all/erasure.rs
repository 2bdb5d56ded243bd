//! What an erasure does to the sessions.

use crate::fixture::{ask_as, body, count, run};
use crate::governed::{Governed, id};
use crate::joint::{ALICE, CLOCKS, SHOP};
use synod_governance::{Denial, SystemOperation};
use synod_kernel::descriptor::Edition;
use synod_kernel::{Batch, Request, Seq};
use synod_state::{Refusal, ReplyBody};

impl Governed {
    fn of_edition() -> Self {
        let mut it = Self::joint();
        it.change(|draft| {
            draft.descriptor.governance.as_mut().unwrap().rules.as_mut().unwrap().edition = Some(Edition::NEWEST);
        });
        it
    }

    fn execute(&mut self, request: &Request) -> ReplyBody {
        self.seq += 1;
        body(&run(&mut self.service, self.seq, request))
    }

    /// Erases a value, and returns what the replicas send afterwards.
    fn erase(&mut self) -> SystemOperation {
        self.execute(&ask_as(id(SHOP), 1000 + self.seq, 1, &[b"erase"]));
        SystemOperation::Scrub { erasure: Seq::new(self.seq) }
    }

    fn is_scrubbed(&self) -> bool {
        self.service.system_tables().erasure().unwrap().scrubbed().is_some()
    }

    /// Whether the state has the digest of a request. Its result has that digest, too.
    fn has_trace_of(&self, request: &Request) -> bool {
        self.service.seal().map().iter().any(|(_, value)| value.windows(32).any(|it| it == request.digest().as_bytes()))
    }
}

#[test]
fn earlier_requests_lose_their_digests_and_results_and_are_not_executed_again() {
    let mut it = Governed::of_edition();
    let [earlier, late] = [2, 1].map(|number| ask_as(id(SHOP), 1, number, &[b"secret"]));
    it.execute(&earlier);
    let (seq, scrub) = (Seq::new(it.seq), it.erase());
    let result = it.execute(&late);
    CLOCKS[..2].iter().for_each(|clock| it.govern(*clock, &scrub).unwrap());
    assert!(it.is_scrubbed() && !it.has_trace_of(&earlier));
    let applied = count(&it.service);
    assert_eq!(it.execute(&earlier), ReplyBody::Refused(Refusal::ResultForgotten { seq }));
    assert_eq!((it.execute(&late), count(&it.service)), (result, applied));
    // The session goes on beyond its window, in which the scrubbed result no longer counts.
    for number in 3..70 {
        assert!(matches!(it.execute(&ask_as(id(SHOP), 1, number, &[b"fill 4000"])), ReplyBody::Executed(_)));
    }
}

#[test]
fn results_stay_until_two_replicas_have_asked_after_the_last_erasure() {
    let mut it = Governed::of_edition();
    let request = ask_as(id(SHOP), 1, 1, &[b"secret"]);
    let (result, first) = (it.execute(&request), it.erase());
    it.govern(CLOCKS[1], &first).unwrap();
    let second = it.erase();
    for (clock, scrub) in [(0, &second), (0, &second), (1, &first), (2, &first)] {
        it.govern(CLOCKS[clock], scrub).unwrap();
    }
    assert_eq!(it.govern(ALICE, &second), Err(Denial::NotAllowed));
    assert_eq!(it.execute(&request), result);
    it.govern(CLOCKS[1], &second).unwrap();
    assert!(!it.has_trace_of(&request));
}

#[test]
fn many_sessions_are_scrubbed_with_one_bounded_step_in_a_batch_and_across_a_change() {
    let mut it = Governed::of_edition();
    let request = |number: u64| ask_as(id(SHOP), 1 + number / 60, 1 + number % 60, &[b"secret"]);
    let requests: Vec<Request> = (0..1500).map(request).collect();
    for batch in requests.chunks(1000) {
        it.seq += 1;
        it.service.execute(Seq::new(it.seq), &Batch::new(batch.to_vec()));
    }
    let scrub = it.erase().encoded();
    it.seq += 1;
    it.service.execute(Seq::new(it.seq), &Batch::new(CLOCKS.map(|clock| ask_as(id(clock), 1, 1, &[&scrub])).into()));
    assert!(!it.is_scrubbed() && !it.has_trace_of(&requests[0]) && it.has_trace_of(&requests[1499]));
    it.change(|_| ());
    assert!(it.is_scrubbed() && !requests.iter().skip(990).step_by(3).any(|request| it.has_trace_of(request)));
}

#[test]
fn without_an_edition_an_erasure_leaves_the_sessions_alone() {
    let mut it = Governed::retaining();
    let scrub = it.erase();
    assert_eq!((it.govern(CLOCKS[0], &scrub), it.service.system_tables().erasure()), (Err(Denial::Malformed), None));
}

#[test]
fn the_requests_of_the_faulty_replicas_of_two_epochs_do_not_add_up() {
    let mut it = Governed::of_edition();
    let scrub = it.erase();
    it.govern(CLOCKS[0], &scrub).unwrap();
    it.change(|_| ());
    it.govern(CLOCKS[1], &scrub).unwrap();
    assert!(!it.is_scrubbed());
    it.govern(CLOCKS[2], &scrub).unwrap();
    assert!(it.is_scrubbed());
}
