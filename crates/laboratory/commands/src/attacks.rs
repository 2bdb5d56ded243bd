//! `synod attacks`: lists the attacks by faulty replicas and faulty clients that synod can simulate.

use crate::classroom::{catalogue_name, classic_name, classic_names};
use crate::failure::{Cause, Failure};
use crate::output::{self, columns, fitted};
use clap::Args;
use serde::Serialize;
use synod_lab::names::UnknownName;
use synod_lab::{Attack, Protocol};

/// List the attacks, and describe each
///
/// PBFT and Byzantine Paxos withstand every one of them with up to f faulty replicas; for f+1, the list says what
/// breaks. Paxos tolerates crashes only, so a single replica that lies can break it. Every protocol withstands any
/// number of lying clients.
#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  synod attacks --brief\n  synod attacks equivocate\n  synod sim --attack equivocate"
)]
pub struct Attacks {
    /// Show only the attacks of these names or aliases [default: all]
    #[arg(value_name = "NAME")]
    names: Vec<String>,
    /// One line for each attack
    #[arg(long, conflicts_with = "json")]
    brief: bool,
    /// Report as JSON
    #[arg(long)]
    json: bool,
}

/// Whether replicas or clients carry out the attack.
const REPLICAS: &str = "replicas";
const CLIENTS: &str = "clients";

#[derive(Serialize)]
struct Picture {
    name: &'static str,
    liars: &'static str,
    also_called: Option<&'static str>,
    story: &'static str,
    withstood: &'static str,
    breaks_beyond_f: &'static [&'static str],
    sources: &'static [&'static str],
    rows: &'static [&'static str],
    protocols: Vec<&'static str>,
}

/// Prints the list.
pub fn run(arguments: &Attacks) -> Result<(), Failure> {
    let pictures = chosen(catalogue(), &arguments.names).map_err(|unknown| Failure::new(Cause::Usage, unknown))?;
    if arguments.json {
        output::print_json(&pictures)
    } else if arguments.brief {
        output::print(&brief(&pictures, columns()))
    } else {
        output::print(&fitted(&text(&pictures), columns()))
    }
}

/// The attacks with these names or aliases, in the order of the list; all of them if `names` is empty. One alias can
/// stand for a different attack on each protocol; then all of them are shown.
fn chosen(mut pictures: Vec<Picture>, names: &[String]) -> Result<Vec<Picture>, UnknownName> {
    let meant = |name: &String, picture: &Picture| {
        Protocol::ALL.into_iter().any(|protocol| catalogue_name(protocol, name) == picture.name)
    };
    if let Some(name) = names.iter().find(|name| !pictures.iter().any(|picture| meant(name, picture))) {
        let known = pictures.iter().map(|picture| picture.name).chain(classic_names()).collect();
        return Err(UnknownName { kind: "attack", name: name.clone(), known });
    }
    pictures.retain(|picture| names.is_empty() || names.iter().any(|name| meant(name, picture)));
    Ok(pictures)
}

/// Every attack once, with all protocols that it can be tried on.
fn catalogue() -> Vec<Picture> {
    let mut pictures: Vec<Picture> = Vec::new();
    for protocol in Protocol::ALL {
        let by_replicas = Attack::against(protocol).into_iter().chain(Attack::beyond(protocol));
        let by_clients = Attack::by_clients().into_iter().map(|attack| (attack, CLIENTS));
        let all = by_replicas.map(|attack| (attack, REPLICAS)).chain(by_clients);
        for (description, liars) in all.filter_map(|(attack, liars)| Some((attack.description()?, liars))) {
            match pictures.iter_mut().find(|picture| picture.name == description.name) {
                Some(picture) => picture.protocols.push(protocol.name()),
                None => pictures.push(Picture {
                    name: description.name,
                    liars,
                    also_called: classic_name(description.name),
                    story: description.tells,
                    withstood: description.withstood,
                    breaks_beyond_f: description.breaks,
                    sources: description.sources,
                    rows: description.rows,
                    protocols: vec![protocol.name()],
                }),
            }
        }
    }
    pictures
}

fn text(pictures: &[Picture]) -> String {
    pictures.iter().map(Picture::text).collect::<Vec<_>>().join("\n")
}

/// One line for each attack: its name, and as much of its description as fits.
fn brief(pictures: &[Picture], columns: usize) -> String {
    let width = pictures.iter().map(|picture| picture.name.len()).max().unwrap_or_default();
    let width_max = columns.saturating_sub(width + 2);
    pictures
        .iter()
        .map(|picture| format!("{:width$}  {}\n", picture.name, beginning(picture.story, width_max)))
        .collect()
}

/// The first words of `text`, `width_max` characters at most.
fn beginning(text: &str, width_max: usize) -> String {
    if text.chars().count() <= width_max {
        return text.to_owned();
    }
    let cut: String = text.chars().take(width_max.saturating_sub(1)).collect();
    let words = cut.rsplit_once(' ').map_or(cut.as_str(), |(words, _)| words);
    format!("{}…", words.trim_end_matches(|letter: char| letter.is_ascii_punctuation()))
}

impl Picture {
    fn text(&self) -> String {
        let breaks =
            if self.breaks_beyond_f.is_empty() { "no rule".to_owned() } else { self.breaks_beyond_f.join(", ") };
        let (withstood, beyond) = match self.liars {
            CLIENTS => ("with any number of lying clients", String::new()),
            _ => ("with up to f lying replicas", breaks),
        };
        let rows = [
            ("also called", self.also_called.unwrap_or_default().to_owned()),
            ("against", self.protocols.join(", ")),
            (withstood, self.withstood.to_owned()),
            ("with more, it breaks", beyond),
            ("from", self.sources.join("; ")),
        ];
        let mut text = format!("{}\n    {}\n", self.name, self.story);
        for (what, value) in rows.iter().filter(|(_, value)| !value.is_empty()) {
            text += &format!("    {what}: {value}\n");
        }
        text
    }
}
