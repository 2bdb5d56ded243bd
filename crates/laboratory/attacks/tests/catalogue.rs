//! The list of attacks as a whole: descriptions are complete, and names are unique.

use std::collections::BTreeSet;
use synod_attacks::pbft::{NAME, catalogue};
use synod_attacks::{Description, Protocols, clients, generic, paxos};
use synod_protocols::pbft::Replica;
use synod_sim::Rule;

/// The descriptions of attacks by replicas, then by clients.
fn descriptions() -> impl Iterator<Item = &'static Description> {
    let of_clients = clients::catalogue().into_iter().map(|attack| attack.description());
    catalogue().into_iter().map(|attack| attack.description()).chain(of_clients)
}

#[test]
fn every_attack_has_a_complete_description() {
    for description in descriptions() {
        let is_name = |c: char| c.is_ascii_lowercase() || c == '-';
        assert!(!description.name.is_empty() && description.name.chars().all(is_name), "{}", description.name);
        for sentence in [description.tells, description.withstood] {
            assert!(sentence.ends_with('.') && sentence.len() > 20, "{}: {sentence:?}", description.name);
        }
        assert!(
            !description.sources.is_empty() && !description.rows.is_empty(),
            "{} comes from nowhere",
            description.name
        );
        assert!(description.protocols.includes(NAME), "{} is listed where it cannot be run", description.name);
    }
}

#[test]
fn names_tell_attacks_apart() {
    let names: Vec<&str> = descriptions().map(|description| description.name).collect();
    assert_eq!(names.iter().collect::<BTreeSet<_>>().len(), names.len(), "{names:?}");
}

#[test]
fn what_an_attack_breaks_is_checked() {
    let rules: BTreeSet<String> = Rule::ALL.iter().map(|rule| format!("{rule:?}")).collect();
    for attack in catalogue() {
        for rule in attack.description().breaks {
            assert!(rules.contains(*rule), "{} breaks {rule}, which nobody checks", attack.description().name);
        }
    }
}

#[test]
fn what_runs_against_every_protocol_is_listed_as_such() {
    let generic: BTreeSet<&str> = generic::<Replica>().iter().map(|attack| attack.description().name).collect();
    for attack in catalogue() {
        let description = attack.description();
        assert_eq!(
            generic.contains(description.name),
            description.protocols == Protocols::Every,
            "{}",
            description.name
        );
    }
}

#[test]
fn paxos_is_up_against_attacks_that_need_no_words() {
    let generic: BTreeSet<&str> = generic::<Replica>().iter().map(|attack| attack.description().name).collect();
    let names: Vec<&str> = paxos::catalogue().iter().map(|attack| attack.description().name).collect();
    assert!(names.contains(&"silent") && names.iter().all(|name| generic.contains(name)), "{names:?}");
}
