//! `synod keyring export`, `import`, `split` and `recover`: how a keyring leaves a folder and gets into one.

use super::arguments::{Export, Import, Recover, Split};
use super::{expect_newest, expect_prefixes, listed, show};
use crate::ceremony::text::{misuse, next, quoted, say, unusable};
use crate::failure::{Cause, Failure};
use crate::output::typed;
use crate::snapshot::summary::counted;
use std::path::Path;
use synod_folders::durable::read_carried_secret;
use synod_folders::{create_folder, write_secret_text};
use synod_keyring::{ChangeError, Keyring, KeyringFile, MAX_FILE_BYTES, Share, ShareError, Sharing};

pub(super) fn export(Export { file, prefix, folder }: &Export) -> Result<(), Failure> {
    let dir = folder.path()?;
    let mut keyring = expect_prefixes(Keyring::in_folder(&dir)?, &dir)?;
    expect_newest(&dir)?;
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
    expect_file(file, "name the file that `synod keyring export` has written")?;
    let copy = Keyring::read_copy(file)?;
    take_up(&folder.path()?, |keyring| keyring.merge(&copy)).map(drop)
}

pub(super) fn split(Split { shares, threshold, out, folder }: &Split) -> Result<(), Failure> {
    let dir = folder.path()?;
    let sharing = Sharing::new(*threshold, *shares).map_err(misuse)?;
    let keyring = expect_prefixes(Keyring::in_folder(&dir)?, &dir)?;
    // The owner would destroy the earlier shares, which may be the last ones with the newest secrets.
    expect_newest(&dir)?;
    say(write_shares(&keyring, sharing, out)?)
}

pub(super) fn recover(Recover { shares, folder }: &Recover) -> Result<(), Failure> {
    let dir = folder.path()?;
    let mut parsed = Vec::new();
    for path in shares {
        expect_file(path, "name the file of each share, such as shares/share-1.toml")?;
        let text = read_carried_secret(path, "the share", MAX_FILE_BYTES)?;
        parsed.push(Share::parse(&text).map_err(|why| unusable(path, why))?);
    }
    let recovered = Keyring::recover(&parsed).map_err(|why| match why {
        ShareError::Forged => Failure::new(Cause::Unverified, why),
        _ => Failure::new(Cause::Configuration, why),
    })?;
    say(format_args!(
        "These shares have {} for {}, with the fingerprint {}. With them, the folder has this keyring:\n\n",
        counted(recovered.generations().len() as u64, "secret", "secrets"),
        listed(&recovered.prefixes()),
        show::fingerprint_of(&recovered)
    ))?;
    let merged = take_up(&dir, |keyring| keyring.merge_recovered(&recovered))?;
    say("\nDelete the copies of the shares on this machine.")?;

    let lacking = merged.generations().iter().filter(|generation| !recovered.has(generation));
    let lacking: Vec<String> =
        lacking.map(|it| format!("generation {} of {}", it.number, quoted(it.prefix.as_bytes()))).collect();
    if !lacking.is_empty() {
        let why = format!(
            "these shares are OUTDATED: they lack {}, which this folder has and keeps. Try the newest shares, or make \
             new ones with `synod keyring split`",
            lacking.join(", ")
        );
        return Err(Failure::new(Cause::Failed, why));
    }
    if merged.generations().iter().any(|generation| !generation.is_active) {
        let sentence = "The shares have all secrets of this folder. Those that were not active still wait. When all \
                        clients show the fingerprint above, run this at each:";
        return next(sentence, format_args!("keyring activate --dir {}", typed(&dir)));
    }
    let sentence = "If a prefix was added after these shares were made, it is missing above, and this client would \
                    write its values IN THE CLEAR. Before you start a gateway, see that the keyring reads all values:";
    next(sentence, format_args!("keyring check --all-keys --dir {}", typed(&dir)))
}

/// Writes the shares of a keyring into a new folder. Returns what the owner has to do with them.
pub(super) fn write_shares(keyring: &Keyring, sharing: Sharing, out: &Path) -> Result<String, Failure> {
    let shares = keyring.split(sharing).map_err(|why| Failure::new(Cause::Configuration, why))?;
    create_folder(out)?;
    for share in &shares {
        write_secret_text(&out.join(format!("share-{}.toml", share.number())), &share.to_text())?;
    }
    Ok(format!(
        "Wrote {} shares with the secrets of {} to {}. Any {} of them bring these secrets back, and so let their \
         holder read those values. Hand each to a different holder NOW, and delete them here. Keep earlier shares \
         until you have tried the new ones with `synod keyring recover` in the folder that has made them, where that \
         changes nothing.",
        shares.len(),
        listed(&keyring.prefixes()),
        typed(out),
        sharing.threshold()
    ))
}

/// Refuses a path from the command line that leads to nothing, or to a folder.
fn expect_file(path: &Path, advice: &str) -> Result<(), Failure> {
    if path.is_dir() {
        return Err(unusable(path, format_args!("it is a folder; {advice}")));
    }
    if matches!(path.try_exists(), Ok(false)) {
        return Err(unusable(path, format_args!("there is no such file; {advice}")));
    }
    Ok(())
}

/// Adds to the keyring of a folder, and returns the result.
fn take_up(dir: &Path, merge: impl FnOnce(&mut Keyring) -> Result<(), ChangeError>) -> Result<Keyring, Failure> {
    let file = KeyringFile::lock(dir)?;
    // A file that cannot be read may have secrets that exist nowhere else, so it is never replaced.
    let mut keyring = file.read().map_err(|why| Failure::from(why).and("repair that file, or move it aside"))?;
    merge(&mut keyring).map_err(|why| unusable(dir, why))?;
    let keyring = expect_prefixes(keyring, dir)?;
    file.write(&keyring)?;
    show::print(&keyring)?;
    expect_newest(dir)?;
    Ok(keyring)
}
