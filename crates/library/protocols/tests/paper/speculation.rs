//! What speculation may cost a replica, and how slow its primary may be. Its safety is shown by the
//! specification, and by the laboratory's scripts and mutants. The last tests are about what the proof has found.

use super::amnesia::{has_forgotten, lose_log};
use crate::support::{CLIENT, Cluster, id, vow};
use bytes::Bytes;
use synod_kernel::descriptor::Parameters;
use synod_kernel::signature::Author;
use synod_kernel::{Address, Batch, Digest, Input, Message, Request, RequestId, Seq, SessionId, Signed, View};
use synod_protocols::pbft::{
    Acceptance, Certified, Checkpoint, Commit, Hint, Inquiry, NewView, Prepare, Replica, Reports, Round, Rule,
    ViewChange, Vow,
};

pub fn parameters() -> Parameters {
    Parameters { checkpoint_interval: 16, window: 32, pipeline: 2, batch_bytes: 4096, ..Parameters::default() }
}

pub fn speculative(cluster: &Cluster, number: u64, bytes: usize) -> Request {
    let (signer, operations) = (cluster.signer(Author::Client(CLIENT)), vec![Bytes::from(vec![0; bytes])]);
    let (session, domain) = (SessionId::new(1), &cluster.scope.domain);
    Request::sign_speculative(id(0), session, RequestId::new(number), operations, domain, &signer).unwrap()
}

#[test]
fn batches_that_a_primary_replaces_one_by_one_are_tried_once() {
    let mut cluster = Cluster::speculative(parameters());
    for seq in 1..=10 {
        let batch = Batch::new(vec![speculative(&cluster, 100 + seq, 1)]);
        cluster.deliver_now(0, 3, &Message::Hint(Hint::Offer { view: View::new(0), seq: Seq::new(seq), batch }));
    }
    cluster.run(1..=10);
    cluster.tick(3);
    cluster.assert_executed(0..4, &[1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
    assert_eq!(cluster.applied(3, Rule::Speculate), 10);
}

#[test]
fn a_backup_fetches_a_batch_that_the_primary_withholds_as_soon_as_it_is_committed() {
    let mut cluster = Cluster::speculative(parameters());
    cluster.lose(|from, to, message| match message {
        Message::Vow(Vow::PrePrepare(_)) => to == 3,
        Message::Hint(hint) => from == 0 || matches!(hint, Hint::Progress(_)),
        Message::Vow(_) => false,
    });
    cluster.run([1]);
    cluster.assert_executed(0..4, &[1]);
}

#[test]
fn backups_that_each_lack_another_offer_of_a_round_get_them_from_each_other() {
    let mut led = Led::new();
    for seq in 1..=3 {
        led.offered.push(Batch::new(vec![speculative(&led.cluster, seq, 1)]));
        let batch = led.offered.last().unwrap().clone();
        let offer = Message::Hint(Hint::Offer { view: View::new(0), seq: Seq::new(seq), batch });
        (1..4).filter(|at| u64::from(*at) != seq).for_each(|at| led.cluster.deliver_now(0, at, &offer));
    }
    led.commit(3);
    led.cluster.assert_executed(1..4, &[1, 2, 3]);
}

#[test]
fn the_primary_offers_no_more_bytes_than_its_pipeline_holds_until_they_are_committed() {
    let mut cluster = Cluster::speculative(parameters());
    for number in 1..=4 {
        let request = speculative(&cluster, number, 4096);
        cluster.step(0, Input::Request { from: Address::Client(CLIENT), request });
    }
    assert_eq!(cluster.applied(0, Rule::Offer), 2);
    assert_eq!(cluster.applied(0, Rule::StartRound), 1);
    cluster.deliver_all();
    assert_eq!(cluster.applied(0, Rule::Offer), 4);
}

/// Backups with the default times, whose primary is played by the test.
struct Led {
    cluster: Cluster,
    offered: Vec<Batch>,
    committed: usize,
}

impl Led {
    fn new() -> Self {
        let mut cluster = Cluster::speculative(Parameters { pipeline: 2, batch_bytes: 4096, ..Parameters::default() });
        cluster.crash(0);
        Self { cluster, offered: Vec::new(), committed: 0 }
    }

    fn tell(&mut self, hint: Hint) {
        let message = Message::Hint(hint);
        (1..4).for_each(|at| self.cluster.deliver_now(0, at, &message));
        self.cluster.deliver_all();
    }

    fn offer(&mut self, batches: usize) {
        for _ in 0..batches {
            let seq = self.offered.len() as u64 + 1;
            let batch = Batch::new(vec![speculative(&self.cluster, seq, 1)]);
            self.offered.push(batch.clone());
            self.tell(Hint::Offer { view: View::new(0), seq: Seq::new(seq), batch });
        }
    }

    fn commit(&mut self, batches: usize) {
        let digests = self.offered[self.committed..][..batches].iter().map(Batch::digest).collect();
        self.committed += batches;
        let round = Round::new(Seq::new(self.committed as u64), digests).unwrap();
        let vote = self.cluster.sign(0, Prepare { view: View::new(0), seq: round.last(), digest: round.digest() });
        self.tell(Hint::Round { vote, round });
    }

    /// After how many status intervals the primary is suspected, if within `most`. It acts before the end of each.
    fn tenure(&mut self, most: usize, act: impl Fn(&mut Self, usize)) -> Option<usize> {
        (1..=most).find(|interval| {
            act(self, *interval);
            self.cluster.tick(1);
            self.cluster.applied(3, Rule::Suspect) + self.cluster.applied(3, Rule::LeaveView) > 0
        })
    }

    /// The same for a primary that has offered these batches, and has some of them committed in every third interval.
    fn tenure_after(&mut self, batches: usize, in_a_round: usize) -> Option<usize> {
        self.offer(batches);
        self.tenure(3 * batches / in_a_round, |led, interval| {
            if interval % 3 == 0 {
                led.commit(in_a_round);
            }
        })
    }
}

#[test]
fn a_batch_has_five_view_timeouts_to_commit_whatever_commits_meanwhile() {
    assert_eq!(Led::new().tenure_after(6, 1), None);
    assert_eq!(Led::new().tenure_after(7, 1), Some(20));
    assert_eq!(Led::new().tenure_after(128, 16), Some(20));
}

pub fn new_view(cluster: &Cluster, messages: [ViewChange; 3]) -> Signed<NewView> {
    let (view, members) = (View::new(1), cluster.scope.membership);
    let signed: Vec<_> = (0..).zip(messages).map(|(at, message)| cluster.sign(at, message)).collect();
    let proposals = NewView::wanted_of(view, &signed, &members).unwrap().into_iter().map(|it| cluster.sign(1, it));
    cluster.sign(1, NewView::new(view, signed, proposals.collect(), &members).unwrap())
}

/// This is the action `propose_round` of the specification.
#[test]
fn a_round_that_passes_for_a_batch_can_win_a_place_in_a_new_view_but_no_vote() {
    let mut cluster = Cluster::speculative(parameters());
    let (batch, members) = (cluster.batch(&[1]), cluster.scope.membership);
    let round = Round::new(Seq::new(1), vec![batch.digest()]).unwrap();
    let certificate =
        cluster.certificate(&[0, 1, 2], Prepare { view: View::new(0), seq: round.last(), digest: round.digest() });
    let message = |prepared| ViewChange::new(View::new(1), None, prepared, &members).unwrap();
    let reports = Reports { prepared: Certified::each(certificate.clone(), Some(&round)), accepted: Vec::new() };
    let honest = message(Vec::new()).with_reports(reports, &members).unwrap();
    let message = new_view(&cluster, [message(Vec::new()), message(vec![certificate]), honest]);
    assert_eq!(message.statement().proposals()[0].statement().digest, round.digest());

    let vote = message.statement().proposals()[0].clone();
    for hint in [Hint::NewView(message), Hint::Body(batch), Hint::Round { vote, round }] {
        cluster.deliver_now(1, 3, &Message::Hint(hint));
    }
    assert_eq!((cluster.applied(3, Rule::EnterView), cluster.applied(3, Rule::Accept)), (1, 0));
    assert!(cluster.vows(3).is_empty());
}

/// This is the guard `finish_recovery.has_accepted` of the specification.
#[test]
fn a_replica_recovers_only_in_a_view_whose_proposals_it_has_accepted() {
    let mut cluster = Cluster::speculative(parameters());
    let (proposed, decided, members) = (cluster.batch(&[1]), cluster.batch(&[2]), cluster.scope.membership);
    cluster.isolate(3);
    lose_log(&mut cluster, 3, false);
    for from in 0..3 {
        let answer = Inquiry::Tell { nonce: 7, view: View::new(0), is_sure: true, held: Vec::new() };
        cluster.deliver_now(from, 3, &Message::Hint(Hint::Inquiry(answer)));
    }
    // A later view has decided another batch than view 1 begins with, so the replica does not accept that proposal.
    let certificate =
        cluster.certificate(&[0, 1, 2], Commit { view: View::new(2), seq: Seq::new(1), digest: decided.digest() });
    cluster.deliver_now(0, 3, &Message::Hint(Hint::Decided { certificate, batch: decided, more: false }));
    let prepared =
        cluster.certificate(&[0, 1, 2], Prepare { view: View::new(0), seq: Seq::new(1), digest: proposed.digest() });
    let message = |prepared| ViewChange::new(View::new(1), None, prepared, &members).unwrap();
    let message = new_view(&cluster, [message(Vec::new()), message(vec![prepared]), message(Vec::new())]);
    for hint in [Hint::NewView(message), Hint::Body(proposed)] {
        cluster.deliver_now(1, 3, &Message::Hint(hint));
    }
    assert_eq!((cluster.applied(3, Rule::EnterView), cluster.applied(3, Rule::Accept)), (1, 0));
    assert!(has_forgotten(&cluster, 3));
}

/// Such a vote would also count for the batches of the round, which the guard `choose.is_batch` does not allow.
#[test]
fn a_primary_that_has_passed_a_number_does_not_propose_a_round_there() {
    let mut cluster = Cluster::speculative(parameters());
    cluster.lose(|_, to, message| to == 1 && matches!(vow(message), Some(Vow::Checkpoint(_))));
    cluster.run(1..=16);
    let (members, state) = (cluster.scope.membership, cluster.status(0).digest);
    let round = Round::new(Seq::new(1), vec![cluster.batch(&[1]).digest()]).unwrap();
    let certificate =
        cluster.certificate(&[0, 2, 3], Prepare { view: View::new(0), seq: round.last(), digest: round.digest() });
    let message = |prepared| ViewChange::new(View::new(1), None, prepared, &members).unwrap();
    cluster.deliver_now(0, 1, &cluster.justify(0, message(vec![certificate])));
    let stable = cluster.certificate(&[0, 2, 3], Checkpoint { seq: Seq::new(16), state });
    cluster.deliver_now(0, 1, &Message::Hint(Hint::Stable(stable)));
    assert_eq!(cluster.status(1).checkpoint, Seq::new(16));
    cluster.deliver_now(2, 1, &cluster.justify(2, message(Vec::new())));
    assert_eq!(cluster.applied(1, Rule::SendNewView), 0);
}

fn offer(view: u64, seq: u64, batch: &Batch) -> Message<Replica> {
    Message::Hint(Hint::Offer { view: View::new(view), seq: Seq::new(seq), batch: batch.clone() })
}

/// The batches that replica 3 would report as accepted in a view change.
fn accepted(cluster: &Cluster) -> Vec<Digest> {
    cluster.would_send_view_change(3).unwrap().reports().accepted.iter().map(|accepted| accepted.digest).collect()
}

#[test]
fn only_the_first_offer_of_the_primary_for_a_number_is_accepted() {
    let mut cluster = Cluster::speculative(parameters());
    let [of_backup, first, second] = [1, 2, 3].map(|number| cluster.batch(&[number]));
    cluster.deliver_now(1, 3, &offer(0, 1, &of_backup));
    assert_eq!(accepted(&cluster), []);
    cluster.deliver_now(0, 3, &offer(0, 1, &first));
    cluster.deliver_now(0, 3, &offer(0, 1, &second));
    assert_eq!(accepted(&cluster), [first.digest()]);
}

#[test]
fn a_backup_does_not_vote_for_another_batch_than_it_has_accepted() {
    let mut cluster = Cluster::speculative(parameters());
    let [offered, proposed] = [1, 2].map(|number| cluster.batch(&[number]));
    cluster.deliver_now(0, 3, &offer(0, 1, &offered));
    cluster.deliver_now(0, 3, &cluster.pre_prepare(0, 0, 1, proposed));
    assert!(!cluster.vows(3).iter().any(|vow| matches!(vow, Vow::Prepare(_))));
}

#[test]
fn no_offer_replaces_a_batch_that_the_view_began_with() {
    let mut cluster = Cluster::speculative(parameters());
    let [inherited, other] = [1, 2].map(|number| cluster.batch(&[number]));
    let vote = Prepare { view: View::new(0), seq: Seq::new(1), digest: inherited.digest() };
    let message = |prepared| ViewChange::new(View::new(1), None, prepared, &cluster.scope.membership).unwrap();
    let prepared = cluster.certificate(&[0, 1, 2], vote);
    let message = new_view(&cluster, [message(Vec::new()), message(vec![prepared]), message(Vec::new())]);
    cluster.deliver_now(1, 3, &Message::Hint(Hint::NewView(message)));
    cluster.deliver_now(1, 3, &offer(1, 1, &other));
    cluster.deliver_now(1, 3, &Message::Hint(Hint::Body(inherited.clone())));
    assert_eq!(accepted(&cluster), [inherited.digest()]);
}

/// A view that only one of them has entered must not hide what a client has believed before.
#[test]
fn acceptances_of_one_batch_in_different_views_count_together() {
    let cluster = Cluster::speculative(parameters());
    let members = cluster.scope.membership;
    let digest = cluster.batch(&[1]).digest();
    let message = |at, accepted_in: Option<u64>| {
        let accepted = accepted_in.map(|view| Acceptance { view: View::new(view), seq: Seq::new(1), digest });
        let reports = Reports { prepared: Vec::new(), accepted: accepted.into_iter().collect() };
        let message = ViewChange::new(View::new(2), None, Vec::new(), &members).unwrap();
        cluster.sign(at, message.with_reports(reports, &members).unwrap())
    };
    let wanted =
        NewView::wanted_of(View::new(2), &[message(0, Some(0)), message(1, Some(1)), message(2, None)], &members);
    assert_eq!(wanted.unwrap(), [Prepare { view: View::new(2), seq: Seq::new(1), digest }]);
}
