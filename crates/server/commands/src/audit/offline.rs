//! `synod audit verify --snapshot`: checks the history in a snapshot as a witness checks that of a running cluster.

use super::auditor::Auditor;
use super::chain;
use super::saved::SavedState;
use super::witness::Signed;
use crate::ceremony::text::say;
use crate::failure::{Cause, Failure};
use crate::files::input::{name, subject};
use crate::proof::allowed::Allowed;
use crate::session::block_on;
use crate::snapshot::summary::proved;
use crate::trust::Trust;
use serde_json::Value;
use std::path::Path;
use synod_governance::audit::Status;
use synod_kernel::Seq;

pub(super) fn verify(
    snapshot: &Path,
    trust: &Trust,
    allowed: &Allowed,
    witness: Option<&Path>,
) -> Result<Value, Failure> {
    SavedState::open(snapshot, trust, allowed, |state| {
        let earlier = witness.map(|file| Signed::read(file, &state.chain)).transpose()?;
        let seq = state.certificate.name.seq;
        let origin = proved(state.chain.current(), &state.certificate, &state.weaknesses);
        let auditor = Auditor::of_snapshot(state);
        block_on(async {
            let standing = auditor.standing().await?;
            if let Some(earlier) = &earlier {
                check_reach(earlier, &standing.status, seq)?;
            }
            let depth = chain::check(&auditor, earlier.as_ref(), &standing, false).await?;
            say(format_args!("{} is whole. {origin}", subject(snapshot)))?;
            let verdict = match witness {
                Some(file) => format!("The history extends what it was at the check in {}.", name(file)),
                None => {
                    "Only the file of a witness can show that the replicas have not rewritten all of it.".to_owned()
                }
            };
            say(format_args!("\nIts history {}. {depth} {verdict}", standing.sealed_until()))?;
            Ok(standing.report(earlier.as_ref().map(|earlier| &earlier.standing)))
        })
    })
}

/// Refuses a history that ends before the one that the witness has seen. `seq` is the last batch in the snapshot.
fn check_reach(witnessed: &Signed, saved: &Status, seq: Seq) -> Result<(), Failure> {
    let before = &witnessed.standing.status;
    let checked = witnessed.seq;
    if saved.records == before.records && saved.last != before.last {
        return Err(Failure::new(Cause::Unverified, "the last record was REWRITTEN: the witness has seen another one"));
    }
    if saved.records >= before.records && saved.sealed() >= before.sealed() {
        return Ok(());
    }
    let reach = |status: &Status| format!("{} records, {} of them sealed,", status.records, status.sealed());
    let facts = format!(
        "the witness has seen {} at batch {checked}, and the snapshot has {} at batch {seq}",
        reach(before),
        reach(saved)
    );
    if seq >= checked {
        return Err(Failure::new(Cause::Unverified, format_args!("the history was ROLLED BACK: {facts}")));
    }
    Err(Failure::new(
        Cause::Failed,
        format_args!(
            "nothing was checked, because the snapshot is older than the witness's check: {facts}. Give an earlier \
             file of the witness, or none. If the snapshot was saved after that check, the cluster was rolled back"
        ),
    ))
}
