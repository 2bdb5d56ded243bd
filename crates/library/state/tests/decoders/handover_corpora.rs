//! What honest replicas and operators say during a handover, and forgeries of it.

use crate::handover::{LINK, SEQ, STATE, answer_to, member};
use crate::harness::{Files, flipped, with_damage};
use crate::notary::secret;
use bytes::Bytes;
use synod_governance::{Action, Denial, MARK, Rights, SystemAnswer, SystemOperation};
use synod_handover::evidence::{self, EvidenceId};
use synod_handover::{Answer, Objection, Question, Report, Withheld};
use synod_kernel::change::{Link, Possession};
use synod_kernel::process::KeyRange;
use synod_kernel::{ClientId, Digest, Encode, Epoch, Seq};

const EVIDENCE: EvidenceId = EvidenceId { epoch: Epoch::new(0), position: 2 };

fn honest<T: Encode>(samples: impl IntoIterator<Item = (&'static str, T)>) -> Files {
    samples.into_iter().flat_map(|(name, value)| with_damage(name, &value.to_bytes())).collect()
}

fn consent() -> Question {
    Question::Consent(Box::new(LINK.successor.clone()))
}

pub(crate) fn questions() -> Files {
    let range = KeyRange::new(Bytes::from_static(b"k"), Some(Bytes::from_static(b"kz"))).expect("not empty");
    let fingerprints = STATE.chunk(b"", usize::MAX).fingerprints(&STATE.root());
    let mut files = honest([
        ("survey", Question::Survey { epoch: Epoch::new(0), wants_states: true }),
        ("chunk", Question::Chunk { seq: SEQ, range }),
        ("delta", Question::Chunk { seq: SEQ, range: KeyRange::all().with_fingerprints(fingerprints) }),
        ("consent", consent()),
        ("client-keys", Question::ClientKeys),
        ("vouch", Question::Vouch { at_least: Seq::new(1) }),
        ("values", Question::Values { seq: SEQ, keys: vec![Bytes::from_static(b"k\0"), Bytes::from_static(b"k%")] }),
        ("evidence", Question::Evidence(evidence::Question::Piece { id: EVIDENCE, number: 1 })),
    ]);
    let consent = consent().to_bytes();
    files.push(("forged-approval".to_owned(), flipped(&consent, consent.len() - 40)));
    files
}

pub(crate) fn answers() -> Files {
    // The version is fixed, so that a release does not change the corpus.
    let plain = Report { version: "1.2.3".into(), ..member(0).report(Epoch::new(0), true).0 };
    let report = |link| Answer::Report(Box::new(Report { link, vote: Some(LINK.votes[0]), ..plain.clone() }));
    let answered = |question| answer_to(&question).expect("the handover answers this");
    let chunk = answered(Question::Chunk { seq: SEQ, range: KeyRange::all() });
    let (key, transport_key) = (Possession::prove(&secret(40)), Possession::prove(&secret(140)));
    let mut files = honest([
        ("report", report(None)),
        ("link", report(Some(LINK.clone()))),
        ("chunk", chunk.clone()),
        ("no-chunk", Answer::Chunk(None)),
        ("consent", answered(consent())),
        ("objection", Answer::Objection(Objection::Fetching { entries: 3, total: 20 })),
        ("client-keys", Answer::ClientKeys { key, transport_key }),
        ("vouchers", answered(Question::Vouch { at_least: SEQ })),
        ("withheld", Answer::Withheld(Withheld::Busy)),
        ("evidence", Answer::Evidence(evidence::Answer::List(vec![EVIDENCE]))),
    ]);
    let chunk = chunk.to_bytes();
    files.extend([
        ("forged-state".to_owned(), report(Some(Link { state: STATE.root(), ..LINK.clone() })).to_bytes()),
        (
            "forged-few-votes".to_owned(),
            report(Some(Link { votes: LINK.votes[1..].into(), ..LINK.clone() })).to_bytes(),
        ),
        ("forged-chunk".to_owned(), flipped(&chunk, chunk.len() - 1)),
    ]);
    files
}

pub(crate) fn system() -> Files {
    let (client, successor) = (ClientId::new([7; 32]), LINK.successor.draft.digest());
    let keys = Box::new([40, 140].map(|seed| Possession::prove(&secret(seed))));
    let operations = [
        ("announce", SystemOperation::Announce(Box::new(LINK.successor.clone()))),
        ("switch", SystemOperation::Switch { successor, consents: LINK.votes.clone() }),
        ("register", SystemOperation::Register { name: "shop".into(), keys, rights: Rights::default() }),
        (
            "propose",
            SystemOperation::Propose { epoch: Epoch::new(1), action: Action::Revoke { client }, expires_ms: 9 },
        ),
        ("vote", SystemOperation::Vote { proposal: Digest([7; 32]), expires_ms: 9 }),
    ];
    let answers = [
        ("denied", SystemAnswer::Denied(Denial::Superseded)),
        ("executed", SystemAnswer::Executed { results: vec![Bytes::from_static(b"result")] }),
    ];
    let files = honest(operations).into_iter().chain(honest(answers));
    files.map(|(name, bytes)| (name, [&MARK[..], &bytes].concat())).collect()
}
