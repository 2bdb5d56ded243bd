//! Partitions of the nodes of a scenario in a normal form, and the effect of renaming nodes.

/// Nodes of a scenario, at most: replicas without a twin, and both copies of the others.
pub const NODES_MAX: usize = 10;

/// The block of each node. Blocks are numbered in the order of their first nodes, so each partition has exactly one
/// representation. Partitions have the order of their representations; in the first one, all nodes are together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Partition([u8; NODES_MAX]);

/// A permutation of the nodes: the new name of each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Renaming([u8; NODES_MAX]);

impl Partition {
    /// All partitions of `nodes` nodes into at most `blocks` blocks, in order.
    ///
    /// # Panics
    /// If there are more nodes than [`NODES_MAX`].
    pub(super) fn all(nodes: usize, blocks: usize) -> Vec<Self> {
        assert!(nodes <= NODES_MAX, "a family checks how many nodes it has");
        let mut all = vec![(Self([0; NODES_MAX]), 0_u8)];
        for node in 0..nodes {
            let longer = all.into_iter().flat_map(|(partition, used)| {
                let open = usize::from(used).saturating_add(1).min(blocks);
                (0_u8..).take(open).map(move |block| {
                    let mut longer = partition;
                    longer.0[node] = block;
                    (longer, used.max(block + 1))
                })
            });
            all = longer.collect();
        }
        all.into_iter().map(|(partition, _)| partition).collect()
    }

    /// The block of a node.
    pub(super) fn block(&self, node: usize) -> usize {
        usize::from(self.0[node])
    }

    /// The partition after renaming its nodes.
    pub(super) fn renamed(&self, renaming: &Renaming, nodes: usize) -> Self {
        let mut placed = [0_u8; NODES_MAX];
        for node in 0..nodes {
            placed[usize::from(renaming.0[node])] = self.0[node];
        }
        // The normal form numbers the blocks in the order of their first nodes, which the renaming has changed.
        let mut number = [u8::MAX; NODES_MAX];
        let mut used = 0_u8;
        let mut written = [0_u8; NODES_MAX];
        for (entry, block) in written.iter_mut().zip(placed).take(nodes) {
            let number = &mut number[usize::from(block)];
            if *number == u8::MAX {
                *number = used;
                used += 1;
            }
            *entry = *number;
        }
        Self(written)
    }
}

impl Renaming {
    /// Changes no name.
    pub(super) fn identity() -> Self {
        let mut names = [0; NODES_MAX];
        for (name, own) in names.iter_mut().zip(0_u8..) {
            *name = own;
        }
        Self(names)
    }

    /// The same renaming, except that each node in `from` becomes the one at the same index in `to`.
    ///
    /// # Panics
    /// If a node is not below [`NODES_MAX`].
    pub(super) fn with(mut self, from: &[usize], to: &[usize]) -> Self {
        for (&one, &other) in from.iter().zip(to) {
            self.0[one] = u8::try_from(other).expect("a node is below NODES_MAX");
        }
        self
    }

    /// This renaming, followed by a swap of two names.
    pub(super) fn swapped(mut self, one: usize, other: usize) -> Self {
        for name in &mut self.0 {
            if usize::from(*name) == one {
                *name = u8::try_from(other).expect("a node is below NODES_MAX");
            } else if usize::from(*name) == other {
                *name = u8::try_from(one).expect("a node is below NODES_MAX");
            }
        }
        self
    }
}

/// All permutations.
pub(super) fn permutations(things: &[usize]) -> Vec<Vec<usize>> {
    let Some((&first, rest)) = things.split_first() else { return vec![Vec::new()] };
    let insert = |order: Vec<usize>| {
        (0..=order.len()).map(move |index| {
            let mut longer = order.clone();
            longer.insert(index, first);
            longer
        })
    };
    permutations(rest).into_iter().flat_map(insert).collect()
}
