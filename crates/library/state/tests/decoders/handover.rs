//! Properties of the messages and operations by which an epoch is handed over, for any input.

use crate::notary::{Notary, replica, secret};
use crate::verdict::Verdict;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::LazyLock;
use synod_governance::{MARK, SystemAnswer, SystemOperation};
use synod_handover::{Answer, Consent, Handover, MAX_ANSWER_BYTES, Question, StateCertificate};
use synod_kernel::change::Link;
use synod_kernel::plain;
use synod_kernel::process::Memory;
use synod_kernel::{Encode, Epoch, Seq};
use synod_state::map::{MerkleMap, Snapshot};

/// The cluster in its first epoch.
pub(crate) static CLUSTER: LazyLock<Notary> = LazyLock::new(|| Notary::new(|_| {}));
/// The only link that its operators and replicas have signed. It replaces the last replica.
pub(crate) static LINK: LazyLock<Link> =
    LazyLock::new(|| CLUSTER.link(SEQ.get(), |draft| draft.descriptor.replicas[3] = replica(3, NEWCOMER)));
/// The only state that its replicas have.
pub(crate) static STATE: LazyLock<Snapshot> = LazyLock::new(|| {
    let mut map = MerkleMap::new();
    for number in 0..20_u8 {
        map.insert(&[b'k', number.wrapping_mul(37)], &[number; 9]).expect("within bounds");
    }
    map.seal()
});
/// The last batch in that state.
pub(crate) const SEQ: Seq = Seq::new(8);
/// The seed of the newcomer's voting key.
const NEWCOMER: u8 = 14;

/// The member at this position.
pub(crate) fn member(position: u8) -> Handover {
    Handover::new(CLUSTER.chain.clone(), vec![secret(10 + position)], BTreeMap::from([(SEQ, STATE.clone())]))
}

/// What the first member answers. Questions that a driver answers by itself have no answer here.
pub(crate) fn answer_to(question: &Question) -> Option<Answer> {
    Some(match question {
        Question::Survey { epoch, wants_states } => Answer::Report(Box::new(member(0).report(*epoch, *wants_states).0)),
        Question::Chunk { seq, range } => Answer::chunk(&mut BTreeMap::from([(SEQ, STATE.clone())]), *seq, range, 4096),
        Question::Values { seq, keys } => Answer::values(&mut BTreeMap::from([(SEQ, STATE.clone())]), *seq, keys, 4096),
        Question::Vouch { at_least } => Answer::Vouchers(member(0).vouch(*at_least).0),
        Question::Consent(successor) => {
            let own = CLUSTER.chain.current().contents().replica_keys();
            match member(0).consent(successor, &own[..1], Memory::Kept, 1) {
                Ok(endorsement) => Answer::Consent(Consent { endorsement, trial: None }),
                Err(objection) => Answer::Objection(objection),
            }
        }
        Question::ClientKeys | Question::Evidence(_) => return None,
    })
}

/// Checks a question. Its answer can be read, and a replica consents only to what the operators have approved.
pub(crate) fn question(input: &[u8]) -> Verdict {
    let Ok(question) = plain::decode::<Question>(Bytes::copy_from_slice(input)) else { return Verdict::Malformed };
    assert_eq!(question.to_bytes(), input, "one question, one encoding");
    let Some(answer) = answer_to(&question) else { return Verdict::Valid };
    let bytes = answer.to_bytes();
    assert!(bytes.len() <= MAX_ANSWER_BYTES, "the answer fits");
    assert_eq!(plain::decode::<Answer>(bytes.into()).as_ref(), Ok(&answer), "the asker reads what was answered");
    if let Question::Consent(successor) = question {
        if !matches!(answer, Answer::Consent(_)) {
            return Verdict::Forged;
        }
        assert_eq!(successor.draft, LINK.successor.draft, "the operators have approved nothing else");
    }
    Verdict::Valid
}

/// A newcomer that has heard the reports of two members, and has asked the first for a chunk.
fn fetching() -> Handover {
    let mut newcomer = Handover::new(CLUSTER.chain.clone(), vec![secret(NEWCOMER)], BTreeMap::new());
    let report = answer_to(&Question::Survey { epoch: Epoch::default(), wants_states: true });
    let members = &CLUSTER.chain.current().contents().replicas;
    for entry in &members[..2] {
        newcomer.hear(&entry.address, report.clone().map(|report| (entry.transport_key, report)));
    }
    assert!(matches!(newcomer.question(&members[0].address), Question::Chunk { .. }), "the newcomer fetches");
    newcomer
}

/// Checks an answer of the first member. One replica alone cannot make up an epoch, a state or a certificate.
pub(crate) fn answer(input: &[u8]) -> Verdict {
    let Ok(answer) = plain::decode::<Answer>(Bytes::copy_from_slice(input)) else { return Verdict::Malformed };
    assert_eq!(answer.to_bytes(), input, "one answer, one encoding");
    let cluster = CLUSTER.chain.current();
    let (sender, mut newcomer) = (&cluster.contents().replicas[0], fetching());
    newcomer.hear(&sender.address, Some((sender.transport_key, answer.clone())));
    let (link, fetched) = (newcomer.chain().links().last().cloned(), newcomer.take_fetched());
    assert!(link.iter().all(|link| link.closing() == LINK.closing()), "the replicas have signed nothing else");
    assert!(fetched.iter().all(|(seq, state)| *seq == SEQ && *state == *STATE), "the members have named nothing else");
    match answer {
        Answer::Report(report) if report.link.is_some() && link.is_none() => Verdict::Forged,
        Answer::Chunk(Some(_)) if fetched.is_none() => Verdict::Forged,
        Answer::Vouchers(vouchers) => {
            let answers = (0..4).map(|position| (position, vouchers.clone())).collect();
            assert_eq!(StateCertificate::choose(cluster, &answers, Seq::default()), None, "only one has vouched");
            Verdict::Valid
        }
        _ => Verdict::Valid,
    }
}

/// Checks an operation on the cluster, such as the announcement of a change or the switch, or the result of one.
pub(crate) fn system(input: &[u8]) -> Verdict {
    let bytes = Bytes::copy_from_slice(input);
    let (operation, answer) = (SystemOperation::parse(&bytes), SystemAnswer::parse(&bytes));
    assert!(operation.iter().all(|operation| operation.encoded() == input), "one operation, one encoding");
    let encoded = |answer: &SystemAnswer| [&MARK[..], &answer.to_bytes()].concat();
    assert!(answer.iter().all(|answer| encoded(answer) == input), "one result, one encoding");
    if operation.is_some() || answer.is_some() { Verdict::Valid } else { Verdict::Malformed }
}
