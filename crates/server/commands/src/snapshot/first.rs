//! The first state of a new cluster: how it is written and checked, and how the ceremony reads it.

use super::output::Output;
use super::refusal;
use super::summary::{Summary, size};
use crate::ceremony::card::Card;
use crate::ceremony::retention::tell_of;
use crate::ceremony::terms::Terms;
use crate::ceremony::text::{misuse, next, refused, say, shown, spelled, unusable};
use crate::ceremony::{inheritance, review};
use crate::failure::{Cause, Failure};
use crate::files::{
    Place, Target, advised,
    input::{self, Counted, subject},
};
use crate::output;
use crate::progress::{ProgressLines, during};
use crate::reporting::{Reporting, path_json};
use crate::state::differences::{Differences, USUAL_LIMIT};
use clap::Args;
use serde_json::{Value, json};
use std::fs::File;
use std::io::{Read, Seek};
use std::path::{Path, PathBuf};
use std::time::SystemTime;
use synod_client::snapshot::{self, FirstState, Header, KIND, Reader};
use synod_etcd::encryption::{ClientKeys, Fingerprint};
use synod_folders::FIRST_STATE_FILE;
use synod_folders::durable;
use synod_governance::{Inherited, Registration};
use synod_kernel::descriptor::{Descriptor, Draft, Edition, Grant, Origin, ServiceName};
use synod_kernel::rulebook::{Accounts, Rulebook, Services};
use synod_schema::SHAPES_PREFIX;
use synod_state::map::stored::InStore;
use synod_state::map::{MerkleMap, Snapshot};
use synod_state::service_key;
use synod_stores::name::{Store, StoreName};
use synod_stores::quota::Quota;
use synod_stores::restore::{AGE_MAX, number_at};

/// What to do with a first state that a command makes.
#[derive(Args, Debug)]
#[group(required = true, multiple = false)]
pub(crate) struct Destination {
    /// The file to create, or - for standard output
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Write nothing, and check that somebody else's file has the same state; - is standard input
    #[arg(long, value_name = "FILE")]
    check: Option<PathBuf>,
}

impl Destination {
    /// The state that is to be checked, if there is one. Refuses a file to create that has content.
    pub(crate) fn given(
        &self,
        empty: &MerkleMap,
        reporting: &Reporting,
    ) -> Result<Option<(FirstState, Snapshot)>, Failure> {
        let target = self.out.as_deref().map(Target::unused).transpose()?;
        if reporting.json && target.is_some_and(|target| matches!(target.place(), Place::Standard)) {
            return Err(misuse("the state and the JSON cannot both go to standard output; give --out a file"));
        }
        let load = |path: &PathBuf| {
            let (reader, about) = open_first(path, input::open(path)?)?;
            Ok((about, reader.load_into(empty.clone()).map_err(refusal(path))?))
        };
        self.check.as_ref().map(load).transpose()
    }

    /// Writes a state, or compares it with what [`Destination::given`] has returned. Returns the report for `--json`.
    pub(crate) fn deliver(
        &self,
        about: &FirstState,
        state: &Snapshot,
        given: Option<(FirstState, Snapshot)>,
    ) -> Result<Value, Failure> {
        let path = self.out.as_ref().or(self.check.as_ref()).expect("one of them is required");
        let mut first = First::new(path, about.clone());
        during("counting the keys", || {
            for (key, value) in state.map().scan(&[], None) {
                first.see(&key, &value);
            }
        });
        let report = json!({
            "outcome": "done",
            "file": path_json(path),
            "digest": hex::encode(about.origin.state.0),
            "clients": first.client_names(),
        });
        let Some((theirs, their_state)) = given else {
            let target = Target::unused(path)?;
            write(&target, about, state)?;
            say(format_args!("Wrote the first state to {}. {}", target.name(), first.describe()))?;
            let from = advised(path);
            next("For a development cluster, run:", format_args!("genesis dev --from {from} --dir FOLDER"))?;
            let sentence = "For a cluster of several operators, each makes a card with `init`. Then run:";
            next(sentence, format_args!("genesis draft *.card --from {from} --out draft.toml"))?;
            return Ok(report);
        };
        let has_same_terms = match (&theirs.old_cluster, &about.old_cluster) {
            (Some(theirs), Some(ours)) => inheritance::differences(theirs, ours).is_empty(),
            (theirs, ours) => theirs == ours,
        };
        let has_same_state = (theirs.origin, &theirs.service) == (about.origin, &about.service);
        if has_same_state && has_same_terms {
            say(format_args!("{} has the same state as yours. {}", subject(path), first.describe()))?;
            return Ok(report);
        }
        let differences =
            Differences::between(Store::of_service(about.service.as_ref()), [&their_state, state], USUAL_LIMIT);
        output::show(&differences.keys_if_any().text(["the file", "yours"]))?;
        let epoch_of = |about: &FirstState| about.old_cluster.as_ref().map(|old| old.descriptor.epoch);
        if let Some((theirs, ours)) = epoch_of(&theirs).zip(epoch_of(about)).filter(|(theirs, ours)| theirs != ours) {
            let newer = if theirs > ours { "Its maker has" } else { "You have" };
            say(format_args!("The file is of epoch {theirs}, and yours of {ours}. {newer} the newer descriptor."))?;
        }
        let their_clients = clients_of(&their_state);
        let own_clients = &first.inherited.clients;
        tell_of("Only the file has these clients, or these rights:", &lacking(&their_clients, own_clients))?;
        tell_of("Only yours has these clients, or these rights:", &lacking(own_clients, &their_clients))?;
        let what = match () {
            () if has_same_state => {
                "it gives the old cluster other terms than your descriptor does; you and its maker both need the \
                 newest descriptor of that cluster"
            }
            () if theirs.service != about.service => "its service differs from yours",
            () if theirs.origin.seq != about.origin.seq => {
                "its first sequence number is wrong or too old; have the file made again"
            }
            () if *own_clients != their_clients => {
                "it keeps other clients than yours; agree with its maker on the old cluster's newest descriptor, on \
                 --keep and on --remove-client"
            }
            () => "its state differs from yours",
        };
        Err(Failure::new(Cause::Failed, format_args!("{}: {what}; do not sign a draft with it", path.display())))
    }
}

fn quota_of(service: Option<&ServiceName>) -> Option<Quota> {
    StoreName::parse(service).and_then(StoreName::quota)
}

/// Those of these clients that are not among the others.
fn lacking(clients: &[Registration], others: &[Registration]) -> Vec<Registration> {
    clients.iter().filter(|client| !others.contains(client)).cloned().collect()
}

fn clients_of(state: &Snapshot) -> Vec<Registration> {
    let mut inherited = Inherited::default();
    for (key, value) in state.map().scan(&[], None) {
        inherited.see(&key, &value);
    }
    inherited.clients
}

pub(super) fn write(target: &Target, about: &FirstState, state: &Snapshot) -> Result<(), Failure> {
    // Chunks are made from records, so the last writes to a state on disk have to be merged.
    let mut map = state.to_map();
    if map.is_stored() {
        let merged = during("preparing the file", || map.merge());
        merged.map_err(|error| Failure::new(Cause::Disk, format_args!("{error}; TMPDIR names another folder")))?;
    }
    let mut output = Output::create(target)?;
    let mut lines = ProgressLines::new();
    let mut written_bytes = 0;
    for bytes in snapshot::encode(&Header::First(about.clone()), &map.seal()) {
        output.write(&bytes)?;
        written_bytes += bytes.len() as u64;
        lines.tell(format_args!("writing the first state: {} so far", size(written_bytes)));
    }
    output.finish()
}

fn open_first<R: Read>(path: &Path, source: R) -> Result<(Reader<Counted<R>>, FirstState), Failure> {
    let reader = Reader::new(Counted::new(path, source)).map_err(refusal(path))?;
    match reader.header().clone() {
        Header::First(about) => {
            // Reviews describe this descriptor, which they can do only if it is valid.
            if let Some(old) = &about.old_cluster
                && let Err(why) = old.descriptor.check_unsigned()
            {
                return Err(unusable(path, format_args!("its descriptor of the old cluster is wrong: {why}")));
            }
            Ok((reader, about))
        }
        Header::Backup(_) => {
            Err(unusable(path, "it is a backup; make a first state from it with `synod snapshot restore`"))
        }
    }
}

/// The file of a first state, which was read to its end.
pub(crate) struct First {
    path: PathBuf,
    /// What was read, because a pipe cannot be opened again. None if the state was made here.
    file: Option<File>,
    about: FirstState,
    summary: Summary,
    inherited: Inherited,
    /// Whether a service has stored the types of a collection.
    has_shapes: bool,
}

impl First {
    fn new(path: &Path, about: FirstState) -> Self {
        let summary = Summary::new(about.service.as_ref());
        Self { path: path.to_owned(), file: None, about, summary, inherited: Inherited::default(), has_shapes: false }
    }

    fn see(&mut self, key: &[u8], value: &bytes::Bytes) {
        self.summary.see(key, value);
        self.inherited.see(key, value);
        self.has_shapes |= service_key(key).is_some_and(|key| key.starts_with(SHAPES_PREFIX));
    }

    /// Reads the file of an option `--from`, and verifies that it has the whole state that it names.
    pub(crate) fn read(path: &Path) -> Result<Self, Failure> {
        let file = input::open_seekable(path, |head| head.starts_with(KIND))?;
        let (reader, about) = open_first(path, &file)?;
        let mut first = Self::new(path, about);
        reader.read(|key, value| first.see(key, value)).map_err(refusal(path))?;
        if first.inherited.has_foreign_record {
            return Err(unusable(path, "it has records of governance that no restore makes; do not use it"));
        }
        Ok(Self { file: Some(file), ..first })
    }

    /// Reads the file, if one is given, and checks that a descriptor starts from it.
    pub(crate) fn read_for(path: Option<&Path>, draft: &Draft) -> Result<Option<Self>, Failure> {
        let Some(path) = path else { return Ok(None) };
        let first = Self::read(path)?;
        first.check(draft)?;
        Ok(Some(first))
    }

    /// Checks that a descriptor starts from this state, and can run on it.
    pub(crate) fn check(&self, Draft { descriptor, service }: &Draft) -> Result<(), Failure> {
        let quota = quota_of(service.as_ref());
        let granted = descriptor.grants().iter().flat_map(|grant| [grant.client.key, grant.client.transport_key]);
        let needs_joint = |client: &Registration| client.rights.need_joint_governance();
        let needs_retention = |client: &Registration| client.rights.need_retention();
        let why = if descriptor.origin() != Some(self.origin()) {
            "the descriptor does not start from this state; get the file from whoever has made the draft"
        } else if *service != self.about.service && self.service(quota).ok().as_ref() != Some(service) {
            "the descriptor names another service than this state is for; have the draft made again"
        } else if descriptor.keys().into_keys().chain(granted).any(|key| self.inherited.taken.contains(&key)) {
            "the descriptor has a key of a client of the old cluster; make new keys with `synod init`"
        } else if !descriptor.is_joint() && !descriptor.dev && self.inherited.clients.iter().any(needs_joint) {
            "a client in this state has a right that exists only under joint governance; leave out --governance"
        } else if descriptor.retention().is_none()
            && !descriptor.dev
            && self.inherited.clients.iter().any(needs_retention)
        {
            "a client in this state has a budget or the right to logins, which need a retention; leave out --retention"
        } else {
            return self.check_edition(descriptor.edition());
        };
        Err(unusable(&self.path, why))
    }

    /// Refuses an edition that would not check the types in this state, or not bound a client with a shared account.
    pub(crate) fn check_edition(&self, edition: Option<Edition>) -> Result<(), Failure> {
        let is_of_store = Store::of_service(self.about.service.as_ref()).is_some();
        if self.has_shapes && !is_of_store && Rulebook::FIRST.in_edition(edition).services == Services::Legacy {
            let why = "the types in this state are checked only under the edition 2028; leave out --edition";
            return Err(unusable(&self.path, why));
        }
        let is_shared = self.inherited.clients.iter().any(|client| client.shared_account().is_some());
        if is_shared && Rulebook::FIRST.in_edition(edition).accounts == Accounts::Legacy {
            let why = "a client in this state shares an account, which needs the edition 2028; leave out --edition";
            return Err(unusable(&self.path, why));
        }
        Ok(())
    }

    /// Refuses the card of a client of the old cluster.
    pub(crate) fn check_card(&self, path: &Path, card: &Card) -> Result<(), Failure> {
        let Some(keys) = &card.client else { return Ok(()) };
        let key = keys.signing.key;
        let why = if self.inherited.clients.iter().any(|kept| *kept.client.as_bytes() == key) {
            "the first state keeps this client with its rights, so it needs no card; leave this card out"
        } else if self.inherited.taken.contains(&key) {
            "this card has a key that the old cluster has used; have its owner make new keys"
        } else {
            return Ok(());
        };
        Err(unusable(path, why))
    }

    /// Refuses a draft that gives a new client the name of one that this state keeps.
    pub(crate) fn check_names(&self, descriptor: &Descriptor) -> Result<(), Failure> {
        let mut new = descriptor.clients.iter().chain(descriptor.grants().iter().map(|grant| &grant.client));
        let kept = self.client_names();
        let Some(namesake) = new.find(|client| kept.contains(&client.name)) else { return Ok(()) };
        let why = format!(
            "two clients would be called {}. The old one keeps its keys and needs no card. To replace it, restore \
             the backup with --remove-client",
            shown(&namesake.name)
        );
        Err(unusable(&self.path, why))
    }

    /// Whether this state keeps the client with this fingerprint.
    pub(crate) fn keeps(&self, fingerprint: Fingerprint) -> bool {
        self.inherited.clients.iter().any(|client| ClientKeys::from(&client.entry()).fingerprint() == fingerprint)
    }

    pub(crate) fn summary(&self) -> &Summary {
        &self.summary
    }

    /// Whether this state keeps a client that may save backups.
    pub(crate) fn has_backup_client(&self) -> bool {
        self.inherited.clients.iter().any(|client| client.rights.snapshots)
    }

    /// Warns if etcd's users have to log in, and no client of the new cluster may check their passwords.
    pub(crate) fn warning_about_logins(&self, descriptor: &Descriptor) -> Option<String> {
        let inherited = self.inherited.clients.iter().map(|client| &client.rights);
        let mut rights = descriptor.grants().iter().map(|grant| &grant.rights).chain(inherited);
        let is_locked = self.summary.requires_logins() && descriptor.retention().is_some();
        (is_locked && !rights.any(|rights| rights.logins || rights.users)).then(|| {
            "NOBODY CAN LOG IN: the first state has etcd's authentication enabled, and no client has the right \
             --logins. Make the card of each gateway again, with `synod client init --logins`."
                .to_owned()
        })
    }

    /// The names of the clients that the state has.
    pub(crate) fn client_names(&self) -> Vec<String> {
        self.inherited.clients.iter().map(|client| client.name.clone()).collect()
    }

    pub(crate) fn origin(&self) -> Origin {
        self.about.origin
    }

    /// The newest descriptor that the maker of this state had of the cluster that it has restored.
    pub(crate) fn old_cluster(&self) -> Option<&Draft> {
        self.about.old_cluster.as_ref()
    }

    /// The service of a cluster that starts from this state, with another quota if one is given.
    pub(crate) fn service(&self, quota: Option<Quota>) -> Result<Option<ServiceName>, Failure> {
        let service = self.about.service.as_ref();
        let own = quota_of(service);
        if quota.is_some() && own.is_none() {
            return Err(misuse("this state was kept without a quota; leave --quota out, and set it later by a change"));
        }
        // The operators may have raised the quota after the backup.
        let latest = self.old_cluster().and_then(|old| quota_of(old.service.as_ref()));
        let raised = latest.filter(|latest| own.is_some_and(|own| own.bytes() < latest.bytes()));
        Terms { quota: quota.or(raised), ..Terms::default() }.service(service)
    }

    /// What operators review.
    pub(crate) fn describe(&self) -> String {
        let contents = self.summary.contents();
        let source = shown(&self.about.source);
        let mut text = format!("The first state holds {contents}, and says that it comes from {source}. ");
        text += &format!("Its digest is:\n  {}\n", spelled(&self.about.origin.state));
        if (2..number_at(SystemTime::now() - AGE_MAX)).contains(&self.about.origin.seq.get()) {
            text += "It was made over a day ago. If a cluster has run from it since, restore the backup again, or the ";
            text += "new cluster will give the same revisions once more.\n";
        }
        if !self.inherited.clients.is_empty() {
            text += "The new cluster also serves these clients of the old one, once they have its descriptor.toml. ";
            text += "They include any that a vote has revoked after the backup";
            if let Some(old) = self.old_cluster() {
                text += &format!(", or a change after epoch {}", old.descriptor.epoch);
            }
            text += ":\n";
        }
        for client in &self.inherited.clients {
            text += &format!("  {}\n", review::grant(&Grant { client: client.entry(), rights: client.rights.clone() }));
        }
        text
    }

    /// Puts the file into the folder of a replica, which loads it at its first start.
    pub(crate) fn install(&self, replica: &Path) -> Result<(), Failure> {
        self.copy_to(&replica.join(FIRST_STATE_FILE))
    }

    /// Writes a copy that only this user can read.
    pub(crate) fn copy_to(&self, path: &Path) -> Result<(), Failure> {
        let mut source = self.file.as_ref().expect("only a state that was read is copied");
        source.rewind().and_then(|()| durable::replace(path, 0o600, source)).map_err(|error| refused(path, &error))
    }
}

#[cfg(test)]
mod tests;
