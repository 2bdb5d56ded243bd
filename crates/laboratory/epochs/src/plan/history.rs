//! In which epochs a cluster has a retention and the edition, how long the retention is, and which budgets it has.

use super::government::draw_registry;
use super::{CHANGES, Form, Plan, Shape, TENANT, THIEF, number};
use crate::dice::Dice;
use synod_governance::Rights;
use synod_governance::audit::account_id;
use synod_kernel::ClientId;
use synod_kernel::descriptor::{Budget, Edition, Retention};

/// A budget that no client reaches.
const AMPLE: Budget = Budget { live_bytes: 1 << 30, history_bytes: 1 << 30 };
/// The clients that share an account in some runs, its name, and its budget, which the thief can fill.
const SHARERS: [usize; 2] = [THIEF, TENANT];
const ACCOUNT: &str = "shop";
const SHARED: Budget = Budget { live_bytes: 30_000, history_bytes: 150_000 };
/// The retentions, in seconds of the replicas' clocks. A run lasts for several of them.
const SECONDS: [u64; 3] = [5, 10, 20];
/// In one of so many seeds, a recommended cluster has an epoch without a retention, and so without accounts.
const LATE_SEEDS: u64 = 7;

impl Plan {
    /// Gives the cluster a retention from some epoch on, if it governs jointly to the end. No successor drops it.
    pub(super) fn draw_retention(&mut self, seed: u64, dice: &mut Dice) {
        let joint = self.shapes.iter().rev().take_while(|shape| shape.government.is_joint()).count();
        if joint == 0 || !(self.is_recommended || dice.percent(85)) {
            return;
        }
        let adoption = match self.is_recommended {
            true => usize::from(seed.is_multiple_of(LATE_SEEDS)),
            false => self.shapes.len() - 1 - dice.below(joint),
        };
        let tight = Budget { live_bytes: 8_000, history_bytes: dice.pick(&[25_000, 60_000, 150_000]) };
        // Only etcd's data model says why it refuses. Elsewhere a client at its budget would seem to lack a right.
        let is_tight_for_all = self.service.is_etcd(self.shapes[adoption].service) && dice.percent(25);
        let (budget, thiefs) = if is_tight_for_all { (tight, None) } else { (AMPLE, Some(tight)) };
        let mut seconds = dice.pick(&SECONDS);
        for (epoch, Shape { government, .. }) in self.shapes.iter_mut().enumerate() {
            let mut thief = Rights::full();
            let mut tenant = Rights::full();
            if epoch >= adoption {
                if dice.percent(15) {
                    seconds = dice.pick(&SECONDS);
                }
                government.retention = Some(Retention { seconds, budget });
                thief = Rights { users: true, logins: true, budget: thiefs, ..thief };
                tenant.budget = Some(AMPLE);
            }
            if epoch == adoption && government.registry.is_none() {
                government.registry = Some(draw_registry(government.form, dice));
            }
            if let Some(registry) = &mut government.registry {
                registry.extend([(THIEF, thief), (TENANT, tenant)]);
            }
        }
    }

    /// Gives the cluster an edition from some epoch on, or never. It may have the first edition for some time, or to
    /// the end. No successor goes back.
    pub(super) fn draw_edition(&mut self, dice: &mut Dice) {
        let adoption = if self.is_recommended && dice.percent(60) { 0 } else { dice.below(2 * CHANGES) };
        let newest_from = if dice.percent(60) { adoption } else { adoption + 1 + dice.below(CHANGES) };
        for (epoch, Shape { government, .. }) in self.shapes.iter_mut().enumerate().skip(adoption) {
            if government.form != Form::Early {
                government.edition = Some(if epoch >= newest_from { Edition::NEWEST } else { Edition::E2027 });
            }
        }
        if self.is_recommended && newest_from == 0 && self.can_undo(0) && dice.percent(50) {
            self.share_account();
        }
    }

    /// Lets the thief draw on the tenant's account throughout the run.
    fn share_account(&mut self) {
        self.has_shared_account = true;
        for registry in self.shapes.iter_mut().filter_map(|shape| shape.government.registry.as_mut()) {
            for client in SHARERS {
                let rights = registry.get_mut(&client).expect("every registry of a retention has it");
                rights.account = Some(ACCOUNT.to_owned());
                rights.budget = Some(SHARED);
            }
        }
    }

    /// The rights with which the operators move the tenant to a new account in this epoch. None if it shares its
    /// account with the thief, or the edition has no accounts.
    pub(crate) fn tenants_rights_in(&self, epoch: usize, account: String) -> Option<Rights> {
        let has_accounts = self.can_undo(epoch) && self.shapes[epoch].government.has_newest_edition();
        let rights = Rights { account: Some(account), budget: Some(AMPLE), ..Rights::full() };
        (has_accounts && !self.has_shared_account).then_some(rights)
    }

    /// The id of the account that pays for a client, unless a vote has moved that client.
    pub(crate) fn account_of(&self, client: ClientId) -> ClientId {
        let is_sharer = self.has_shared_account && number(client).is_some_and(|client| SHARERS.contains(&client));
        if is_sharer { account_id(ACCOUNT) } else { client }
    }

    /// Whether the switch to this epoch sets the rights of the clients that its registry keeps.
    pub(crate) fn sets_rights(&self, epoch: usize) -> bool {
        let before = epoch.checked_sub(1).map(|before| &self.shapes[before].government);
        let keeps_votes = before.is_some_and(|it| it.has_newest_edition() && it.retention.is_some() && it.faulty > 0);
        self.shapes[epoch].government.registry.is_some() && !keeps_votes
    }

    /// Whether the cluster has a retention in some epoch.
    pub(crate) fn has_retention(&self) -> bool {
        self.shapes.iter().any(|shape| shape.government.retention.is_some())
    }

    /// Whether the store of an epoch retains the earlier values of its keys, so that changes can be undone.
    pub(crate) fn can_undo(&self, epoch: usize) -> bool {
        self.shapes[epoch].government.retention.is_some() && self.service.is_etcd(self.shapes[epoch].service)
    }

    /// The budget that the registry or the descriptor gives a client when an epoch begins. None without a retention.
    pub(crate) fn budget(&self, epoch: usize, client: usize) -> Option<Budget> {
        let set_in = (0..=epoch).rev().find(|epoch| self.sets_rights(*epoch))?;
        let registry = self.shapes[set_in].government.registry.as_ref()?;
        let own = registry.get(&client).and_then(|rights| rights.budget);
        Some(own.unwrap_or(self.shapes[epoch].government.retention?.budget))
    }
}
