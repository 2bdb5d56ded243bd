//! `synod snapshot import`: makes the first state of a new cluster from an etcd.
//!
//! A state is checked by making it anew and comparing digests, so nothing can hide in it. Only the passwords are taken
//! from it if the etcd is a running one, which does not give out its own. A check against a file never passes with
//! other hashes of passwords, although the members of etcd 3.4 have different ones: nothing tells such a hash from that
//! of a password which the maker of the state has chosen.

use super::first::Destination;
use super::summary::counted;
use crate::ceremony::text::{say, shown};
use crate::failure::{Cause, Failure};
use crate::files::scratch::with_empty_map;
use crate::files::{input, is_standard};
use crate::output::{self, Layout};
use crate::progress::during;
use crate::reporting::{Reporting, warn};
use crate::trust::unverified;
use clap::{ArgGroup, Args};
use serde_json::Value;
use std::fs::File;
use std::io::{Cursor, ErrorKind};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use synod_client::snapshot::{FirstState, Packed};
use synod_etcd::Contents;
use synod_import::{Access, FileError, Identity, Item, Login, Loss, RunningError, Source};
use synod_kernel::Seq;
use synod_kernel::descriptor::Origin;
use synod_state::Space;
use synod_state::map::{MerkleMap, Snapshot};
use synod_stores::name::{Store, StoreName};
use synod_stores::quota::Quota;
use synod_terminal::{password, runtime};

/// Bytes of a key or a name that a list shows.
const SHOWN_BYTES: usize = 60;

/// The arguments of `synod snapshot import`.
#[derive(Args, Debug)]
#[command(group = ArgGroup::new("etcd").required(true), after_help = "\
Stop all clients of the etcd first. The state has every key with its revisions
and version, and all leases, users and roles. Passwords come along only from a
file. `genesis dev --from` or `genesis draft --from` then makes the cluster.

Examples:
  etcdctl snapshot save etcd.db
  synod snapshot import --file etcd.db --out first.state
  synod snapshot import --endpoint https://etcd.example:2379 --cacert ca.pem \\
      --user root --check first.state")]
pub struct Import {
    /// A file of `etcdctl snapshot save`, of etcd 3.4 to 3.7; - is standard input
    #[arg(long, value_name = "FILE", group = "etcd")]
    file: Option<PathBuf>,
    /// One member of a running etcd
    #[arg(long, value_name = "URL", group = "etcd")]
    endpoint: Option<String>,
    #[command(flatten)]
    destination: Destination,
    /// Go on without what exceeds the limits of synod's store, or with a source that may lack acknowledged writes,
    /// such as a member's file member/snap/db. The losses are listed in either case
    #[arg(long)]
    accept_losses: bool,
    /// The authority that has issued etcd's certificate, or that certificate itself
    #[arg(long, value_name = "FILE", conflicts_with = "file")]
    cacert: Option<PathBuf>,
    /// Your certificate, if etcd asks for one
    #[arg(long, value_name = "FILE", conflicts_with = "file", requires = "key")]
    cert: Option<PathBuf>,
    /// The key of your certificate
    #[arg(long, value_name = "FILE", conflicts_with = "file", requires = "cert")]
    key: Option<PathBuf>,
    /// A user with the role root. Its password is read from standard input
    #[arg(long, value_name = "NAME", conflicts_with = "file")]
    user: Option<String>,
    #[command(flatten)]
    reporting: Reporting,
}

pub(super) fn run(arguments: &Import) -> Result<(), Failure> {
    arguments.reporting.run(|| with_empty_map(|empty| run_with(arguments, empty)))
}

fn run_with(arguments: &Import, empty: &MerkleMap) -> Result<Value, Failure> {
    let given = arguments.destination.given(empty, &arguments.reporting)?;
    let login = arguments.user.as_deref().map(login_of).transpose()?;
    let import = match &arguments.file {
        Some(path) => read_file(path, empty)?,
        None => during("reading from etcd", || read_running(arguments, login.clone(), empty))?,
    };
    say(describe(&import))?;
    let remedies = list_losses(&import)?;
    if !remedies.is_empty() && !arguments.accept_losses {
        let why = format_args!("the import could lose data; {}; or add --accept-losses", remedies.join("; "));
        return Err(Failure::new(Cause::Failed, why));
    }
    let synod_import::Import { mut contents, keys, source, .. } = import;
    let mut caveat = None;
    let mut other_passwords = None;
    match (&source, &given) {
        (Source::Running { logged_in }, Some((_, theirs))) => {
            contents.take_passwords(&Space::new(&mut theirs.to_map()));
            if logged_in.is_some()
                && let Some(login) = &login
            {
                compare_password(&contents, login)?;
            }
            caveat = not_compared(&contents, logged_in.as_deref());
        }
        (Source::Running { logged_in }, None) if !contents.users.is_empty() => {
            say("")?;
            warn(without_passwords(&contents, logged_in.as_deref()))?;
        }
        (Source::Snapshot | Source::Database, Some((_, theirs))) => {
            other_passwords = adopt_passwords(&mut contents, theirs)
        }
        (Source::Running { .. } | Source::Snapshot | Source::Database, None) => {}
    }
    let mut map = empty.clone();
    let bytes = during("making the first state", || contents.write_with(keys.iter(), &mut Space::new(&mut map)));
    let quota = quota_for(bytes);
    let state = map.seal();
    say(format_args!("\nThe state takes {}MiB of a quota of {quota}.", bytes.div_ceil(1 << 20)))?;
    let name = StoreName::of(Store::Etcd).for_new_cluster();
    let name = if quota == Quota::OF_ETCD { name } else { name.with_quota(quota) };
    let origin = Origin { seq: Seq::new(1), state: state.root() };
    let about = FirstState { origin, service: name.service(), source: "etcd".to_owned(), old_cluster: None };
    let is_otherwise_the_same =
        given.as_ref().is_some_and(|(theirs, _)| (theirs.origin, &theirs.service) == (about.origin, &about.service));
    if is_otherwise_the_same && let Some(why) = other_passwords {
        return Err(Failure::new(Cause::Failed, why));
    }
    let report = arguments.destination.deliver(&about, &state, given)?;
    if let Some(caveat) = &caveat {
        say("")?;
        warn(caveat)?;
    }
    Ok(report)
}

/// A database is not read from front to back, so a stream has to be copied first.
fn read_file(path: &Path, empty: &MerkleMap) -> Result<synod_import::Import, Failure> {
    let is_database = |head: &[u8]| {
        !matches!(synod_import::read_database(Cursor::new(head), &MerkleMap::new()), Err(FileError::Foreign))
    };
    let copy = input::is_stream(path).then(|| input::open_seekable(path, is_database)).transpose()?;
    let read = during("reading etcd's database", || match &copy {
        Some(copy) => synod_import::read_database(copy, empty),
        None => synod_import::read_file(path, empty),
    });
    read.map_err(|error| {
        let file = copy.map_or_else(|| File::open(path), Ok);
        let mut head = [0; 16];
        let packed = file.and_then(|file| file.read_exact_at(&mut head, 0)).ok().and_then(|()| Packed::of(&head));
        packed.map_or_else(|| file_failure(path, &error), |packed| unverified(path, packed))
    })
}

fn login_of(user: &str) -> Result<Login, Failure> {
    if user.contains(':') {
        let why = "other users of this machine can read a command line; give --user only the name, and the password \
                   on standard input";
        return Err(Failure::new(Cause::Usage, why));
    }
    password::ask("Password: ").map(|password| Login { user: user.to_owned(), password })
}

fn read_running(arguments: &Import, login: Option<Login>, empty: &MerkleMap) -> Result<synod_import::Import, Failure> {
    let Import { endpoint, cacert, cert, key, .. } = arguments;
    let access = Access {
        endpoint: endpoint.clone().expect("there is no file"),
        authorities: cacert.clone(),
        identity: cert.clone().zip(key.clone()).map(|(certificate, key)| Identity { certificate, key }),
        login,
    };
    runtime::block_on(async {
        synod_import::read_running(&access, empty).await.map_err(|error| running_failure(&error))
    })
}

/// The usual quota, doubled until the state leaves half of it for history and growth.
fn quota_for(bytes: u64) -> Quota {
    let gibibytes = (2 * bytes).next_power_of_two().max(Quota::OF_ETCD.bytes()) >> 30;
    format!("{gibibytes}GiB").parse().expect("no machine holds a state beyond the largest quota")
}

fn describe(synod_import::Import { contents, keys, .. }: &synod_import::Import) -> String {
    let Contents { revision, keys: _, leases, is_auth_enabled, users, roles } = contents;
    let counts = [(keys.count(), "key"), (leases.len(), "lease"), (users.len(), "user"), (roles.len(), "role")];
    let [keys, leases, users, roles] = counts.map(|(count, one)| counted(count as u64, one, &format!("{one}s")));
    let auth = if *is_auth_enabled { "enabled" } else { "disabled" };
    format!(
        "Took {keys}, {leases}, {users} and {roles} at revision {revision}. Authentication is {auth}. Earlier \
         revisions, members and alarms are not taken, and each lease begins its time anew."
    )
}

/// Lists all that the state would lack or may lack. Returns what the operator can do about each kind of loss.
fn list_losses(import: &synod_import::Import) -> Result<Vec<&'static str>, Failure> {
    let mut remedies = Vec::new();
    // A member's log cannot make up for this, because the other members may have gone on without it.
    if import.source == Source::Database {
        warn(
            "\nThe file is no snapshot, but the database of one member. It lacks the latest writes if that member has \
             crashed, was behind, or was stopped before the others.",
        )?;
        remedies.push("start etcd, and import a file of `etcdctl snapshot save`");
    }
    for alarm in &import.alarms {
        if *alarm == "CORRUPT" {
            warn("\netcd has raised the alarm CORRUPT. Its members disagree, so this one may have wrong data.")?;
            remedies.push("replace the corrupt member of etcd, and disarm the alarm");
        } else {
            warn(format_args!("Warning: etcd has raised the alarm {alarm}."))?;
        }
    }
    if !import.losses.is_empty() {
        say("\nThese exceed the limits of synod's store:")?;
        for loss in &import.losses {
            warn(line(loss))?;
        }
        remedies.push("change in etcd what exceeds the limits");
    }
    Ok(remedies)
}

fn line(Loss { item, limit }: &Loss) -> String {
    let quoted = |name: &[u8]| {
        let more = if name.len() > SHOWN_BYTES { format!("... ({} bytes)", name.len()) } else { String::new() };
        format!("\"{}\"{more}", output::escaped(&name[..name.len().min(SHOWN_BYTES)], Layout::Cell))
    };
    match item {
        Item::Key(key) => format!("  key {}: {limit}", quoted(key)),
        Item::Lease(id) => format!("  lease {:016x}: {limit}", id.get()),
        Item::User(name) => format!("  user {}: {limit}", quoted(name)),
        Item::Role(name) => format!("  role {}: {limit}", quoted(name)),
    }
}

/// Says who can log in to a cluster that comes from a running etcd.
fn without_passwords(contents: &Contents, logged_in: Option<&str>) -> String {
    let way_in = match logged_in {
        Some(user) => format!("The user {} keeps the password that you gave. No other user can", shown(user)),
        None if contents.is_auth_enabled => "You were let in by your certificate, so start the gateways with \
                                             --client-cert-auth and the same --trusted-ca-file. No user can"
            .to_owned(),
        None => "Give root a password before you enable authentication. No user can".to_owned(),
    };
    format!(
        "A running etcd does not give out passwords; a file has them. {way_in} log in with a password before \
         `etcdctl user passwd` sets one."
    )
}

/// Gives the users the passwords that they have in the state, so that all else can be compared. If that changes any,
/// returns why the check fails.
fn adopt_passwords(contents: &mut Contents, theirs: &Snapshot) -> Option<String> {
    let own = contents.users.clone();
    contents.take_passwords(&Space::new(&mut theirs.to_map()));
    let differing: Vec<_> = contents.users.iter().filter(|(name, user)| own[*name] != **user).collect();
    let names = differing.iter().map(|(name, _)| shown(name)).collect::<Vec<_>>().join(", ");
    let has_hashes = differing.iter().all(|(_, user)| user.password.as_ref().is_some_and(|hash| !hash.is_empty()));
    let cause = if has_hashes {
        "Each member of etcd 3.4 hashes a password with a salt of its own, and keeps that hash after an upgrade. So \
         the snapshots of two members differ in this way, but so does a state that was made from a running etcd, or \
         whose maker has chosen other passwords"
    } else {
        "A state that was made from a running etcd lacks passwords"
    };
    (!differing.is_empty()).then(|| {
        format!(
            "the state is the same as yours, except that it has other passwords or other hashes of them for: {names}. \
             {cause}. Before you sign, check the state with --endpoint and --user in place of --file. That compares \
             the password that you give, and lists the passwords to change once the cluster runs"
        )
    })
}

/// Refuses a state that has another password for the user who has logged in.
fn compare_password(contents: &Contents, login: &Login) -> Result<(), Failure> {
    let hash = contents.users.get(&login.user).and_then(|user| user.password.as_ref());
    if hash.is_none_or(|hash| hash.is_empty() || login.matches(hash)) {
        return Ok(());
    }
    let why = format!("the state has another password for {}; do not sign a draft with it", shown(&login.user));
    Err(Failure::new(Cause::Failed, why))
}

/// Says what a check against a running etcd has taken on trust, if anything.
fn not_compared(contents: &Contents, logged_in: Option<&str>) -> Option<String> {
    let users = contents.users.iter().filter(|(_, user)| user.password.as_ref().is_some_and(|hash| !hash.is_empty()));
    let (compared, others): (Vec<&str>, _) = users.map(|(name, _)| &name[..]).partition(|name| logged_in == Some(name));
    let (which, other) = match compared.first() {
        Some(user) => (format!("The user {} has the password that you gave. Other passwords", shown(user)), " other"),
        None => ("Passwords".to_owned(), ""),
    };
    let whose = match others.into_iter().map(shown).collect::<Vec<_>>().join(", ") {
        names if names.is_empty() => format!("No{other} user has a password in the state"),
        names => format!(
            "The maker of the state could have chosen the passwords of these users, so change them once the cluster \
             runs: {names}"
        ),
    };
    let text = format!("{which} were not compared, because a running etcd does not give them out. {whose}.");
    (!contents.users.is_empty()).then_some(text)
}

fn file_failure(path: &Path, error: &FileError) -> Failure {
    let cause = match error {
        FileError::System(error) if error.kind() != ErrorKind::NotFound => Cause::Disk,
        FileError::System(_) | FileError::NotRegular | FileError::InUse => Cause::Configuration,
        FileError::Foreign
        | FileError::Newer
        | FileError::CutOff
        | FileError::Checksum
        | FileError::Damaged(_)
        | FileError::Impossible(_) => Cause::Unverified,
    };
    let name = if is_standard(path) { Path::new("standard input") } else { path };
    Failure::new(cause, format_args!("{}: {error}", name.display()))
}

fn running_failure(error: &RunningError) -> Failure {
    let cause = match error {
        RunningError::Options(_) => Cause::Usage,
        RunningError::File { .. } | RunningError::Tls(_) | RunningError::Denied(_) => Cause::Configuration,
        RunningError::Unreachable(_) | RunningError::Untrusted(_) => Cause::Unreachable,
        RunningError::Impossible(_) => Cause::Unverified,
        RunningError::Refused(_) | RunningError::TooLarge | RunningError::Changed(_) | RunningError::Compacted => {
            Cause::Failed
        }
    };
    Failure::new(cause, shown(&error.to_string()))
}

#[cfg(test)]
mod tests;
