//! A genuine receipt is read only as one operation of the version that has executed it.
#![allow(clippy::unwrap_used)]

#[path = "../../../library/state/tests/decoders/notary.rs"]
mod notary;

use super::*;
use crate::{Context, Space};
use notary::{Notary, Unsigned};
use synod_kernel::descriptor::ServiceName;

struct Echo<const VERSION: u8>;

impl<const VERSION: u8> Service for Echo<VERSION> {
    const NAME: &'static str = if VERSION == 1 { "echo/1" } else { "echo/2" };
    type Operation = u8;
    type Answer = u8;

    fn apply(&self, _: &mut Space<'_>, _: &Context, number: u8) -> u8 {
        number
    }
}

fn first_epoch() -> Notary {
    Notary::new(|draft| draft.service = ServiceName::new("echo/1").ok())
}

/// An operation and its result.
fn step() -> (Vec<u8>, Vec<u8>) {
    (vec![7], vec![0, 7])
}

fn is_understood<S: Service>(cluster: &Notary, receipts: &[Unsigned]) -> bool {
    let proof = Proof::from_file(&cluster.prove(receipts).into()).unwrap();
    Proved::<S>::decode(&proof.verify(&cluster.chain, &[]).unwrap()).is_ok()
}

#[test]
fn a_receipt_that_is_signed_after_a_switch_is_of_the_version_that_has_executed_it() {
    let upgraded = first_epoch().changed(100, |draft| draft.service = ServiceName::new("echo/2").ok());
    let repeated = [upgraded.executed(100, &[step()])];
    assert!(is_understood::<Echo<1>>(&upgraded, &repeated));
    assert!(!is_understood::<Echo<2>>(&upgraded, &repeated));
}

#[test]
fn a_proof_of_several_operations_is_not_taken_for_its_first() {
    let cluster = first_epoch();
    let single = cluster.executed(5, &[step()]);
    assert!(!is_understood::<Echo<1>>(&cluster, &[single, cluster.executed(6, &[step()])]));
    assert!(!is_understood::<Echo<1>>(&cluster, &[cluster.executed(5, &[step(), step()])]));
}
