//! What `status` says about encrypted prefixes: who owns them, and which need a rotation.

use crate::ceremony::text::quoted;
use crate::keyring::listed;
use crate::output::Text;
use crate::session::Mailbox;
use bytes::Bytes;
use serde_json::{Value, json};
use synod_client::Client;
use synod_etcd::encryption::{Rule, RuleState};
use tokio::task::JoinSet;

/// Prefixes that one line of the text names, at most.
const SHOWN_MAX: usize = 5;
/// Declarations that are fetched at a time, at most.
const FETCHES_MAX: usize = 16;

/// The prefixes whose rules are in force.
#[derive(Clone, Debug, Default)]
pub(super) struct Encrypted {
    rules: Vec<Rule>,
    /// Those with a revoked reader, among the ones whose readers this client may see.
    revoked: Vec<Bytes>,
}

impl Encrypted {
    /// None if the replicas do not answer without ordering the questions.
    pub(super) async fn ask(client: &Client) -> Option<Self> {
        let mut rules = synod_keyring::rules(&Mailbox::unordered(client)).await.ok()?;
        rules.retain(|rule| rule.state != RuleState::Ended);
        let mut revoked = Vec::new();
        for group in rules.chunks(FETCHES_MAX) {
            let mut fetches = JoinSet::new();
            for rule in group {
                let client = client.clone();
                let prefix = rule.prefix.clone();
                fetches.spawn(async move { synod_keyring::fetch(&Mailbox::unordered(&client), &prefix).await.ok() });
            }
            let fetched: Option<Vec<_>> = fetches.join_all().await.into_iter().collect();
            let fetched = fetched?;
            let declarations: Vec<_> = fetched.iter().flatten().map(|(_, declaration)| declaration).collect();
            revoked.extend(synod_keyring::revoked_among(&Mailbox::unordered(client), &declarations).await.ok()?);
        }
        Some(Self { rules, revoked })
    }

    /// The line that names the prefixes, if there are any.
    pub(super) fn line(&self) -> Option<String> {
        let prefixes: Vec<&Bytes> = self.rules.iter().map(|rule| &rule.prefix).collect();
        (!prefixes.is_empty()).then(|| format!("The values below {} are encrypted.", some_of(&prefixes)))
    }

    /// A warning for each prefix whose owner has to act.
    pub(super) fn warnings(&self) -> impl Iterator<Item = String> {
        let warning = |rule: &Rule| {
            let cause = match self.due(rule)? {
                "restored" => "takes no values since the restore",
                _ => "has a reader that was revoked, and still has the secret",
            };
            Some(format!(
                "A ROTATION IS DUE: {} {cause}. Its owner {} has to run `synod keyring rotate`, or whoever has the \
                 shares `synod keyring recover`",
                quoted(&rule.prefix),
                rule.owner.fingerprint()
            ))
        };
        let mut warnings: Vec<String> = self.rules.iter().filter_map(warning).collect();
        if let more @ 1.. = warnings.len().saturating_sub(SHOWN_MAX) {
            warnings.truncate(SHOWN_MAX);
            warnings.push(format!("A ROTATION IS DUE for {more} more of the prefixes, which --json lists"));
        }
        warnings.into_iter()
    }

    pub(super) fn to_json(&self) -> Vec<Value> {
        let describe = |rule: &Rule| {
            let owner = rule.owner.fingerprint().to_string();
            json!({ "prefix": Text(&rule.prefix), "owner": owner, "rotation_due": self.due(rule) })
        };
        self.rules.iter().map(describe).collect()
    }

    /// Why a rotation is due, as JSON says it.
    fn due(&self, rule: &Rule) -> Option<&'static str> {
        if rule.state == RuleState::Restored {
            Some("restored")
        } else {
            self.revoked.contains(&rule.prefix).then_some("revoked-reader")
        }
    }
}

fn some_of(prefixes: &[&Bytes]) -> String {
    let first = listed(prefixes.iter().take(SHOWN_MAX));
    match prefixes.len().saturating_sub(SHOWN_MAX) {
        0 => first,
        more => format!("{first} and {more} more prefixes"),
    }
}
