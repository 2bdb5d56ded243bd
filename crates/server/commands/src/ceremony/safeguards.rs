//! The options for the edition, the kind of governance and the retention, and what an edition recommends for them.
//!
//! An edition fills in only the terms that no option names, and that a running cluster still has at the defaults of the
//! first releases. So it replaces nothing that the operators have moved away from those defaults.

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
    /// Use the newest rules, and all that the manual recommends: etcd's data model, speculative-pbft, joint governance
    /// and a retention of 7 days. Other options override single terms. The only edition is 2027
    #[arg(long, value_name = "YEAR")]
    pub(crate) edition: Option<Edition>,
    /// Who decides about clients, users and alarms: with `joint` the operators vote, and with `individual` each of them
    /// can do everything alone [default: joint with --edition, otherwise individual]
    #[arg(long, value_name = "KIND", hide_possible_values = true)]
    pub(crate) governance: Option<Deciders>,
    /// Under joint governance, for how long every change is kept with its author and can be undone, e.g. 7days, or
    /// `none`. A cluster that has a retention always keeps one
    #[arg(long, value_name = "TIME", value_parser = given_retention)]
    pub(crate) retention: Option<GivenRetention>,
    /// Under a retention, how much a client may store that has no budget of its own [default: half of the quota]
    #[arg(long, value_name = "SIZE", value_parser = parse_quota)]
    pub(crate) live_budget: Option<Quota>,
    /// How much history such a client may cause within the retention [default: 32GiB for each week of the retention
    /// with --edition, otherwise four times the quota]
    #[arg(long, value_name = "SIZE", value_parser = parse_quota)]
    pub(crate) history_budget: Option<Quota>,
}

fn given_retention(text: &str) -> Result<GivenRetention, String> {
    if text == "none" { Ok(GivenRetention::None) } else { parse_retention(text).map(GivenRetention::Seconds) }
}

impl Safeguards {
    /// What the newest edition recommends.
    pub(crate) fn recommended() -> Self {
        Self { edition: Some(Edition::NEWEST), ..Self::default() }
    }

    /// Whether a cluster that has had the descriptor `before` so far gets an edition that it lacks.
    pub(crate) fn adopts_edition(&self, before: Option<&Descriptor>) -> bool {
        self.edition > before.and_then(Descriptor::edition)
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
        let (is_joint, edition) = (self.is_joint(before), self.edition.max(before.and_then(Descriptor::edition)));
        let retention = self.retention_seconds(before)?;
        let retention = retention.map(|seconds| Retention { seconds, budget: self.budget(seconds, before, service) });
        let has_rules = is_joint || edition.is_some() || before.is_some_and(|before| before.rules().is_some());
        Ok(has_rules.then_some(Rules { is_joint, registry: None, retention, edition }))
    }

    fn retention_seconds(&self, before: Option<&Descriptor>) -> Result<Option<u64>, Failure> {
        let (old, is_joint) = (before.and_then(Descriptor::retention), self.is_joint(before));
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
        let quota = StoreName::parse(service).and_then(StoreName::quota).unwrap_or(Quota::OF_ETCD).bytes();
        let earlier_default = 4 * quota;
        let recommended = Budget::recommended(seconds, quota);
        let old = before.and_then(Descriptor::retention).map(|old| old.budget);
        let history_bytes = match old.map(|old| old.history_bytes) {
            Some(old) if old == earlier_default && self.adopts_edition(before) => old.max(recommended.history_bytes),
            Some(old) => old,
            None if self.edition.or(before.and_then(Descriptor::edition)).is_some() => recommended.history_bytes,
            None => earlier_default,
        };
        let live_bytes = old.unwrap_or(recommended).live_bytes;
        Budget {
            live_bytes: self.live_budget.map_or(live_bytes, Quota::bytes),
            history_bytes: self.history_budget.map_or(history_bytes, Quota::bytes),
        }
    }
}
