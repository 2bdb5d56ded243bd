//! What `status` says about the budgets of clients: how full they are, when they will be full, and whether the disks
//! have room for them.

use super::assessment::Assessment;
use super::layout;
use super::summary::with_operators;
use crate::ceremony::retention::{as_argument, is_safe_argument};
use crate::ceremony::text::{label, size};
use crate::genesis::is_etcd;
use crate::output;
use crate::store::usage::budget_usages;
use serde::Serialize;
use std::cmp::Reverse;
use synod_client::Client;
use synod_governance::audit::{BudgetUsage, Displacer, Pressure, Usage};
use synod_kernel::ReplicaId;
use synod_kernel::descriptor::{Cluster, ServiceName};
use synod_node::disk_plan;
use synod_stores::name::StoreName;

/// Clients that the text shows, at most. Those under the most pressure come first.
const SHOWN_MAX: usize = 5;

/// The budgets that a client may see. There are none without a retention.
#[derive(Clone, Debug, Default)]
pub(super) struct Budgets {
    /// The clients that write or are under pressure, the fullest first.
    usages: Vec<Usage>,
    /// Bytes by which the files of a replica can still grow.
    growth_left_bytes: u64,
    /// Whether there are budgets that the replicas have not told.
    pub(super) are_unknown: bool,
    /// Whether the service charges live bytes, which only the store for etcd's clients does.
    has_live: bool,
    quota_bytes: Option<u64>,
    /// Whether the cluster has a retention and no edition.
    has_old_rules: bool,
}

/// The budgets of one client in JSON.
#[derive(Serialize)]
pub(super) struct ClientJson {
    client: String,
    key: String,
    /// Null unless the client shares an account, whose budgets these are then.
    account: Option<String>,
    /// Null if the service charges no live bytes.
    live: Option<BudgetJson>,
    history: BudgetJson,
    /// While the budget of history is under pressure, the client that has replaced most of this client's values.
    displaced_by: Option<String>,
}

#[derive(Serialize)]
struct BudgetJson {
    used_bytes: u64,
    bytes: u64,
    growth_bytes_per_day: u64,
    /// Null if the budget will never be full at today's rate.
    full_in_seconds: Option<u64>,
}

impl Budgets {
    /// What f+1 replicas say, if they answer without ordering the question.
    pub(super) async fn ask(client: &Client, cluster: &Cluster) -> Self {
        if cluster.contents().retention().is_none() {
            return Self::default();
        }
        let unknown = Self { are_unknown: true, ..Self::default() };
        let budgets = budget_usages(client).await.map_or(unknown, |usages| Self::new(usages, cluster.service()));
        Self { has_old_rules: cluster.contents().edition().is_none(), ..budgets }
    }

    fn new(mut usages: Vec<Usage>, service: Option<&ServiceName>) -> Self {
        let quota_bytes = StoreName::parse(service).and_then(StoreName::quota).map(|quota| quota.bytes());
        let growth_left_bytes = disk_plan::growth_left_bytes(&usages, quota_bytes);
        usages.retain(|usage| usage.writes || usage.history.pressure() > Pressure::None);
        usages.sort_by_key(|it| Reverse((it.pressure(), it.live.percent().max(it.history.percent()))));
        Self { usages, growth_left_bytes, has_live: service.is_some_and(is_etcd), quota_bytes, ..Self::default() }
    }

    /// The names of the clients that are refused for their budgets.
    pub(super) fn refused_clients(&self) -> Vec<String> {
        let full = self.usages.iter().filter(|usage| usage.pressure() == Pressure::Full);
        full.map(|usage| label(&usage.client.name)).collect()
    }

    /// A warning for each budget under pressure, with the remedy.
    pub(super) fn alarms(&self) -> impl Iterator<Item = String> {
        let of_client = |usage: &Usage| usage.budgets().map(|(kind, budget)| alarm(usage, kind, budget));
        Usage::of_accounts(&self.usages).take(SHOWN_MAX).flat_map(of_client).flatten()
    }

    /// The replicas that say that they have less free space than their files can still take, and how much they have.
    pub(super) fn small_disks(&self, assessment: &Assessment) -> Vec<(ReplicaId, u64)> {
        let disks = assessment.disks().map(|(id, disk)| (id, disk.free_bytes));
        disks.filter(|(_, free_bytes)| *free_bytes < self.growth_left_bytes).collect()
    }

    /// The warning that some disks are too small.
    pub(super) fn small_disk_warning(&self, assessment: &Assessment) -> Option<String> {
        let small = self.small_disks(assessment);
        let least = size(small.iter().map(|(_, free_bytes)| *free_bytes).min()?);
        let replicas: Vec<_> = small.iter().map(|(id, _)| *id).collect();
        let growth = size(self.growth_left_bytes);
        let replicas = with_operators(assessment, &replicas);
        let limits = if self.quota_bytes.is_some() { "The quota and the budgets" } else { "The budgets of history" };
        Some(format!(
            "{limits} can take {growth} more of each disk. That is more than is free at {replicas}, where the least \
             is {least}. Ask for larger disks there, or have the operators lower these limits."
        ))
    }

    /// What the retention lacks, if the cluster has no edition.
    pub(super) fn old_rules(&self) -> Option<String> {
        let lack = "This retention has no edition. So one client can use up another's budget, a full budget ends only \
                    after a compaction, an undo misses what was done through leases, and wrong clocks can end the \
                    history. `synod change propose --edition 2028` mends that.";
        self.has_old_rules.then(|| lack.to_owned())
    }

    /// None if the budgets are unknown.
    pub(super) fn to_json(&self) -> Option<Vec<ClientJson>> {
        let budget = |BudgetUsage { used_bytes, budget_bytes, growth_bytes_per_day, full_in_seconds }| BudgetJson {
            used_bytes,
            bytes: budget_bytes,
            growth_bytes_per_day,
            full_in_seconds,
        };
        let client = |Usage { client, account, live, history, displacer, .. }: &Usage| ClientJson {
            client: client.name.clone(),
            key: hex::encode(client.key),
            account: account.clone(),
            live: self.has_live.then(|| budget(*live)),
            history: budget(*history),
            displaced_by: displacer.as_ref().map(|it| it.name.clone()),
        };
        (!self.are_unknown).then(|| self.usages.iter().map(client).collect())
    }

    /// The budgets, and what the retention lacks without an edition.
    pub(super) fn to_text(&self, assessment: &Assessment, width: Option<usize>) -> String {
        let lack = self.old_rules().map(|lack| layout::paragraph(&lack, width));
        self.table(assessment, width) + &lack.unwrap_or_default()
    }

    /// A table of the fullest budgets and what the disks lack for them, between empty lines.
    fn table(&self, assessment: &Assessment, width: Option<usize>) -> String {
        if self.are_unknown && assessment.has_quorum() {
            let sentence =
                "The budgets cannot be read without a request to the cluster; `synod audit status` makes one.";
            return layout::paragraph(sentence, width);
        }
        if self.usages.is_empty() {
            return String::new();
        }
        let row = |usage: &Usage| {
            let soonest = usage.budgets().into_iter().filter_map(|(_, budget)| budget.full_in_seconds).min();
            let full = soonest.map_or("not in sight".to_owned(), when);
            vec![payer(usage), share(usage.live), share(usage.history), full]
        };
        let heading = ["CLIENT", "LIVE", "HISTORY", "FULL AT TODAY'S RATE"].map(str::to_owned).to_vec();
        let mut rows: Vec<_> =
            [heading].into_iter().chain(Usage::of_accounts(&self.usages).take(SHOWN_MAX).map(row)).collect();
        if !self.has_live {
            for row in &mut rows {
                row.remove(1);
            }
        }
        let importance: &[usize] = if self.has_live { &[0, 3, 2, 1] } else { &[0, 2, 1] };
        let mut text = format!("\n{}", layout::table(&rows, importance, width).text);
        if let Some(more @ 1..) = Usage::of_accounts(&self.usages).count().checked_sub(SHOWN_MAX) {
            text += &format!("and {more} more, which --json lists\n");
        }
        text.extend(self.small_disk_warning(assessment).map(|warning| layout::paragraph(&warning, width)));
        text + "\n"
    }
}

fn alarm(usage: &Usage, kind: &str, budget: BudgetUsage) -> Option<String> {
    let heading = match budget.pressure() {
        Pressure::None => return None,
        Pressure::FillingUp => "BUDGET FILLING UP",
        Pressure::NearlyFull => "BUDGET NEARLY FULL",
        Pressure::Full => "BUDGET FULL",
    };
    let outlook = match budget.full_in_seconds {
        _ if budget.pressure() == Pressure::Full => ", so its writes are refused".to_owned(),
        Some(seconds) => format!(", and at today's rate it is full {}", when(seconds)),
        None => String::new(),
    };
    let name = payer(usage);
    let percent = budget.percent();
    let bytes = size(budget.budget_bytes);
    let program = output::program();
    let displacer = if kind == "history" { usage.displacer.as_ref() } else { None };
    let remedy = match usage.writes {
        true => {
            let name = as_argument(&usage.client);
            format!(
                "If its writes are wanted, the operators run `{program} client budget {name} --{kind}-budget SIZE \
                 --dir OPERATOR`"
            )
        }
        false => "It has no right to write, so that ends when its oldest history expires".to_owned(),
    };
    // A little that others have displaced is not why the budget is under pressure.
    let cause = displacer.filter(|it| it.bytes >= budget.budget_bytes / 10).map(|Displacer { name, bytes }| {
        let other = label(name);
        let bytes = size(*bytes);
        let argument = if is_safe_argument(name) { name } else { "FINGERPRINT" };
        format!(
            ". The client {other} has deleted or overwritten {bytes} of its values. If that was harm, `{program} undo \
             --to REVISION --client {argument} --dir OPERATOR` gives back those {bytes}, and no more"
        )
    });
    let outlook = outlook + &cause.unwrap_or_default();
    Some(format!("{heading}: {name} has used {percent}% of its {kind} budget of {bytes}{outlook}. {remedy}"))
}

/// The client, or the account that it shares. No name of a client has a space.
fn payer(usage: &Usage) -> String {
    match &usage.account {
        Some(account) => format!("account {}", label(account)),
        None => label(&usage.client.name),
    }
}

fn share(budget: BudgetUsage) -> String {
    format!("{}% of {}", budget.percent(), size(budget.budget_bytes))
}

/// A time from now, in the largest unit of which it has at least two.
fn when(seconds: u64) -> String {
    let units = [(365 * 24 * 3600, "years"), (24 * 3600, "days"), (3600, "hours"), (60, "minutes"), (1, "seconds")];
    let unit = units.into_iter().find(|(length, _)| seconds >= 2 * length);
    unit.map_or("now".to_owned(), |(length, name)| format!("in {} {name}", seconds / length))
}
