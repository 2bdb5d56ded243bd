//! Asks for the [`Level`] of a store with etcd's data model, and raises it.

use crate::ceremony::connection;
use std::thread;
use std::time::Duration;
use synod_client::{Client, ClientOptions};
use synod_client_logic::Outcome;
use synod_etcd::{Level, LevelConsent, LevelRequest, Levels, Question};
use synod_folders::fence_off_earlier_programs;
use synod_folders::{ClientFolder, ReplicaFolder};
use synod_kernel::{Encode, plain};
use synod_stores::level::Consents;
use synod_terminal::failure::{Cause, Failure};

/// How long replicas have to say which levels they know, and to give their consent.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);
/// How long to wait before they are asked again. The replicas of a new cluster start at nearly the same time.
const FIRST_PAUSE: Duration = Duration::from_millis(50);
const LONGEST_PAUSE: Duration = Duration::from_secs(1);

/// What f+1 replicas say the level is, if they answer without ordering the question.
pub async fn ask(client: &Client) -> Option<u32> {
    let found = client.query(LevelRequest::Read.to_bytes().into()).await?;
    Level::told(&found.result).map(|level| level.number)
}

/// The level, by an ordered request if it has to be.
pub(crate) async fn ask_in_any_case(client: &Client) -> Result<Level, Failure> {
    if let Some(number) = ask(client).await {
        return Ok(Level { number });
    }
    let results = connection::call(client, vec![LevelRequest::Read.to_bytes().into()]).await?;
    results.first().and_then(Level::told).ok_or_else(connection::unexpected_answer)
}

/// A warning if the store is below the newest level.
pub fn alarm(level: u32) -> Option<String> {
    let lack = match (Level { number: level }) {
        level if level < Level::REPLICAS_RESTRICTED => "the key in each replica's folder can change all data",
        level if level < Level::LARGE_OPERATIONS => "large deletions are refused and gateways do not list each other",
        level if level < Level::LONG_HISTORIES => "a quiet store can refuse watches, and deleted keys slow lists down",
        level if level < Level::DECLARED_ENCRYPTION => "no owner can declare an encrypted prefix",
        _ => return None,
    };
    Some(format!(
        "UPGRADE NOT FINISHED: the store is at level {level}, where {lack}. Run this version of synod on all replicas; \
         they raise the level by themselves"
    ))
}

/// Begins to raise the level of the store. Returns this replica's consents, to which more are added later.
pub(crate) fn take_part(folder: &ReplicaFolder, levels: Levels) -> Result<Consents, Failure> {
    // Earlier programs refuse a descriptor that names a level anyway.
    if levels.first == Level::default() {
        fence_off_earlier_programs(folder)?;
    }
    let raiser = Raiser { folder: folder.own_client()?, levels, consents: Consents::default() };
    // Every program that may run beside this one knows these levels, and level 1 takes a dangerous right from replicas.
    raiser.consent_up_to(Level::LARGE_OPERATIONS);
    raiser.consent_up_to(Level { number: folder.consent_to_level().unwrap_or_default() });
    let consents = raiser.consents.clone();
    if levels.first < Level::NEWEST {
        let refused = |error| Failure::new(Cause::Disk, format_args!("cannot start a thread: {error}"));
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(refused)?;
        let run = move || runtime.block_on(raiser.run());
        thread::Builder::new().name("level".to_owned()).spawn(run).map_err(refused)?;
    }
    Ok(consents)
}

/// What one replica does to raise the level.
struct Raiser {
    /// The replica's own client.
    folder: ClientFolder,
    levels: Levels,
    consents: Consents,
}

impl Raiser {
    /// Consents to this level and all below it, as far as this program knows them.
    fn consent_up_to(&self, highest: Level) {
        for number in 1..=highest.min(Level::NEWEST).number {
            let level = Level { number };
            if let Some(consent) = LevelConsent::sign(level, &self.levels.cluster, &**self.folder.signer()) {
                self.consents.give(level, consent);
            }
        }
    }

    /// Tries until the store is at the newest level, or the epoch has ended.
    async fn run(self) {
        let options = ClientOptions::default();
        let client = Client::connect_without_proofs(&self.folder, options).await;
        let mut pause = FIRST_PAUSE;
        let mut current = self.levels.first;
        // The next epoch has a thread of its own.
        while client.cluster().epoch() <= self.folder.cluster().epoch() && !client.is_shut_out() {
            let before = current;
            // Paxos answers no question without ordering it, so there only the answer to a raise tells the level.
            if let Some(number) = ask(&client).await {
                current = Level { number };
            }
            if current < Level::NEWEST {
                if let Some(known) = self.known_to_all(&client).await {
                    self.consent_up_to(known);
                }
                current = self.raise(&client, current).await.unwrap_or(current);
            }
            if current > before {
                tracing::info!("the store is at level {current}");
            }
            if current >= Level::NEWEST {
                return;
            }
            tokio::time::sleep(pause).await;
            pause = LONGEST_PAUSE.min(2 * pause);
        }
    }

    /// The highest level that every replica says it knows. `None` unless all have said that.
    ///
    /// A replica ends when its store reaches a level that it does not know. If n-f replicas could raise the level
    /// without it, one of them might be faulty, and the cluster would then depend on that one.
    async fn known_to_all(&self, client: &Client) -> Option<Level> {
        let answers = client.ask_each(Question::NewestLevel.to_bytes().into(), ANSWER_TIMEOUT).await;
        let known: Vec<Level> = answers.into_values().filter_map(|answer| plain::decode(answer).ok()).collect();
        let is_from_all = known.len() == self.folder.cluster().contents().replicas.len();
        if is_from_all { known.into_iter().min() } else { None }
    }

    /// Raises the store to the highest level to which enough replicas consent. Returns that level if it has risen.
    async fn raise(&self, client: &Client, current: Level) -> Option<Level> {
        for number in (current.number + 1..=Level::NEWEST.number).rev() {
            let level = Level { number };
            let consents = self.gather(client, level).await;
            if consents.len() < self.levels.needed {
                continue;
            }
            let request = LevelRequest::Raise { level, consents };
            let Ok(Outcome::Committed { results, .. }) = client.call(vec![request.to_bytes().into()]).await else {
                return None;
            };
            return Level::told(results.first()?).filter(|told| *told > current);
        }
        None
    }

    /// The consents to a level that replicas give now. Each counts only from its own replica, and if it is valid.
    async fn gather(&self, client: &Client, level: Level) -> Vec<LevelConsent> {
        let replicas = self.folder.cluster().contents().replica_clients();
        let answers = client.ask_each(Question::Consent { level }.to_bytes().into(), ANSWER_TIMEOUT).await;
        let valid = answers.into_iter().filter_map(|(from, answer)| {
            let consent: LevelConsent = plain::decode(answer).ok()?;
            let is_own = replicas.get(from.index()) == Some(&consent.by);
            (is_own && consent.is_for(level, &self.levels.cluster)).then_some(consent)
        });
        valid.collect()
    }
}
