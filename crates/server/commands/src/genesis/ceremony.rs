//! `synod genesis draft` and `synod genesis sign`: the first descriptor of a cluster of several operators.

use super::signer::Signer;
use super::{first_terms, has_clocks};
use crate::ceremony::card::Card;
use crate::ceremony::consent::Consent;
use crate::ceremony::folders::Role;
use crate::ceremony::members::Members;
use crate::ceremony::provenance::{self, Unsigned};
use crate::ceremony::review::Detail;
use crate::ceremony::sizing::Load;
use crate::ceremony::terms::Terms;
use crate::ceremony::text::{misuse, next, say, spelled, unusable};
use crate::ceremony::{self, capacity, inheritance, review, signed};
use crate::failure::Failure;
use crate::output::{self, program, typed};
use crate::reporting::{Reporting, note_warning, path_json};
use crate::snapshot::first::First;
use crate::snapshot::kept::KeptState;
use crate::snapshot::restore::{self, Choices};
use crate::trust::Trust;
use clap::Args;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use synod_folders::ClusterFile;
use synod_kernel::descriptor::{ClientEntry, Descriptor, Draft, Grant, Parameters, Registry};
use synod_kernel::{ClientId, Protocol};
use synod_stores::name::Store;

/// The name and the right of a client that only saves backups, as options of `client init`.
const BACKUP_CLIENT: &str = "--name backup --snapshots";

/// The arguments of `synod genesis draft`.
#[derive(Args, Debug)]
#[command(after_help = "\
Anybody can do this, without a key. The order of the cards does not matter.
Without options, the cluster has the recommended terms: no operator decides
alone, and every write can be undone for 7 days. A cluster that is restored from
a backup keeps the old terms where they are safer or larger.

Examples:
  synod genesis draft *.card --out draft.toml
  synod genesis draft *.card --quota 8GiB --out draft.toml
  synod genesis draft *.card --rate 300 --value-size 2KiB --out draft.toml
  synod genesis draft *.card --from first.state --out draft.toml")]
pub struct DraftGenesis {
    /// The cards that `init` has made, and those of the first clients, from `client init`
    #[arg(value_name = "CARD", required = true)]
    cards: Vec<PathBuf>,
    /// The file to create
    #[arg(long, value_name = "FILE", value_parser = crate::arguments::named_file())]
    out: PathBuf,
    /// The state to start from, which `synod snapshot restore`, `synod snapshot import` or the program of a service has
    /// made. It names the service [default: the empty state]
    #[arg(long, value_name = "FILE", conflicts_with = "service")]
    from: Option<PathBuf>,
    #[command(flatten)]
    pub(super) reporting: Reporting,
    #[command(flatten)]
    terms: Terms,
    #[command(flatten)]
    load: Load,
}

/// The arguments of `synod genesis sign`.
#[derive(Args, Debug)]
#[command(after_help = "\
This command needs no network. It refuses a draft that differs from your card,
and signs only if you confirm the review at a terminal, or with --digest.

Examples:
  synod genesis sign draft.toml --dir alice
  synod genesis sign draft.toml --dir alice --dry-run
  synod genesis sign draft.toml --dir alice --digest DIGEST
  synod genesis sign draft.toml --restore Mon.snapshot --descriptor old \\
      --dir alice")]
#[command(mut_group("Choices", |group| group.requires("restore")))]
pub struct SignGenesis {
    /// The draft; the signature is written beside it
    file: PathBuf,
    /// The folder that `init` has made, or the operator's folder in it
    #[arg(long)]
    dir: PathBuf,
    /// The first state, if the draft starts from one. Check it before, with the option --check of the command that has
    /// made it
    #[arg(long, value_name = "FILE")]
    from: Option<PathBuf>,
    /// Make the first state yourself from this backup, and sign only if the draft starts from it
    #[arg(long, value_name = "BACKUP", conflicts_with = "from", requires = "descriptor")]
    restore: Option<PathBuf>,
    /// With --restore: your own copy of the old cluster's descriptor.toml, or a folder that has it
    #[arg(long, value_name = "FILE", requires = "restore")]
    descriptor: Option<PathBuf>,
    #[command(flatten)]
    choices: Choices,
    /// Also show the keys that the operators have signed for, and the terms that have their usual values
    #[arg(long)]
    full: bool,
    /// Only show the review, and sign nothing
    #[arg(long = "dry-run")]
    review: bool,
    #[command(flatten)]
    consent: Consent,
    /// Under joint governance, sign although the draft has replicas in your name whose cards you have not endorsed
    #[arg(long, value_name = "NAME")]
    unsigned: Vec<String>,
    #[command(flatten)]
    pub(super) reporting: Reporting,
}

pub(super) fn draft(
    DraftGenesis { cards: paths, out, from, terms, load, .. }: &DraftGenesis,
) -> Result<Value, Failure> {
    let cards: Vec<Card> = paths.iter().map(|path| Card::read(path)).collect::<Result<_, _>>()?;
    let first = from.as_deref().map(First::read).transpose()?;
    if let Some(first) = &first {
        for (path, card) in paths.iter().zip(&cards) {
            first.check_card(path, card)?;
        }
    }
    let draft = compose(cards.clone(), terms, first.as_ref())?;
    if let Some(first) = &first {
        first.check(&draft)?;
        first.check_names(&draft.descriptor)?;
    }
    let sizing = load.on(&draft, draft.descriptor.grants().iter().map(|grant| grant.rights.clone()).collect())?;
    let file = ClusterFile::new(draft.descriptor.clone(), draft.service.clone(), Vec::new());
    file.with_cards(Card::attachments(cards.iter())).write(out)?;
    show(&draft, first.as_ref(), &Unsigned::find(None, &draft.descriptor, &cards), Detail::Brief)?;
    if let Some(sizing) = &sizing {
        say(sizing)?;
    }
    let sign = format_args!("genesis sign {}{} --dir FOLDER", typed(out), option_from(from.as_deref()));
    let sentence = match from {
        None => format!("Send {} to every operator. Each of them runs:", typed(out)),
        Some(from) => format!(
            "Send {} and {} to every operator. Each of them checks the state, with the option --check of the command \
             that has made it, and then runs:",
            typed(out),
            crate::files::advised(from)
        ),
    };
    next(sentence, sign)?;
    if from.is_some() {
        let sign = format_args!("genesis sign {} --restore BACKUP --descriptor OLD --dir FOLDER", typed(out));
        let sentence = "If the state is from a backup, an operator who has that backup does both with this command, \
                        and repeats any --keep, --remove-client and --first-revision:";
        next(sentence, sign)?;
    }
    let mut report = report("done", &draft, out);
    report["sizing"] = json!(sizing);
    Ok(report)
}

/// The report of a step about the draft in `file`.
fn report(outcome: &str, draft: &Draft, file: &Path) -> Value {
    json!({
        "outcome": outcome,
        "file": path_json(file),
        "digest": hex::encode(draft.digest().0),
        "descriptor": ceremony::json::descriptor(draft),
    })
}

/// The option that names a first state, if there is one.
fn option_from(path: Option<&Path>) -> String {
    path.map(|path| format!(" --from {}", crate::files::advised(path))).unwrap_or_default()
}

/// The first descriptor of the cluster of these cards.
pub(crate) fn compose(mut cards: Vec<Card>, terms: &Terms, first: Option<&First>) -> Result<Draft, Failure> {
    let place = |card: &Card| card.replica.as_ref().map(|replica| replica.address.clone());
    cards.sort_by_key(|card| (card.name.clone(), card.operator.is_none(), place(card)));
    cards.dedup();
    let (clients, cards): (Vec<_>, Vec<_>) = cards.into_iter().partition(|card| card.rights.is_some());
    if !clients.is_empty() && !terms.safeguards.is_joint(None) {
        let why = "the card of a client needs joint governance; leave out --governance, or register the client \
                   later with `synod client add`";
        return Err(misuse(why));
    }
    let mut members = Members::default();
    for card in &cards {
        members.admit_operator(card)?;
        // The replicas of an operator from `init --operator-only` have cards of their own.
        if card.replica.is_some() || card.operator.is_none() {
            members.replicas.push(members.member(card)?);
        }
    }
    let (terms, service) = first_terms(terms, first)?;
    if !service.as_ref().is_some_and(has_clocks) && !terms.safeguards.is_joint(None) {
        members.drop_replica_clients();
    }
    let mut descriptor = Descriptor {
        dev: false,
        epoch: 0,
        protocol: Protocol::Pbft,
        faults: 0,
        parameters: Parameters::default(),
        operators: Vec::new(),
        replicas: Vec::new(),
        clients: Vec::new(),
        governance: None,
    };
    members.write_into(&mut descriptor)?;
    terms.apply(&mut descriptor, None, service.as_ref())?;
    let grants = clients.into_iter().map(first_client).collect::<Result<_, _>>()?;
    let governance = descriptor.governance.as_mut().expect("the terms were applied");
    governance.origin = first.map(First::origin);
    if let Some(rules) = &mut governance.rules {
        rules.registry = Some(Registry { grants });
    }
    let checked = descriptor.check_unsigned().map_err(|why| why.to_string());
    checked
        .and_then(|()| provenance::check_texts(None, &descriptor))
        .map_err(|why| misuse(format_args!("these cards and options make no cluster: {why}")))?;
    Ok(Draft { descriptor, service })
}

fn first_client(Card { name, client, rights, .. }: Card) -> Result<Grant, Failure> {
    let why = || misuse(format_args!("the card of {name} has rights and no client; make it with `synod client init`"));
    let (keys, rights) = client.zip(rights).ok_or_else(why)?;
    Ok(Grant { client: keys.entry(name), rights: rights.into() })
}

impl SignGenesis {
    /// Makes the first state from the backup that `--restore` names, if that is given.
    fn restored_state(&self, draft: &Draft) -> Result<Option<KeptState>, Failure> {
        let Some((backup, descriptor)) = self.restore.as_ref().zip(self.descriptor.clone()) else { return Ok(None) };
        let Some(origin) = draft.descriptor.origin() else {
            return Err(unusable(&self.file, "this cluster starts empty; have the draft made again with --from"));
        };
        let kept = KeptState::new(&Role::Operator.folder(&self.dir)?, &draft.digest())?;
        restore::reproduce(backup, &Trust { descriptor }, &self.choices, origin, kept.path())?;
        Ok(Some(kept))
    }
}

pub(super) fn sign(arguments: &SignGenesis) -> Result<Value, Failure> {
    let SignGenesis { file, dir, review, consent, full, unsigned: excused, reporting, .. } = arguments;
    let folder = Role::Operator.folder(dir)?;
    let (draft, cards) = read_draft(file)?;
    let signer = Signer::of(&folder, file, &draft)?;
    let restored = arguments.restored_state(&draft)?;
    let from = arguments.from.as_deref();
    let first = First::read_for(restored.as_ref().map(KeptState::path).or(from), &draft)?;
    if let Some(first) = &first {
        first.check_names(&draft.descriptor)?;
    }
    if first.is_none() && draft.descriptor.origin().is_some() {
        return Err(misuse(
            "this cluster starts from a state that you vouch for. If that state is from a backup, add --restore BACKUP \
             --descriptor OLD. Otherwise check its file, and add --from FILE",
        ));
    }
    let unsigned = signer.unsigned(&draft, cards);
    show(&draft, first.as_ref(), &unsigned, if *full { Detail::Full } else { Detail::Brief })?;
    say("The draft has your card as you made it.")?;
    let digest = draft.digest();
    let name = hex::encode(digest.0);
    let typed_file = typed(file);
    consent.check(&digest, &typed_file)?;
    signer.check(&unsigned, &draft, excused).map_err(|why| unusable(file, why))?;
    let dir = typed(dir);
    let from = option_from(from);
    if *review {
        say("\nNothing was signed. To sign what you have seen, replace --dry-run with:")?;
        output::print(&format!("  --digest {name}"))?;
        return Ok(report("reviewed", &draft, file));
    }
    consent.require(&digest, &typed_file, reporting, "Do you sign this draft?")?;
    let path = signer.sign(file, &digest)?;
    if let Some(restored) = restored {
        restored.keep();
    }
    let sentence = format!(
        "Wrote {}. Compare the digest with every other operator, by telephone, and then send them this file. When you \
         have the signatures of all, run:",
        typed(&path)
    );
    let signatures = signed::all_beside(file, "signature");
    next(sentence, format_args!("join {typed_file} {signatures}{from} --dir {dir} --name {name}"))?;
    let mut report = report("done", &draft, file);
    report["signature"] = json!(path_json(&path));
    Ok(report)
}

pub(crate) fn read_draft(path: &Path) -> Result<(Draft, Vec<Card>), Failure> {
    let file = ClusterFile::read(path)?;
    let draft = Draft { descriptor: file.contents().clone(), service: file.service().cloned() };
    let descriptor = &draft.descriptor;
    // A signature under a successor would be an approval, given without seeing the plan.
    if file.proposal().is_some() || descriptor.epoch != 0 || descriptor.succession().is_some() {
        return Err(unusable(path, "this is a change and no draft; use `synod change approve`"));
    }
    if descriptor.dev || descriptor.governance.is_none() {
        return Err(unusable(path, "this is not from `synod genesis draft`; have the draft made again"));
    }
    let is_empty_plain_store =
        descriptor.origin().is_none() && Store::of_service(file.service()) == Some(Store::KeyValue);
    if descriptor.edition().is_none() || is_empty_plain_store {
        let why = "this draft has no edition, or has the plain key-value store; have it made again with this release";
        return Err(unusable(path, why));
    }
    descriptor.check_unsigned().map_err(|why| unusable(path, format_args!("{why}; have the draft made again")))?;
    review::check_service(&draft).map_err(|why| unusable(path, why))?;
    provenance::check_texts(None, descriptor).map_err(|why| unusable(path, why))?;
    Ok((draft, Card::attached_to(&file, path)?))
}

/// Prints the review of a draft.
pub(crate) fn show(draft: &Draft, first: Option<&First>, unsigned: &Unsigned, wanted: Detail) -> Result<(), Failure> {
    // A key that no operator has signed for has to be compared by itself.
    let detail = if unsigned.warnings().next().is_some() { Detail::Full } else { wanted };
    let has_backups = !draft.descriptor.is_joint()
        || draft.descriptor.grants().iter().any(|grant| grant.rights.snapshots)
        || first.is_some_and(First::has_backup_client);
    let lacks_logins = first.and_then(|first| first.warning_about_logins(&draft.descriptor));
    let old = first.and_then(First::old_cluster);
    let differences = old.map(|old| inheritance::describe(old, draft)).unwrap_or_default();
    let first = first.map(|first| first.describe() + "\n").unwrap_or_default();
    let mut warnings: Vec<_> =
        unsigned.warnings().chain(review::warnings(&draft.descriptor)).chain(lacks_logins).collect();
    if !has_backups {
        warnings.push(format!(
            "No client may save a backup. Add the card from `{} client init {BACKUP_CLIENT} --dir backup`.",
            program()
        ));
    }
    for warning in &warnings {
        note_warning(warning);
    }
    let description = review::describe(draft, detail) + &capacity::describe(draft);
    let warnings = review::paragraph(&warnings);
    say(format_args!(
        "{description}{differences}{first}{warnings}Digest, which will name the cluster:\n  {}",
        spelled(&draft.digest())
    ))
}

/// The part of an operator's card that a descriptor does not have.
pub(crate) fn altered(descriptor: &Descriptor, card: &Card) -> Option<&'static str> {
    let members = Members::of(descriptor);
    let own_key = card.operator.map(|operator| operator.key);
    let operator = (0..).zip(&members.operators).find(|(_, it)| it.name == card.name && Some(it.key) == own_key);
    let Some((operator, _)) = operator else { return Some("name or key") };
    let has_replica = card.replica.iter().all(|replica| {
        let is_own = |client: &ClientEntry| *client == replica.client.entry(client.name.clone());
        members.replicas.iter().any(|it| it.entry == replica.entry(operator) && it.client.iter().all(is_own))
    });
    let has_administrator = card.client.iter().all(|keys| {
        members.clients.contains(&keys.entry(card.name.clone()))
            && members.administrators.contains(&ClientId::new(keys.signing.key))
    });
    [(has_replica, "replica"), (has_administrator, "administrator")].iter().find(|(has, _)| !has).map(|it| it.1)
}

#[cfg(test)]
mod tests;
