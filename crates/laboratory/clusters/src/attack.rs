//! The attacks of replicas and of clients that a run can be under, and which of them a campaign draws for a seed.

use crate::names::UnknownName;
use crate::protocol::{Protocol, Subject, Visitor, visit};
use std::fmt;
use synod_attacks::pbft::pattern::PATTERN;
use synod_attacks::pbft::{CONSPIRE, WITH_ACCOMPLICE};
use synod_attacks::{Description, clients};
use synod_kernel::descriptor::Parameters;
use synod_sim::options::{Faults, Load, MILLISECOND, Network, Options, SECOND, Speed};
use synod_testkit::adversary::ClientAdversary;
use synod_testkit::chooser::{Chooser, Seeded};

/// Keeps the draw of attacks independent of the other draws of a seed.
const DRAW: u64 = 0xA77A_C4ED_0F5E_ED00;

/// Keeps the draw of what clients do independent of the other draws of a seed.
const DRAW_CLIENTS: u64 = 0xC11E_4750_0F5E_ED00;

/// In one of this many runs some clients lie.
const LYING_CLIENTS: usize = 3;
/// Lying clients in a run, at most.
const LYING_CLIENTS_MAX: usize = 3;

/// One of this many runs has no corrupted replicas. Only such runs damage disks and memories, because a damaged replica
/// counts as faulty.
const PEACE: usize = 8;

/// The same for protocols that tolerate only crashes. Attacks on them look like crashes and bad networks, which honest
/// replicas have anyway; and checkers learn nothing about corrupted replicas.
const PEACE_AMONG_HONEST: usize = 2;

/// Requests of a run for an attack on the pace. At one in 110 ms they outlast the first trial by more than half.
const PACED_REQUESTS: u64 = 400;
/// The factor by which a run with a slow service gets more time to end.
const SLOW_SERVICE: u64 = 5;

const WITHHOLD_CERTIFICATES: &str = "withhold-certificates";

/// The attack of the corrupted replicas of a run, or of its lying clients. None if there are none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Attack(Option<&'static Description>);

impl Attack {
    /// Nobody is corrupted.
    pub const NONE: Self = Self(None);

    /// The corrupted replicas repeat the moves of their setup. This attack is in no catalogue.
    pub const PATTERN: Self = Self(Some(&PATTERN));

    /// The attacks that can be tried on a protocol, in the order of the catalogue.
    pub fn against(protocol: Protocol) -> Vec<Self> {
        struct Descriptions;
        impl Visitor for Descriptions {
            type Output = Vec<&'static Description>;
            fn visit<S: Subject>(self, subject: S) -> Self::Output {
                subject.catalogue().iter().map(synod_attacks::Attack::description).collect()
            }
        }
        visit(protocol, Descriptions).into_iter().map(|description| Self(Some(description))).collect()
    }

    /// The attacks with which a single faulty replica breaks the protocol.
    pub fn beyond(protocol: Protocol) -> Vec<Self> {
        struct Descriptions;
        impl Visitor for Descriptions {
            type Output = Vec<&'static Description>;
            fn visit<S: Subject>(self, _: S) -> Self::Output {
                S::lies().iter().map(synod_attacks::Attack::description).collect()
            }
        }
        visit(protocol, Descriptions).into_iter().map(|description| Self(Some(description))).collect()
    }

    /// The attacks of lying clients, which can be tried on every protocol.
    pub fn by_clients() -> Vec<Self> {
        clients::catalogue().iter().map(|attack| Self(Some(attack.description()))).collect()
    }

    /// What controls all lying clients, if this is an attack of clients.
    pub(crate) fn mind_of_clients(self) -> Option<Box<dyn ClientAdversary>> {
        let its = clients::catalogue().into_iter().find(|attack| Some(attack.description()) == self.0);
        its.map(|attack| attack.adversary())
    }

    /// The attack of clients with this name, or [`Attack::NONE`] for its name.
    ///
    /// # Errors
    /// If there is no such attack.
    pub fn named_by_clients(name: &str) -> Result<Self, UnknownName> {
        let all = || [Self::NONE].into_iter().chain(Self::by_clients());
        all().find(|attack| attack.name() == name).ok_or_else(|| UnknownName {
            kind: "attack of clients",
            name: name.to_owned(),
            known: all().map(Self::name).chain(["any"]).collect(),
        })
    }

    /// Whether the attack needs lying clients to do everything that its description says.
    pub fn takes_clients(self) -> bool {
        self.name() == CONSPIRE || WITH_ACCOMPLICE.contains(&self.name())
    }

    /// Gives some attacks, in every second or third seed, what they rarely get by chance: the first primary is
    /// corrupted, no fault replaces it, and the load lasts or ends as the attack needs it.
    pub(crate) fn prepare(self, protocol: Protocol, options: &mut Options, parameters: &mut Parameters) {
        // In these seeds all requests ask for speculative answers.
        let is_paced = options.seed % 3 == 2;
        match self.name() {
            "rare-rounds" | "serve-forwarded" | "busy-work" | "starve-backup" if is_paced => {
                *parameters = pace(options, 20 * MILLISECOND);
                options.load.measures = true;
            }
            // The checker of turns looks only at such runs.
            "ask-for-views" if !options.seed.is_multiple_of(3) => {
                *parameters = pace(options, 20 * MILLISECOND);
                options.load.measures = true;
            }
            // Prompt answers keep the client from hurrying a round, so the primary has to start the last one itself.
            "none" if options.seed % 12 == 2 && protocol == Protocol::SpeculativePbft => {
                *parameters = pace(options, 20 * MILLISECOND);
                options.load.measures = true;
            }
            // A correct primary has to keep its view, although its service is slow.
            "none" if options.seed % 30 == 29 && protocol.survives_lies() => {
                // The checkers of the pace want ten tasks in a status interval, and a task has to dwarf a round trip.
                let usual = pace(options, 20 * MILLISECOND);
                *parameters = Parameters { status_interval_ms: 2500, view_timeout_ms: 5000, ..usual };
                options.load.measures = true;
                options.load.clients = 4;
                options.speed.task_max = 200 * MILLISECOND;
                options.load.requests /= 4;
                // The load takes minutes. And a nudge wakes the agents of the service, which need seconds to come to
                // rest again: nudges at the usual interval would keep the replicas from ever converging.
                options.budget *= SLOW_SERVICE;
                options.nudge_every *= SLOW_SERVICE;
            }
            "invented-clients" | "lag-in-turn" if is_paced => {
                *parameters = pace(options, 20 * MILLISECOND);
                options.heal_at = 0;
            }
            "late-commits" if is_paced => *parameters = pace(options, 300 * MILLISECOND),
            WITHHOLD_CERTIFICATES if is_paced => {
                *parameters = Parameters { status_interval_ms: 40, ..pace(options, 10 * MILLISECOND) };
                options.heal_at = SECOND / 5;
            }
            // A request and the same request twice give equal answers with different histories.
            "split-offers" if is_paced => *parameters = pace(options, 20 * MILLISECOND),
            "false-acceptances" if options.seed % 4 == 1 => return restart_backups(options, parameters),
            "unfounded" if !options.seed.is_multiple_of(3) => return change_views_often(options, parameters),
            _ if !options.seed.is_multiple_of(2) => return,
            "censor" => {
                // The other clients keep a slow service busy, which must not excuse the primary for ever.
                options.speed = Speed { sync_min: 1, sync_max: 100, task_max: 10 * MILLISECOND, ..options.speed };
                options.load = Load { clients: 4, outstanding: 4, pause_max: 0, ..options.load };
                parameters.pipeline = parameters.window;
                options.heal_at = 0;
                options.restless = true;
            }
            "late-rival" => {}
            "false-acceptances" | "shade-reports" => leave_room_for_contest(options, parameters),
            "leave-gap" => {
                options.heal_at = 10 * SECOND;
                options.load.pause_max = 0;
            }
            _ => return,
        }
        options.corrupt = options.membership.replicas().take(options.corrupt.len()).collect();
        options.network = Network::calm();
        options.faults = Faults::none();
        options.frail = Vec::new();
    }

    /// Whether the corrupted replicas ask for view after view.
    pub(crate) fn asks_for_views(self) -> bool {
        self.name() == "ask-for-views" || self == Self::PATTERN
    }

    /// Whether the corrupted replicas do nothing but withhold certificates.
    pub(crate) fn only_withholds(self) -> bool {
        self.name() == WITHHOLD_CERTIFICATES
    }

    /// Whether a single faulty replica breaks the protocol with it.
    pub fn breaks(self, protocol: Protocol) -> bool {
        Self::beyond(protocol).contains(&self)
    }

    /// The attack with this name, or [`Attack::NONE`] for its name.
    ///
    /// # Errors
    /// If there is no such attack on this protocol.
    pub fn named(name: &str, protocol: Protocol) -> Result<Self, UnknownName> {
        if name == Self::NONE.name() {
            return Ok(Self::NONE);
        }
        Self::against(protocol)
            .into_iter()
            .chain(Self::beyond(protocol))
            .find(|attack| attack.name() == name)
            .ok_or_else(|| unknown(name, protocol, &["none"]))
    }

    /// The name that is typed and printed.
    pub const fn name(self) -> &'static str {
        match self.0 {
            Some(description) => description.name,
            None => "none",
        }
    }

    /// The description of the attack.
    pub const fn description(self) -> Option<&'static Description> {
        self.0
    }
}

impl fmt::Display for Attack {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// Prepares a run with many views before the network heals. New requests keep coming although none is answered, so each
/// primary has other batches to offer than the one before it.
fn leave_room_for_contest(options: &mut Options, parameters: &mut Parameters) {
    parameters.view_timeout_ms = 10;
    parameters.window = 8 * parameters.checkpoint_interval;
    options.heal_at = 2 * SECOND;
    options.speed = Speed { sync_min: 1, sync_max: 100, task_max: 200, ..options.speed };
    options.load = Load { outstanding: 16, pause_max: 100 * MILLISECOND, broadcast: 1000, ..options.load };
}

/// Prepares a run in which the corrupted replicas get to begin several views, the first of which is view 1.
fn change_views_often(options: &mut Options, parameters: &mut Parameters) {
    parameters.view_timeout_ms = 10;
    options.corrupt = options.membership.replicas().skip(1).take(options.corrupt.len()).collect();
    options.heal_at = 2 * SECOND;
    options.load.pause_max = 2 * options.heal_at / options.load.requests;
    options.network = Network::calm();
    options.faults = Faults { churn_every: 200 * MILLISECOND, churn_max: 300 * MILLISECOND, ..Faults::none() };
    options.frail.clear();
}

/// Prepares a run in which replicas restart within the view of a correct primary, and ask a faulty backup what it has
/// accepted.
fn restart_backups(options: &mut Options, parameters: &mut Parameters) {
    // A full window would have no room for what the backup invents.
    parameters.window = 8 * parameters.checkpoint_interval;
    parameters.pipeline = 2;
    let correct = usize::from(options.membership.size()) - options.corrupt.len();
    options.corrupt = options.membership.replicas().skip(correct).collect();
    options.network = Network::calm();
    options.faults = Faults { crash_every: options.heal_at / 10, outage_max: 2 * MILLISECOND, ..Faults::none() };
    options.frail.clear();
}

/// Prepares a run in which an attack on the pace shows: the machines are fast, and one client sends request after
/// request, with pauses up to this length. Returns the parameters for it, which are those of a real cluster.
fn pace(options: &mut Options, pause_max: u64) -> Parameters {
    let alone = Load { clients: 1, outstanding: 1, operations_max: 1, broadcast: 0, programs: 0, ..options.load };
    options.load =
        Load { requests: PACED_REQUESTS, pause_max, widen: 300 * MILLISECOND, deadline: 30 * SECOND, ..alone };
    options.speed = Speed { sync_min: 1, sync_max: MILLISECOND, task_max: 200, save_max: MILLISECOND, ..options.speed };
    options.heal_at = 2 * SECOND;
    options.outsiders = false;
    // Copies of replicas with such a window take long.
    options.audit_every = 0;
    options.trial_restart_every = 0;
    options.redeliver_every = 0;
    options.repeat_steps = false;
    Parameters::default()
}

fn unknown(name: &str, protocol: Protocol, more: &[&'static str]) -> UnknownName {
    let attacks = Attack::against(protocol).into_iter().chain(Attack::beyond(protocol));
    let known = attacks.map(Attack::name).chain(more.iter().copied()).collect();
    UnknownName { kind: "attack", name: name.to_owned(), known }
}

/// Which attacks a campaign runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Assault {
    /// The same attack in every run, or none.
    Only(Attack),
    /// Each seed draws an attack, or now and then none.
    Any,
}

impl Assault {
    /// The attack in the run of this seed: a function of the seed alone. With `must_attack` it is never none.
    pub fn of(self, seed: u64, protocol: Protocol, must_attack: MustAttack) -> Attack {
        match self {
            Self::Only(attack) => attack,
            Self::Any => {
                let choose = &mut Seeded::new(seed ^ DRAW);
                let peace = if protocol.survives_lies() { PEACE } else { PEACE_AMONG_HONEST };
                if must_attack == MustAttack::No && choose.choose("peace", peace) == 0 {
                    return Attack::NONE;
                }
                let mut all = Attack::against(protocol);
                // Few attacks know the messages of a mode, and the campaigns of PBFT itself try all the others.
                if matches!(protocol, Protocol::SpeculativePbft | Protocol::LinearPbft) && choose.choose("mode", 2) == 0
                {
                    let shared = Attack::against(Protocol::Pbft);
                    all.retain(|attack| !shared.contains(attack));
                }
                all[choose.choose("attack", all.len())]
            }
        }
    }

    /// What clients do in the run of this seed, and how many of them lie: a function of the seed alone. With
    /// [`Assault::Any`] they lie in some of the runs, and with `must_attack` in all.
    pub fn of_clients(self, seed: u64, must_attack: MustAttack) -> (Attack, usize) {
        let choose = &mut Seeded::new(seed ^ DRAW_CLIENTS);
        let lies = choose.choose("lies", LYING_CLIENTS) == 0;
        let count = 1 + choose.choose("count", LYING_CLIENTS_MAX);
        let all = Attack::by_clients();
        match self {
            Self::Only(Attack::NONE) => (Attack::NONE, 0),
            Self::Only(attack) => (attack, count),
            Self::Any if lies || must_attack == MustAttack::Yes => (all[choose.choose("attack", all.len())], count),
            Self::Any => (Attack::NONE, 0),
        }
    }

    /// The attack of clients with this name, none, or any.
    ///
    /// # Errors
    /// If there is no such attack of clients.
    pub fn named_by_clients(name: &str) -> Result<Self, UnknownName> {
        if name == "any" { Ok(Self::Any) } else { Attack::named_by_clients(name).map(Self::Only) }
    }
}

/// Whether every run needs an attack.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MustAttack {
    /// No: some runs should be without.
    No,
    /// Yes: the campaign is there to see what breaks.
    Yes,
}

impl fmt::Display for Assault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Only(attack) => attack.fmt(f),
            Self::Any => f.pad("any"),
        }
    }
}

impl Assault {
    /// The attack with this name, none, or any.
    ///
    /// # Errors
    /// If there is no such attack on this protocol.
    pub fn named(name: &str, protocol: Protocol) -> Result<Self, UnknownName> {
        match name {
            "any" => Ok(Self::Any),
            name => {
                Attack::named(name, protocol).map(Self::Only).map_err(|_| unknown(name, protocol, &["any", "none"]))
            }
        }
    }
}
