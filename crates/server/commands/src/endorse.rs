//! `synod endorse`: signs a card with an operator's key, which shows the others that the card is that operator's.

use crate::ceremony::card::Card;
use crate::ceremony::consent::Consent;
use crate::ceremony::folders::{self, OPERATOR_KEY, OWN_CARD, Role};
use crate::ceremony::json::written_card;
use crate::ceremony::text::{label, misuse, next, say, unusable};
use crate::failure::Failure;
use crate::output::typed;
use crate::reporting::Reporting;
use clap::Args;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use synod_folders::DESCRIPTOR_FILE;
use synod_kernel::Digest;
use synod_kernel::ed25519::SecretKey;

/// Sign the card of a further replica or administrator as your own
///
/// Anybody can make a card in your name. With your signature on it, the review of a draft or a change shows that the
/// card is yours. The cards of `rotate`, and the first card of `init`, need no further signature.
#[derive(Args, Debug)]
#[command(after_help = "\
This command needs no network. It signs only if you confirm the fingerprints at
a terminal, or with --digest.

Example:
  synod endorse second/alice-replica.card --dir alice")]
pub struct Endorse {
    /// The cards; the signature is added to each
    #[arg(value_name = "CARD", required = true)]
    cards: Vec<PathBuf>,
    /// The operator's folder
    #[arg(long)]
    dir: PathBuf,
    /// Only show the cards, and sign nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    consent: Consent,
    #[command(flatten)]
    reporting: Reporting,
}

/// Adds the signature to each card.
pub fn run(arguments: &Endorse) -> Result<(), Failure> {
    arguments.reporting.run(|| sign(arguments))
}

/// What `--digest` takes for these cards.
pub(crate) fn digest_of(cards: &[Card]) -> Digest {
    let digests: Vec<u8> = cards.iter().flat_map(|card| card.digest().0).collect();
    Digest::of("synod reviewed cards v1", &digests)
}

fn sign(Endorse { cards: paths, dir, dry_run, consent, reporting }: &Endorse) -> Result<Value, Failure> {
    if reporting.json && paths.len() > 1 {
        return Err(misuse("the JSON describes one card; with --json, give one card at a time"));
    }
    let (name, key) = own_key(&Role::Operator.folder(dir)?)?;
    // All cards are checked before any is written.
    let cards = paths.iter().map(|path| own_card(path, &name, &key)).collect::<Result<Vec<_>, _>>()?;
    for (card, path) in cards.iter().zip(paths) {
        let address = card.replica.as_ref().map(|it| format!("  {:17} {}\n", "address", label(&it.address)));
        let address = address.unwrap_or_default();
        say(format_args!("The card {} has:\n{}{address}", typed(path), card.fingerprints()))?;
    }
    let digest = digest_of(&cards);
    let digits = hex::encode(digest.0);
    let files = paths.iter().map(typed).collect::<Vec<_>>().join(" ");
    let mut report = written_card(&cards[0], &paths[0]);
    report["digest"] = json!(digits);
    consent.check(&digest, &files)?;
    if *dry_run {
        let endorse = format_args!("endorse {files} --dir {} --digest {digits}", typed(dir));
        next("Nothing was signed. If these are your fingerprints, run:", endorse)?;
        report["outcome"] = json!("reviewed");
        return Ok(report);
    }
    consent.require(&digest, &files, reporting, "Were these fingerprints printed when you made the keys?")?;
    for (mut card, path) in cards.into_iter().zip(paths) {
        card.sign(&key);
        card.write(path)?;
        say(format_args!("You have signed {} as yours.", typed(path)))?;
    }
    Ok(report)
}

/// Reads a card that the operator with this name and this key can sign.
fn own_card(path: &Path, name: &str, key: &SecretKey) -> Result<Card, Failure> {
    let card = Card::read(path)?;
    if card.name != name {
        return Err(unusable(path, format_args!("this is a card of {}, and you are {name}", card.name)));
    }
    if card.operator.is_some_and(|operator| operator.key != key.public().to_bytes()) {
        return Err(unusable(
            path,
            "this card has another operator's key in your name; to get one, use `synod rotate`",
        ));
    }
    Ok(card)
}

/// The name and the current key of the operator of a folder.
fn own_key(folder: &Path) -> Result<(String, SecretKey), Failure> {
    if !folder.join(DESCRIPTOR_FILE).exists() {
        let key = SecretKey::from_seed(&synod_folders::read_key(&folder.join(OPERATOR_KEY))?);
        return Ok((Card::read(&folder.join(OWN_CARD))?.name, key));
    }
    let chain = folders::chain(folder)?;
    folders::operator(folder, chain.current().contents()).map(|(entry, key)| (entry.name.clone(), key))
}

#[cfg(test)]
mod tests;
