//! Who governs in each epoch, and how. An operator goes by the number of the client with which it votes.
//!
//! At most one operator is faulty: the traitor. It is in office from the start, and one of the changes dismisses it.

use super::{ADMINISTRATOR, CHANGES, COLLEAGUES, GUEST, HEIR, ROGUE, SUSPECT, TRAITOR, WORKER, draw_rights};
use crate::dice::Dice;
use std::collections::BTreeMap;
use synod_governance::Rights;

/// How decisions are made, which also determines the format of the descriptor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Form {
    /// Each administrator decides alone, in a format before 4.
    Early,
    /// The same in format 4.
    Individual,
    Joint,
}

/// The government of one epoch.
#[derive(Clone, Debug)]
pub(crate) struct Government {
    pub(crate) form: Form,
    pub(crate) operators: Vec<usize>,
    pub(crate) administrators: Vec<usize>,
    /// The clients with which the epoch begins, if the descriptor names them.
    pub(crate) registry: Option<BTreeMap<usize, Rights>>,
}

impl Government {
    /// g: how many operators may be faulty.
    pub(crate) const FAULTY: u16 = 1;

    /// For each epoch: three correct operators with one administrator, who perhaps change to format 4.
    pub(super) fn draw_correct(dice: &mut Dice) -> Vec<Self> {
        let early = 1 + dice.below(2 * CHANGES);
        let government = |epoch| Self {
            form: if epoch < early { Form::Early } else { Form::Individual },
            operators: vec![ADMINISTRATOR, COLLEAGUES[0], COLLEAGUES[1]],
            administrators: vec![ADMINISTRATOR],
            registry: None,
        };
        (0..=CHANGES).map(government).collect()
    }

    /// For each epoch: operators who all administer, and who remove or replace the traitor at some time.
    pub(super) fn draw_with_traitor(dice: &mut Dice) -> Vec<Self> {
        let adoption = dice.pick(&[0, 0, 0, 0, 1, 1, 2, 2, CHANGES + 1, CHANGES + 1]);
        let (joint, dismissal) = (adoption..CHANGES + usize::from(dice.percent(80)), dice.pick(&[1, 2, 2, 3, 3]));
        let mut operators = vec![ADMINISTRATOR, COLLEAGUES[0], COLLEAGUES[1]];
        operators.insert(dice.below(operators.len() + 1), TRAITOR);
        let mut government = |epoch| {
            if epoch == dismissal {
                operators.retain(|operator| *operator != TRAITOR);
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
            Self { form, operators: operators.clone(), administrators: operators.clone(), registry }
        };
        (0..=CHANGES).map(&mut government).collect()
    }

    pub(crate) fn is_joint(&self) -> bool {
        self.form == Form::Joint
    }

    pub(crate) fn has_traitor(&self) -> bool {
        self.operators.contains(&TRAITOR)
    }

    pub(crate) fn position(&self, operator: usize) -> Option<u16> {
        (0..).zip(&self.operators).find(|(_, it)| **it == operator).map(|(position, _)| position)
    }
}

/// The clients that correct operators keep. The rogue and the worker never lose a right, because they must not fail.
fn draw_registry(form: Form, dice: &mut Dice) -> BTreeMap<usize, Rights> {
    let mut registry = BTreeMap::from([(ROGUE, Rights::full()), (WORKER, Rights::full())]);
    for (client, chance) in [(SUSPECT, 85), (GUEST, 70), (ADMINISTRATOR, if form == Form::Joint { 25 } else { 0 })] {
        if dice.percent(chance) {
            registry.insert(client, draw_rights(dice));
        }
    }
    registry
}
