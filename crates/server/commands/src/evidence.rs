//! `synod evidence`: lists, shows, exports and verifies the evidence against faulty replicas.
//!
//! Whatever these commands show as evidence they have verified themselves. What a replica merely says is not shown.

mod arguments;
pub(crate) mod gather;
mod report;

pub use arguments::EvidenceCommand;

use crate::ceremony::text::{next, say, shown};
use crate::failure::{Cause, Failure};
use crate::files::{Target, advised, input};
use crate::output::{self, typed};
use crate::proof::allowed::allowing;
use crate::stderr::tell;
use crate::trust::{tell_if_development, unverified};
use arguments::{Export, List, Show, Source, Verify};
use gather::Held;
use serde_json::json;
use std::collections::BTreeSet;
use synod_client_logic::receipt::Weakness;
use synod_handover::evidence::{EvidenceId, MAX_FILE_BYTES};
use synod_kernel::change::Chain;
use synod_replica::evidence::Verified;

/// Runs one of the commands.
pub fn run(command: &EvidenceCommand) -> Result<(), Failure> {
    match command {
        EvidenceCommand::List(arguments) => list(arguments),
        EvidenceCommand::Show(arguments) => show(arguments),
        EvidenceCommand::Export(arguments) => export(arguments),
        EvidenceCommand::Verify(arguments) => verify(arguments),
    }
}

fn list(List { source, json }: &List) -> Result<(), Failure> {
    let (chain, gathered) = gather::from(source, None)?;
    if *json {
        output::print_json(&report::list_json(&gathered, chain.current()))?;
    } else {
        output::print(&report::list(&gathered, chain.current()))?;
        if let Some(id) = gathered.found.keys().next_back() {
            next("To see both statements:", format_args!("evidence show {id} --dir {}", typed(&source.dir)))?;
        }
    }
    gathered.ignorance().map_or(Ok(()), |cause| Err(Failure::told(cause)))
}

fn show(Show { id, source, json }: &Show) -> Result<(), Failure> {
    let (chain, Held { verified, .. }) = find(source, *id)?;
    if *json {
        return output::print_json(&report::json(&verified, chain.current()));
    }
    output::print(&report::page(&verified, chain.current()))
}

fn export(Export { id, source, out, json }: &Export) -> Result<(), Failure> {
    let target = Target::unused(out)?;
    let (chain, Held { file, verified, .. }) = find(source, *id)?;
    target.write(&file)?;
    if *json {
        return output::print_json(
            &json!({ "id": id.to_string(), "file": out.to_string_lossy(), "bytes": file.len() }),
        );
    }
    say(format_args!("Wrote evidence {id} to {} ({} bytes).", target.name(), file.len()))?;
    let sentence = "Anybody who has the cluster's first descriptor can verify it offline:";
    let allow = allowing(&weaknesses(&verified, &chain));
    next(sentence, format_args!("evidence verify {} --descriptor descriptor.toml{allow}", advised(out)))
}

fn verify(Verify { file, trust, allowed, json }: &Verify) -> Result<(), Failure> {
    let trusted = trust.chain()?;
    let verified = match input::read(file, MAX_FILE_BYTES)? {
        bytes if bytes.len() > MAX_FILE_BYTES => Err(format!("it has more than {MAX_FILE_BYTES} bytes")),
        bytes => synod_replica::evidence::verify(&bytes, &trusted).map_err(|error| error.to_string()),
    };
    let verified = verified.and_then(|verified| match allowed.objection(&weaknesses(&verified, &trusted)) {
        Some(why) => Err(why),
        None => Ok(verified),
    });
    let verified = match verified {
        Ok(verified) => verified,
        Err(why) if *json => {
            output::print_json(&json!({ "proved": false, "why": why }))?;
            return Err(Failure::told(Cause::Unverified));
        }
        Err(why) => return Err(unverified(file, format_args!("this file proves nothing: {why}"))),
    };
    tell_if_development(&trusted);
    let newest = if trusted.epoch() > verified.cluster().epoch() { trusted.current() } else { verified.cluster() };
    if *json {
        output::print_json(&report::json(&verified, newest))
    } else {
        output::print(&report::page(&verified, newest))
    }
}

/// The ways in which somebody else than the culprit could have made the evidence up.
fn weaknesses(verified: &Verified, trusted: &Chain) -> BTreeSet<Weakness> {
    let mut weaknesses = Weakness::of_signatures(verified.chain(), trusted);
    // Evidence rests on the culprit's own signatures, and on no quorum.
    weaknesses.remove(&Weakness::SingleReplica);
    weaknesses
}

/// The chain of the folder, and the verified evidence of this name.
fn find(source: &Source, id: EvidenceId) -> Result<(Chain, Held), Failure> {
    let (chain, mut gathered) = gather::from(source, Some(id))?;
    if let Some(held) = gathered.found.remove(&id) {
        return Ok((chain, held));
    }

    for problem in &gathered.problems {
        tell!("{}", shown(&problem.sentence()));
    }
    let why = format!("no evidence {id} was found that verifies; `evidence list` shows what there is");
    Err(Failure::new(gathered.ignorance().unwrap_or(Cause::Failed), why))
}
