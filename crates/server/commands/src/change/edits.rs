//! Turns the options of `change propose` into the successor of a descriptor. Nothing here uses the network.

use super::Propose;
use crate::ceremony::card::{Card, Retired};
use crate::ceremony::members::Members;
use crate::ceremony::terms::Terms;
use crate::ceremony::text::misuse;
use crate::failure::Failure;
use crate::genesis::{is_etcd, is_own};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use synod_kernel::ClientId;
use synod_kernel::change::{Possession, Successor};
use synod_kernel::descriptor::{Cluster, Draft, Rules, ServiceName, Succession};

/// What is to change. Positions are those before the change.
#[derive(Debug, Default)]
pub(super) struct Edits {
    pub(super) add: Vec<Card>,
    pub(super) replace: Vec<(u16, Card)>,
    pub(super) remove: Vec<u16>,
    pub(super) moves: Vec<(u16, String)>,
    pub(super) remove_operators: Vec<String>,
    pub(super) rotate: Vec<Card>,
    /// The names of listed clients that become administrators.
    pub(super) appoint: Vec<String>,
    pub(super) administrators: Vec<Card>,
    pub(super) remove_clients: Vec<String>,
    pub(super) terms: Terms,
    /// Proofs for new keys that are on no card.
    pub(super) possessions: Vec<Possession>,
}

impl Edits {
    /// Reads the cards that the options name.
    pub(super) fn read(options: &Propose, cluster: &Cluster) -> Result<Self, Failure> {
        let cards = |paths: &[PathBuf]| paths.iter().map(|path| Card::read(path)).collect::<Result<Vec<_>, _>>();
        let replace = options.replace.iter().map(|(position, path)| Ok((*position, Card::read(path)?)));
        let is_listed = |name: &str| cluster.contents().clients.iter().any(|client| client.name == name);
        let (names, paths): (Vec<_>, Vec<_>) =
            options.administrator.iter().cloned().partition(|it| it.to_str().is_some_and(is_listed) || !it.is_file());
        Ok(Self {
            add: cards(&options.add)?,
            replace: replace.collect::<Result<_, Failure>>()?,
            remove: options.remove.clone(),
            moves: options.moves.clone(),
            remove_operators: options.remove_operator.clone(),
            rotate: cards(&options.rotate)?,
            appoint: names.iter().map(|name| name.to_string_lossy().into_owned()).collect(),
            administrators: cards(&paths)?,
            remove_clients: options.remove_client.clone(),
            terms: options.terms.clone(),
            possessions: Vec::new(),
        })
    }

    /// The members after the change.
    pub(super) fn members(&self, cluster: &Cluster) -> Result<Members, Failure> {
        let mut members = Members::of(cluster.contents());
        self.check_positions(members.replicas.len())?;
        self.remove_names(&mut members)?;
        for card in &self.rotate {
            rotate(&mut members, card)?;
        }
        for card in self.newcomers() {
            members.admit_operator(card)?;
        }
        for (position, address) in &self.moves {
            members.replicas[usize::from(*position)].entry.address.clone_from(address);
        }
        for (position, card) in &self.replace {
            members.replicas[usize::from(*position)] = members.member(card)?;
        }
        let staying = (0..).zip(members.replicas).filter(|(position, _)| !self.remove.contains(position));
        members.replicas = staying.map(|(_, member)| member).collect();
        for card in &self.add {
            members.replicas.push(members.member(card)?);
        }
        self.appoint_administrators(&mut members)?;
        let mut appointed = self.appoint.iter().chain(self.administrators.iter().map(|card| &card.name));
        let stranger = appointed.find(|name| members.operators.iter().all(|operator| operator.name != **name));
        if let Some(name) = stranger
            && self.terms.safeguards.is_joint(Some(cluster.contents()))
        {
            return Err(misuse(format_args!("under joint governance only operators administer, and {name} is none")));
        }
        Ok(members)
    }

    /// The successor with these members. It is not checked yet.
    pub(super) fn successor(
        &self,
        cluster: &Cluster,
        mut members: Members,
        succession: Succession,
    ) -> Result<Successor, Failure> {
        let before = cluster.contents();
        let service = self.terms.service(cluster.service())?;
        if !self.needs_clocks(cluster)? && before.replica_clients().is_empty() {
            members.drop_replica_clients();
        }
        let mut descriptor = before.clone();
        members.write_into(&mut descriptor)?;
        self.terms.apply(&mut descriptor, Some(before), service.as_ref())?;
        // Only format 4 has the switch wait for a replica that keeps its voting key and gains a client.
        let needs_rules = descriptor.renewed_since(before) != descriptor.awaited_since(before);
        let governance = descriptor.governance.as_mut().expect("the terms were applied");
        governance.succession = Some(succession);
        governance.rules = governance.rules.take().or(needs_rules.then(Rules::default));
        let old = before.keys();
        let keys = descriptor.keys();
        descriptor.epoch = cluster.epoch().next().get();
        descriptor.dev = cluster.dev_keys().iter().any(|key| keys.contains_key(key));
        let proofs = self.cards().flat_map(Card::possessions).chain(self.possessions.iter().copied());
        let proofs = proofs.filter(|proof| keys.contains_key(&proof.key) && !old.contains_key(&proof.key));
        let possessions = proofs.map(|proof| (proof.key, proof)).collect::<BTreeMap<_, _>>().into_values().collect();
        Ok(Successor { draft: Draft { descriptor, service }, possessions, approvals: Vec::new() })
    }

    /// Whether the change has to give each replica a client of its own. Joint governance needs them to end ballots.
    pub(super) fn needs_clocks(&self, cluster: &Cluster) -> Result<bool, Failure> {
        let service = self.terms.service(cluster.service())?;
        Ok(gains_clocks(cluster.service(), service.as_ref())
            || self.terms.safeguards.is_joint(Some(cluster.contents())))
    }

    /// All cards that the options name.
    pub(super) fn cards(&self) -> impl Iterator<Item = &Card> {
        self.newcomers().chain(&self.rotate).chain(&self.administrators)
    }

    fn newcomers(&self) -> impl Iterator<Item = &Card> {
        self.replace.iter().map(|(_, card)| card).chain(&self.add)
    }

    fn check_positions(&self, replicas: usize) -> Result<(), Failure> {
        let replaced = self.replace.iter().map(|edit| edit.0);
        let moved = self.moves.iter().map(|edit| edit.0);
        let mut seen = BTreeSet::new();
        for position in replaced.chain(moved).chain(self.remove.iter().copied()) {
            if usize::from(position) >= replicas {
                let last = replicas - 1;
                return Err(misuse(format_args!("there is no replica {position}; they are numbered 0 to {last}")));
            }
            if !seen.insert(position) {
                let why = format!("replica {position} is replaced, moved or removed twice; leave one option out");
                return Err(misuse(why));
            }
        }
        Ok(())
    }

    fn remove_names(&self, members: &mut Members) -> Result<(), Failure> {
        let Members { operators, clients, administrators, .. } = members;
        if let Some(name) = self.remove_operators.iter().find(|name| !operators.iter().any(|it| it.name == **name)) {
            let names = operators.iter().map(|it| it.name.as_str()).collect::<Vec<_>>().join(", ");
            return Err(misuse(format_args!("there is no operator {name}; the operators are {names}")));
        }
        operators.retain(|operator| !self.remove_operators.contains(&operator.name));
        clients.retain(|client| {
            let is_administrator = administrators.contains(&ClientId::new(client.key));
            !(self.remove_clients.contains(&client.name)
                || is_administrator && self.remove_operators.contains(&client.name))
        });
        administrators.retain(|key| clients.iter().any(|client| client.key == *key.as_bytes()));
        Ok(())
    }

    fn appoint_administrators(&self, members: &mut Members) -> Result<(), Failure> {
        for name in &self.appoint {
            let client = members.clients.iter().find(|client| client.name == *name).ok_or_else(|| {
                misuse(format_args!("{name} is neither a file nor a client in the descriptor; give the client's card"))
            })?;
            members.appoint(ClientId::new(client.key));
        }
        for Card { name, client, .. } in &self.administrators {
            let why = format!("the card of {name} has no client; make one with `synod client init`");
            members.admit_administrator(name, client.ok_or_else(|| misuse(why))?)?;
        }
        Ok(())
    }
}

fn rotate(members: &mut Members, card: &Card) -> Result<(), Failure> {
    let name = &card.name;
    let Some(Retired(old)) = card.replaces else {
        return Err(misuse(format_args!("this card of {name} is not from `synod rotate`; use --add or --replace")));
    };
    let member = members.replicas.iter_mut().find(|member| member.entry.voting_key == old);
    if let Some((member, replica)) = member.zip(card.replica.as_ref()) {
        member.entry.voting_key = replica.keys.signing.key;
        member.entry.transport_key = replica.keys.transport.key;
        member.client = Some(replica.client.entry(String::new()));
        return Ok(());
    }
    let is_operator = members.operators.iter().any(|operator| operator.key == old);
    let new = match card.operator {
        Some(new) if is_operator => new,
        Some(_) | None => {
            return Err(misuse(format_args!(
                "the card of {name} replaces a key that the cluster does not have; bring the folder up to date with \
                 `synod join`, and run `synod rotate` again"
            )));
        }
    };
    let operators = members.operators.iter_mut().chain(members.replicas.iter_mut().map(|member| &mut member.operator));
    for operator in operators.filter(|operator| operator.key == old) {
        operator.key = new.key;
    }
    Ok(())
}

/// Whether a change between these services has to give each replica a client of its own. A service of somebody's own
/// gets them with a new version, because only then must every replica run a program that knows them.
fn gains_clocks(before: Option<&ServiceName>, after: Option<&ServiceName>) -> bool {
    after.is_some_and(|service| is_etcd(service) || (is_own(service) && after != before))
}
