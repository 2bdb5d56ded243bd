//! The option by which the reader of a proof, a snapshot or evidence accepts its weaknesses.

use crate::failure::Failure;
use crate::trust::unverified;
use clap::Args;
use std::collections::BTreeSet;
use std::path::Path;
use synod_client_logic::receipt::{ProofError, Weakness};

/// The weaknesses that a signed file may have.
#[derive(Args, Debug)]
pub(crate) struct Allowed {
    /// Accept a file that somebody could have made up: single-replica if the cluster tolerates no lies, development
    /// if one person made all its keys, ended-epoch if the descriptor knows a later epoch. Separate several by commas
    #[arg(long, value_name = "WEAKNESS", value_delimiter = ',', value_parser = parse_weakness)]
    pub(crate) allow: Vec<Weakness>,
}

impl Allowed {
    /// Why a file with these weaknesses is refused, and how to accept it. None if all of them are allowed.
    pub(crate) fn objection(&self, weaknesses: &BTreeSet<Weakness>) -> Option<String> {
        let is_allowed = weaknesses.iter().all(|weakness| self.allow.contains(weakness));
        (!is_allowed).then(|| with_remedy(&ProofError::Weak(weaknesses.iter().copied().collect())))
    }

    /// Refuses a file that has a weakness which is not allowed.
    pub(crate) fn check(&self, path: &Path, weaknesses: &BTreeSet<Weakness>) -> Result<(), Failure> {
        self.objection(weaknesses).map_or(Ok(()), |why| Err(unverified(path, why)))
    }
}

fn parse_weakness(name: &str) -> Result<Weakness, String> {
    let found = Weakness::ALL.into_iter().find(|weakness| weakness.name() == name);
    found.ok_or_else(|| format!("the weaknesses are {}", Weakness::ALL.map(Weakness::name).join(", ")))
}

/// The option that allows these weaknesses, after a space. It is empty if there are none.
pub(crate) fn allowing<'a>(weaknesses: impl IntoIterator<Item = &'a Weakness>) -> String {
    let names: Vec<&str> = weaknesses.into_iter().map(|weakness| weakness.name()).collect();
    if names.is_empty() { String::new() } else { format!(" --allow {}", names.join(",")) }
}

/// The failure for a proof that does not verify.
pub(crate) fn refusal(path: &Path, why: &ProofError) -> Failure {
    unverified(path, with_remedy(why))
}

/// Names the option if only weaknesses stand in the way.
fn with_remedy(why: &ProofError) -> String {
    match why {
        ProofError::Weak(refused) => format!("{why}. To accept that risk, add{}", allowing(refused)),
        _ => why.to_string(),
    }
}
