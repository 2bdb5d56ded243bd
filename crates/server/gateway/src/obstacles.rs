//! Why the store refuses the writes of this gateway. etcd's clients get one error for several causes, so the log and
//! the metrics tell the causes apart, and the log names the remedy.

use synod_etcd::{Alarm, AlarmKind};
use synod_governance::audit::{Pressure, Usage};

/// A cause for which writes are refused although the replicas can order them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Obstacle {
    Alarm,
    Quota,
    Disks,
    LiveBudget,
    HistoryBudget,
}

/// The obstacles at one time.
#[derive(Clone, Debug, Default)]
pub(crate) struct Obstacles {
    present: Vec<Obstacle>,
    /// What the gateway's key has used of its budgets, if it has any.
    pub(crate) usage: Option<Usage>,
}

impl Obstacle {
    pub(crate) const ALL: [Self; 5] = [Self::Alarm, Self::Quota, Self::Disks, Self::LiveBudget, Self::HistoryBudget];

    /// The value of the label `cause` in the metrics.
    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::Alarm => "alarm",
            Self::Quota => "quota",
            Self::Disks => "disks",
            Self::LiveBudget => "live-budget",
            Self::HistoryBudget => "history-budget",
        }
    }

    /// The cause and the remedy, for a gateway whose key has this name.
    fn explained(self, client: &str) -> String {
        let budget = |kind| {
            format!(
                "the {kind} budget of this gateway's key is full; the operators raise it with `synod client budget \
                 {} --{kind}-budget SIZE`",
                client.escape_debug()
            )
        };
        match self {
            Self::Alarm => "an alarm is raised; the operators end it with `synod alarm disarm`".to_owned(),
            Self::Quota => "the store has reached its quota; delete keys and compact, or raise the quota".to_owned(),
            Self::Disks => "the disks of the replicas are full; `synod status` says what helps".to_owned(),
            Self::LiveBudget => budget("live") + ", or you delete keys that it has written",
            Self::HistoryBudget => budget("history"),
        }
    }
}

impl Obstacles {
    /// The obstacles that the store's alarms and the budgets of the gateway's key make, besides these others.
    pub(crate) fn new(others: impl Iterator<Item = Obstacle>, raised: &[Alarm], usage: Option<Usage>) -> Self {
        let mut present: Vec<Obstacle> = others.chain(raised.first().map(|_| Obstacle::Alarm)).collect();
        let budgets =
            usage.iter().flat_map(|it| [(it.live, Obstacle::LiveBudget), (it.history, Obstacle::HistoryBudget)]);
        present.extend(budgets.filter(|(budget, _)| budget.pressure() == Pressure::Full).map(|(_, it)| it));
        Self { present, usage }
    }

    pub(crate) fn contains(&self, obstacle: Obstacle) -> bool {
        self.present.contains(&obstacle)
    }

    /// The alarm that a member of etcd would raise by itself in this situation.
    pub(crate) fn implied_alarm(&self) -> Option<AlarmKind> {
        self.present.iter().any(|obstacle| *obstacle != Obstacle::Alarm).then_some(AlarmKind::NoSpace)
    }

    /// Why there is such an alarm, and what ends it.
    pub(crate) fn cause_of_implied_alarm(&self) -> Option<String> {
        let obstacle = self.present.iter().find(|obstacle| **obstacle != Obstacle::Alarm)?;
        Some(obstacle.explained(self.client()))
    }

    /// The name of the gateway's key, if it has budgets.
    fn client(&self) -> &str {
        self.usage.as_ref().map_or("", |usage| &usage.client.name)
    }

    /// Logs the obstacles that have come since `before`, the end of the last one, and a budget that fills up.
    pub(crate) fn log_changes(&self, before: &Self) {
        for obstacle in self.present.iter().filter(|obstacle| !before.contains(**obstacle)) {
            tracing::error!("writes are refused, because {}", obstacle.explained(self.client()));
        }
        let [earlier, now] = [before, self].map(|it| it.usage.as_ref().map_or(Pressure::None, Usage::pressure));
        if earlier < now && now < Pressure::Full {
            tracing::warn!("a budget of this gateway's key is filling up; `synod status` says when it will be full");
        }
        if self.present.is_empty() && !before.present.is_empty() {
            tracing::info!("the store takes this gateway's writes again");
        }
    }
}
