//! `synod snapshot verify`: checks a backup offline.

use super::summary::{self, AgreedTime, Summary};
use super::{open, refusal};
use crate::ceremony::text::say;
use crate::failure::Failure;
use crate::files::input::{Counted, subject};
use crate::output;
use crate::proof::allowed::Allowed;
use crate::trust::{Trust, tell_if_development, unverified};
use clap::Args;
use std::collections::BTreeSet;
use std::fs::File;
use std::path::{Path, PathBuf};
use synod_client::snapshot::{Backup, Extent, Header, Reader, SnapshotError};
use synod_client_logic::receipt::Weakness;
use synod_handover::StateCertificate;
use synod_kernel::change::{Chain, LineageError};
use synod_stores::name::Store;

/// What to add if a cluster that has begun with a first state is given a snapshot of another one.
const BEFORE_RESTORE: &str = "a snapshot from before a restore needs the descriptor of the old cluster, which a \
                              client that has moved keeps in its folder as descriptor-*.toml";

/// The arguments of `synod snapshot verify`.
#[derive(Args, Debug)]
#[command(after_help = "\
This command needs no network and no key. It ends with exit code 4 if the file
is damaged, forged or of another cluster, lacks its history, or has a weakness
that --allow does not name. It prints the last time on which the replicas had
agreed when the file was saved.

Examples:
  synod snapshot verify nightly.snapshot --descriptor descriptor.toml
  synod snapshot verify hourly.snapshot --current --descriptor descriptor.toml
  synod snapshot verify - --descriptor descriptor.toml < nightly.snapshot")]
pub struct Verify {
    /// The backup, or - for standard input
    file: PathBuf,
    #[command(flatten)]
    trust: Trust,
    /// Accept a backup without the history, as `snapshot save --current` makes it
    #[arg(long)]
    current: bool,
    /// Expect the history, which is the default
    #[arg(long, conflicts_with = "current")]
    full: bool,
    #[command(flatten)]
    allowed: Allowed,
    /// Report as JSON
    #[arg(long)]
    json: bool,
}

pub(super) fn run(Verify { file, trust, current, allowed, json, .. }: &Verify) -> Result<(), Failure> {
    let OpenBackup { reader, chain, certificate, weaknesses } = open_backup(file, trust)?;
    let mut contents = Summary::new(chain.current().service());
    let is_current_only = reader.extent() == Extent::Current;
    if is_current_only && !current {
        return Err(lacks_history(file));
    }
    let mut time = AgreedTime::new(reader.extent());
    let read = reader.read_either(&synod_etcd::current_state(), |key, value| {
        contents.see(key, value);
        time.see(key, value);
    });
    let bytes = read.map_err(refusal(file))?;
    // This comes last, so that the option is named only for a file that has no other fault.
    allowed.check(file, &weaknesses)?;
    if *json {
        let mut report = summary::report(chain.current(), &certificate, bytes);
        contents.add_to(&mut report);
        time.add_to(&mut report);
        report["current_only"] = is_current_only.into();
        report["epoch_has_ended"] = weaknesses.contains(&Weakness::EndedEpoch).into();
        return output::print_json(&report);
    }
    let proved = summary::proved(chain.current(), &certificate, &weaknesses);
    let contents = contents.contents();
    let without = if is_current_only { ", without their history" } else { "" };
    say(format_args!("{} is whole, and holds {contents}{without}. {proved} {}", subject(file), time.sentence()))
}

/// The failure for a file without its history, which its carrier can strip without breaking a signature.
pub(super) fn lacks_history(file: &Path) -> Failure {
    let why = "it lacks the history; if it was saved without that on purpose, add --current, and otherwise somebody \
               has stripped the history since";
    unverified(file, why)
}

/// A backup whose header is verified.
pub(crate) struct OpenBackup {
    pub(crate) reader: Reader<Counted<File>>,
    /// The descriptors up to that of the state's epoch.
    pub(crate) chain: Chain,
    pub(crate) certificate: StateCertificate,
    /// The ways in which somebody could have made the state up.
    pub(crate) weaknesses: BTreeSet<Weakness>,
}

/// Opens a backup, and verifies its header.
pub(crate) fn open_backup(path: &Path, trust: &Trust) -> Result<OpenBackup, Failure> {
    let trusted = trust.chain()?;
    let reader = open(path)?;
    let (chain, certificate) = verify_header(path, &reader, &trusted)?;
    let weaknesses = Weakness::of_signatures(&chain, &trusted);
    Ok(OpenBackup { reader, chain, certificate, weaknesses })
}

/// What a backup says of itself.
pub(super) fn header_of<'r>(path: &Path, reader: &'r Reader<Counted<File>>) -> Result<&'r Backup, Failure> {
    let why = "it is a first state, which no replica has signed; check it with the option --check of the command that \
               has made it, `snapshot restore` or `snapshot import`";
    match reader.header() {
        Header::Backup(backup) => Ok(backup),
        Header::First(_) => Err(unverified(path, why)),
    }
}

/// Verifies the header of a backup. Returns the chain up to the epoch of its state.
pub(super) fn verify_header(
    path: &Path,
    reader: &Reader<Counted<File>>,
    trusted: &Chain,
) -> Result<(Chain, StateCertificate), Failure> {
    let backup = header_of(path, reader)?;
    let chain = backup.verify(trusted).map_err(|error| {
        let is_of_other_cluster = matches!(error, SnapshotError::Lineage(LineageError::OtherCluster { .. }));
        let failure = refusal(path)(error);
        if is_of_other_cluster && trusted.clusters()[0].contents().origin().is_some() {
            return failure.and(BEFORE_RESTORE);
        }
        failure
    })?;
    if reader.extent() == Extent::Current && Store::of_service(chain.current().service()) != Some(Store::Etcd) {
        return Err(unverified(path, "it is damaged or forged: only etcd's data model has snapshots of its format"));
    }
    // The report speaks of the state's own epoch. Whoever made the trusted keys could also have made the links to it.
    if trusted.current().contents().dev && !chain.current().contents().dev {
        tell_if_development(trusted);
    }
    Ok((chain, backup.certificate.clone()))
}
