//! The option by which the commands that verify a file are told which cluster to believe.

use crate::ceremony::folders::Role;
use crate::ceremony::text::shown;
use crate::failure::{Cause, Failure};
use crate::files::is_standard;
use crate::output;
use crate::reporting::note_warning;
use crate::stderr::tell;
use clap::Args;
use std::fmt::Display;
use std::path::{Path, PathBuf};
use synod_folders::{ClusterFile, DESCRIPTOR_FILE};
use synod_kernel::change::Chain;
use synod_kernel::descriptor::Cluster;

/// The descriptor that the user trusts.
#[derive(Args, Debug)]
pub(crate) struct Trust {
    /// The cluster's descriptor.toml, or a folder that has it. The first descriptor is enough; take it from somebody
    /// whom you trust, and not from the sender of the file
    #[arg(long, value_name = "FILE")]
    pub(crate) descriptor: PathBuf,
}

impl Trust {
    /// The verified descriptors in the file.
    pub(crate) fn chain(&self) -> Result<Chain, Failure> {
        let given = Role::Client.find(&self.descriptor).filter(|_| !self.descriptor.join(DESCRIPTOR_FILE).exists());
        let given = given.unwrap_or_else(|| self.descriptor.clone());
        let path = &if given.is_dir() { given.join(DESCRIPTOR_FILE) } else { given };
        Ok(ClusterFile::read(path)?.chain(path)?)
    }
}

/// Says so if one person has made the keys on which all trust in a chain rests.
pub(crate) fn tell_if_development(chain: &Chain) {
    let sentence = match chain.clusters().iter().take_while(|cluster| cluster.contents().dev).count() {
        0 => return,
        epochs if epochs == chain.clusters().len() => "warning: this is the descriptor of a development cluster. One \
            person made all its keys, and can forge anything that it verifies."
            .to_owned(),
        epochs => format!(
            "warning: this cluster began as a development cluster. One person made all its first keys, and can forge \
             anything from before epoch {epochs}."
        ),
    };
    note_warning(&sentence);
    tell!("{}", output::fitted(&sentence, output::columns()).trim_end());
}

/// The failure for a file that does not prove what it claims.
pub(crate) fn unverified(path: &Path, why: impl Display) -> Failure {
    let name = if is_standard(path) { Path::new("standard input") } else { path };
    Failure::new(Cause::Unverified, format_args!("{}: {}", name.display(), shown(&why.to_string())))
}

/// A replica with its operator, as in `2 (carol)`.
pub(crate) fn replica_with_operator(cluster: &Cluster, position: u16) -> String {
    let descriptor = cluster.contents();
    let entry = descriptor.replicas.get(usize::from(position));
    let operator = entry.and_then(|entry| descriptor.operators.get(usize::from(entry.operator)));
    operator.map_or_else(|| position.to_string(), |operator| format!("{position} ({})", shown(&operator.name)))
}

/// Whether a single replica that lies could forge nothing in this epoch.
pub(crate) fn tolerates_lies(cluster: &Cluster) -> bool {
    cluster.scope().membership.weak() > 1
}
