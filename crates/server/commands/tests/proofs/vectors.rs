//! Writes the test vectors in `checks/vectors`, and tests `proof verify` on them.
//!
//! The expected reports are written down here and in `claims`. They are not computed by the verifier.

use super::claims::{self, absent, value};
use super::notary::{self, Notary, Unsigned, file, replica, with_retention};
use crate::PROGRAM;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::process::{Command, Output};
use synod_folders::{ClusterFile, OperatorSignature};
use synod_kernel::change::{Lineage, Link};
use synod_kernel::descriptor::{Draft, Edition, Governance, Grant, Origin, Registry, Rights, Rules, ServiceName};
use synod_kernel::{Digest, Protocol, RequestId, RequestKey, Seq, Signature};
use synod_state::{Refusal, ReplyBody, Resolution};

/// A proof of possession of the key with the seed 14 that only ZIP-215 accepts: R has the order 4, and its encoding is
/// not canonical.
const ODD_SIGNATURE: &str = "edffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f\
                             45e68f0c424e0b46761587767b875a743a05d0911bc73786932b6dbb48dc8f05";
/// The same with the order of the base point added to s.
const LARGE_SCALAR: &str = "edffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f\
                            32ba85695cb11d9e4cb27e195a8139893a05d0911bc73786932b6dbb48dc8f15";

/// What makes a good link a false one.
type Edit<'a> = &'a dyn Fn(&mut Link);

/// The files of the folder, and the lines of `expected.json`.
#[derive(Default)]
pub(super) struct Vectors {
    files: BTreeMap<String, Vec<u8>>,
    expected: Vec<Value>,
}

impl Vectors {
    fn all() -> Self {
        let mut vectors = Self::default();
        let kv = vectors.descriptor("kv", Notary::new(|_| {}));
        claims::add(&mut vectors, &kv);
        vectors.add_other_clusters();
        vectors.add_damaged_files(&kv);
        vectors.add_false_receipts(&kv);
        vectors.add_epochs(&kv);
        vectors.add_false_links(&kv);
        let lines: Vec<String> = vectors.expected.iter().map(Value::to_string).collect();
        vectors.files.insert("expected.json".to_owned(), format!("[\n{}\n]\n", lines.join(",\n")).into_bytes());
        vectors
    }

    /// Adds the descriptor with all epochs that the notary knows.
    pub(super) fn descriptor(&mut self, name: &str, notary: Notary) -> Notary {
        let first = &notary.chain.clusters()[0];
        let signed = (0..).zip(&notary.signatures).map(|(operator, it)| OperatorSignature { operator, signature: *it });
        let file = ClusterFile::new(first.contents().clone(), first.service().cloned(), signed.collect());
        self.files.insert(format!("{name}.toml"), file.with_chain(&notary.chain).render().unwrap().into_bytes());
        notary
    }

    /// Adds a proof that verifies. `report` has its claim, and what else differs from the usual report.
    pub(super) fn good(&mut self, name: &str, descriptor: &str, proof: Vec<u8>, report: &Value) {
        let mut whole = json!({
            "verified": true, "epoch": 0, "seq": 5, "replicas": [1, 2],
            "tolerates_lies": true, "development": false, "epoch_has_ended": false,
        });
        whole.as_object_mut().unwrap().extend(report.as_object().unwrap().clone());
        self.add(name, descriptor, proof, &whole);
    }

    /// Adds a proof that verifies only if all its weaknesses are allowed.
    fn weak(&mut self, name: &str, descriptor: &str, proof: Vec<u8>, report: &Value, weaknesses: &[&str]) {
        self.good(name, descriptor, proof, report);
        let mut vector = self.expected.pop().unwrap();
        vector["allow"] = json!(weaknesses);
        self.expected.push(vector.clone());
        let refusal = |weaknesses: &[&str]| json!({ "verified": false, "cause": "weak", "weaknesses": weaknesses });
        for allowed in 0..weaknesses.len() {
            vector["allow"] = json!(weaknesses[..allowed]);
            vector["report"] = refusal(&weaknesses[allowed..]);
            self.expected.push(vector.clone());
        }
    }

    fn bad(&mut self, name: &str, descriptor: &str, proof: Vec<u8>, cause: &str) {
        self.add(&format!("bad-{name}"), descriptor, proof, &json!({ "verified": false, "cause": cause }));
    }

    fn add(&mut self, name: &str, descriptor: &str, proof: Vec<u8>, report: &Value) {
        let (name, descriptor) = (format!("{name}.proof"), format!("{descriptor}.toml"));
        self.expected.push(json!({ "proof": name, "descriptor": descriptor, "report": report }));
        assert!(self.files.insert(name, proof).is_none(), "each vector has its own name");
    }

    fn add_other_clusters(&mut self) {
        let paxos = |draft: &mut Draft| (draft.descriptor.protocol, draft.descriptor.dev) = (Protocol::Paxos, true);
        let paxos = self.descriptor("paxos", Notary::new(paxos));
        let proof = paxos.prove(&[Unsigned { signers: vec![3], ..paxos.executed(5, &[value().0]) }]);
        let report = json!({ "claim": value().1, "replicas": [3], "tolerates_lies": false, "development": true });
        self.weak("paxos", "paxos", proof.clone(), &report, &["single-replica", "development"]);
        self.bad("other-cluster", "kv", proof, "cluster");

        // The epoch that signs is sound, but only a weak one leads to it, unless the reader knows it already.
        let crashing = self.descriptor("paxos-first", Notary::new(|draft| draft.descriptor.protocol = Protocol::Paxos));
        let sound = crashing.changed(10, |draft| draft.descriptor.protocol = Protocol::Pbft);
        let sound = self.descriptor("paxos-first-epoch-1", sound);
        let read = |seq| sound.prove(&[sound.executed(seq, &[value().0])]);
        let report = |seq, is_sound| json!({ "claim": value().1, "epoch": 1, "seq": seq, "tolerates_lies": is_sound });
        self.weak("after-paxos", "paxos-first", read(15), &report(15, false), &["single-replica"]);
        self.good("after-paxos-known", "paxos-first-epoch-1", read(15), &report(15, true));
        self.weak("executed-by-paxos", "paxos-first-epoch-1", read(5), &report(5, false), &["single-replica"]);

        let restored = Notary::new(|draft| {
            governed(draft);
            let origin = Origin { seq: Seq::new(100), state: Digest([5; 32]) };
            draft.descriptor.governance.as_mut().unwrap().origin = Some(origin);
        });
        let restored = self.descriptor("restored", restored);
        let changed = restored.changed(110, |_| {});
        for (name, notary, epoch, seq) in [("restored", &restored, 0, 105), ("restored-epoch-1", &changed, 1, 115)] {
            let report = json!({ "claim": value().1, "epoch": epoch, "seq": seq });
            self.good(name, "restored", notary.prove(&[notary.executed(seq, &[value().0])]), &report);
        }
    }

    fn add_damaged_files(&mut self, kv: &Notary) {
        let good = kv.prove(&[kv.executed(5, &[value().0])]);
        let patched = |at: usize, patch: &[u8]| [&good[..at], patch, &good[at + patch.len()..]].concat();
        let replaced = |old: &[u8], new| patched(good.windows(old.len()).position(|it| it == old).unwrap(), new);
        for (name, proof, cause) in [
            ("empty", Vec::new(), "format"),
            ("newer-format", patched(12, b"2"), "format"),
            ("cut-off", good[..good.len() - 1].to_vec(), "malformed"),
            ("trailing-byte", [&good[..], &[0]].concat(), "malformed"),
            ("absurd-links", patched(46, &[0xff; 4]), "malformed"),
            ("absurd-receipts", patched(50, &[0xff; 4]), "malformed"),
            ("absurd-length", patched(54, &[0xff; 4]), "malformed"),
            ("no-receipts", kv.prove(&[]), "malformed"),
            ("changed-key", replaced(b"color", b"odour"), "signature"),
            ("changed-value", replaced(b"blue", b"pink"), "mismatch"),
            ("changed-path", patched(good.len() - 70, &[0; 4]), "signature"),
            ("changed-signature", patched(good.len() - 20, &[0; 4]), "signature"),
        ] {
            self.bad(name, "kv", proof, cause);
        }
    }

    fn add_false_receipts(&mut self, kv: &Notary) {
        let good = kv.executed(5, &[value().0]);
        let resolved = |body| Unsigned { resolution: Resolution::encoded(&good.request, body), ..good.clone() };
        let other_key = RequestKey { id: RequestId::new(6), ..good.key };
        for (name, unsigned, cause) in [
            ("one-signer", Unsigned { signers: vec![1], ..good.clone() }, "malformed"),
            ("other-id", Unsigned { key: other_key, ..good.clone() }, "mismatch"),
            // The client has signed two requests with one id, and shows the answer to one with the other.
            ("other-request", Unsigned { request: good.request.clone(), ..kv.executed(5, &[absent().0]) }, "mismatch"),
            ("no-result", resolved(ReplyBody::Executed(Vec::new())), "mismatch"),
            ("refused", resolved(ReplyBody::Refused(Refusal::DifferentBody)), "refused"),
        ] {
            self.bad(name, "kv", kv.prove(&[unsigned]), cause);
        }
        // The voucher of replica 0 has no path.
        let once = kv.sign(&Unsigned { signers: vec![0], ..good.clone() });
        let (head, voucher) = (&once[..once.len() - 74], &once[once.len() - 70..]);
        let with_second =
            |id: u8| file(&kv.lineage(), &[[head, &[2, 0, 0, 0], voucher, &[id], &voucher[1..]].concat()]);
        self.bad("signer-twice", "kv", with_second(0), "malformed");
        self.bad("no-member", "kv", with_second(4), "malformed");
        self.bad("borrowed-signature", "kv", with_second(1), "signature");
    }

    /// Epoch 0 ends with batch 10. Epoch 1 has a new replica and ends with batch 20. Epoch 2 has etcd's data model.
    fn add_epochs(&mut self, kv: &Notary) {
        let second = kv.changed(10, |draft| draft.descriptor.replicas[1] = replica(1, 14));
        let third = self.descriptor("kv-epoch-2", second.changed(20, |draft| draft.service = named("etcd")));
        let read = |notary: &Notary, seq| notary.prove(&[notary.executed(seq, &[value().0])]);
        let report = |epoch, seq| json!({ "claim": value().1, "epoch": epoch, "seq": seq });
        self.good("epoch-1", "kv", read(&second, 15), &report(1, 15));
        self.good("epoch-2", "kv", read(&third, 25), &report(2, 25));
        self.good("epoch-2-known", "kv-epoch-2", read(&third, 25), &report(2, 25));
        self.good("signed-in-a-later-epoch", "kv", read(&third, 5), &report(2, 5));
        let ended = json!({ "claim": value().1, "epoch": 1, "seq": 20, "epoch_has_ended": true });
        self.weak("epoch-ended", "kv-epoch-2", read(&second, 20), &ended, &["ended-epoch"]);
        self.good("end-unknown", "kv", read(&second, 21), &report(1, 21));
        self.bad("after-the-end", "kv-epoch-2", read(&second, 21), "ended");
        self.bad("fork", "kv-epoch-2", read(&kv.changed(10, |_| {}), 15), "fork");
        let of_first = [kv.sign(&kv.executed(5, &[value().0]))];
        self.bad("signed-in-another-epoch", "kv", file(&kv.changed(10, |_| {}).lineage(), &of_first), "signature");
        claims::add_across_epochs(self, &third);

        let with_rules = |draft: &mut Draft| {
            let rights = Rights { read: vec!["shop/".into(), vec![0xff].into()], ..Rights::default() };
            let grants = vec![Grant { client: draft.descriptor.clients[0].clone(), rights }];
            let rules = Some(Rules { registry: Some(Registry { grants }), ..Rules::default() });
            draft.descriptor.governance.get_or_insert(Governance::usual(4, 1)).rules = rules;
        };
        let ruled = self.descriptor("format-4", Notary::new(with_rules));
        self.good("format-4", "format-4", read(&ruled.changed(10, with_rules), 15), &report(1, 15));
        let retained = self.descriptor("format-5", Notary::new(with_retention));
        self.good("format-5", "format-5", read(&retained.changed(10, with_retention), 15), &report(1, 15));
        let with_edition = |draft: &mut Draft| {
            with_retention(draft);
            draft.descriptor.governance.as_mut().unwrap().rules.as_mut().unwrap().edition = Some(Edition::E2027);
        };
        let recommended = self.descriptor("format-6", Notary::new(with_edition));
        self.good("format-6", "format-6", read(&recommended.changed(10, with_edition), 15), &report(1, 15));
        let with_account = |draft: &mut Draft| {
            with_retention(draft);
            let rules = draft.descriptor.governance.as_mut().unwrap().rules.as_mut().unwrap();
            rules.edition = Some(Edition::E2028);
            rules.registry.as_mut().unwrap().grants[0].rights.account = Some("shop".to_owned());
        };
        let sharing = self.descriptor("edition-2028", Notary::new(with_account));
        self.good("edition-2028", "edition-2028", read(&sharing.changed(10, with_account), 15), &report(1, 15));

        let own = self.descriptor("own-first", Notary::new(|draft| draft.service = named("locks/1")));
        let (after, step) = (own.changed(10, |draft| draft.service = None), [value().0]);
        let executed = json!({ "claim": claims::executed(&[after.executed(10, &step)]), "epoch": 1, "seq": 10 });
        self.good("executed-by-the-earlier-service", "own-first", read(&after, 10), &executed);
        self.good("executed-by-the-later-service", "own-first", read(&after, 11), &report(1, 11));
    }

    fn add_false_links(&mut self, kv: &Notary) {
        let newcomer = |draft: &mut Draft| draft.descriptor.replicas[1] = replica(1, 14);
        let (good, second) = (kv.link(10, newcomer), kv.changed(10, newcomer));
        let with = |edit: Edit<'_>| {
            let mut link = good.clone();
            edit(&mut link);
            file(&Lineage { links: vec![link], ..kv.lineage() }, &[second.sign(&second.executed(15, &[value().0]))])
        };
        let possessed = |link: &mut Link, digits| {
            let proof = link.successor.possessions.iter_mut().find(|proof| proof.key == notary::public(14)).unwrap();
            proof.signature = Signature(hex::decode(digits).unwrap().try_into().unwrap());
        };
        let report = json!({ "claim": value().1, "epoch": 1, "seq": 15 });
        self.good("zip-215", "kv", with(&|link| possessed(link, ODD_SIGNATURE)), &report);
        let elsewhere = |draft: &mut Draft| {
            draft.descriptor.governance.as_mut().unwrap().succession.as_mut().unwrap().predecessor = Digest([1; 32]);
        };
        let edits: [(&str, Edit<'_>); 9] = [
            ("large-scalar", &|link| possessed(link, LARGE_SCALAR)),
            ("too-few-votes", &|link| link.votes.truncate(2)),
            ("vote-twice", &|link| link.votes[2] = link.votes[1]),
            ("too-few-approvals", &|link| link.successor.approvals.truncate(3)),
            ("changed-draft", &|link| link.successor.draft.descriptor.faults = 0),
            ("changed-closing", &|link| link.state = Digest([8; 32])),
            ("other-predecessor", &|link| *link = kv.link(10, elsewhere)),
            ("skipped-epoch", &|link| *link = kv.link(10, |draft| draft.descriptor.epoch = 2)),
            ("needless-possession", &|link| {
                let mut needless = link.successor.possessions[0];
                needless.key = notary::public(15);
                link.successor.possessions.push(needless);
            }),
        ];
        edits.into_iter().for_each(|(name, edit)| self.bad(name, "kv", with(edit), "link"));
    }
}

pub(super) fn named(service: &str) -> Option<ServiceName> {
    ServiceName::new(service).ok()
}

/// Gives a first descriptor format 2.
pub(super) fn governed(draft: &mut Draft) {
    let administrators = vec![synod_kernel::ClientId::new(notary::public(notary::CLIENT))];
    draft.descriptor.governance = Some(Governance { administrators, ..Governance::usual(4, 1) });
}

fn folder() -> PathBuf {
    [env!("CARGO_MANIFEST_DIR"), "../../../checks/vectors"].iter().collect()
}

fn verify(proof: &str, descriptor: &str, options: &[&str]) -> Output {
    let mut command = Command::new(PROGRAM);
    command.args(["proof", "verify", proof, "--descriptor", descriptor]).args(options);
    command.current_dir(folder()).output().unwrap()
}

#[test]
fn the_committed_vectors_are_those_that_are_written_here() {
    let files = fs::read_dir(folder()).unwrap().map(Result::unwrap);
    let committed: BTreeMap<_, _> =
        files.map(|file| (file.file_name().into_string().unwrap(), fs::read(file.path()).unwrap())).collect();
    assert!(committed == Vectors::all().files, "checks/vectors is out of date; the ignored test writes it");
}

#[test]
fn each_vector_has_its_verdict_and_its_claim() {
    let vectors: Vec<Value> = serde_json::from_slice(&fs::read(folder().join("expected.json")).unwrap()).unwrap();
    for vector in vectors {
        let (proof, descriptor) = (vector["proof"].as_str().unwrap(), vector["descriptor"].as_str().unwrap());
        let allowed = vector["allow"].as_array().into_iter().flatten();
        let options: Vec<&str> = allowed.flat_map(|weakness| ["--allow", weakness.as_str().unwrap()]).collect();
        let text = verify(proof, descriptor, &options);
        let json = verify(proof, descriptor, &[&options[..], &["--json"]].concat());
        let mut report: Value = serde_json::from_slice(&json.stdout).unwrap();
        let is_compared = |field: &str| !["cluster", "service", "operators", "message"].contains(&field);
        report.as_object_mut().unwrap().retain(|field, _| is_compared(field));
        assert_eq!(report, vector["report"], "{proof}");
        let code = Some(if report["verified"] == true { 0 } else { 4 });
        assert_eq!((json.status.code(), text.status.code()), (code, code), "{proof}");
        assert_eq!(text.stdout.is_empty(), report["verified"] == false, "{proof}");
    }
}

#[test]
fn the_text_names_what_weakens_a_proof_and_shows_no_bytes_as_commands() {
    let allow = ["--allow", "single-replica,development,ended-epoch"];
    let text = |proof, descriptor| String::from_utf8(verify(proof, descriptor, &allow).stdout).unwrap();
    let paxos = text("paxos.proof", "paxos.toml");
    assert!(paxos.starts_with("Replica 3 (dave) of cluster"), "{paxos}");
    assert!(paxos.contains("tolerates no lies") && paxos.contains("development cluster"), "{paxos}");
    assert!(text("epoch-ended.proof", "kv-epoch-2.toml").contains("That epoch has ended"));
    assert!(text("hostile-bytes.proof", "kv.toml").contains(r"`\xff\u{1b}[2J\x60 was absent  \\x60`"));
    assert!(text("own-service.proof", "own.toml").contains("operation 0105000000636f6c6f72"));
}

#[test]
#[ignore = "writes the vectors: run it after a change of this file, and look at what has changed"]
fn write_the_vectors() {
    let vectors = Vectors::all();
    if folder().exists() {
        fs::remove_dir_all(folder()).unwrap();
    }
    fs::create_dir(folder()).unwrap();
    vectors.files.iter().for_each(|(name, bytes)| fs::write(folder().join(name), bytes).unwrap());
}
