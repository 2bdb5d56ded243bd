//! Asks for the [`Level`] of a store with etcd's data model, and raises it.

use bytes::Bytes;
use std::collections::BTreeMap;
use std::thread;
use std::time::Duration;
use synod_client::{Client, ClientOptions};
use synod_client_logic::Outcome;
use synod_etcd::{Level, LevelConsent, LevelRequest, Levels, Question};
use synod_folders::fence_off_earlier_programs;
use synod_folders::genesis::replica_clients;
use synod_folders::{ClientFolder, ReplicaFolder};
use synod_kernel::plain;
use synod_kernel::{ClientId, Encode};
use synod_terminal::failure::{Cause, Failure};

/// How long replicas have to give their consent, and how long to wait before they are asked again.
const CONSENT_TIMEOUT: Duration = Duration::from_secs(1);

/// What f+1 replicas say the level is, if they answer without ordering the question.
pub async fn ask(client: &Client) -> Option<u32> {
    let found = client.query(LevelRequest::Read.to_bytes().into()).await?;
    Level::told(&found.result).map(|level| level.number)
}

/// A warning if the store is below the newest level.
pub fn alarm(level: u32) -> Option<String> {
    (level < Level::NEWEST.number).then(|| {
        let lack = match level < Level::REPLICAS_RESTRICTED.number {
            true => "the key in each replica's folder can change all data",
            false => "large deletions are refused and gateways do not list each other",
        };
        format!(
            "UPGRADE NOT FINISHED: the store is at level {level}, where {lack}. Run this version of synod on all \
             replicas; they raise the level by themselves"
        )
    })
}

/// Begins to raise the level of an old store. Returns this replica's consents to the levels that it knows.
pub(crate) fn take_part(folder: &ReplicaFolder, levels: Levels) -> Result<BTreeMap<Level, LevelConsent>, Failure> {
    // Earlier programs refuse a descriptor that names a level anyway.
    if levels.first == Level::default() {
        fence_off_earlier_programs(folder)?;
    }
    let folder = folder.own_client()?;
    let known = (1..=Level::NEWEST.number).map(|number| Level { number });
    let sign = |level| Some((level, LevelConsent::sign(level, &levels.cluster, &**folder.signer())?));
    let consents = known.filter_map(sign).collect();
    if levels.first < Level::NEWEST {
        let refused = |error| Failure::new(Cause::Disk, format_args!("cannot start a thread: {error}"));
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(refused)?;
        let run = move || runtime.block_on(raise(&folder, &levels));
        thread::Builder::new().name("level".to_owned()).spawn(run).map_err(refused)?;
    }
    Ok(consents)
}

/// Tries until the store is at the newest level.
async fn raise(folder: &ClientFolder, levels: &Levels) {
    let descriptor = folder.cluster().contents();
    let client = Client::connect_without_proofs(folder, ClientOptions::new(descriptor.protocol.number())).await;
    let is_newest = |result: &Bytes| Level::told(result).is_some_and(|level| level >= Level::NEWEST);
    while !client.query(LevelRequest::Read.to_bytes().into()).await.is_some_and(|found| is_newest(&found.result)) {
        // The next epoch has a thread of its own.
        if client.cluster().epoch() > folder.cluster().epoch() || client.is_shut_out() {
            return;
        }
        let consents = gather(&client, levels, &replica_clients(descriptor)).await;
        if consents.len() >= levels.needed {
            let request = LevelRequest::Raise { level: Level::NEWEST, consents };
            if let Ok(Outcome::Committed { results, .. }) = client.call(vec![request.to_bytes().into()]).await
                && results.iter().any(is_newest)
            {
                break;
            }
        }
        tokio::time::sleep(CONSENT_TIMEOUT).await;
    }
    tracing::info!("the store is at level {}", Level::NEWEST);
}

/// The consents to the newest level that replicas give now. Each counts only from its own replica, and if it is valid.
async fn gather(client: &Client, levels: &Levels, replicas: &[ClientId]) -> Vec<LevelConsent> {
    let answers = client.ask_each(Question::Consent { level: Level::NEWEST }.to_bytes().into(), CONSENT_TIMEOUT).await;
    let valid = answers.into_iter().filter_map(|(from, answer)| {
        let consent: LevelConsent = plain::decode(answer).ok()?;
        let is_own = replicas.get(from.index()) == Some(&consent.by);
        (is_own && consent.is_for(Level::NEWEST, &levels.cluster)).then_some(consent)
    });
    valid.collect()
}
