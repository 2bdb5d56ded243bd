//! `synod join`: puts a verified descriptor into an operator's folders.

mod restored;

use crate::ceremony::card::Card;
use crate::ceremony::folders::{self, OWN_CARD, Role};
use crate::ceremony::text::{next, say, shown, spelled, unusable};
use crate::ceremony::{notes, signed};
use crate::failure::{Cause, Failure};
use crate::genesis::ceremony::altered;
use crate::output::typed;
use crate::program::start_anew;
use crate::reporting::{Reporting, path_json, warn};
use crate::snapshot::first::First;
use crate::snapshot::kept;
use crate::trust::{parse_digest, refuse_unless_local, tell_if_development};
use clap::Args;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use synod_folders::{ClusterFile, DATA_FOLDER, DESCRIPTOR_FILE, FIRST_STATE_FILE, OperatorSignature};
use synod_kernel::Digest;
use synod_kernel::change::Chain;
use synod_kernel::descriptor::{Descriptor, Draft};
use synod_storage::{RealDisk, checkpoint};
use synod_stores::name::Store;

/// Put the descriptor of a cluster into your folders
///
/// Takes a draft with the signatures of all operators. A newcomer to a running cluster gives the file of the change
/// that adds it, or the descriptor.toml of any member. A folder that has joined already is brought up to date.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  synod join draft.toml *.signature --dir alice
  synod join draft.toml *.signature --name DIGEST --dir gateway
  synod join change.toml --name DIGEST --dir erin
  synod join descriptor.toml --restored --name DIGEST --dir gateway")]
pub struct Join {
    /// A draft, a change or a descriptor
    file: PathBuf,
    /// The signatures of all operators, for a draft
    #[arg(value_name = "SIGNATURE")]
    signatures: Vec<PathBuf>,
    /// The first state, if the cluster starts from one. Without it the replica fetches that state from the others
    /// [default: the file that `genesis sign --restore` has left in the operator's folder]
    #[arg(long, value_name = "FILE")]
    from: Option<PathBuf>,
    /// The folder that `init` has made, or one of the folders in it
    #[arg(long)]
    dir: PathBuf,
    /// The name of the cluster: the digest that its operators have compared. A folder needs it unless it has signed the
    /// draft or joined before, or all replicas are on this machine
    #[arg(long, value_name = "DIGEST", value_parser = parse_digest)]
    name: Option<Digest>,
    /// Move a client to the cluster that was restored from a backup of its own. A gateway that runs follows
    #[arg(long, requires = "name", conflicts_with_all = ["from", "start"])]
    restored: bool,
    /// Then run the replica, as `synod start` does
    #[arg(long, conflicts_with = "json")]
    start: bool,
    #[command(flatten)]
    reporting: Reporting,
}

/// Verifies the descriptor, and writes it into each folder.
pub fn run(arguments: &Join) -> Result<(), Failure> {
    let replica = if arguments.start { Some(Role::Replica.folder(&arguments.dir)?) } else { None };
    arguments.reporting.run(|| join(arguments))?;
    replica.map_or(Ok(()), |replica| Err(start(replica)))
}

/// Replaces this process by the replica of a folder. Returns only if that fails.
pub(crate) fn start(replica: PathBuf) -> Failure {
    let error = start_anew(["start".into(), "--dir".into(), replica.into_os_string()], &[]);
    Failure::new(Cause::Disk, format_args!("the folders have joined, but the replica cannot be started: {error}"))
}

impl Join {
    /// What `synod apply` does with a descriptor or a change. `start` says whether it starts the replica afterwards.
    pub(crate) fn by_plan(file: &Path, dir: &Path, name: Option<Digest>, start: bool) -> Self {
        let reporting = Reporting { json: false };
        Self {
            file: file.into(),
            signatures: Vec::new(),
            from: None,
            dir: dir.into(),
            name,
            restored: false,
            start,
            reporting,
        }
    }

    /// What it does for a client of a cluster that was restored.
    pub(crate) fn to_restored(file: &Path, dir: &Path, name: Digest) -> Self {
        let start = false;
        Self { restored: true, ..Self::by_plan(file, dir, Some(name), start) }
    }
}

pub(crate) fn join(arguments: &Join) -> Result<Value, Failure> {
    let Join { file: path, signatures, from, dir, name: expected, .. } = arguments;
    let found: Vec<_> = Role::ALL.into_iter().filter_map(|role| Some((role, role.find(dir)?))).collect();
    if found.is_empty() {
        return Err(unusable(dir, "there are no keys here; give the folder that `synod init` has made as --dir"));
    }
    let file = with_signatures(path, signatures)?;
    let chain = file.chain(path)?;
    let name = chain.clusters()[0].digest();
    if expected.is_some_and(|expected| expected != name) {
        return Err(unusable(
            path,
            "this is another cluster than --name says; get the file again, and tell the others",
        ));
    }
    if arguments.restored {
        return restored::move_client(path, &file.without_proposal(), &chain, dir);
    }
    // A change that is stale, or that the file's chain has left behind, names nobody.
    let proposal = file.proposal().filter(|successor| successor.draft.descriptor.epoch > chain.epoch().get());
    if let Some(Err(why)) = proposal.map(|successor| successor.review(chain.current())) {
        return Err(unusable(path, format_args!("the change cannot be made: {why}")));
    }
    let offer = Offer { path, chain: &chain, proposed: proposal.map(|successor| &successor.draft.descriptor) };
    // All folders are checked before any is written.
    let standings = found.iter().map(|(role, folder)| offer.check(*role, folder, *expected));
    let standing = standings.collect::<Result<Vec<_>, _>>()?.into_iter().max().unwrap_or(Standing::Stranger);
    if standing == Standing::Stranger && (!signatures.is_empty() || offer.proposed.is_some()) {
        return Err(unusable(path, "it has none of the keys in --dir; check the folder, or send your card again"));
    }
    if standing < Standing::Certain && expected.is_none() {
        refuse_unless_local(offer.descriptors(), "--name")?;
    }
    let draft = Draft { descriptor: file.contents().clone(), service: file.service().cloned() };
    let replica = found.iter().find(|(role, _)| *role == Role::Replica).map(|(_, folder)| folder);
    let is_new_replica = replica.is_some_and(|replica| !replica.join(DESCRIPTOR_FILE).exists());
    let is_founding = is_new_replica && !signatures.is_empty();
    let needs_state = draft.descriptor.origin().is_some() && replica.is_some_and(|replica| !has_state(replica));
    let operator = Role::Operator.find(dir);
    let kept = operator.as_ref().map(|operator| kept::path_in(operator, &name)).filter(|state| state.exists());
    let needed = if needs_state { kept.as_deref() } else { None };
    let first = First::read_for(from.as_deref().or(needed), &draft)?;
    for (role, folder) in &found {
        if *role == Role::Replica
            && let Some(first) = &first
        {
            first.install(folder)?;
        }
        let mut stored = file.clone().without_proposal();
        // A new client learns from the change where to ask for the proof of the switch.
        if *role == Role::Client
            && let Some(awaited) = proposal
        {
            stored = stored.with_proposal(awaited.clone());
        }
        store(*role, folder, &stored, &chain)?;
    }
    say(format_args!("Joined in epoch {}. The cluster has this name:\n  {}", chain.epoch().get(), spelled(&name)))?;
    tell_if_development(&chain);
    // The kept state holds all data, so it stays only until the operator's replica has joined.
    if replica.is_some()
        && let Some(operator) = operator
    {
        kept::remove_all(&operator)?;
    } else if let Some(kept) = kept {
        let state = typed(&kept);
        say(format_args!("Move {state}, which holds all data, to your replica's machine. Join there with --from."))?;
    }
    if standing == Standing::Stranger {
        let is_client = found.iter().all(|(role, _)| *role == Role::Client);
        say(if is_client {
            "The client can work once the operators have registered it."
        } else {
            "The descriptor does not have your keys yet. They get their place with a change."
        })?;
    }
    if is_founding && needs_state && first.is_none() {
        warn("This replica has no first state, and fetches it from one that has joined with --from FILE.")?;
    }
    match replica {
        Some(replica) if Store::of_service(draft.service.as_ref()).is_none() => {
            say(format_args!("Start the program that has the service, with the folder {}.", typed(replica)))?;
        }
        Some(replica) if !arguments.start => {
            next("Start the replica on its machine:", format_args!("start --dir {}", typed(replica)))?;
        }
        Some(_) | None => {}
    }
    Ok(json!({
        "outcome": "done",
        "cluster": hex::encode(name.0),
        "epoch": chain.epoch().get(),
        "has_keys": standing != Standing::Stranger,
        "folders": found.iter().map(|(role, folder)| (role.name(), json!(path_json(folder)))).collect::<Value>(),
    }))
}

/// Whether a replica has the first state or a checkpoint. In doubt it has none, because a spare copy loses nothing.
pub(crate) fn has_state(replica: &Path) -> bool {
    let has_checkpoint = RealDisk::open(&replica.join(DATA_FOLDER)).and_then(|data| checkpoint::any_on(&data));
    replica.join(FIRST_STATE_FILE).exists() || has_checkpoint.unwrap_or(false)
}

/// What a file offers to join.
struct Offer<'a> {
    path: &'a Path,
    chain: &'a Chain,
    proposed: Option<&'a Descriptor>,
}

/// What a folder knows of the cluster that it joins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Standing {
    /// No descriptor has the folder's key.
    Stranger,
    /// A descriptor has the folder's key, which anybody could have copied from the owner's card.
    Named,
    /// The folder's operator has signed the first descriptor, or the folder has joined before.
    Certain,
}

impl Offer<'_> {
    /// The descriptors of all epochs, and that of the proposed change.
    fn descriptors(&self) -> impl Iterator<Item = &Descriptor> {
        self.chain.clusters().iter().map(|cluster| cluster.contents()).chain(self.proposed)
    }

    /// Refuses a cluster that has the key of a folder otherwise than its owner has handed it out.
    fn check(&self, role: Role, folder: &Path, expected: Option<Digest>) -> Result<Standing, Failure> {
        if folder.join(DESCRIPTOR_FILE).exists() {
            return folders::longer_chain(folder, self.chain).map(|_| Standing::Certain);
        }
        let key = folders::public_key(&folder.join(role.key_file()))?;
        let first = &self.chain.clusters()[0];
        let is_founder = first.contents().keys().contains_key(&key);
        if notes::signed(folder)?.is_some_and(|signed| signed != first.digest()) && (is_founder || expected.is_none()) {
            let why = "this is not the draft that you have signed last; get that one again, and tell the others. To \
                       join a running cluster instead, give its name with --name";
            return Err(unusable(self.path, why));
        }
        let has_key =
            |it: &&Descriptor| it.keys().contains_key(&key) || it.grants().iter().any(|it| it.client.key == key);
        let Some(entered) = self.descriptors().find(has_key) else { return Ok(Standing::Stranger) };
        let own = folder.join(OWN_CARD);
        // A change can take the client of a card alone.
        if !own.exists() || role == Role::Client && !is_founder {
            return Ok(Standing::Named);
        }
        if let Some(part) = altered(entered, &Card::read(&own)?) {
            let why = format!("your {part} is missing or differs from your card; do not use it, and tell the others");
            return Err(unusable(self.path, why));
        }
        Ok(if is_founder { Standing::Certain } else { Standing::Named })
    }
}

/// Reads a file, checks that the given signatures are for it, and adds them if it is a draft.
pub(crate) fn with_signatures(path: &Path, signatures: &[PathBuf]) -> Result<ClusterFile, Failure> {
    let file = ClusterFile::read(path)?;
    let descriptor = file.contents();
    let service = file.service();
    let signed = signed::read(signatures, &descriptor.operators, &descriptor.digest_with(service))?;
    if !file.signatures().is_empty() {
        return Ok(file);
    }
    let missing = (0..).zip(&descriptor.operators).filter(|(at, _)| !signed.iter().any(|it| it.position == *at));
    let missing: Vec<_> = missing.map(|(_, operator)| shown(&operator.name)).collect();
    if !missing.is_empty() {
        let missing = missing.join(", ");
        return Err(unusable(
            path,
            format_args!("all operators have to sign a draft; add the signatures of {missing}"),
        ));
    }
    let signed = signed.iter().map(|it| OperatorSignature { operator: it.position, signature: it.signature });
    Ok(ClusterFile::new(descriptor.clone(), service.cloned(), signed.collect()))
}

fn store(role: Role, folder: &Path, file: &ClusterFile, chain: &Chain) -> Result<(), Failure> {
    let path = folder.join(DESCRIPTOR_FILE);
    if !path.exists() {
        return Ok(file.write(&path)?);
    }
    let chain = folders::longer_chain(folder, chain)?;
    folders::store_chain(folder, &chain)?;
    match role {
        Role::Operator => folders::finish_rotation(folder, &chain),
        Role::Replica | Role::Client => Ok(()),
    }
}

#[cfg(test)]
mod tests;
