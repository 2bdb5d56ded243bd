//! A bounded family of scenarios, numbered from 0.

use super::partition::{NODES_MAX, Partition};
use super::symmetry::{Nodes, Symmetry};
use std::collections::BTreeSet;
use std::fmt;
use synod_kernel::{Membership, ReplicaId, View};

/// Rounds of a scenario, at most.
pub const ROUNDS_MAX: u32 = 20;

/// The bounds of a family of scenarios.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bounds {
    /// The members of the cluster.
    pub membership: Membership,
    /// How many of them have a twin.
    pub twins: u16,
    /// How many rounds there are.
    pub rounds: u32,
    /// The number of blocks in each round, at most.
    pub blocks: usize,
    /// Replicas that lead one of the first `views` views are distinguished.
    pub views: u64,
}

/// All scenarios within bounds, up to symmetry.
#[derive(Clone, Debug)]
pub struct Family {
    bounds: Bounds,
    choices: Vec<Choice>,
    before: u64,
    len: u64,
}

/// One choice of replicas with twins, up to symmetry.
#[derive(Clone, Debug)]
struct Choice {
    twins: Vec<ReplicaId>,
    symmetry: Symmetry,
    len: u64,
}

/// Which replicas have a twin, and the partition in each round.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Scenario {
    /// The replicas with a twin, in order.
    pub twins: Vec<ReplicaId>,
    nodes: usize,
    rounds: Vec<Partition>,
}

/// Why there is no such family.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FamilyError {
    /// No replica has a twin, or more than there are.
    Twins,
    /// There are no rounds, or too many.
    Rounds,
    /// Fewer than two blocks are no partition, and more than there can be nodes are useless.
    Blocks,
    /// Too many nodes.
    Nodes(usize),
    /// There are too many scenarios or symmetries to count them.
    TooLarge,
}

impl fmt::Display for FamilyError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Twins => write!(f, "at least one replica has a twin, and at most all have"),
            Self::Rounds => write!(f, "there are between 1 and {ROUNDS_MAX} rounds"),
            Self::Blocks => write!(f, "there are between 2 and {NODES_MAX} blocks"),
            Self::Nodes(nodes) => write!(
                f,
                "replicas and their twins are {nodes} together, and scenarios of at most {NODES_MAX} can be numbered"
            ),
            Self::TooLarge => {
                write!(
                    f,
                    "there are too many scenarios to be numbered; take fewer rounds or blocks, or tell more apart"
                )
            }
        }
    }
}

impl std::error::Error for FamilyError {}

impl Family {
    /// Counts and numbers the scenarios within these bounds.
    ///
    /// # Errors
    /// If there are none, or too many to be numbered.
    pub fn new(bounds: Bounds) -> Result<Self, FamilyError> {
        let Bounds { membership, twins, rounds, blocks, .. } = bounds;
        let replicas = usize::from(membership.size());
        let nodes = replicas + usize::from(twins);
        if twins == 0 || usize::from(twins) > replicas {
            return Err(FamilyError::Twins);
        }
        if !(1..=ROUNDS_MAX).contains(&rounds) {
            return Err(FamilyError::Rounds);
        }
        if !(2..=NODES_MAX).contains(&blocks) {
            return Err(FamilyError::Blocks);
        }
        if nodes > NODES_MAX {
            return Err(FamilyError::Nodes(nodes));
        }
        let leads = bounds.leads();
        let mut family = Self { bounds, choices: Vec::new(), before: 0, len: 0 };
        for (chosen, ways) in choose_twins(membership, usize::from(twins), &leads) {
            let symmetry = family.symmetry(&chosen, &leads)?;
            let add = |sum: u64, more: Option<u64>| sum.checked_add(more?);
            let len = symmetry.after(rounds).ok_or(FamilyError::TooLarge)?;
            let before = symmetry.before(rounds).and_then(|before| before.checked_mul(ways));
            family.before = add(family.before, before).ok_or(FamilyError::TooLarge)?;
            family.len = add(family.len, Some(len)).ok_or(FamilyError::TooLarge)?;
            family.choices.push(Choice { twins: chosen, symmetry, len });
        }
        Ok(family)
    }

    fn symmetry(&self, twins: &[ReplicaId], leads: &BTreeSet<ReplicaId>) -> Result<Symmetry, FamilyError> {
        let honest = self.bounds.membership.replicas().filter(|id| !twins.contains(id));
        let nodes = Nodes {
            honest: honest.map(|id| !leads.contains(&id)).collect(),
            twins: twins.iter().map(|id| !leads.contains(id)).collect(),
        };
        Symmetry::new(&nodes, self.bounds.blocks).ok_or(FamilyError::TooLarge)
    }

    /// The bounds of the family.
    pub const fn bounds(&self) -> &Bounds {
        &self.bounds
    }

    /// The number of scenarios if all replicas and all copies are distinguished.
    pub const fn before_symmetry(&self) -> u64 {
        self.before
    }

    /// The number of scenarios up to symmetry.
    pub const fn len(&self) -> u64 {
        self.len
    }

    /// Always false: there is always the scenario without partitions.
    pub const fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The scenario with this number, if there is one.
    pub fn scenario(&self, mut number: u64) -> Option<Scenario> {
        for Choice { twins, symmetry, len } in &self.choices {
            if number < *len {
                let rounds = symmetry.sequence(number, self.bounds.rounds)?;
                let nodes = usize::from(self.bounds.membership.size()) + twins.len();
                return Some(Scenario { twins: twins.clone(), nodes, rounds });
            }
            number -= len;
        }
        None
    }
}

impl Bounds {
    /// The replicas that lead one of the views in which replicas are distinguished.
    fn leads(&self) -> BTreeSet<ReplicaId> {
        let views = self.views.min(self.membership.size().into());
        (0..views).map(|view| self.membership.primary(View::new(view))).collect()
    }
}

impl Scenario {
    /// The block of every node in every round, in the order in which a world asks for them: honest replicas by number,
    /// then the two copies of each replica with a twin.
    pub fn blocks(&self) -> impl Iterator<Item = usize> {
        self.rounds.iter().flat_map(|partition| (0..self.nodes).map(|node| partition.block(node)))
    }
}

/// The choices of replicas with twins, up to symmetry, and how many choices each stands for. Among replicas that lead
/// none of the views, the first are taken.
fn choose_twins(membership: Membership, twins: usize, leads: &BTreeSet<ReplicaId>) -> Vec<(Vec<ReplicaId>, u64)> {
    let others: Vec<ReplicaId> = membership.replicas().filter(|id| !leads.contains(id)).collect();
    let mut choices = Vec::new();
    for chosen in subsets(&leads.iter().copied().collect::<Vec<_>>()) {
        let Some(more) = twins.checked_sub(chosen.len()).filter(|more| *more <= others.len()) else { continue };
        let ways = subsets(&others).into_iter().filter(|subset| subset.len() == more).count() as u64;
        let mut all: Vec<ReplicaId> = chosen.into_iter().chain(others[..more].iter().copied()).collect();
        all.sort_unstable();
        choices.push((all, ways));
    }
    choices.sort_unstable();
    choices
}

/// All subsets of at most [`NODES_MAX`] replicas.
fn subsets(things: &[ReplicaId]) -> Vec<Vec<ReplicaId>> {
    let subset = |bits: u32| {
        let inside = |member: &(usize, &ReplicaId)| bits & (1 << member.0) != 0;
        things.iter().enumerate().filter(inside).map(|(_, id)| *id).collect()
    };
    (0..1 << things.len()).map(subset).collect()
}
