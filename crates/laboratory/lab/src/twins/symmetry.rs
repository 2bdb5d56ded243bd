//! The scenarios of one choice of twins, up to symmetry: their number, and which has which number.
//!
//! A group of renamings acts on sequences of partitions, one partition for each round, by renaming a whole sequence
//! alike. The representative of an orbit is built round by round: the partition of a round is the least of its orbit
//! under those renamings that leave all earlier rounds unchanged. Each orbit has exactly one representative: two of
//! them would have the same first round, the least of its orbit, so a renaming that leaves this round unchanged would
//! turn one into the other, and so on for each later round. The number of orbits follows from Burnside's lemma: it is
//! the average number of sequences that a renaming leaves unchanged.

use super::partition::{Partition, Renaming, permutations};

/// The number of renamings times the number of partitions, at most.
const WORK_MAX: usize = 32 << 20;

/// The nodes for a choice of twins: replicas without a twin in order, then both copies of each of the others.
#[derive(Clone, Debug)]
pub(super) struct Nodes {
    /// Whether each replica without a twin may be renamed, in order.
    pub(super) honest: Vec<bool>,
    /// Whether each replica with a twin may be renamed.
    pub(super) twins: Vec<bool>,
}

/// The renamings for one choice of twins, and the partitions that they act on.
#[derive(Clone, Debug)]
pub(super) struct Symmetry {
    nodes: usize,
    renamings: Vec<Renaming>,
    partitions: Vec<Partition>,
    /// How many partitions each renaming leaves unchanged.
    fixed: Vec<u64>,
    /// The orbits in the first round.
    first: Vec<Orbit>,
}

/// Partitions that renamings turn into each other.
#[derive(Clone, Debug)]
struct Orbit {
    least: Partition,
    /// The renamings that leave `least` unchanged.
    stabilizer: Vec<usize>,
}

impl Nodes {
    /// The number of nodes.
    pub(super) fn len(&self) -> usize {
        self.honest.len() + 2 * self.twins.len()
    }

    fn copies(&self, twin: usize) -> [usize; 2] {
        [0, 1].map(|copy| self.honest.len() + 2 * twin + copy)
    }

    /// All allowed renamings: of replicas without a twin, of replicas with one, and of the two copies of each.
    fn renamings(&self) -> Vec<Renaming> {
        let free = |may: &[bool]| -> Vec<usize> { (0..may.len()).filter(|&which| may[which]).collect() };
        let honest = free(&self.honest);
        let twins = free(&self.twins);
        let mut renamings = vec![Renaming::identity()];
        renamings = permutations(&honest).iter().flat_map(|to| with(&renamings, &honest, to)).collect();
        let pairs = |twins: &[usize]| -> Vec<usize> { twins.iter().flat_map(|&twin| self.copies(twin)).collect() };
        renamings = permutations(&twins).iter().flat_map(|to| with(&renamings, &pairs(&twins), &pairs(to))).collect();
        for twin in 0..self.twins.len() {
            let [one, other] = self.copies(twin);
            let swapped: Vec<Renaming> = renamings.iter().map(|renaming| renaming.swapped(one, other)).collect();
            renamings.extend(swapped);
        }
        renamings
    }
}

fn with(renamings: &[Renaming], from: &[usize], to: &[usize]) -> Vec<Renaming> {
    renamings.iter().map(|renaming| renaming.with(from, to)).collect()
}

impl Symmetry {
    /// The symmetry for partitions of these nodes into at most `blocks` blocks. None if there are too many.
    pub(super) fn new(nodes: &Nodes, blocks: usize) -> Option<Self> {
        let partitions = Partition::all(nodes.len(), blocks);
        let renamings = nodes.renamings();
        if renamings.len().saturating_mul(partitions.len()) > WORK_MAX {
            return None;
        }
        let nodes = nodes.len();
        let fixed = |renaming: &Renaming| {
            partitions.iter().filter(|partition| partition.renamed(renaming, nodes) == **partition).count() as u64
        };
        let fixed = renamings.iter().map(fixed).collect();
        let mut symmetry = Self { nodes, renamings, partitions, fixed, first: Vec::new() };
        let all: Vec<usize> = (0..symmetry.renamings.len()).collect();
        symmetry.first = symmetry.orbits(&all);
        Some(symmetry)
    }

    /// The number of sequences of `rounds` partitions, without regard to symmetry.
    pub(super) fn before(&self, rounds: u32) -> Option<u64> {
        (self.partitions.len() as u64).checked_pow(rounds)
    }

    /// The number of sequences up to symmetry.
    pub(super) fn after(&self, rounds: u32) -> Option<u64> {
        let all: Vec<usize> = (0..self.renamings.len()).collect();
        self.count(&all, rounds)
    }

    /// The number of sequences up to some of the renamings.
    fn count(&self, group: &[usize], rounds: u32) -> Option<u64> {
        let fixed = group.iter().map(|&renaming| u128::from(self.fixed[renaming]).checked_pow(rounds));
        let sum = fixed.into_iter().try_fold(0_u128, |sum, fixed| sum.checked_add(fixed?))?;
        u64::try_from(sum / group.len() as u128).ok()
    }

    /// The orbits of partitions under some of the renamings, in order.
    fn orbits(&self, group: &[usize]) -> Vec<Orbit> {
        let orbit = |partition: &Partition| {
            let mut stabilizer = Vec::new();
            for &renaming in group {
                let renamed = partition.renamed(&self.renamings[renaming], self.nodes);
                if renamed < *partition {
                    return None;
                }
                if renamed == *partition {
                    stabilizer.push(renaming);
                }
            }
            Some(Orbit { least: *partition, stabilizer })
        };
        self.partitions.iter().filter_map(orbit).collect()
    }

    /// The representative with this number, if there is one.
    pub(super) fn sequence(&self, mut number: u64, rounds: u32) -> Option<Vec<Partition>> {
        let mut sequence = Vec::new();
        let mut group: Vec<usize> = Vec::new();
        for left in (0..rounds).rev() {
            let later;
            let orbits = if sequence.is_empty() {
                &self.first
            } else {
                later = self.orbits(&group);
                &later
            };
            let mut found = None;
            for orbit in orbits {
                let inside = self.count(&orbit.stabilizer, left)?;
                if number < inside {
                    found = Some(orbit);
                    break;
                }
                number -= inside;
            }
            let orbit = found?;
            sequence.push(orbit.least);
            group = orbit.stabilizer.clone();
        }
        (number == 0).then_some(sequence)
    }
}
