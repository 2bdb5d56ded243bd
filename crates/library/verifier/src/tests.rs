//! The verifier keeps the promises in `checks/promises`. This file also writes the receipts with which the package for
//! JavaScript is tested on the same cases.
#![allow(clippy::unwrap_used)]

#[path = "../../state/tests/decoders/notary.rs"]
mod notary;
mod refusals;
mod users;

use super::*;
use notary::Notary;
use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use synod_kernel::descriptor::ServiceName;
use synod_kernel::{Encode, Protocol};

const SERVICE: &str = "promises/1";
const TRUST_FILE: &str = "promises.trust";

fn folder() -> PathBuf {
    [env!("CARGO_MANIFEST_DIR"), "../../../checks/promises"].iter().collect()
}

/// The cases that need nothing but ordered requests, which are all that a verifier sends.
fn cases() -> Vec<Value> {
    let table: Value = serde_json::from_slice(&fs::read(folder().join("cases.json")).unwrap()).unwrap();
    let all = ["losses", "epochs"].into_iter().flat_map(|part| table[part].as_array().unwrap().clone());
    all.filter(|case| steps(case).iter().all(|step| step["do"] == "order")).collect()
}

fn steps(case: &Value) -> &[Value] {
    case["steps"].as_array().unwrap()
}

fn epoch_of(step: &Value) -> usize {
    step["epoch"].as_u64().unwrap_or(0).try_into().unwrap()
}

fn receipt_name(step: &Value) -> String {
    format!("epoch-{}-batch-{}.proof", epoch_of(step), step["batch"])
}

fn request(verifier: &Verifier) -> Vec<u8> {
    verifier.read("null", &[0; 16]).unwrap()
}

fn first_epoch() -> Notary {
    Notary::new(|draft| draft.service = ServiceName::new(SERVICE).ok())
}

/// What a verifier trusts who knows only this first epoch.
fn trust_file(first: &Notary) -> TrustFile {
    let cluster = first.chain.current();
    TrustFile {
        first: Draft { descriptor: cluster.contents().clone(), service: cluster.service().cloned() }.to_bytes(),
        lineage: first.lineage().to_bytes(),
        service: SERVICE.to_owned(),
        operation: Shape::of::<()>(),
        answer: Shape::of::<()>(),
        failure: Shape::of::<()>(),
        operation_form: JsonForm::default(),
        answer_form: JsonForm::default(),
    }
}

/// The trust file and all receipts. Epoch 0 ends with batch 100, epoch 1 with batch 200, and epoch 2 runs Paxos.
fn files() -> BTreeMap<String, Vec<u8>> {
    let first = first_epoch();
    let second = first.changed(100, |_| {});
    let third = second.changed(200, |draft| draft.descriptor.protocol = Protocol::Paxos);
    let trust_file = trust_file(&first);
    let read = [(request(&Verifier::open(&trust_file.to_vec(), false).unwrap()), vec![0])];
    let mut files = BTreeMap::from([(TRUST_FILE.to_owned(), trust_file.to_vec())]);
    for step in cases().iter().flat_map(steps) {
        let notary = [&first, &second, &third][epoch_of(step)];
        files.insert(receipt_name(step), notary.prove(&[notary.executed(step["batch"].as_u64().unwrap(), &read)]));
    }
    files
}

#[test]
fn each_case_has_its_verdicts() {
    let files = files();
    for case in cases() {
        let mut verifier = Verifier::open(&files[TRUST_FILE], false).unwrap();
        let beginning = verifier.progress().unwrap();
        for step in steps(&case) {
            let before = if step["sent_first"] == true { Ok(beginning) } else { verifier.progress() };
            let receipt = files[&receipt_name(step)].clone();
            let verdict = match before.and_then(|before| verifier.verify(&request(&verifier), before, receipt)) {
                Ok(_) => Value::from("accepted"),
                Err(error) => serde_json::json!(error)["kind"].take(),
            };
            assert_eq!(verdict, step["verdict"], "{}: {step}", case["name"]);
        }
    }
}

#[test]
fn the_committed_receipts_are_those_that_are_written_here() {
    for (name, bytes) in files() {
        assert!(
            fs::read(folder().join(&name)).ok() == Some(bytes),
            "{name} is out of date; the ignored test writes it"
        );
    }
}

#[test]
#[ignore = "writes the receipts: run it after a change of the cases"]
fn write_the_receipts() {
    for (name, bytes) in files() {
        fs::write(folder().join(name), bytes).unwrap();
    }
}
