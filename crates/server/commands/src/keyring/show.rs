//! `synod keyring show`: what a keyring has, without its secrets.

use super::arguments::Show;
use super::{expect_newest, expect_prefixes};
use crate::ceremony::text::{fingerprint, quoted};
use crate::failure::Failure;
use crate::output;
use serde_json::{Value, json};
use synod_keyring::{Generation, Keyring};

pub(super) fn run(Show { folder, json }: &Show) -> Result<(), Failure> {
    let dir = folder.path()?;
    let keyring = expect_prefixes(Keyring::in_folder(&dir)?, &dir)?;
    if *json {
        print_json(&keyring)?;
    } else {
        print(&keyring)?;
    }
    expect_newest(&dir)
}

fn print_json(keyring: &Keyring) -> Result<(), Failure> {
    let describe = |generation: &Generation| {
        json!({
            "prefix": generation.prefix,
            "number": generation.number,
            "id": generation.id(),
            "encrypts": encrypts(keyring, generation),
            "active": generation.is_active,
            "has_secret": generation.has_secret(),
        })
    };
    let generations: Vec<Value> = keyring.generations().iter().map(describe).collect();
    output::print_json(&json!({ "fingerprint": fingerprint_of(keyring), "generations": generations }))
}

/// Prints a line for each generation, and the fingerprint.
pub(super) fn print(keyring: &Keyring) -> Result<(), Failure> {
    let prefixes = keyring.prefixes().into_iter().map(|prefix| quoted(prefix.as_bytes()).chars().count());
    let width = prefixes.fold("PREFIX".len(), usize::max);
    let mut table = format!("{:width$}  GENERATION  USE\n", "PREFIX");
    for generation in keyring.generations() {
        let usage = if !generation.has_secret() {
            "its secret is not here"
        } else if encrypts(keyring, generation) {
            "encrypts and decrypts"
        } else if generation.is_active {
            "decrypts"
        } else {
            "decrypts, and waits for `keyring activate`"
        };
        table += &format!("{:width$}  {:>10}  {usage}\n", quoted(generation.prefix.as_bytes()), generation.number);
    }
    output::print(&format!("{table}The keyring has the fingerprint {}.", fingerprint_of(keyring)))
}

fn encrypts(keyring: &Keyring, generation: &Generation) -> bool {
    keyring.writer_of(generation.prefix.as_bytes()).is_some_and(|writer| writer.id() == generation.id())
}

pub(super) fn fingerprint_of(keyring: &Keyring) -> String {
    fingerprint(&[keyring.fingerprint().0])
}
