//! `synod init`: makes the keys of one operator, on that operator's machine.

use crate::ceremony::card::{Card, Key, Pair, Replica};
use crate::ceremony::folders::{self, OPERATOR_KEY, OWN_CARD, Role};
use crate::ceremony::json::written_card;
use crate::ceremony::text::{misuse, next, parse_name, refused, say, unusable};
use crate::failure::Failure;
use crate::genesis::DEFAULT_BASE_PORT;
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
  synod init --name alice --address 10.0.7.2:7700 --replica-only --dir second
  synod init --name owner --operator-only --dir owner")]
pub struct Init {
    /// What the other operators call you
    #[arg(long, value_parser = parse_name)]
    name: String,
    /// Where others reach your replica [default port: 7600]
    #[arg(long, value_name = "HOST[:PORT]", required_unless_present = "operator_only")]
    address: Option<GivenAddress>,
    /// Where the replica serves its admin pages, which have no authentication [default: 127.0.0.1 and the next port]
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_admin)]
    admin: Option<String>,
    /// Make only a further replica for the operator of this name
    #[arg(long)]
    replica_only: bool,
    /// Make no replica. Each replica of this operator then makes its keys on its own machine, with --replica-only
    #[arg(long, conflicts_with_all = ["address", "admin", "replica_only"])]
    operator_only: bool,
    /// The folder to create; it may exist if it is empty, or if the same command has made it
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
    let place = address.as_ref().map(|address| Place::of(address, admin.as_deref())).transpose()?;
    let path = dir.join(if *replica_only { format!("{name}-replica.card") } else { format!("{name}.card") });
    let is_same = |card: &Card| {
        let endpoints = card.replica.as_ref().map(|replica| [&replica.address, &replica.admin]);
        let wanted = place.as_ref().map(|Place { endpoints, .. }| [&endpoints.address, &endpoints.admin]);
        endpoints == wanted && card.operator.is_none() == *replica_only
    };
    if let Some(report) = earlier_card(&path, is_same)? {
        return Ok(with_folders(report, dir));
    }
    folders::create(dir)?;
    let mut card = Card { name: name.clone(), ..Card::default() };
    let mut signers: Vec<SecretSeed> = Vec::new();
    let mut made = String::new();
    if let Some(place) = place {
        let folder = dir.join(Role::Replica.name());
        let seeds = make_replica(&folder, &place)?;
        card.replica = Some(Replica::of(place.endpoints, &seeds));
        signers.extend(replica_client_seeds(&seeds[0]).into_iter().chain(seeds));
        made += &format!("  {}: for the replica's machine\n", typed(&folder));
    }
    if !replica_only {
        let operator = dir.join(Role::Operator.name());
        let operator_seed = make_operator(&operator, name)?;
        card.operator = Some(Key::of(&operator_seed));
        made += &format!("  {}: signs descriptors; keep it offline\n", typed(&operator));

        let client = dir.join(Role::Client.name());
        let client_seeds = make_client(&client)?;
        card.client = Some(Pair::of(&client_seeds));
        made += &format!("  {}: an administrator; keep it off the replica's machine\n", typed(&client));
        signers.extend(client_seeds.into_iter().chain([operator_seed]));
    }
    let card = card.signed(&signers);
    if !replica_only {
        for folder in Role::ALL.into_iter().filter_map(|role| role.find(dir)) {
            card.write(&folder.join(OWN_CARD))?;
        }
    }
    card.write(&path)?;
    let report = with_folders(written_card(&card, &path), dir);
    let path = typed(&path);
    say(format_args!("Made these folders with secret keys:\n{made}The public card {path} has these fingerprints:"))?;
    say(card.fingerprints())?;
    advise(&card, &path, dir)?;
    Ok(report)
}

fn with_folders(mut report: Value, dir: &Path) -> Value {
    for role in Role::ALL {
        report["folders"][role.name()] = json!(role.find(dir).as_deref().map(path_json));
    }
    report
}

/// The report about a card that the same command has made before. None if there is no card. It is written last, so its
/// keys are whole.
pub(crate) fn earlier_card(path: &Path, is_same: impl Fn(&Card) -> bool) -> Result<Option<Value>, Failure> {
    if !path.exists() {
        return Ok(None);
    }
    let card = Card::read(path)?;
    if !is_same(&card) {
        return Err(unusable(path, "this card was made with other options; to make other keys, choose another --dir"));
    }
    say(format_args!(
        "These keys exist already, so nothing was made. The public card {} has these fingerprints:\n{}",
        typed(path),
        card.fingerprints()
    ))?;
    let mut report = written_card(&card, path);
    report["outcome"] = json!("unchanged");
    Ok(Some(report))
}

/// Says what to do with a new card.
fn advise(card: &Card, path: &str, dir: &Path) -> Result<(), Failure> {
    if card.replica.is_none() {
        let init = format_args!("init --name {} --address HOST --replica-only --dir FOLDER", card.name);
        return next("On the machine of each replica, run:", init);
    }
    if card.operator.is_none() {
        let sentence = "Sign the card with your operator's key, so that the others can tell that it is yours:";
        let digest = hex::encode(crate::endorse::digest_of(std::slice::from_ref(card)).0);
        next(sentence, format_args!("endorse {path} --dir OPERATOR --digest {digest}"))?;
    }
    let sentence = "Add the card to the cluster's file. When that file is complete, review it and do your part with:";
    next(sentence, format_args!("apply cluster.toml --dir {}", typed(dir)))
}

/// Where a new replica is reached, and where it listens if that differs.
struct Place {
    endpoints: Endpoints,
    listen: Option<String>,
}

impl Place {
    fn of(address: &GivenAddress, admin: Option<&str>) -> Result<Self, Failure> {
        let site = derive_sites(std::slice::from_ref(address), DEFAULT_BASE_PORT)?.remove(0);
        let usual = site.endpoints();
        let endpoints = Endpoints { admin: admin.map_or(usual.admin, str::to_owned), ..usual };
        if endpoints.admin == endpoints.address {
            return Err(misuse("--admin is the same as --address; choose another port for the admin pages"));
        }
        Ok(Self { endpoints, listen: site.settings().listen })
    }
}

/// Makes the folder of a replica, without a descriptor. Returns the seeds of its keys.
fn make_replica(dir: &Path, place: &Place) -> Result<[SecretSeed; 2], Failure> {
    let seeds = folders::new_seeds()?;
    synod_folders::write_newcomer_folder(dir, &place.endpoints.address, &seeds[0], &seeds[1])?;
    if let Some(listen) = &place.listen {
        set_listen(&dir.join("replica.toml"), listen)?;
    }
    Ok(seeds)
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
