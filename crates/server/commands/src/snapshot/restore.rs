//! `synod snapshot restore`: makes the first state of a new cluster from a backup.

use super::first::{self, Destination};
use super::summary::AgreedTime;
use super::verify::{header_of, verify_header};
use super::{open, refusal, summary};
use crate::ceremony::retention::{Choice, tell_of};
use crate::ceremony::text::{misuse, next, say, spelled};
use crate::failure::{Cause, Failure};
use crate::files::Target;
use crate::files::input::{is_stream, subject};
use crate::files::scratch::with_empty_map;
use crate::goal::normalized;
use crate::output::typed;
use crate::progress::during;
use crate::proof::allowed::allowing;
use crate::reporting::{Reporting, note_warning};
use crate::trust::{Trust, parse_digest, unverified};
use clap::Args;
use std::collections::BTreeMap;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::SystemTime;
use synod_client::snapshot::{Backup, Extent, FirstState, Reader, SnapshotError};
use synod_client_logic::receipt::Weakness;
use synod_etcd::encryption::{ClientKeys, Fingerprint};
use synod_governance::audit::Log;
use synod_governance::{self as governance, Registration, SYSTEM, SystemTables};
use synod_kernel::change::Chain;
use synod_kernel::descriptor::{Cluster, Draft, Origin, Rights};
use synod_kernel::{Digest, Seq};
use synod_state::map::{MerkleMap, Snapshot};
use synod_stores::name::Store;
use synod_stores::restore::{
    BackedUpState, Restoration, RestoreError, Restored, number_at, plausible_reading, restore,
};

/// The arguments of `synod snapshot restore`.
#[derive(Args, Debug)]
#[command(after_help = "\
This command needs no network and no key. It verifies the backup, and writes
the state from which `genesis dev --from` or `genesis draft --from` makes a new
cluster. Keys, leases, users and the terms of the cluster stay. Revisions
continue far beyond those of the old cluster, and watchers are told to list
again.

Give the newest descriptor that you have, because clients that it has removed
stay out. So do suspended clients, the old administrators, and the clients that
one of them could have registered alone.

Examples:
  synod snapshot restore nightly.snapshot --descriptor old/descriptor.toml \\
      --out first.state
  synod snapshot restore nightly.snapshot --descriptor old/descriptor.toml \\
      --check first.state")]
pub struct Restore {
    /// The backup, or - for standard input
    file: PathBuf,
    #[command(flatten)]
    anchor: Anchor,
    #[command(flatten)]
    destination: Destination,
    #[command(flatten)]
    choices: Choices,
    #[command(flatten)]
    reporting: Reporting,
}

/// What vouches for the backup.
#[derive(Args, Debug)]
struct Anchor {
    /// The old cluster's descriptor.toml, or a folder that has it. Take the newest one, from somebody whom you trust
    #[arg(long, value_name = "FILE")]
    descriptor: Option<PathBuf>,
    /// The name of the old cluster, if every copy of its descriptor is lost
    #[arg(long, value_name = "DIGEST", value_parser = parse_digest, conflicts_with = "descriptor")]
    name: Option<Digest>,
}

impl Anchor {
    /// The descriptors that are trusted.
    fn chain(&self, file: &Path, backup: &Backup) -> Result<Chain, Failure> {
        if let Some(descriptor) = self.descriptor.clone() {
            return Trust { descriptor }.chain();
        }
        let claimed = spelled(&backup.first.digest());
        let Some(name) = &self.name else {
            return Err(misuse(format_args!(
                "anybody can make a backup of another cluster, so add --descriptor with a copy of the old cluster's \
                 descriptor.toml. If all copies are lost, compare the name in this backup with your records, and give \
                 it to --name: \"{claimed}\""
            )));
        };
        let other = || unverified(file, format_args!("it is a backup of another cluster, whose name is {claimed}"));
        backup.first.named(name).map(Chain::new).ok_or_else(other)
    }
}

/// What the operators have to agree on, because it changes the first state.
#[derive(Args, Debug, Default)]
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
    /// Start at this revision, for programs that keep revisions in 32 bits. It has to lie beyond all revisions that the
    /// old cluster has given, also after the backup [default: a number from the clock, with 13 digits]
    #[arg(long, value_name = "REVISION", value_parser = clap::value_parser!(u64).range(1..=Origin::SEQ_MAX.get()))]
    first_revision: Option<u64>,
    /// The clients of a cluster's file. No other client stays, and these get the rights that the file gives them.
    #[arg(skip)]
    wanted: Option<BTreeMap<Fingerprint, Rights>>,
    /// Whether nobody is going to use the cluster, so that nothing has to be said about its clients and its history.
    #[arg(skip)]
    is_drill: bool,
}

impl Choices {
    pub(super) fn of_drill() -> Self {
        Self { is_drill: true, ..Self::default() }
    }

    /// What a cluster's file chooses.
    pub(crate) fn of_file(wanted: BTreeMap<Fingerprint, Rights>, first_revision: Option<u64>) -> Self {
        Self { wanted: Some(wanted), first_revision, ..Self::default() }
    }
}

pub(super) fn run(Restore { file, anchor, destination, choices, reporting }: &Restore) -> Result<(), Failure> {
    let run_with = |empty: &MerkleMap| {
        let given = destination.given(empty, reporting)?;
        let proposed = given.as_ref().map(|(about, _)| about.origin.seq);
        let (about, state, time) = first_state(file, anchor, choices, proposed, empty)?;
        let mut report = destination.deliver(&about, &state, given)?;
        time.add_to(&mut report);
        Ok(report)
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
    let anchor = Anchor { descriptor: Some(trust.descriptor.clone()), name: None };
    with_empty_map(|empty| {
        let (about, state, _) = first_state(file, &anchor, choices, Some(origin.seq), empty)?;
        let why = if about.origin.seq != origin.seq {
            "the draft's first sequence number does not fit this backup at this time; check this machine's clock, and \
             have the state and the draft made again"
        } else if about.origin != origin {
            "the draft starts from another state; agree with its maker on the backup, on --keep, --remove-client and \
             --first-revision, and on the old cluster's descriptor with the highest epoch"
        } else {
            return first::write(&Target::of(out)?, &about, &state);
        };
        Err(Failure::new(Cause::Failed, format_args!("{why}. Nothing was signed")))
    })
}

/// Restores a backup as of a time, and writes the state to `out`. Returns false if that time is not plausible now.
pub(crate) fn make_at(
    time: SystemTime,
    file: &Path,
    descriptor: &Path,
    choices: &Choices,
    out: &Path,
) -> Result<bool, Failure> {
    let anchor = Anchor { descriptor: Some(descriptor.to_owned()), name: None };
    let seq = Seq::new(number_at(time));
    with_empty_map(|empty| {
        let (about, state, _) = first_state(file, &anchor, choices, Some(seq), empty)?;
        if about.origin.seq != seq {
            return Ok(false);
        }
        first::write(&Target::of(out)?, &about, &state).map(|()| true)
    })
}

/// Verifies a backup and makes the first state from it, with the `proposed` first sequence number if that is plausible.
fn first_state(
    file: &Path,
    anchor: &Anchor,
    choices: &Choices,
    proposed: Option<Seq>,
    empty: &MerkleMap,
) -> Result<(FirstState, Snapshot, AgreedTime), Failure> {
    let reader = open(file)?;
    let trusted = anchor.chain(file, header_of(file, &reader)?)?;
    let (chain, certificate) = verify_header(file, &reader, &trusted)?;
    let cluster = chain.current();
    // The trusted descriptor may know of changes after the backup.
    let later = trusted.clusters().iter().skip(chain.clusters().len());
    let since_backup: Vec<&Cluster> = std::iter::once(cluster).chain(later).map(AsRef::as_ref).collect();
    let seq = certificate.name.seq;
    let is_own_service = choices.own_service && cluster.service().is_none();
    let store = if is_own_service { None } else { Store::of_service(cluster.service()) };
    let now = SystemTime::now();
    let chosen = proposed.and_then(|proposed| plausible_reading(proposed, seq, now));
    let has_history = reader.extent() == Extent::Whole;
    let (old, time) = load(reader, store, empty).map_err(refusal(file))?;
    let clients = Clients::choose(&since_backup, &old, choices)?;
    let restoration = Restoration {
        kept: clients.kept.iter().map(|client| (client.client, client.rights.clone())).collect(),
        store,
        now: chosen.unwrap_or(number_at(now)),
        first_revision: choices.first_revision,
    };
    let backed_up = BackedUpState { cluster, seq, state: &old };
    let restored = during("making the first state", || restore(backed_up, &restoration));
    let Restored { seq: first, service, state } = restored.map_err(refuse_restore)?;
    let is_undoing = Log::of(old.map()).has_task();
    drop(old);
    let weaknesses = Weakness::of_signatures(&chain, &trusted);
    for weakness in &weaknesses {
        note_warning(format_args!("The backup is weak: {weakness}."));
    }
    let proved = summary::proved(cluster, &certificate, &weaknesses);
    say(format_args!("{} is whole. {proved} {}", subject(file), time.sentence()))?;
    let newest = since_backup.last().expect("it has the epoch of the backup");
    let kind = if cluster.contents().dev { "development cluster" } else { "cluster" };
    let source = format!("a backup of {kind} {} after batch {seq}", cluster.scope().domain.cluster);
    let old_cluster = Some(Draft { descriptor: newest.contents().clone(), service: newest.service().cloned() });
    let about = FirstState { origin: Origin { seq: first, state: state.root() }, service, source, old_cluster };
    if choices.is_drill {
        return Ok((about, state, time));
    }
    say(format_args!("The clients and the terms are those up to epoch {}.", newest.epoch()))?;
    tell_of("A change has removed these clients after the backup, so they stay out:", &clients.removed)?;
    let giver = if choices.wanted.is_some() { "The cluster's file" } else { "A later change" };
    tell_of(&format!("{giver} gives these clients other rights than they have in the backup:"), &clients.altered)?;
    let advice = if choices.wanted.is_none() { ". To keep one, add --keep NAME" } else { "" };
    tell_of(&format!("These clients of the old cluster are left out{advice}:"), &clients.left_out)?;
    if cluster.contents().retention().is_some() {
        let undo = " AN UNDO WAS RUNNING when the backup was made, and it stays unfinished; prefer a later backup.";
        if is_undoing {
            note_warning(undo.trim_start());
        }
        let undo = if is_undoing { undo } else { "" };
        let begins =
            format!("The new cluster begins a history of its own, so no earlier change can be undone there.{undo}");
        if has_history && let Some(descriptor) = &anchor.descriptor {
            let backup = if is_stream(file) { "FILE".to_owned() } else { typed(file) };
            let descriptor = typed(descriptor);
            let sentence =
                format_args!("{begins} Keep the backup and the old descriptor. To read the old history, run:");
            let allow = allowing(&weaknesses);
            next(sentence, format_args!("audit log --snapshot {backup} --descriptor {descriptor}{allow}"))?;
        } else if has_history {
            say(format_args!("\n{begins}"))?;
        } else {
            say(format_args!("\n{begins} This backup does not have the old history."))?;
        }
        say("")?;
    }
    Ok((about, state, time))
}

/// Verifies the entries of a backup, and loads those that a restore of this store needs.
fn load(
    reader: Reader<impl Read>,
    store: Option<Store>,
    empty: &MerkleMap,
) -> Result<(Snapshot, AgreedTime), SnapshotError> {
    let mut time = AgreedTime::new(reader.extent());
    let state = match store {
        Some(Store::Etcd) => {
            reader.load_current(&synod_etcd::current_state(), empty.clone(), |key, value| time.see(key, value))?
        }
        Some(Store::KeyValue) | None => {
            let state = reader.load_into(empty.clone())?;
            for (key, value) in state.map().scan(&[SYSTEM], Some(&[SYSTEM + 1])) {
                time.see(&key, &value);
            }
            state
        }
    };
    Ok((state, time))
}

fn refuse_restore(error: RestoreError) -> Failure {
    match error {
        RestoreError::OtherService => misuse(
            "the descriptor names no service, but the state is not that of the key-value store; add --own-service",
        ),
        RestoreError::NoRevisions => misuse("a service of your own has no revisions; leave out --first-revision"),
        RestoreError::RevisionGoesBack(revision) => misuse(format_args!(
            "the backup is at revision {revision}, and the old cluster may have gone on from there; give a \
             --first-revision beyond all that it can have reached"
        )),
    }
}

/// What becomes of the clients in a backup.
struct Clients {
    /// These stay, with the rights that the cluster's file gives them, or else with those that later changes have left.
    kept: Vec<Registration>,
    /// Those of them whose rights differ from the rights in the backup.
    altered: Vec<Registration>,
    /// A change has removed these after the backup.
    removed: Vec<Registration>,
    /// These are not trusted, or an option has named them.
    left_out: Vec<Registration>,
}

impl Clients {
    /// `since_backup` has the epoch of the state, and all later ones that are known.
    fn choose(since_backup: &[&Cluster], state: &Snapshot, choices: &Choices) -> Result<Self, Failure> {
        let cluster = since_backup[0];
        let descriptors: Vec<_> = since_backup.iter().map(|cluster| cluster.contents()).collect();
        let latest_rights = |client: &Registration| governance::rights_after(client, &descriptors);
        let in_file = |client: &Registration| {
            choices.wanted.as_ref()?.get(&ClientKeys::from(&client.entry()).fingerprint()).cloned()
        };
        let stays = |client: &Registration| {
            let is_chosen = match choices.wanted {
                Some(_) => in_file(client).is_some() && !client.rights.administer && !is_suspended(state, client),
                None => is_trusted(cluster, state, client),
            };
            is_chosen && latest_rights(client).is_some()
        };
        let choice = Choice { keep: &choices.keep, remove: &choices.remove_client };
        let (mut kept, others) = choice.divide(governance::clients(cluster, state.map()), stays)?;
        let mut altered = Vec::new();
        for client in &mut kept {
            // A removed client that `--keep` brings back has the rights that it had in the backup.
            let Some(rights) = in_file(client).or_else(|| latest_rights(client)) else { continue };
            let before = std::mem::replace(&mut client.rights, rights);
            if normalized(&before) != normalized(&client.rights) {
                altered.push(client.clone());
            }
        }
        let (removed, left_out) = others.into_iter().partition(|client| latest_rights(client).is_none());
        Ok(Self { kept, altered, removed, left_out })
    }
}

/// Whether a client stays unless it is named. Nobody knows yet which of the old operators will be among the new ones,
/// so no client stays that one of them could have made alone. A development cluster has only one party.
fn is_trusted(cluster: &Cluster, state: &Snapshot, client: &Registration) -> bool {
    let descriptor = cluster.contents();
    let was_voted_on = descriptor.is_joint() && descriptor.votes_needed() > 1;
    let was_agreed_on = !client.rights.administer && (was_voted_on || client.by.is_none());
    !is_suspended(state, client) && (descriptor.dev || was_agreed_on)
}

fn is_suspended(state: &Snapshot, client: &Registration) -> bool {
    SystemTables::of(state.map()).suspension(client.client).is_active()
}

#[cfg(test)]
mod tests;
