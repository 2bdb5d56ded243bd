//! The options that a draft and a change share: everything in a descriptor but its members.

use super::safeguards::Safeguards;
use super::text::misuse;
use super::tolerance;
use crate::arguments::{parse_milliseconds, parse_quota, parse_size};
use crate::failure::Failure;
use crate::genesis::{is_etcd, protocols};
use crate::store::no_quota_for_own_service;
use clap::Args;
use synod_kernel::descriptor::{Descriptor, Governance, OperatorEntry, Parameters, ServiceName};
use synod_kernel::{ClientId, Protocol};
use synod_stores::name::{ETCD, Store, StoreName};
use synod_stores::quota::Quota;

/// The terms that were given. A draft has defaults for the others, and a change keeps them.
#[derive(Args, Clone, Debug, Default)]
#[command(next_help_heading = "Terms of the cluster")]
pub(crate) struct Terms {
    #[command(flatten)]
    pub(crate) safeguards: Safeguards,
    /// The protocol: pbft, speculative-pbft, linear-pbft or byzantine-paxos tolerate replicas that lie; paxos
    /// tolerates crashes only
    #[arg(long, value_name = "NAME", value_parser = protocols(), hide_possible_values = true)]
    pub(crate) protocol: Option<Protocol>,
    /// How many replicas may be faulty: f [default: as many as the replicas and the protocol allow, which has to be at
    /// least 1]
    #[arg(long, value_name = "F")]
    pub(crate) faults: Option<u16>,
    /// How many operators have to approve a change [default: all but --faulty-operators]
    #[arg(long, value_name = "N")]
    pub(crate) threshold: Option<u16>,
    /// How many operators may be faulty [default: f, but fewer than half of them, which has to be at least 1 unless
    /// there is only one operator]
    #[arg(long, value_name = "N")]
    pub(crate) faulty_operators: Option<u16>,
    /// What the replicas run: etcd for the store that `synod gateway` serves to etcd's clients, or the name of your own
    /// service, such as locks/1
    #[arg(long, value_name = "NAME", value_parser = ServiceName::new)]
    pub(crate) service: Option<ServiceName>,
    /// The size of the store at which all replicas refuse writes, e.g. 512MiB or 8GiB
    #[arg(long, value_name = "SIZE", value_parser = parse_quota)]
    pub(crate) quota: Option<Quota>,
    /// How many batches may be in progress after the last stable checkpoint: L, at least 2K
    #[arg(long, value_name = "L")]
    pub(crate) window: Option<u64>,
    /// How many batches lie between two checkpoints: K
    #[arg(long, value_name = "K")]
    pub(crate) checkpoint_interval: Option<u64>,
    /// How many batches the primary may have in progress at once
    #[arg(long, value_name = "N")]
    pub(crate) pipeline: Option<u64>,
    /// The maximum size of a batch, e.g. 64KiB
    #[arg(long = "batch-size", value_name = "SIZE")]
    #[arg(value_parser = |text: &str| parse_size(text, u32::MAX))]
    pub(crate) batch_bytes: Option<u32>,
    /// How long a backup waits for a silent primary before it asks for another, e.g. 2s
    #[arg(long = "view-timeout", value_name = "TIME", value_parser = parse_milliseconds)]
    pub(crate) view_timeout_ms: Option<u32>,
    /// How often a replica tells the others how far it is, e.g. 250ms
    #[arg(long = "status-interval", value_name = "TIME", value_parser = parse_milliseconds)]
    pub(crate) status_interval_ms: Option<u32>,
    /// How many operators could be faulty in the cluster that this one is restored from.
    #[arg(skip)]
    pub(crate) inherited_faulty_operators: u16,
}

impl Terms {
    /// The service of a cluster that has run `before` so far.
    pub(crate) fn service(&self, before: Option<&ServiceName>) -> Result<Option<ServiceName>, Failure> {
        let old = StoreName::parse(before);
        let given = self.service.as_ref().filter(|given| given.as_str() != ETCD || !before.is_some_and(is_etcd));
        if given.is_none() && self.quota.is_none() {
            return Ok(before.cloned());
        }
        let Some(new) = given.map_or(old, |given| StoreName::typed(Some(given))) else {
            return if self.quota.is_some() { Err(no_quota_for_own_service()) } else { Ok(given.cloned()) };
        };
        // Whoever names only the store keeps the quota that the cluster has.
        let is_shortest_name = new == StoreName::of(new.store);
        let kept = if is_shortest_name { old.and_then(StoreName::quota) } else { None };
        let new = self.quota.or(kept).map_or(new, |quota| new.with_quota(quota));
        Ok(new.succeeding(old).service())
    }

    /// The service of a new cluster that starts with the empty state.
    pub(crate) fn first_service(&self) -> Result<Option<ServiceName>, Failure> {
        let given = self.service.clone().or(ServiceName::new(ETCD).ok());
        let service = Self { service: given, ..self.clone() }.service(None)?;
        if Store::of_service(service.as_ref()) == Some(Store::KeyValue) {
            return Err(misuse(
                "a new cluster cannot have the plain key-value store, in which no write can be undone; leave out \
                 --service, because `synod kv` also works with etcd's data model",
            ));
        }
        Ok(service)
    }

    /// Sets the terms of a descriptor that has its members, and otherwise is a copy of `before`.
    pub(crate) fn apply(
        &self,
        descriptor: &mut Descriptor,
        before: Option<&Descriptor>,
        service: Option<&ServiceName>,
    ) -> Result<(), Failure> {
        let count = |length| u16::try_from(length).unwrap_or(u16::MAX);
        let replicas = count(descriptor.replicas.len());
        let operators = count(descriptor.operators.len());
        let protocol = self.protocol.unwrap_or(self.safeguards.protocol(before));
        let alike = before.filter(|before| {
            before.replicas.len() == descriptor.replicas.len()
                && before.protocol.survives_lies() == protocol.survives_lies()
        });
        let faults = self.faults.or(alike.map(|before| before.faults)).unwrap_or(protocol.most_faults(replicas));
        let membership = protocol.membership(replicas, faults).map_err(|why| {
            misuse(format_args!("these members make no cluster: {why}; add replicas, or lower --faults"))
        })?;
        let is_usable = |before: &&Descriptor| before.parameters.suit(protocol, &membership);
        let parameters = before.filter(is_usable).map(|before| before.parameters).unwrap_or_else(|| {
            let usual = Parameters::suited_to(protocol, &membership);
            let Parameters { checkpoint_interval, window, pipeline, .. } = usual;
            let status_interval_ms = before.map_or(usual, |before| before.parameters).status_interval_ms;
            Parameters { checkpoint_interval, window, pipeline, status_interval_ms, ..descriptor.parameters }
        });
        let kept = before.filter(|before| before.operators.len() == usize::from(operators)).and_then(|before| {
            let governance = before.governance.clone()?;
            let usual = Governance::usual(operators, before.faults);
            let was_chosen = counts(&governance) != counts(&usual);
            // Fewer replicas are no reason to let a single operator block changes.
            let would_fall = Governance::usual(operators, faults).faulty_operators < governance.faulty_operators;
            (was_chosen || would_fall).then_some(governance)
        });
        let usual = Governance::usual(operators, faults.max(self.inherited_faulty_operators));
        let (faulty_operators, threshold) = self.counts(operators, &kept.unwrap_or(usual));
        let is_joint = self.safeguards.is_joint(before);
        let administrators = if is_joint { voters(descriptor)? } else { descriptor.administrators().to_vec() };
        let rules = self.safeguards.rules(before, service)?;
        descriptor.governance =
            Some(Governance { faulty_operators, threshold, administrators, succession: None, origin: None, rules });
        descriptor.protocol = protocol;
        descriptor.faults = faults;
        descriptor.parameters = self.parameters(parameters);
        tolerance::check(self, descriptor, before)
    }

    /// How many operators may be faulty, and the threshold. One that is not given is chosen to fit the other.
    fn counts(&self, operators: u16, otherwise: &Governance) -> (u16, u16) {
        match (self.faulty_operators, self.threshold) {
            (Some(faulty), Some(threshold)) => (faulty, threshold),
            (Some(faulty), None) => (faulty, operators.saturating_sub(faulty)),
            (None, Some(threshold)) => {
                let most = operators.saturating_sub(threshold).min(threshold.saturating_sub(1));
                (otherwise.faulty_operators.min(most), threshold)
            }
            (None, None) => counts(otherwise),
        }
    }

    /// The given parameters; the others are changed as far as they have to fit them.
    pub(crate) fn parameters(&self, base: Parameters) -> Parameters {
        let fitting = self.window.map(|window| (window / 2).clamp(1, base.checkpoint_interval));
        let checkpoint_interval = self.checkpoint_interval.or(fitting).unwrap_or(base.checkpoint_interval);
        let window = self.window.unwrap_or(base.window.max(checkpoint_interval.saturating_mul(2)));
        Parameters {
            checkpoint_interval,
            window,
            pipeline: self.pipeline.unwrap_or(base.pipeline.min(window)),
            batch_bytes: self.batch_bytes.unwrap_or(base.batch_bytes),
            view_timeout_ms: self.view_timeout_ms.unwrap_or(base.view_timeout_ms),
            status_interval_ms: self.status_interval_ms.unwrap_or(base.status_interval_ms),
        }
    }
}

/// The client with which each operator votes: the one that has the operator's name.
fn voters(descriptor: &Descriptor) -> Result<Vec<ClientId>, Failure> {
    let voter = |OperatorEntry { name, .. }: &OperatorEntry| {
        let client = descriptor.clients.iter().find(|client| client.name == *name).ok_or_else(|| {
            misuse(format_args!(
                "under joint governance each operator votes with a client of its name, and {name} would have none; \
                 add --administrator with the card of such a client, or remove the operator"
            ))
        })?;
        Ok(ClientId::new(client.key))
    };
    descriptor.operators.iter().map(voter).collect()
}

fn counts(governance: &Governance) -> (u16, u16) {
    (governance.faulty_operators, governance.threshold)
}
