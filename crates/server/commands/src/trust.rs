//! The options by which commands are told which cluster to believe.

use crate::ceremony::folders::{self, Role};
use crate::ceremony::text::{misuse, shown};
use crate::failure::{Cause, Failure};
use crate::files::is_standard;
use crate::output;
use crate::reporting::note_warning;
use crate::stderr::tell;
use clap::Args;
use std::fmt::Display;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use synod_client_logic::receipt::Weakness;
use synod_folders::{ClusterFile, DESCRIPTOR_FILE, parse_hex};
use synod_kernel::Digest;
use synod_kernel::change::Chain;
use synod_kernel::descriptor::{Cluster, Descriptor};

/// The descriptor that the user trusts.
#[derive(Args, Debug)]
pub(crate) struct Trust {
    /// The cluster's descriptor.toml, or a folder that has it. Take it from somebody whom you trust, and not from the
    /// sender of the file. The first descriptor is enough, but only a later one shows that an epoch has ended
    #[arg(long, value_name = "FILE")]
    pub(crate) descriptor: PathBuf,
}

impl Trust {
    /// The verified descriptors in the file.
    pub(crate) fn chain(&self) -> Result<Chain, Failure> {
        let given = &self.descriptor;
        let path = if given.is_dir() { given.join(DESCRIPTOR_FILE) } else { given.clone() };
        // The folder that `init` has made has a descriptor in each of its folders, and they can differ in age.
        let inner = Role::ALL.into_iter().filter_map(|role| role.find(given));
        let inner: Vec<PathBuf> = inner.filter(|folder| folder.join(DESCRIPTOR_FILE).exists()).collect();
        if path.exists() || inner.is_empty() {
            return Ok(ClusterFile::read(&path)?.chain(&path)?);
        }
        let mut newest = folders::chain(&inner[0])?;
        for folder in &inner[1..] {
            newest = folders::longer_chain(folder, &newest)?;
        }
        Ok(newest)
    }
}

/// Reads the name of a cluster, also in the groups in which it is read aloud.
pub(crate) fn parse_digest(text: &str) -> Result<Digest, String> {
    let digits = text.split_whitespace().collect::<String>().to_ascii_lowercase();
    parse_hex(&digits)
        .map(Digest)
        .ok_or_else(|| "a digest, such as the name of a cluster, has 64 hexadecimal digits".to_owned())
}

/// Refuses descriptors that nothing but their file vouches for, because anybody can make a cluster whose operators have
/// familiar names. `option` would have named the cluster. Replicas on this machine get no data out of it, so a trial
/// needs no name.
pub(crate) fn refuse_unless_local<'a>(
    descriptors: impl IntoIterator<Item = &'a Descriptor>,
    option: &str,
) -> Result<(), Failure> {
    let is_local = |address: &str| match address.parse::<SocketAddr>() {
        Ok(address) => address.ip().is_loopback(),
        Err(_) => address.rsplit_once(':').is_some_and(|(host, _)| host == "localhost"),
    };
    let mut replicas = descriptors.into_iter().flat_map(|descriptor| &descriptor.replicas);
    if replicas.all(|replica| is_local(&replica.address)) {
        return Ok(());
    }
    Err(misuse(format_args!(
        "whoever has carried the file could have exchanged it for that of another cluster. Ask an operator for the \
         cluster's name, by telephone or in person, and add {option} DIGEST. `synod status` shows that name"
    )))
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
    !Weakness::of_epoch(cluster).contains(&Weakness::SingleReplica)
}

#[cfg(test)]
mod tests;
