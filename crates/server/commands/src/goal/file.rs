//! What a cluster's file asks for, with its cards. All that can be checked without the cluster is checked here.

use super::document::{ClientTable, Document, OperatorTable, ReplicaTable, RestoreTable};
use super::terms;
use crate::arguments::parse_quota;
use crate::ceremony::card::Card;
use crate::ceremony::terms::Terms;
use crate::ceremony::text::{label, parse_name, unusable};
use crate::client::within_limits;
use crate::failure::Failure;
use crate::genesis::addresses::parse_address;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::time::SystemTime;
use synod_etcd::Revision;
use synod_etcd::encryption::Fingerprint;
use synod_kernel::change::Chain;
use synod_kernel::descriptor::{Budget, Origin, Rights};
use synod_kernel::{Digest, Encode};
use synod_stores::restore::number_at;
use toml::Spanned;

/// Bytes of the file, at most. That is room for 10,000 clients.
pub(super) const FILE_BYTES_MAX: u64 = 4 << 20;

/// What a cluster should be. Operators and clients are in the order of their names.
pub(super) struct Goal {
    pub(super) path: PathBuf,
    pub(super) terms: Terms,
    /// The line of each key in the table `terms`.
    term_lines: BTreeMap<String, usize>,
    pub(super) operators: Vec<Operator>,
    pub(super) clients: Vec<Client>,
    pub(super) restore: Option<Restore>,
}

/// Whose keys an entry means. Keys that the cluster does not have yet need a card.
#[derive(Clone)]
pub(super) struct Identity {
    pub(super) line: usize,
    pub(super) fingerprint: Fingerprint,
    pub(super) card: Option<Card>,
}

pub(super) struct Operator {
    pub(super) name: String,
    pub(super) identity: Identity,
    pub(super) replicas: Vec<Replica>,
}

pub(super) struct Replica {
    pub(super) identity: Identity,
    /// None if the replica stays where it is, or where its card says.
    pub(super) address: Option<String>,
}

pub(super) struct Client {
    pub(super) name: String,
    pub(super) identity: Identity,
    pub(super) rights: Rights,
    pub(super) theft: Option<Theft>,
    /// Whether the client was suspended when the file was exported. Only a restore looks at this.
    pub(super) is_suspended: bool,
}

/// A client's changes after a revision are to be undone, and its key is to be revoked.
#[derive(Clone, Copy)]
pub(super) struct Theft {
    pub(super) after: Revision,
    pub(super) overwrites: bool,
}

/// The cluster starts from a backup. The time is in the file so that every operator makes the same first state.
#[derive(Clone, Copy)]
pub(super) struct Restore {
    pub(super) line: usize,
    pub(super) time: SystemTime,
    pub(super) first_revision: Option<u64>,
}

impl Goal {
    pub(super) fn read(path: &Path) -> Result<Self, Failure> {
        let (document, text): (Document, _) = synod_folders::read_toml(path, "the cluster's file", FILE_BYTES_MAX)?;
        let reader = Reader { path, line_ends: text.match_indices('\n').map(|(at, _)| at).collect() };
        let terms = terms::read(&document.terms).map_err(|(key, why)| reader.error(key, why))?;
        let operators = document.operators.iter().map(|(name, table)| reader.operator(name, table));
        let clients = document.clients.iter().map(|(name, table)| reader.client(name, table));
        let goal = Self {
            path: path.to_owned(),
            terms,
            term_lines: document.terms.keys().map(|key| (key.get_ref().clone(), reader.line(key))).collect(),
            operators: operators.collect::<Result<_, _>>()?,
            clients: clients.collect::<Result<_, _>>()?,
            restore: document.restore.as_ref().map(|table| reader.restore(table)).transpose()?,
        };
        if goal.operators.is_empty() {
            return Err(goal.error(1, "the file has no operator"));
        }
        goal.check_repetitions()?;
        goal.check_accounts()?;
        Ok(goal)
    }

    /// The failure for a mistake in a line.
    pub(super) fn error(&self, line: usize, why: impl Display) -> Failure {
        error(&self.path, line, why)
    }

    /// The line of a term.
    pub(super) fn line_of_term(&self, key: &str) -> Option<usize> {
        self.term_lines.get(key).copied()
    }

    /// The failure for members and terms that do not fit together. Its reason speaks of options, as a draft has them.
    pub(super) fn contradiction(&self, why: &str) -> Failure {
        let words = why.replace(['-', ' '], "_");
        let named = self.term_lines.iter().find(|(key, _)| words.contains(*key)).map(|(_, line)| *line);
        let first_operator = self.operators.iter().map(|operator| operator.identity.line).min();
        let hint = if why.contains("--") { ". In this file, such an option is a key of the table [terms]" } else { "" };
        self.error(named.or(first_operator).unwrap_or(1), format_args!("{why}{hint}"))
    }

    /// Whether the file can mean the cluster of this chain, and not one that is to be restored in its place.
    pub(super) fn is_about(&self, chain: &Chain) -> bool {
        let origin = chain.clusters()[0].contents().origin();
        self.restore.is_none_or(|restore| origin.is_some_and(|origin| origin.seq.get() == number_at(restore.time)))
    }

    /// The replicas of all operators.
    pub(super) fn replicas(&self) -> impl Iterator<Item = (&Operator, &Replica)> {
        self.operators.iter().flat_map(|operator| operator.replicas.iter().map(move |replica| (operator, replica)))
    }

    fn check_repetitions(&self) -> Result<(), Failure> {
        let operators = self.operators.iter().map(|operator| &operator.identity);
        let replicas = self.replicas().map(|(_, replica)| &replica.identity);
        let mut lines = BTreeMap::new();
        for identity in operators.chain(replicas).chain(self.clients.iter().map(|client| &client.identity)) {
            if let Some(other) = lines.insert(identity.fingerprint, identity.line) {
                return Err(self.error(identity.line, format_args!("line {other} has the same keys; remove one entry")));
            }
        }
        Ok(())
    }

    /// Stands for the clients that the file asks for, however it is written.
    pub(super) fn clients_digest(&self) -> Digest {
        let mut bytes = Vec::new();
        for Client { identity, rights, theft, .. } in &self.clients {
            bytes.extend(identity.fingerprint.to_string().bytes());
            bytes.extend(rights.to_bytes());
            bytes.extend(theft.map_or(0, |theft| theft.after.get()).to_be_bytes());
            bytes.push(theft.is_some_and(|theft| theft.overwrites).into());
        }
        Digest::of_parts("synod clients of a plan v1", &[&bytes])
    }

    fn check_accounts(&self) -> Result<(), Failure> {
        let mut firsts = BTreeMap::new();
        for client in self.clients.iter().filter(|client| client.theft.is_none()) {
            let Some(account) = &client.rights.account else { continue };
            let first: &Client = firsts.entry(account).or_insert(client);
            if first.rights.budget != client.rights.budget {
                let why = format_args!(
                    "{} has other budgets than {} in line {}; all clients of the account {account} need the same",
                    label(&client.name),
                    label(&first.name),
                    first.identity.line
                );
                return Err(self.error(client.identity.line, why));
            }
        }
        Ok(())
    }
}

/// The same rights in the form that the commands give: sorted, and whoever may write keys may read them, too.
pub(crate) fn normalized(rights: &Rights) -> Rights {
    let sorted = |prefixes: Vec<Bytes>| Vec::from_iter(BTreeSet::from_iter(prefixes));
    let read = sorted([&rights.read[..], &rights.write].concat());
    Rights { read, write: sorted(rights.write.clone()), administer: false, ..rights.clone() }
}

fn error(path: &Path, line: usize, why: impl Display) -> Failure {
    unusable(path, format_args!("line {line}: {why}"))
}

/// The keys of a card that an entry can mean, with their name in an error.
struct Part(&'static str, fn(&Card) -> Option<Fingerprint>);

const OPERATOR: Part = Part("operator", |card| Some(Fingerprint::of(&[card.operator?.key])));
const REPLICA: Part = Part("replica", |card| Some(Fingerprint::of(&card.replica.as_ref()?.keys.keys())));
const CLIENT: Part = Part("client", |card| Some(Fingerprint::of(&card.client?.keys())));

/// Turns the tables of a file into a goal.
struct Reader<'a> {
    path: &'a Path,
    line_ends: Vec<usize>,
}

impl Reader<'_> {
    fn line<T>(&self, value: &Spanned<T>) -> usize {
        1 + self.line_ends.partition_point(|end| *end < value.span().start)
    }

    fn error<T>(&self, value: &Spanned<T>, why: impl Display) -> Failure {
        error(self.path, self.line(value), why)
    }

    /// Reads a text as an option is read.
    fn parsed<T, E: Display>(
        &self,
        text: Option<&Spanned<String>>,
        parse: impl Fn(&str) -> Result<T, E>,
    ) -> Result<Option<T>, Failure> {
        text.map(|text| parse(text.get_ref()).map_err(|why| self.error(text, why))).transpose()
    }

    fn identity(
        &self,
        line: usize,
        owner: &str,
        [card, fingerprint]: [Option<&Spanned<String>>; 2],
        Part(part, fingerprint_on): Part,
    ) -> Result<Identity, Failure> {
        let given = self.parsed(fingerprint, str::parse::<Fingerprint>)?;
        let Some(name) = card else {
            let why = || error(self.path, line, format_args!("this {part} needs a card or a fingerprint"));
            return Ok(Identity { line, fingerprint: given.ok_or_else(why)?, card: None });
        };
        // Windows writes paths with backslashes.
        let path = self.path.with_file_name("").join(name.get_ref().replace('\\', "/"));
        let card = Card::read(&path).map_err(|failure| self.error(name, failure.message().unwrap_or_default()))?;
        if card.name != owner {
            return Err(self.error(name, format_args!("this card is of {}, and not of {}", card.name, label(owner))));
        }
        let fingerprint =
            fingerprint_on(&card).ok_or_else(|| self.error(name, format_args!("this card has no {part}")))?;
        if given.is_some_and(|given| given != fingerprint) {
            let why = format_args!(
                "the {part} on this card has the fingerprint {fingerprint}; for new keys, remove the old fingerprint"
            );
            return Err(self.error(name, why));
        }
        Ok(Identity { line, fingerprint, card: Some(card) })
    }

    fn operator(&self, name: &Spanned<String>, table: &OperatorTable) -> Result<Operator, Failure> {
        let line = self.line(name);
        let keys = [table.card.as_ref(), table.fingerprint.as_ref()];
        let identity = self.identity(line, name.get_ref(), keys, OPERATOR)?;
        let replicas = match (&table.replicas, identity.card.as_ref().and_then(REPLICA.1)) {
            (Some(tables), _) => tables.iter().map(|table| self.replica(name, table)).collect::<Result<_, _>>()?,
            (None, Some(fingerprint)) => {
                vec![Replica { identity: Identity { fingerprint, ..identity.clone() }, address: None }]
            }
            (None, None) => {
                let why = "no card says which replicas this operator runs; list them, or write `replicas = []`";
                return Err(self.error(name, why));
            }
        };
        Ok(Operator { name: name.get_ref().clone(), identity, replicas })
    }

    fn replica(&self, operator: &Spanned<String>, table: &Spanned<ReplicaTable>) -> Result<Replica, Failure> {
        let ReplicaTable { card, fingerprint, address } = table.get_ref();
        let keys = [card.as_ref(), fingerprint.as_ref()];
        let identity = self.identity(self.line(table), operator.get_ref(), keys, REPLICA)?;
        Ok(Replica { identity, address: self.parsed(address.as_ref(), parse_address)? })
    }

    fn client(&self, name: &Spanned<String>, table: &ClientTable) -> Result<Client, Failure> {
        let keys = [table.card.as_ref(), table.fingerprint.as_ref()];
        let identity = self.identity(self.line(name), name.get_ref(), keys, CLIENT)?;
        let live = self.parsed(table.live_budget.as_ref(), parse_quota)?;
        let history = self.parsed(table.history_budget.as_ref(), parse_quota)?;
        if live.is_some() != history.is_some() {
            return Err(self.error(name, "give both live_budget and history_budget, or neither"));
        }
        let budget = live.zip(history);
        let rights = normalized(&Rights {
            read: table.read.iter().map(Bytes::from).collect(),
            write: table.write.iter().map(Bytes::from).collect(),
            administer: false,
            users: table.users,
            snapshots: table.snapshots,
            logins: table.logins,
            budget: budget.map(|(live, history)| Budget { live_bytes: live.bytes(), history_bytes: history.bytes() }),
            account: self.parsed(table.account.as_ref(), parse_name)?,
        });
        let rights =
            within_limits(rights).map_err(|failure| self.error(name, failure.message().unwrap_or_default()))?;
        let theft = match &table.stolen_after {
            Some(after) if *after.get_ref() < 1 => return Err(self.error(after, "a revision is 1 or more")),
            Some(after) => {
                Some(Theft { after: Revision::new(*after.get_ref()), overwrites: table.overwrite_conflicts })
            }
            None if table.overwrite_conflicts => return Err(self.error(name, "overwrite_conflicts needs stolen_after")),
            None => None,
        };
        Ok(Client { name: name.get_ref().clone(), identity, rights, theft, is_suspended: table.suspended })
    }

    fn restore(&self, RestoreTable { time, first_revision }: &RestoreTable) -> Result<Restore, Failure> {
        let parsed = humantime::parse_rfc3339(&time.get_ref().to_string());
        let parsed = parsed.map_err(|_| self.error(time, "write the time in UTC, like 2027-01-08T09:30:00Z"))?;
        if first_revision.is_some_and(|first| !(1..=Origin::SEQ_MAX.get()).contains(&first)) {
            return Err(self.error(time, format_args!("first_revision lies between 1 and {}", Origin::SEQ_MAX)));
        }
        Ok(Restore { line: self.line(time), time: parsed, first_revision: *first_revision })
    }
}

#[cfg(test)]
mod tests;
