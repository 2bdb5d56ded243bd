//! Who governs in each epoch, and how. An operator goes by the number of the client with which it votes.
//!
//! If any operators are faulty, g of them are: the traitor, and its accomplice where g is 2. They are in office from
//! the start, and one of the changes dismisses them.

use super::{
    ACCOMPLICE, ADMINISTRATOR, CHANGES, COLLEAGUES, GUEST, HEIR, ROGUE, SUSPECT, TRAITOR, WORKER, draw_rights,
};
use crate::dice::Dice;
use std::collections::BTreeMap;
use std::ops::Range;
use synod_governance::Rights;
use synod_kernel::descriptor::{Edition, Retention};

/// How decisions are made, which also determines the format of the descriptor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Form {
    /// Each administrator decides alone, in a format before 4.
    Early,
    /// Each administrator decides alone, in format 4.
    Individual,
    Joint,
}

/// The government of one epoch.
#[derive(Clone, Debug)]
pub(crate) struct Government {
    pub(crate) form: Form,
    /// g: how many operators may be faulty.
    pub(crate) faulty: u16,
    pub(crate) operators: Vec<usize>,
    pub(crate) administrators: Vec<usize>,
    /// The clients with which the epoch begins, if the descriptor names them.
    pub(crate) registry: Option<BTreeMap<usize, Rights>>,
    pub(crate) retention: Option<Retention>,
    pub(crate) edition: Option<Edition>,
}

impl Government {
    /// For each epoch: three correct operators with one administrator, who perhaps change to format 4.
    pub(super) fn draw_correct(dice: &mut Dice) -> Vec<Self> {
        let early = 1 + dice.below(2 * CHANGES);
        let government = |epoch| Self {
            form: if epoch < early { Form::Early } else { Form::Individual },
            faulty: 1,
            operators: vec![ADMINISTRATOR, COLLEAGUES[0], COLLEAGUES[1]],
            administrators: vec![ADMINISTRATOR],
            registry: None,
            retention: None,
            edition: None,
        };
        (0..=CHANGES).map(government).collect()
    }

    /// The epochs in which the operators govern jointly, which may be none.
    pub(super) fn draw_joint_epochs(dice: &mut Dice) -> Range<usize> {
        let adoption = dice.pick(&[0, 0, 0, 1, 1, 1, 2, 2, CHANGES + 1, CHANGES + 1, CHANGES + 1]);
        adoption..CHANGES + usize::from(dice.percent(75))
    }

    /// For each epoch: operators who all administer, and who remove or replace the faulty ones at some time.
    pub(super) fn draw_with_traitor(joint: Range<usize>, dice: &mut Dice) -> Vec<Self> {
        let adoption = joint.start;
        let dismissal = dice.pick(&[1, 2, 2, 3, 3]);
        let faulty: u16 = if dice.percent(15) { 2 } else { 1 };
        let traitors = &[TRAITOR, ACCOMPLICE][..faulty.into()];
        let mut operators = [&[ADMINISTRATOR], &COLLEAGUES[..2 * traitors.len()]].concat();
        for traitor in traitors {
            operators.insert(dice.below(operators.len() + 1), *traitor);
        }
        let mut government = |epoch| {
            if epoch == dismissal {
                operators.retain(|operator| !traitors.contains(operator));
                if dice.percent(60) {
                    operators.insert(dice.below(operators.len() + 1), HEIR);
                }
            }
            // The traitor could block a successor in an earlier format.
            let form = match epoch {
                _ if joint.contains(&epoch) => Form::Joint,
                0 if dice.percent(60) => Form::Early,
                _ => Form::Individual,
            };
            let has_registry = epoch == adoption || epoch == dismissal || (epoch > 0 && dice.percent(15));
            let registry = has_registry.then(|| draw_registry(form, dice));
            Self {
                form,
                faulty,
                operators: operators.clone(),
                administrators: operators.clone(),
                registry,
                retention: None,
                edition: None,
            }
        };
        (0..=CHANGES).map(&mut government).collect()
    }

    pub(crate) fn has_newest_edition(&self) -> bool {
        self.edition == Some(Edition::NEWEST)
    }

    pub(crate) fn is_joint(&self) -> bool {
        self.form == Form::Joint
    }

    pub(crate) fn has_traitor(&self) -> bool {
        self.operators.contains(&TRAITOR)
    }

    /// The correct operators besides the administrator. There are at least g+1 of them.
    pub(crate) fn colleagues(&self) -> Vec<usize> {
        self.operators.iter().copied().filter(|it| COLLEAGUES.contains(it) || *it == HEIR).collect()
    }

    pub(crate) fn position(&self, operator: usize) -> Option<u16> {
        (0..).zip(&self.operators).find(|(_, it)| **it == operator).map(|(position, _)| position)
    }
}

/// The clients that correct operators keep. The rogue and the worker never lose a right, because they must not fail.
pub(super) fn draw_registry(form: Form, dice: &mut Dice) -> BTreeMap<usize, Rights> {
    let mut registry = BTreeMap::from([(ROGUE, Rights::full()), (WORKER, Rights::full())]);
    for (client, chance) in [(SUSPECT, 85), (GUEST, 70), (ADMINISTRATOR, if form == Form::Joint { 25 } else { 0 })] {
        if dice.percent(chance) {
            registry.insert(client, draw_rights(dice));
        }
    }
    registry
}
