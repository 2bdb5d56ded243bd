//! Files with evidence: each kind convicts its signer, and nothing else convicts anybody.
#![allow(clippy::unwrap_used)]

#[path = "decoders/check.rs"]
mod check;
#[path = "../../kernel/tests/decoders/harness.rs"]
mod harness;
#[path = "../../kernel/tests/decoders/mutation.rs"]
mod mutation;
#[path = "decoders/samples.rs"]
mod samples;
#[path = "../../kernel/tests/decoders/verdict.rs"]
mod verdict;

use bytes::Bytes;
use check::{TRUSTED, replica};
use harness::{Decoder, Files};
use samples::{A, B, Signers, accepted, prepare, promise};
use synod_handover::evidence::{EvidenceFile, EvidenceId, FormatError};
use synod_kernel::change::LineageError;
use synod_kernel::{Encode, Equivocation, Malformed, Protocol};
use synod_protocols::guard::{self, Voted};
use synod_protocols::pbft::Evidence;
use synod_replica::evidence::{EvidenceError, Verified, verify};
use synod_testkit::chooser::{Chooser, Seeded};
use verdict::Verdict;

const EVIDENCE: Decoder = Decoder { target: "replica_evidence", check: check::evidence, written: corpus, rounds: 200 };

/// A file of each kind, and one of a later epoch.
fn valid() -> Files {
    let named = |protocol: &str, (kind, file): (&str, Bytes)| (format!("valid-{protocol}-{kind}"), file.to_vec());
    let pbft = Signers::of_pbft().pbft_files().into_iter().map(|file| named("pbft", file));
    let guard = Signers::of_guarded_paxos().guard_files().into_iter().map(|file| named("guard", file));
    let later = Signers::of_successor(Protocol::ByzantinePaxos).pbft_files().remove(0);
    pbft.chain(guard).chain([named("later", later)]).collect()
}

fn corpus() -> Files {
    let mut files = valid();
    let file = files[0].1.clone();
    files.extend([
        ("forged-signature".to_owned(), harness::flipped(&file, file.len() - 40)),
        ("malformed-format".to_owned(), harness::patched(&file, 15, b"2")),
    ]);
    files.extend(harness::with_damage("proposals", &file).split_off(1));
    files
}

fn outcome(signers: &Signers, evidence: &impl Encode) -> Result<Verified, EvidenceError> {
    verify(&signers.file(evidence), &signers.chain)
}

/// The fields that are marked, with what both statements say.
fn differences(verified: &Verified) -> Vec<(&str, [&str; 2])> {
    let rows = verified.contradiction().rows.iter().filter(|row| row.differs);
    rows.map(|row| (row.field, row.values.each_ref().map(String::as_str))).collect()
}

#[test]
fn each_kind_names_its_signer_and_marks_what_differs() {
    let (a, b) = ("aa".repeat(32), "bb".repeat(32));
    let of_pbft = Signers::of_pbft().pbft_files().into_iter().map(|file| (file, &TRUSTED[0]));
    let of_guard = Signers::of_guarded_paxos().guard_files().into_iter().map(|file| (file, &TRUSTED[1]));
    for ((kind, file), trusted) in of_pbft.chain(of_guard) {
        let verified = verify(&file, trusted).unwrap();
        assert_eq!((verified.contradiction().kind, verified.culprit()), (kind, &replica(11)));
        assert_eq!(verified.id().to_string(), "e0-r1");
        let (field, values) = match kind {
            "two-checkpoints" => ("state", [a.clone(), b.clone()]),
            "two-reports" => ("batch", [format!("{a} in view 0, signed by 0, 1, 2"), "not reported".to_owned()]),
            "hidden-vote" => ("batch", [format!("{a} in ballot 0"), "not reported".to_owned()]),
            "unfounded-proposal" => ("batch", [b.clone(), format!("{a} in ballot 0")]),
            _ => ("batch", [a.clone(), b.clone()]),
        };
        assert!(differences(&verified).contains(&(field, [&values[0], &values[1]])), "{verified:#?}");
    }
}

#[test]
fn reports_that_differ_only_in_their_signers_show_that() {
    let signers = Signers::of_pbft();
    let reports = [signers.report(1, &[0, 1, 2]), signers.report(1, &[0, 1, 3])];
    let verified = outcome(&signers, &Evidence::ViewChange(signers.pair(reports))).unwrap();
    let (field, [first, second]) = differences(&verified)[0];
    assert!(field == "batch" && first.ends_with("0, 1, 2") && second.ends_with("0, 1, 3"), "{first} {second}");
}

#[test]
fn a_later_epoch_has_its_own_keys_names_and_numbers_and_needs_only_the_first_descriptor() {
    let signers = Signers::of_successor(Protocol::ByzantinePaxos);
    let verified = verify(&signers.pbft_files()[0].1, &TRUSTED[0]).unwrap();
    assert_eq!((verified.id().to_string().as_str(), verified.culprit()), ("e1-r1", &replica(14)));
    let deed = "was the leader and proposed two different batches as number 105 in ballot 1";
    assert_eq!(verified.contradiction().deed, deed);
    assert_eq!(verified.position_in(TRUSTED[0].current()), None, "another key had that position");
    let absurd = Evidence::Prepare(signers.pair([A, B].map(|digest| prepare(u64::MAX, u64::MAX, digest))));
    assert!(outcome(&signers, &absurd).unwrap().contradiction().deed.contains("18446744073709551715"));
}

#[test]
fn statements_that_correct_replicas_sign_prove_nothing() {
    let (signers, guarded) = (Signers::of_pbft(), Signers::of_guarded_paxos());
    let one = prepare(0, 5, A);
    let of_two = Equivocation { first: signers.sign(1, one), second: signers.sign(2, prepare(0, 5, B)) };
    let (vote, told) = (guarded.sign(1, Voted(accepted(0, A))), guarded.sign(1, promise(&[accepted(0, A)])));
    let outcomes = [
        outcome(&signers, &Evidence::Prepare(signers.pair([one, one]))),
        outcome(&signers, &Evidence::Prepare(signers.pair([one, prepare(1, 5, B)]))),
        outcome(&signers, &Evidence::Prepare(signers.pair([one, prepare(0, 6, B)]))),
        outcome(&signers, &Evidence::Prepare(of_two)),
        outcome(&signers, &Evidence::ViewChange(signers.pair([signers.report(1, &[]), signers.report(2, &[0, 1, 2])]))),
        outcome(&guarded, &guard::Evidence::Hidden { vote, promise: told }),
    ];
    for outcome in outcomes {
        assert!(matches!(outcome, Err(EvidenceError::Statements(Malformed::Inconsistent(_)))), "{outcome:?}");
    }
}

#[test]
fn votes_of_one_key_in_two_epochs_or_two_clusters_prove_nothing() {
    let signers = Signers::of_pbft();
    for other in [Signers::of_successor(Protocol::Pbft), Signers::of_guarded_paxos()] {
        let pair = Equivocation { first: signers.sign(2, prepare(0, 5, A)), second: other.sign(2, prepare(0, 5, B)) };
        for signers in [&signers, &other] {
            let outcome = outcome(signers, &Evidence::Prepare(pair.clone()));
            assert!(matches!(outcome, Err(EvidenceError::Signature(_))), "{outcome:?}");
        }
    }
}

#[test]
fn a_file_is_refused_with_its_cause() {
    let file = Signers::of_pbft().pbft_files().remove(0).1;
    let refusal = |file: Vec<u8>| verify(&file.into(), &TRUSTED[0]).unwrap_err();
    let other = verify(&file, &TRUSTED[1]).unwrap_err();
    assert!(matches!(other, EvidenceError::Lineage(LineageError::OtherCluster { .. })), "{other}");
    assert_eq!(refusal(b"synod proof 1\n".to_vec()), FormatError::OtherKind.into());
    assert_eq!(refusal(b"synod evidence 01\n".to_vec()), FormatError::OtherKind.into());
    assert_eq!(refusal(b"synod evidence 12\n".to_vec()), FormatError::OtherFormat(12).into());
    let absurd = refusal(harness::patched(&file, 17 + 32, &[255; 4]));
    assert!(matches!(absurd, EvidenceError::Format(FormatError::Malformed(Malformed::TooLong { .. }))), "{absurd}");
    let of_paxos = Signers::of_successor(Protocol::Paxos).pbft_files().remove(0).1;
    assert_eq!(refusal(of_paxos.to_vec()), EvidenceError::Protocol(Protocol::Paxos));
}

#[test]
fn a_link_has_no_bytes_that_go_unchecked() {
    let signers = Signers::of_successor(Protocol::Pbft);
    let mut file = EvidenceFile::parse(&signers.pbft_files()[0].1).unwrap();
    file.lineage.links[0] = (*signers.chain.links()[0]).clone();
    assert_eq!(verify(&file.render().into(), &TRUSTED[0]).unwrap_err(), EvidenceError::Possession);
}

#[test]
fn no_byte_can_be_changed_and_no_end_cut_off() {
    let mut chooser = Seeded::new(1);
    for (name, file) in valid() {
        assert_eq!(check::evidence(&file), Verdict::Valid, "{name}");
        for at in 0..file.len() {
            assert_eq!(check::evidence(&file[..at]), Verdict::Malformed, "{name}, cut at {at}");
            for mask in [1, 3, 0x80, u8::try_from(1 + chooser.choose("mask", 255)).unwrap()] {
                let changed = harness::patched(&file, at, &[file[at] ^ mask]);
                assert_ne!(check::evidence(&changed), Verdict::Valid, "{name}, {mask:#x} at {at}");
            }
        }
    }
}

#[test]
fn an_id_has_one_spelling() {
    assert_eq!("e10-r0".parse::<EvidenceId>().unwrap().to_string(), "e10-r0");
    for text in ["", "e0", "0-2", "e-r2", "e00-r2", "e+0-r2", "e0-r65536", "e0-r2/..", "E0-R2"] {
        assert!(text.parse::<EvidenceId>().is_err(), "{text}");
    }
}

#[test]
fn files_are_refused_or_convict_a_liar() {
    EVIDENCE.test();
}

#[test]
#[ignore = "writes the corpus: run it after a change of the format, and look at what has changed"]
fn write_the_corpus() {
    EVIDENCE.write();
}
