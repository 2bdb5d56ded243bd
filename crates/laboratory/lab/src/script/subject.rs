//! How commands name something that is pending: by its kind, its sender and its receiver.

use super::Problem;
use crate::names::nearest;
use std::fmt;
use synod_kernel::process::{Message, Process};
use synod_kernel::{Address, ClientId, ReplicaId};
use synod_sim::transcript::{Act, Location, first_name};
use synod_sim::world::Action;

/// The name of a pending write of a log.
pub(super) const SYNC: &str = "Sync";

/// Something pending, as scripts see it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Subject {
    /// The name under which it is printed.
    pub(super) kind: String,
    /// The sender.
    pub(super) from: Location,
    /// The receiver.
    pub(super) to: Location,
}

/// A pattern for subjects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Selector {
    pub(super) text: String,
    kind: Option<String>,
    from: Option<Location>,
    to: Option<Location>,
    /// The sender or the receiver.
    end: Option<Location>,
}

impl Subject {
    /// The subject of an action, if the action is the arrival of a message, or a write of a log.
    pub(super) fn of<P: Process>(action: &Action<P>, clients: &[ClientId]) -> Option<Self> {
        let client =
            |id: &ClientId| clients.iter().position(|other| other == id).map_or(Location::World, Location::Client);
        let (kind, from, to) = match action {
            Action::Deliver { from, to, message } => {
                let kind = match &**message {
                    Message::Vow(vow) => first_name(vow),
                    Message::Hint(hint) => first_name(hint),
                };
                (kind, Location::Replica(*from), Location::Replica(*to))
            }
            Action::Request { from, to, .. } => {
                let from = match from {
                    Address::Replica(id) => Location::Replica(*id),
                    Address::Client(id) => client(id),
                };
                ("Request".to_owned(), from, Location::Replica(*to))
            }
            Action::Reply { from, to, .. } => ("Reply".to_owned(), Location::Replica(*from), Location::Client(*to)),
            Action::Sync { at, .. } => (SYNC.to_owned(), Location::Replica(*at), Location::Replica(*at)),
            Action::Fire { .. }
            | Action::Work { .. }
            | Action::Save { .. }
            | Action::Reboot { .. }
            | Action::Submit { .. }
            | Action::Lie { .. }
            | Action::Wake { .. }
            | Action::Query { .. }
            | Action::Ask { .. }
            | Action::Told { .. }
            | Action::Expire { .. }
            | Action::Nudge
            | Action::Crash
            | Action::PowerCut
            | Action::Partition
            | Action::Round
            | Action::Pause
            | Action::Churn
            | Action::ClockJump
            | Action::SlowDisk
            | Action::DiskFailure
            | Action::MeasureDisks
            | Action::Flip
            | Action::Heal => return None,
        };
        Some(Self { kind, from, to })
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.from == self.to {
            write!(f, "{} {}", self.kind, self.to)
        } else {
            write!(f, "{} {}>{}", self.kind, self.from, self.to)
        }
    }
}

/// Whether a typed name is this one, written as in the code or as in papers: `PrePrepare` or `PRE-PREPARE`.
pub(super) fn is_called(typed: &str, name: &str) -> bool {
    typed.replace('-', "").eq_ignore_ascii_case(name)
}

/// A replica or a client by its name: `r1` or `c0`.
pub(super) fn location(name: &str) -> Option<Location> {
    let (kind, number) = name.split_at_checked(1)?;
    match kind {
        "r" => number.parse().ok().map(|id| Location::Replica(ReplicaId::new(id))),
        "c" => number.parse().ok().map(Location::Client),
        _ => None,
    }
}

impl Selector {
    /// Parses `KIND r0>r1`, where each part may be missing.
    pub(super) fn parse(text: &str) -> Result<Self, Problem> {
        const USAGE: &str = "[KIND] [r0>r1], where `r0>` is all that r0 sends, `>r1` what r1 hears, and `r1` both";
        let mut selector = Self { text: text.to_owned(), kind: None, from: None, to: None, end: None };
        for word in text.split_whitespace() {
            let end = |name: &str| match name {
                "" => Ok(None),
                name => location(name).map(Some).ok_or(Problem::Usage(USAGE)),
            };
            let is_repeated = if let Some((from, to)) = word.split_once('>') {
                let has_route = selector.from.is_some() || selector.to.is_some();
                selector.from = end(from)?;
                selector.to = end(to)?;
                has_route
            } else if let Some(location) = location(word) {
                selector.end.replace(location).is_some()
            } else {
                selector.kind.replace(word.to_owned()).is_some()
            };
            if is_repeated {
                return Err(Problem::Usage(USAGE));
            }
        }
        Ok(selector)
    }

    /// Whether the pattern matches. It matches a write of a log only by its name.
    pub(super) fn covers(&self, subject: &Subject) -> bool {
        let is = |wanted: Option<Location>, location| wanted.is_none_or(|wanted| wanted == location);
        let is_kind = self.kind.as_ref().map_or(subject.kind != SYNC, |kind| is_called(kind, &subject.kind));
        is_kind
            && is(self.from, subject.from)
            && is(self.to, subject.to)
            && (is(self.end, subject.from) || is(self.end, subject.to))
    }

    /// The act of holding such messages back.
    pub(super) fn holds(&self) -> Act {
        let [from, to, end] = [self.from, self.to, self.end].map(|place| place.map(|place| place.to_string()));
        Act::Holds { message: self.kind.clone(), from, to, end }
    }

    /// The replicas and clients that are named.
    pub(super) fn locations(&self) -> impl Iterator<Item = Location> {
        [self.from, self.to, self.end].into_iter().flatten()
    }

    /// The error that nothing matches, with a suggestion if something has a similar name.
    pub(super) fn missing(&self, wherever: &'static str, mut there: Vec<Subject>) -> Problem {
        there.sort_unstable();
        there.dedup();
        let kinds: Vec<&str> = there.iter().map(|subject| subject.kind.as_str()).collect();
        let known = self.kind.as_ref().filter(|kind| !kinds.contains(&kind.as_str()));
        if let Some(near) = known.and_then(|kind| nearest(kind, &kinds)) {
            there = there.iter().filter(|subject| subject.kind == near).cloned().collect();
        }
        let there = there.iter().map(ToString::to_string).collect();
        Problem::NotThere { wanted: self.text.clone(), wherever, there }
    }
}
