//! Ends the proposals that a decision has overtaken.
//!
//! Two actions are *rivals* if they decide the same matter in different ways. A ballot is cast for a change from the
//! state that its operator has seen. So it must not count once a rival has been carried out, or a faulty operator could
//! use it to take that decision back.

use super::table::{self, PROPOSALS};
use super::{Action, Authority, SystemTables};
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::ClientId;
use synod_kernel::rulebook::Overtaking;
use synod_map::MerkleMap;

/// Names the setting that an operation of the service overwrites, if there is one.
pub type SettingOf<'a> = dyn Fn(&Bytes) -> Option<Bytes> + 'a;

/// Something that an action overwrites.
#[derive(PartialEq, Eq)]
enum Matter {
    LiveBudget(ClientId),
    HistoryBudget(ClientId),
    Setting(Bytes),
}

impl Action {
    /// Whether this action and another decide the same matter in different ways.
    pub fn is_rival_of(&self, other: &Self, setting_of: &SettingOf<'_>) -> bool {
        let own = self.matters(setting_of);
        self != other && other.matters(setting_of).iter().any(|matter| own.contains(matter))
    }

    fn matters(&self, setting_of: &SettingOf<'_>) -> Vec<Matter> {
        match self {
            // A grant replaces all rights, and the budgets are among them.
            Self::Grant { client, .. } => Vec::from([Matter::LiveBudget(*client), Matter::HistoryBudget(*client)]),
            Self::Budget { client, change } => {
                let live = change.live_bytes.map(|_| Matter::LiveBudget(*client));
                let history = change.history_bytes.map(|_| Matter::HistoryBudget(*client));
                live.into_iter().chain(history).collect()
            }
            Self::Execute { operations } => operations.iter().filter_map(setting_of).map(Matter::Setting).collect(),
            // No other proposal decides these matters otherwise.
            Self::Register { .. } | Self::Revoke { .. } | Self::Resume { .. } | Self::Renew { .. } => Vec::new(),
        }
    }
}

impl Authority {
    /// Ends the open proposals that are rivals of an action which has just been carried out.
    pub fn end_rivals(&self, map: &mut MerkleMap, decided: &Action, setting_of: &SettingOf<'_>) {
        match self.rules.overtaking {
            Overtaking::Ends if !decided.matters(setting_of).is_empty() => {}
            Overtaking::Ends | Overtaking::Legacy => return,
        }
        let mut actions = Vec::from([decided.clone()]);
        if let Action::Budget { client, change } = *decided {
            let sharers = self.with_sharers(map, client).into_iter();
            actions.extend(sharers.map(|sharer| Action::Budget { client: sharer.client, change }));
        }
        let is_overtaken = |action: &Action| actions.iter().any(|decided| decided.is_rival_of(action, setting_of));
        let overtaken = SystemTables::of(map).proposals().filter(|proposal| is_overtaken(&proposal.action));
        let numbers: Vec<u64> = overtaken.map(|proposal| proposal.number).collect();
        for number in numbers {
            table::set(map, PROPOSALS, &number.to_be_bytes(), None);
        }
    }
}
