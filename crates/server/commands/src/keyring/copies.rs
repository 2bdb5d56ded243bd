//! `synod keyring export`, `import`, `split` and `recover`: how a keyring leaves a folder and gets into one.

use super::arguments::{Export, Import, Recover, Split};
use super::{expect_prefixes, show};
use crate::ceremony::text::{misuse, next, quoted, say, unusable};
use crate::failure::{Cause, Failure};
use crate::output::typed;
use std::path::Path;
use synod_folders::{ClientFolder, create_folder, read_small_text, write_secret_text};
use synod_keyring::{Keyring, KeyringFile, MAX_FILE_BYTES, Share, ShareError, Sharing};

pub(super) fn export(Export { file, prefix, folder }: &Export) -> Result<(), Failure> {
    let dir = folder.path()?;
    let mut keyring = expect_prefixes(Keyring::in_folder(&dir)?, &dir)?;
    if !prefix.is_empty() {
        keyring = keyring.restricted_to(prefix).map_err(misuse)?;
    }
    if file.exists() {
        return Err(unusable(file, "it exists already; delete it, or give another name"));
    }
    write_secret_text(file, &keyring.to_text())?;
    show::print(&keyring)?;
    let sentence = "This copy is a secret. Carry it over a channel that you trust, run this at the other client, and \
                    then delete it on both machines:";
    next(sentence, format_args!("keyring import {} --dir FOLDER", typed(file)))
}

pub(super) fn import(Import { file, folder }: &Import) -> Result<(), Failure> {
    take_up(&Keyring::read_copy(file)?, &folder.path()?)
}

pub(super) fn split(Split { shares, threshold, out, folder }: &Split) -> Result<(), Failure> {
    let dir = folder.path()?;
    let sharing = Sharing::new(*threshold, *shares).map_err(misuse)?;
    let keyring = expect_prefixes(Keyring::in_folder(&dir)?, &dir)?;
    say(write_shares(&keyring, sharing, out)?)
}

pub(super) fn recover(Recover { shares, folder }: &Recover) -> Result<(), Failure> {
    let dir = folder.path()?;
    let mut parsed = Vec::new();
    for path in shares {
        let text = read_small_text(path, "the share", MAX_FILE_BYTES)?;
        parsed.push(Share::parse(&text).map_err(|why| unusable(path, why))?);
    }
    let keyring = Keyring::recover(&parsed).map_err(|why| match why {
        ShareError::Forged => Failure::new(Cause::Unverified, why),
        _ => Failure::new(Cause::Configuration, why),
    })?;
    take_up(&keyring, &dir)?;
    let sentence = "Delete the copies of the shares on this machine. To see that this keyring reads all values, run:";
    next(sentence, format_args!("keyring check --dir {}", typed(&dir)))
}

/// Writes the shares of a keyring into a new folder. Returns what the owner has to do with them.
pub(super) fn write_shares(keyring: &Keyring, sharing: Sharing, out: &Path) -> Result<String, Failure> {
    let shares = keyring.split(sharing).map_err(|why| Failure::new(Cause::Configuration, why))?;
    create_folder(out)?;
    for share in &shares {
        write_secret_text(&out.join(format!("share-{}.toml", share.number())), &share.to_text())?;
    }
    let prefixes: Vec<String> = keyring.prefixes().into_iter().map(|prefix| quoted(prefix.as_bytes())).collect();
    Ok(format!(
        "Wrote {} shares with the secrets of {} to {}. Any {} of them bring these secrets back, and so let their \
         holder read those values. Hand each to a different holder NOW, and delete them here. Keep earlier shares \
         until a keyring that was recovered from the new ones has passed `synod keyring check`.",
        shares.len(),
        prefixes.join(", "),
        typed(out),
        sharing.threshold()
    ))
}

/// Adds a keyring to that of a folder.
fn take_up(other: &Keyring, dir: &Path) -> Result<(), Failure> {
    let file = KeyringFile::lock(dir)?;
    // A file that cannot be read may have secrets that exist nowhere else, so it is never replaced.
    let mut keyring = file.read().map_err(|why| Failure::from(why).and("repair that file, or move it aside"))?;
    keyring.merge(other).map_err(|why| unusable(dir, why))?;
    let keyring = expect_prefixes(keyring, dir)?;
    file.write(&keyring)?;
    show::print(&keyring)?;
    // A client that has no descriptor yet has never encrypted anything.
    if let Ok(folder) = ClientFolder::open(dir) {
        Keyring::of(&folder)?;
    }
    Ok(())
}
