//! The terms that a restored cluster takes over from the old one.
//!
//! A restored cluster is a new cluster, so it has the edition and its terms. But it keeps each old term that is safer
//! or larger, because nobody remembers such terms in an emergency. Options override both.

use super::review;
use super::safeguards::{GivenRetention, Safeguards, history_without_edition, quota_bytes};
use super::terms::Terms;
use synod_kernel::Protocol;
use synod_kernel::descriptor::{Budget, Descriptor, Draft, Parameters, Retention, ServiceName};

/// The terms of a review that say how a cluster is written down, and that no operator chooses.
const TECHNICAL_TERMS: [&str; 3] = ["first level", "descriptor format", "name of the service"];

impl Terms {
    /// These options, and those that keep the terms of `old` in a cluster with this service.
    pub(crate) fn inheriting(&self, old: &Draft, service: Option<&ServiceName>) -> Self {
        let descriptor = &old.descriptor;
        let own = descriptor.parameters;
        let usual = Parameters::suited_to(descriptor.protocol, &review::membership(descriptor));
        let mut terms = Self {
            safeguards: inherit_retention(&self.safeguards, old, service),
            protocol: self.protocol.or(chosen_protocol(descriptor)),
            batch_bytes: self.batch_bytes.or(if_larger(own.batch_bytes, usual.batch_bytes)),
            inherited_faulty_operators: descriptor.governance.as_ref().map_or(0, |it| it.faulty_operators),
            ..self.clone()
        };
        // The parameters of each group have to fit each other, so an option for one of them replaces the group.
        if self.window.or(self.checkpoint_interval).or(self.pipeline).is_none() {
            terms.window = if_larger(own.window, usual.window);
            terms.checkpoint_interval = if_larger(own.checkpoint_interval, usual.checkpoint_interval);
            terms.pipeline = if_larger(own.pipeline, usual.pipeline);
        }
        if self.view_timeout_ms.is_none() {
            terms.view_timeout_ms = if_larger(own.view_timeout_ms, usual.view_timeout_ms);
            let given = self.status_interval_ms;
            terms.status_interval_ms = given.or(if_larger(own.status_interval_ms, usual.status_interval_ms));
        }
        terms
    }
}

fn if_larger<T: Ord + Copy>(own: T, usual: T) -> Option<T> {
    (own > usual).then_some(own)
}

/// The old protocol, if the operators have chosen it and it is as safe as the edition's.
fn chosen_protocol(old: &Descriptor) -> Option<Protocol> {
    let was_the_default = old.protocol == Protocol::Pbft && old.edition().is_none();
    (old.protocol.survives_lies() && !was_the_default).then_some(old.protocol)
}

fn inherit_retention(given: &Safeguards, old: &Draft, service: Option<&ServiceName>) -> Safeguards {
    let Some(retention) = old.descriptor.retention() else { return given.clone() };
    let seconds = match given.retention {
        Some(GivenRetention::Seconds(seconds)) => seconds,
        None if given.is_joint(None) => retention.seconds.max(Retention::RECOMMENDED_SECONDS),
        Some(GivenRetention::None) | None => return given.clone(),
    };
    let old_quota = quota_bytes(old.service.as_ref());
    let recommended = Budget::recommended(seconds, quota_bytes(service));
    let Budget { mut live_bytes, mut history_bytes } = retention.budget;
    // A budget that the operators have chosen stays: a larger one carries their load, and a smaller one protects
    // their disks and their other clients. One that was only a default follows the new terms.
    if live_bytes == Budget::recommended(retention.seconds, old_quota).live_bytes {
        live_bytes = recommended.live_bytes;
    }
    let was_a_default = old.descriptor.edition().is_none() && history_bytes == history_without_edition(old_quota);
    // Under a longer retention, the same budget would allow a lower rate.
    if was_a_default || seconds > retention.seconds {
        history_bytes = history_bytes.max(recommended.history_bytes);
    }
    Safeguards {
        retention: Some(GivenRetention::Seconds(seconds)),
        live_budget: given.live_budget.or(Some(live_bytes)),
        history_budget: given.history_budget.or(Some(history_bytes)),
        ..given.clone()
    }
}

/// Each term that differs between two descriptors that were checked, with its values in both.
pub(crate) fn differences(old: &Draft, new: &Draft) -> Vec<(&'static str, [String; 2])> {
    let terms = |draft| review::main_terms(draft).into_iter().chain(review::other_terms(draft));
    let mut differences = Vec::new();
    for ((name, before), (_, after)) in terms(old).zip(terms(new)) {
        if before != after && !TECHNICAL_TERMS.contains(&name) {
            differences.push((name, [before, after]));
        }
    }
    differences
}

/// Says for a review how the terms of a restored cluster differ from those of the old one.
pub(crate) fn describe(old: &Draft, new: &Draft) -> String {
    let differences = differences(old, new);
    if differences.is_empty() {
        return "All terms are those of the old cluster.\n".to_owned();
    }
    let mut text = format!("These terms differ from those of the old cluster:\n  {:20} {:22} after\n", "", "before");
    for (name, [before, after]) in differences {
        text += &format!("~ {name:20} {before:22} {after}\n");
    }
    text
}
