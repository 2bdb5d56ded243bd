//! `synod init`: makes the keys of one operator, on that operator's machine.

use crate::ceremony::card::{Card, Key, Pair, Replica};
use crate::ceremony::folders::{self, OPERATOR_KEY, OWN_CARD, Role};
use crate::ceremony::json::written_card;
use crate::ceremony::text::{misuse, next, parse_name, refused, say};
use crate::failure::Failure;
use crate::genesis::DEFAULT_BASE_PORT;
use crate::genesis::RECOMMENDED;
use crate::genesis::addresses::{GivenAddress, derive_sites, parse_admin};
use crate::output::typed;
use crate::reporting::{Reporting, path_json};
use clap::Args;
use serde_json::{Value, json};
use std::fs::OpenOptions;
use std::io::Write;
use std::path::{Path, PathBuf};
use synod_folders::genesis::{Endpoints, new_seed};
use synod_folders::{CLIENT_KEY, SecretSeed, TRANSPORT_KEY, replica_client_seeds};

/// Make the keys and the card of an operator and its replica
///
/// Makes three folders. `operator` signs descriptors, and belongs on a machine without a network. `replica` belongs on
/// the replica's machine. `client` administers clients or votes on them, and belongs on your own machine. The card has
/// public keys only.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  synod init --name alice --address alice.example --dir alice
  synod init --name alice --address 10.0.7.2:7700 --replica-only --dir second")]
pub struct Init {
    /// What the other operators call you
    #[arg(long, value_parser = parse_name)]
    name: String,
    /// Where others reach your replica [default port: 7600]
    #[arg(long, value_name = "HOST[:PORT]")]
    address: GivenAddress,
    /// Where the replica serves its admin pages, which have no authentication [default: 127.0.0.1 and the next port]
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_admin)]
    admin: Option<String>,
    /// Make only a further replica for the operator of this name
    #[arg(long)]
    replica_only: bool,
    /// The folder to create; it may exist if it is empty
    #[arg(long)]
    dir: PathBuf,
    #[command(flatten)]
    reporting: Reporting,
}

/// Makes the folders and the card.
pub fn run(arguments: &Init) -> Result<(), Failure> {
    arguments.reporting.run(|| make_folders(arguments))
}

fn make_folders(Init { name, address, admin, replica_only, dir, .. }: &Init) -> Result<Value, Failure> {
    let site = derive_sites(std::slice::from_ref(address), DEFAULT_BASE_PORT)?.remove(0);
    let usual = site.endpoints();
    let endpoints = Endpoints { admin: admin.clone().unwrap_or(usual.admin), ..usual };
    if endpoints.admin == endpoints.address {
        return Err(misuse("--admin is the same as --address; choose another port for the admin pages"));
    }
    folders::create(dir)?;
    let (seeds, replica) = (folders::new_seeds()?, dir.join(Role::Replica.name()));
    synod_folders::write_newcomer_folder(&replica, &endpoints.address, &seeds[0], &seeds[1])?;
    if let Some(listen) = site.settings().listen {
        set_listen(&replica.join("replica.toml"), &listen)?;
    }
    let mut card = Card { name: name.clone(), replica: Some(Replica::of(endpoints, &seeds)), ..Card::default() };
    let mut signers: Vec<SecretSeed> = replica_client_seeds(&seeds[0]).into_iter().chain(seeds).collect();
    let mut made = format!("  {}: for the replica's machine\n", typed(&replica));
    let path = dir.join(if *replica_only { format!("{name}-replica.card") } else { format!("{name}.card") });
    if !replica_only {
        let [operator, client] = [Role::Operator, Role::Client].map(|role| dir.join(role.name()));
        let (operator_seed, client_seeds) = (make_operator(&operator, name)?, make_client(&client)?);
        (card.operator, card.client) = (Some(Key::of(&operator_seed)), Some(Pair::of(&client_seeds)));
        signers.extend(client_seeds.into_iter().chain([operator_seed]));
        made += &format!("  {}: signs descriptors; keep it offline\n", typed(&operator));
        made += &format!("  {}: an administrator; keep it off the replica's machine\n", typed(&client));
    }
    let card = card.signed(&signers);
    if !replica_only {
        Role::ALL.into_iter().try_for_each(|role| card.write(&dir.join(role.name()).join(OWN_CARD)))?;
    }
    card.write(&path)?;
    let mut report = written_card(&card, &path);
    for role in Role::ALL {
        report["folders"][role.name()] = json!(role.find(dir).as_deref().map(path_json));
    }
    let (path, fingerprints) = (typed(&path), card.fingerprints());
    say(format_args!("Made these folders with secret keys:\n{made}The public card {path} has these fingerprints:"))?;
    say(fingerprints)?;
    if *replica_only {
        let sentence = "Sign the card with your operator's key, so that the others can tell that it is yours:";
        next(sentence, format_args!("endorse {path} --dir OPERATOR"))?;
    }
    let draft = format_args!("genesis draft {path} OTHER.card... {RECOMMENDED} --out draft.toml");
    next("Hand out the card. For a new cluster, one of you collects all cards and runs:", draft)?;
    let propose = format_args!("change propose --add {path} --dir CLIENT --out change.toml");
    let sentence = "For a cluster that exists, one of its operators runs this, or gives `--replace N=CARD` instead of \
                    `--add` to take the place of replica N:";
    next(sentence, propose)?;
    Ok(report)
}

fn set_listen(settings: &Path, listen: &str) -> Result<(), Failure> {
    let written = OpenOptions::new().append(true).open(settings).and_then(|mut file| {
        writeln!(file, "listen = \"{listen}\"")?;
        file.sync_all()
    });
    written.map_err(|error| refused(settings, &error))
}

fn make_operator(dir: &Path, name: &str) -> Result<SecretSeed, Failure> {
    let seed = new_seed()?;
    synod_folders::create_folder(dir)?;
    synod_folders::write_key(&dir.join(OPERATOR_KEY), &format!("key of the operator {name}"), &seed)?;
    Ok(seed)
}

/// Makes the folder of a client, without a descriptor. Returns the seeds of its keys.
pub(crate) fn make_client(dir: &Path) -> Result<[SecretSeed; 2], Failure> {
    let seeds = folders::new_seeds()?;
    folders::create(dir)?;
    synod_folders::write_key(&dir.join(CLIENT_KEY), "key of a client", &seeds[0])?;
    synod_folders::write_key(&dir.join(TRANSPORT_KEY), "transport key of a client", &seeds[1])?;
    Ok(seeds)
}
