//! The worst case of a replica's memory, what an operator is told of it, and whose requests a replica restricts.
#![allow(clippy::unwrap_used)]

#[path = "../../state/tests/decoders/notary.rs"]
mod notary;

use super::*;
use notary::{CLIENT, Notary, secret, with_retention};
use synod_kernel::ed25519::Ed25519Signer;
use synod_kernel::{
    Address, Digest, Effect, Faults, Input, Outbox, Process, ReplicaId, Request, RequestId, Seq, SessionId,
};

const MIB: u64 = 1 << 20;

/// The terms of a development cluster of the edition, which lists a client for each of four operators and each replica.
fn edition(faults: u16) -> Terms {
    let (protocol, members) = (Protocol::SpeculativePbft, Membership::new(3 * faults + 1, Faults::Byzantine(faults)));
    let members = members.unwrap();
    let (parameters, clients) = (Parameters::suited_to(protocol, &members), usize::from(members.size()) + 4);
    Terms { protocol, parameters, members, clients, has_edition: true }
}

fn least(terms: &Terms, budget: Option<u64>) -> u64 {
    MemoryPlan::within(None, None, None, budget).least_limit_bytes(|plan| terms.memory_max(plan))
}

/// The figures that docs/auditing/bounds.md states.
#[test]
fn the_least_limits_are_published() {
    let figures = [None, Some(256 * MIB)].map(|budget| [1, 2, 4].map(|faults| least(&edition(faults), budget) / MIB));
    assert_eq!(figures, [[4672, 6464, 10_624], [3776, 5120, 8192]]);
}

#[test]
fn a_limit_that_is_too_small_is_named_with_the_least_that_would_do() {
    let terms = edition(1);
    for budget in [None, Some(16 * MIB), Some(8192 * MIB)] {
        let least = least(&terms, budget);
        let shortage = |limit| terms.shortage(&MemoryPlan::within(Some(limit), None, None, budget));
        assert_eq!(shortage(least), None);
        for limit in [256 * MIB, least - 64 * MIB] {
            let said = shortage(limit).unwrap();
            assert!(said.starts_with(&format!("`memory_limit` is {} MiB,", limit / MIB)), "{said}");
            assert!(said.contains(&format!("; {} MiB would do", least / MIB)), "{said}");
        }
    }
    assert_eq!(terms.shortage(&MemoryPlan::UNLIMITED), None);
}

#[test]
fn a_limit_that_honest_loads_may_exceed_has_its_own_warning() {
    let is_hopeless = |(limit, budget): (u64, Option<u64>)| {
        let plan = MemoryPlan::within(Some(limit * MIB), None, None, budget.map(|mebibytes| mebibytes * MIB));
        edition(1).shortage(&plan).unwrap().contains("even honest loads")
    };
    assert_eq!([(256, None), (128, None), (1024, Some(4096))].map(is_hopeless), [false, true, true]);
}

/// Whether the first primary proposes a request of 100 kB from the client whose key has this seed.
fn proposes_large_request_of(seed: u8) -> bool {
    let chain = Notary::new(with_retention).chain;
    let cluster = chain.current();
    let signer = Arc::new(Ed25519Signer::replica(ReplicaId::new(0), secret(10)));
    let mut primary = pbft(cluster, &MemoryPlan::UNLIMITED, signer);
    let mut out = Outbox::default();
    primary.step(Input::Start { records: Vec::new(), executed: Seq::default(), state: Digest::ZERO }, &mut out);

    let client = Ed25519Signer::client(secret(seed));
    let operations = vec![vec![0; 100_000].into()];
    let request =
        Request::sign(SessionId::new(1), RequestId::new(1), operations, &cluster.scope().domain, &client).unwrap();
    primary.step(Input::Request { from: Address::Client(request.key().client), request }, &mut out);
    out.effects().contains(&Effect::Applied(pbft::Rule::Propose))
}

#[test]
fn the_protocol_knows_from_the_descriptor_which_clients_belong_to_replicas() {
    let client_of_last_replica = 47;
    assert!(proposes_large_request_of(CLIENT));
    assert!(!proposes_large_request_of(client_of_last_replica));
}
