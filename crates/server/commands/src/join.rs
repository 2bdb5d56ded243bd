//! `synod join`: puts a verified descriptor into an operator's folders.

use crate::ceremony::folders::{self, Role};
use crate::ceremony::signed;
use crate::ceremony::text::{next, say, shown, spelled, unusable};
use crate::failure::Failure;
use crate::output::typed;
use crate::snapshot::first::First;
use clap::Args;
use std::path::{Path, PathBuf};
use synod_kernel::change::Chain;
use synod_kernel::descriptor::{Descriptor, Draft};
use synod_node::files::{ClusterFile, DESCRIPTOR_FILE, OperatorSignature};
use synod_stores::store::Store;

/// Put the descriptor of a cluster into your folders
///
/// Takes a draft with the signatures of all operators. A newcomer to a running cluster gives the file of the change
/// that adds it, or the descriptor.toml of any member. A folder that has joined already is brought up to date.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  synod join draft.toml *.signature --dir alice
  synod join change.toml --dir erin")]
pub struct Join {
    /// A draft, a change or a descriptor
    file: PathBuf,
    /// The signatures of all operators, for a draft
    #[arg(value_name = "SIGNATURE")]
    signatures: Vec<PathBuf>,
    /// The first state, if the cluster starts from one. Without it the replica fetches that state from the others
    #[arg(long, value_name = "FILE")]
    from: Option<PathBuf>,
    /// The folder that `init` has made, or one of the folders in it
    #[arg(long)]
    dir: PathBuf,
}

/// Verifies the descriptor, and writes it into each folder.
pub fn run(Join { file: path, signatures, from, dir }: &Join) -> Result<(), Failure> {
    let found: Vec<_> = Role::ALL.into_iter().filter_map(|role| Some((role, role.find(dir)?))).collect();
    if found.is_empty() {
        return Err(unusable(dir, "there are no keys here; give the folder that `synod init` has made as --dir"));
    }
    let file = with_signatures(path, signatures)?;
    let chain = file.chain(path)?;
    let proposed = file.proposal().map(|successor| &successor.draft.descriptor);
    let mut is_named = false;
    // All folders are checked before any is written.
    for (role, folder) in &found {
        let key = folders::public_key(&folder.join(role.key_file()))?;
        let has_key = |descriptor: &Descriptor| descriptor.keys().contains_key(&key);
        is_named |= has_key(chain.current().contents()) || proposed.is_some_and(has_key);
        if folder.join(DESCRIPTOR_FILE).exists() {
            folders::longer_chain(folder, &chain)?;
            is_named = true;
        }
    }
    if !is_named && (!signatures.is_empty() || proposed.is_some()) {
        return Err(unusable(path, "it has none of the keys in --dir; check the folder, or send your card again"));
    }
    let draft = Draft { descriptor: file.contents().clone(), service: file.service().cloned() };
    let (file, first) = (file.without_proposal(), First::read_for(from.as_deref(), &draft)?);
    for (role, folder) in &found {
        first.iter().filter(|_| *role == Role::Replica).try_for_each(|first| first.install(folder))?;
        store(*role, folder, &file, &chain)?;
    }
    let name = spelled(&chain.clusters()[0].digest());
    say(format_args!("Joined in epoch {}. The cluster has this name:\n  {name}", chain.epoch().get()))?;
    if signatures.is_empty() {
        say("Compare the name with one of its operators, by telephone.")?;
    }
    if !is_named {
        say("The descriptor does not have your keys yet. They get their place with a change.")?;
    }
    match found.iter().find(|(role, _)| *role == Role::Replica) {
        Some((_, replica)) if Store::of_service(draft.service.as_ref()).is_none() => {
            say(format_args!("Start the program that has the service, with the folder {}.", typed(replica)))
        }
        Some((_, replica)) => next("Start the replica on its machine:", format_args!("start --dir {}", typed(replica))),
        None => Ok(()),
    }
}

/// Reads a file, and adds the signatures if it is a draft.
fn with_signatures(path: &Path, signatures: &[PathBuf]) -> Result<ClusterFile, Failure> {
    let file = ClusterFile::read(path)?;
    if !file.signatures().is_empty() {
        return Ok(file);
    }
    let (descriptor, service) = (file.contents(), file.service());
    let signed = signed::read(signatures, &descriptor.operators, &descriptor.digest_with(service))?;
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
