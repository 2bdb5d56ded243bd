//! The option by which the reader of a proof or a snapshot accepts its weaknesses.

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
    /// Refuses a file that has a weakness which is not allowed.
    pub(crate) fn check(&self, path: &Path, weaknesses: &BTreeSet<Weakness>) -> Result<(), Failure> {
        if weaknesses.iter().all(|weakness| self.allow.contains(weakness)) {
            return Ok(());
        }
        Err(refusal(path, &ProofError::Weak(weaknesses.iter().copied().collect())))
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

/// The failure for a proof that does not verify. It names the option if only weaknesses stand in the way.
pub(crate) fn refusal(path: &Path, why: &ProofError) -> Failure {
    let remedy = match why {
        ProofError::Weak(refused) => format!(". To accept that risk, add{}", allowing(refused)),
        _ => String::new(),
    };
    unverified(path, format_args!("{why}{remedy}"))
}
