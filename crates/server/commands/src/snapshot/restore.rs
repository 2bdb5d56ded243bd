//! `synod snapshot restore`: makes the first state of a new cluster from a backup.

use super::first::{self, Destination};
use super::verify::open_backup;
use super::{refusal, summary};
use crate::ceremony::retention::{Choice, tell_of};
use crate::ceremony::text::{misuse, next, say};
use crate::failure::{Cause, Failure};
use crate::files::Target;
use crate::files::input::{is_stream, subject};
use crate::files::scratch::with_empty_map;
use crate::output::typed;
use crate::progress::during;
use crate::reporting::{Reporting, note_warning};
use crate::trust::Trust;
use clap::Args;
use std::path::{Path, PathBuf};
use std::time::SystemTime;
use synod_client::snapshot::{Extent, FirstState};
use synod_governance::audit::Log;
use synod_governance::{self as governance, Registration, SystemTables};
use synod_kernel::Seq;
use synod_kernel::descriptor::{Cluster, Origin};
use synod_state::map::{MerkleMap, Snapshot};
use synod_stores::name::Store;
use synod_stores::restore::{BackedUpState, Restored, number_at, plausible_reading, restore};

/// The arguments of `synod snapshot restore`.
#[derive(Args, Debug)]
#[command(after_help = "\
This command needs no network and no key. It verifies the backup, and writes
the state from which `genesis dev --from` or `genesis draft --from` makes a new
cluster. Keys, leases and users stay. Revisions continue far beyond those of the
old cluster, and watchers are told to list again. The old administrators, and
the clients that one of them could have registered alone, stay only with --keep.

Examples:
  synod snapshot restore nightly.snapshot --descriptor old/descriptor.toml \\
      --out first.state
  synod snapshot restore nightly.snapshot --descriptor old/descriptor.toml \\
      --check first.state")]
pub struct Restore {
    /// The backup, or - for standard input
    file: PathBuf,
    #[command(flatten)]
    trust: Trust,
    #[command(flatten)]
    destination: Destination,
    #[command(flatten)]
    choices: Choices,
    #[command(flatten)]
    reporting: Reporting,
}

/// What the operators have to agree on, because it changes the first state.
#[derive(Args, Debug)]
pub(crate) struct Choices {
    /// The cluster ran a service of your own, although its descriptor names none
    #[arg(long)]
    own_service: bool,
    /// Let this client of the old cluster keep its rights to data, by its name or its fingerprint
    #[arg(long, value_name = "NAME")]
    keep: Vec<String>,
    /// Leave this client of the old cluster out
    #[arg(long, value_name = "NAME")]
    remove_client: Vec<String>,
}

pub(super) fn run(Restore { file, trust, destination, choices, reporting }: &Restore) -> Result<(), Failure> {
    let run_with = |empty: &MerkleMap| {
        let given = destination.given(empty, reporting)?;
        let proposed = given.as_ref().map(|(about, _)| about.origin.seq);
        let (about, state) = first_state(file, trust, choices, proposed, empty)?;
        destination.deliver(&about, &state, given)
    };
    reporting.run(|| with_empty_map(run_with))
}

/// Restores a backup, and writes the state to `out` if it is the one that a draft names as its origin.
pub(crate) fn reproduce(
    file: &Path,
    trust: &Trust,
    choices: &Choices,
    origin: Origin,
    out: &Path,
) -> Result<(), Failure> {
    with_empty_map(|empty| {
        let (about, state) = first_state(file, trust, choices, Some(origin.seq), empty)?;
        let why = if about.origin.seq != origin.seq {
            "the draft's first sequence number does not fit this backup at this time; check this machine's clock, and \
             have the state and the draft made again"
        } else if about.origin != origin {
            "the draft starts from another state; agree with its maker on the backup, --keep and --remove-client"
        } else {
            return first::write(&Target::of(out)?, &about, &state);
        };
        Err(Failure::new(Cause::Failed, format_args!("{why}. Nothing was signed")))
    })
}

/// Verifies a backup and makes the first state from it, with the `proposed` first sequence number if that is plausible.
fn first_state(
    file: &Path,
    trust: &Trust,
    Choices { own_service, keep, remove_client }: &Choices,
    proposed: Option<Seq>,
    empty: &MerkleMap,
) -> Result<(FirstState, Snapshot), Failure> {
    let (reader, chain, certificate) = open_backup(file, trust)?;
    let cluster = chain.current();
    let seq = certificate.name.seq;
    let store = Store::of_service(cluster.service()).filter(|_| !*own_service || cluster.service().is_some());
    let now = SystemTime::now();
    let chosen = proposed.and_then(|proposed| plausible_reading(proposed, seq, now));
    let has_history = reader.extent() == Extent::Whole;
    let loaded = match store {
        Some(Store::Etcd) => reader.load_current(&synod_etcd::current_state(), empty.clone()),
        Some(Store::KeyValue) | None => reader.load_into(empty.clone()),
    };
    let old = loaded.map_err(refusal(file))?;
    let choice = Choice { keep, remove: remove_client };
    let (kept, left_out) =
        choice.divide(governance::clients(cluster, old.map()), |it| is_trusted(cluster, &old, it))?;
    let kept = kept.iter().map(|client| client.client).collect();
    let backed_up = BackedUpState { cluster, seq, state: &old };
    let restored =
        during("making the first state", || restore(backed_up, &kept, store, chosen.unwrap_or(number_at(now))));
    let why = "the descriptor names no service, but the state is not that of the key-value store; add --own-service";
    let Restored { seq: first, service, state } = restored.ok_or_else(|| misuse(why))?;
    let is_undoing = Log::of(old.map()).has_task();
    drop(old);
    say(format_args!("{} is whole. {}", subject(file), summary::proved(cluster, &certificate)))?;
    tell_of("These clients of the old cluster are left out. To keep one, add --keep NAME:", &left_out)?;
    if cluster.contents().retention().is_some() {
        let undo = " AN UNDO WAS RUNNING when the backup was made, and it stays unfinished; prefer a later backup.";
        if is_undoing {
            note_warning(undo.trim_start());
        }
        let undo = if is_undoing { undo } else { "" };
        let begins =
            format!("The new cluster begins a history of its own, so no earlier change can be undone there.{undo}");
        if has_history {
            let backup = if is_stream(file) { "FILE".to_owned() } else { typed(file) };
            let descriptor = typed(&trust.descriptor);
            let sentence =
                format_args!("{begins} Keep the backup and the old descriptor. To read the old history, run:");
            next(sentence, format_args!("audit log --snapshot {backup} --descriptor {descriptor}"))?;
        } else {
            say(format_args!("\n{begins} This backup does not have the old history."))?;
        }
        say("")?;
    }
    let kind = if cluster.contents().dev { "development cluster" } else { "cluster" };
    let source = format!("a backup of {kind} {} after batch {seq}", cluster.scope().domain.cluster);
    let about = FirstState { origin: Origin { seq: first, state: state.root() }, service, source };
    Ok((about, state))
}

/// Whether a client stays unless it is named. Nobody knows yet which of the old operators will be among the new ones,
/// so no client stays that one of them could have made alone. A development cluster has only one party.
fn is_trusted(cluster: &Cluster, state: &Snapshot, client: &Registration) -> bool {
    let descriptor = cluster.contents();
    let was_voted_on = descriptor.is_joint() && descriptor.votes_needed() > 1;
    let is_suspended = SystemTables::of(state.map()).suspension(client.client).is_active();
    descriptor.dev || !client.rights.administer && !is_suspended && (was_voted_on || client.by.is_none())
}
