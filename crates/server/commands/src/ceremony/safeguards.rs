//! The options for the edition, the kind of governance and the retention, and what an edition recommends for them.
//!
//! Every new cluster has an edition. When a running cluster adopts its first, the edition fills in only the terms that
//! no option names, and that are still at the defaults of the first releases. So it replaces nothing that the operators
//! have moved away from those defaults.

use super::text::misuse;
use crate::arguments::{parse_quota, parse_retention};
use crate::failure::Failure;
use clap::{Args, ValueEnum};
use synod_kernel::Protocol;
use synod_kernel::descriptor::{Budget, Descriptor, Edition, Retention, Rules, ServiceName};
use synod_stores::name::StoreName;
use synod_stores::quota::Quota;

/// Who decides about clients, users and alarms.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Deciders {
    Joint,
    Individual,
}

/// The value of `--retention`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum GivenRetention {
    None,
    Seconds(u64),
}

/// The options that were given. A new cluster has defaults for the others, and a change keeps them.
#[derive(Args, Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Safeguards {
    /// The replicated rules, and the defaults of the other terms: etcd's data model, speculative-pbft, joint governance
    /// and a retention of 7 days. The editions are 2027 and 2028 [default for a new cluster: the newest]
    #[arg(long, value_name = "YEAR")]
    pub(crate) edition: Option<Edition>,
    /// Who decides about clients, users and alarms: with `joint` the operators vote, and with `individual` each of them
    /// can do everything alone [default for a new cluster: joint]
    #[arg(long, value_name = "KIND", hide_possible_values = true)]
    pub(crate) governance: Option<Deciders>,
    /// Under joint governance, for how long every change is kept with its author and can be undone, e.g. 30days, or
    /// `none`. A cluster that has a retention always keeps one [default for a new cluster: 7days]
    #[arg(long, value_name = "TIME", value_parser = given_retention)]
    pub(crate) retention: Option<GivenRetention>,
    /// Under a retention, how much a client may store that has no budget of its own [default: half of the quota]
    #[arg(long, value_name = "SIZE", value_parser = given_budget)]
    pub(crate) live_budget: Option<u64>,
    /// How much history such a client may cause within the retention [default: 32GiB for each week of the retention]
    #[arg(long, value_name = "SIZE", value_parser = given_budget)]
    pub(crate) history_budget: Option<u64>,
}

fn given_retention(text: &str) -> Result<GivenRetention, String> {
    if text == "none" { Ok(GivenRetention::None) } else { parse_retention(text).map(GivenRetention::Seconds) }
}

fn given_budget(text: &str) -> Result<u64, String> {
    parse_quota(text).map(Quota::bytes)
}

impl Safeguards {
    /// The edition of a cluster that has had the descriptor `before` so far.
    fn edition(&self, before: Option<&Descriptor>) -> Option<Edition> {
        match before {
            None => Some(self.edition.unwrap_or(Edition::NEWEST)),
            Some(before) => self.edition.max(before.edition()),
        }
    }

    /// Whether a cluster that has had the descriptor `before` so far gets its first edition. Under an edition
    /// the operators have chosen their terms, so a later one keeps them.
    pub(crate) fn adopts_edition(&self, before: Option<&Descriptor>) -> bool {
        self.edition(before).is_some() && before.and_then(Descriptor::edition).is_none()
    }

    /// The protocol, unless an option names one.
    pub(crate) fn protocol(&self, before: Option<&Descriptor>) -> Protocol {
        match before.map_or(Protocol::Pbft, |before| before.protocol) {
            Protocol::Pbft if self.adopts_edition(before) => Protocol::SpeculativePbft,
            kept => kept,
        }
    }

    /// Whether the operators govern jointly from now on.
    pub(crate) fn is_joint(&self, before: Option<&Descriptor>) -> bool {
        let otherwise = self.adopts_edition(before) || before.is_some_and(Descriptor::is_joint);
        self.governance.map_or(otherwise, |given| given == Deciders::Joint)
    }

    /// The rules of a cluster with this service, without a registry. None if an earlier format will do.
    pub(crate) fn rules(
        &self,
        before: Option<&Descriptor>,
        service: Option<&ServiceName>,
    ) -> Result<Option<Rules>, Failure> {
        let is_joint = self.is_joint(before);
        let edition = self.edition(before);
        let retention = self.retention_seconds(before)?;
        let retention = retention.map(|seconds| Retention { seconds, budget: self.budget(seconds, before, service) });
        let has_rules = is_joint || edition.is_some() || before.is_some_and(|before| before.rules().is_some());
        Ok(has_rules.then_some(Rules { is_joint, registry: None, retention, edition }))
    }

    fn retention_seconds(&self, before: Option<&Descriptor>) -> Result<Option<u64>, Failure> {
        let old = before.and_then(Descriptor::retention);
        let is_joint = self.is_joint(before);
        let seconds = match self.retention {
            Some(GivenRetention::Seconds(seconds)) => Some(seconds),
            Some(GivenRetention::None) if old.is_none() => None,
            Some(GivenRetention::None) => {
                return Err(misuse("a cluster that has a retention always keeps one; you can make it shorter"));
            }
            None if old.is_none() && is_joint && self.adopts_edition(before) => Some(Retention::RECOMMENDED_SECONDS),
            None => old.map(|old| old.seconds),
        };
        match seconds {
            None if self.live_budget.or(self.history_budget).is_some() => {
                Err(misuse("budgets need a retention; add --retention"))
            }
            Some(_) if !is_joint => {
                Err(misuse("a retention needs --governance joint, and a cluster that has a retention keeps both"))
            }
            None | Some(_) => Ok(seconds),
        }
    }

    /// The budget of a client that has none of its own, under a retention of so many seconds.
    fn budget(&self, seconds: u64, before: Option<&Descriptor>, service: Option<&ServiceName>) -> Budget {
        let quota = quota_bytes(service);
        let earlier_default = history_without_edition(quota);
        let recommended = Budget::recommended(seconds, quota);
        let old = before.and_then(Descriptor::retention).map(|old| old.budget);
        let history_bytes = match old.map(|old| old.history_bytes) {
            Some(old) if old == earlier_default && self.adopts_edition(before) => old.max(recommended.history_bytes),
            Some(old) => old,
            None if self.edition(before).is_some() => recommended.history_bytes,
            None => earlier_default,
        };
        let live_bytes = old.unwrap_or(recommended).live_bytes;
        Budget {
            live_bytes: self.live_budget.unwrap_or(live_bytes),
            history_bytes: self.history_budget.unwrap_or(history_bytes),
        }
    }
}

/// The quota from which the default budgets follow. A service without one counts as a store with the default quota.
pub(super) fn quota_bytes(service: Option<&ServiceName>) -> u64 {
    StoreName::parse(service).and_then(StoreName::quota).unwrap_or(Quota::OF_ETCD).bytes()
}

/// The default budget of history in a cluster without an edition.
pub(super) fn history_without_edition(quota_bytes: u64) -> u64 {
    quota_bytes.saturating_mul(4)
}
