//! The passes that try to make a failing run shorter. Each keeps the shortest failing run so far.

use super::{Progress, Search};
use crate::attack::Attack;
use crate::campaign::Next;
use crate::setup::Setup;
use synod_kernel::ReplicaId;
use synod_sim::options::{Lower, MILLISECOND};
use synod_testkit::chooser::{Choice, Seeded};

/// Seeds that are tried in each small world whose only faults are corrupted replicas.
const CALM_SEEDS: u64 = 20;
/// Seeds that are tried in each small world with all faults of the original run.
const FAULTY_SEEDS: u64 = 250;
/// How long a small world has faults, in microseconds.
const FAULT_PERIOD: u64 = 200 * MILLISECOND;
/// Options that cause faults besides the periodic ones.
const CALM: [&str; 6] = ["loss", "duplicate", "spike", "damage", "outsiders", "skew"];
/// The number of blocks into which the choices are divided at first.
const BLOCKS: usize = 8;

/// Lowers options to these values, if they are higher.
fn lower_to(setup: &mut Setup, numbers: &[(&str, u64)]) {
    let now = setup.numbers();
    for (name, value) in numbers {
        if now.iter().any(|number| number.name == *name && number.value > *value) {
            // An option whose bounds exclude the value is left as it is.
            let _ = setup.set(name, *value);
        }
    }
}

/// Makes the first replicas the corrupted ones, and the next ones the frail ones: so the first primary is among them.
fn rename(setup: &mut Setup) {
    let mut ids = setup.options.membership.replicas();
    let mut take = |count: usize| -> Vec<ReplicaId> { ids.by_ref().take(count).collect() };
    setup.options.corrupt = take(setup.options.corrupt.len());
    setup.options.frail = take(setup.options.frail.len());
}

impl<W: FnMut(&Progress) -> Next> Search<W> {
    /// Tries a few small worlds with new seeds, the smallest first.
    pub(super) fn start_small(&mut self) {
        let mut small = self.best.setup.clone();
        lower_to(&mut small, &[("clients", 1), ("operations at most", 1), ("outstanding", 1)]);
        lower_to(&mut small, &[("heal at", FAULT_PERIOD), ("pause at most", 10 * MILLISECOND)]);
        rename(&mut small);
        let mut calm = small.clone();
        for number in small.numbers().iter().filter(|number| number.lower == Lower::OnlyZeroIsCalmer) {
            // The faults of a long run have to fit into a short one.
            lower_to(&mut small, &[(number.name, FAULT_PERIOD / 2)]);
            lower_to(&mut calm, &[(number.name, 0)]);
        }
        calm.options.frail.clear();
        lower_to(&mut calm, &CALM.map(|name| (name, 0)));
        lower_to(&mut calm, &[("delay at most", MILLISECOND)]);
        for requests in [1, 2, 4, 8] {
            for (world, seeds) in [(&calm, CALM_SEEDS), (&small, FAULTY_SEEDS)] {
                let mut world = world.clone();
                lower_to(&mut world, &[("requests", requests)]);
                if (0..seeds).any(|seed| self.attempt_with(&world, Seeded::new(seed))) {
                    return;
                }
            }
        }
    }

    /// Makes the first replicas the corrupted ones: so the first primary is among them.
    pub(super) fn rename_liars(&mut self) {
        let mut setup = self.best.setup.clone();
        rename(&mut setup);
        let choices = self.best.choices.clone();
        self.attempt(&setup, &choices);
    }

    /// Lowers each option as far as possible: to its lowest value, or else by bisection.
    pub(super) fn lower_options(&mut self) {
        for number in self.best.setup.numbers() {
            let lowest = number.bounds.0;
            let mut value = number.value;
            if number.lower == Lower::Different || value <= lowest || self.lowers(number.name, lowest) {
                continue;
            }
            if number.lower == Lower::OnlyZeroIsCalmer {
                continue;
            }
            // Bisection: the smallest value that still fails lies between `passes` and `value`.
            let mut passes = lowest;
            while value - passes > 1 {
                let middle = passes + (value - passes) / 2;
                if self.lowers(number.name, middle) {
                    value = middle;
                } else {
                    passes = middle;
                }
            }
        }
    }

    fn lowers(&mut self, name: &str, value: u64) -> bool {
        let mut setup = self.best.setup.clone();
        if setup.set(name, value).is_err() {
            return false;
        }
        let choices = self.best.choices.clone();
        self.attempt(&setup, &choices)
    }

    /// Removes corrupted and frail replicas one by one, as long as the run fails.
    pub(super) fn free_liars(&mut self) {
        let mut position = 0;
        while position < self.best.setup.options.frail.len() {
            let mut setup = self.best.setup.clone();
            setup.options.frail.remove(position);
            let choices = self.best.choices.clone();
            if !self.attempt(&setup, &choices) {
                position += 1;
            }
        }
        position = 0;
        while position < self.best.setup.options.corrupt.len() {
            let mut setup = self.best.setup.clone();
            setup.options.corrupt.remove(position);
            if setup.options.corrupt.is_empty() {
                setup.attack = Attack::NONE;
            }
            let choices = self.best.choices.clone();
            if !self.attempt(&setup, &choices) {
                position += 1;
            }
        }
    }

    /// Cuts off choices at the end, which are answered with 0 then: many at first, then fewer.
    pub(super) fn cut_the_tail(&mut self) {
        let mut size = self.best.choices.len();
        while size > 0 {
            let keep = self.best.choices.len().saturating_sub(size);
            if !self.tries(|choices| choices.truncate(keep)) || self.best.choices.is_empty() {
                size /= 2;
            }
        }
    }

    /// Replaces whole blocks of answers by 0, from large blocks to single answers.
    pub(super) fn calm_blocks(&mut self) {
        self.blocks(
            |block| block.iter().any(|choice| choice.answer > 0),
            |choices, from, to| {
                for choice in &mut choices[from..to] {
                    choice.answer = 0;
                }
            },
        );
    }

    /// Leaves out whole blocks of choices, so that later answers come earlier.
    pub(super) fn leave_out_blocks(&mut self) {
        self.blocks(|_| true, |choices, from, to| drop(choices.drain(from..to)));
    }

    /// Applies a change to every block that `is_worth` it, from the last to the first, in smaller and smaller blocks.
    fn blocks(&mut self, is_worth: impl Fn(&[Choice]) -> bool, change: impl Fn(&mut Vec<Choice>, usize, usize)) {
        let mut size = self.best.choices.len().div_ceil(BLOCKS);
        while size > 0 && !self.is_over {
            let mut to = self.best.choices.len();
            while to > 0 && !self.is_over {
                let from = to.saturating_sub(size);
                if is_worth(&self.best.choices[from..to]) {
                    self.tries(|choices| change(choices, from, to));
                }
                to = from.min(self.best.choices.len());
            }
            size /= 2;
        }
    }

    /// Lowers each answer as far as possible.
    pub(super) fn lower_answers(&mut self) {
        let mut position = 0;
        while position < self.best.choices.len() && !self.is_over {
            let mut passes = 0;
            while let Some(Choice { answer, .. }) = self.best.choices.get(position)
                && *answer > passes + 1
                && !self.is_over
            {
                let middle = passes + (answer - passes) / 2;
                if !self.tries(|choices| choices[position].answer = middle) {
                    passes = middle;
                }
            }
            position += 1;
        }
    }

    fn tries(&mut self, change: impl FnOnce(&mut Vec<Choice>)) -> bool {
        let mut choices = self.best.choices.clone();
        change(&mut choices);
        let setup = self.best.setup.clone();
        self.attempt(&setup, &choices)
    }
}
