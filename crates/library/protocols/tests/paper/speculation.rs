//! What speculation may cost a replica. Its safety is shown by the laboratory's scripts and mutants.

use crate::support::{CLIENT, Cluster, id};
use bytes::Bytes;
use synod_kernel::descriptor::Parameters;
use synod_kernel::signature::Author;
use synod_kernel::{Address, Batch, Input, Message, Request, RequestId, Seq, SessionId, View};
use synod_protocols::pbft::{Hint, Rule, Timer};

fn parameters() -> Parameters {
    Parameters { checkpoint_interval: 16, window: 32, pipeline: 2, batch_bytes: 4096, ..Parameters::default() }
}

fn speculative(cluster: &Cluster, number: u64, bytes: usize) -> Request {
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
fn the_primary_offers_no_more_bytes_than_its_pipeline_holds_until_they_are_committed() {
    let mut cluster = Cluster::speculative(parameters());
    for number in 1..=4 {
        let request = speculative(&cluster, number, 4096);
        cluster.step(0, Input::Request { from: Address::Client(CLIENT), request });
    }
    assert_eq!(cluster.applied(0, Rule::Offer), 2);
    cluster.fire(0, Timer::Round);
    cluster.deliver_all();
    assert_eq!(cluster.applied(0, Rule::Offer), 4);
}
