//! Keeps a client's keyring up to date with the store and with its folder.
//!
//! A client encrypts only with a keyring that it has asked for at most [`AGE_MAX`] before. An owner's command waits for
//! longer than that after the store has taken a declaration. So no call that begins after the command's end sends a
//! plain value or uses a retired secret, and that costs one read a second instead of one for each put.

use crate::boxes::Identity;
use crate::file::{KeyringFile, Version};
use crate::keyring::Keyring;
use crate::memory::Memory;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use synod_etcd::encryption::{Declaration, EncryptionRequest, EncryptionResponse, MAX_READERS, Rule, Standing};
use synod_etcd::{Answer, Error};
use synod_folders::{ClientFolder, FileError};
use synod_kernel::ClientId;
use tokio::time::Instant;

/// How old a keyring may be when a call begins that encrypts with it.
pub const AGE_MAX: Duration = Duration::from_secs(3);

/// A store with etcd's data model, asked so that the answer has every write that was acknowledged before.
pub trait Store: Sync {
    /// Why there is no answer.
    type Error: Send;

    /// The answer to a request, which may be a refusal.
    fn ask(&self, request: EncryptionRequest) -> impl Future<Output = Result<Answer, Self::Error>> + Send;
}

/// Why a store has not told what it was asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AskError<E> {
    /// There is no answer.
    Unanswered(E),
    /// It has refused.
    Refused(Error),
    /// The answer does not fit the question.
    Unexpected,
}

/// What a client knows of encryption at one moment.
#[derive(Debug, Default)]
pub struct Knowledge {
    /// What its folder trusts.
    pub memory: Memory,
    /// What the store enforces.
    pub rules: Vec<Rule>,
    /// What follows from both.
    pub keyring: Keyring,
    /// The version of the rules. None before the store was asked, and if it is below the level of declarations.
    pub version: Option<u64>,
}

/// The keyring of a client, which takes up what owners declare and what commands add to the folder.
#[derive(Debug)]
pub struct Follower {
    file: KeyringFile,
    identity: Identity,
    published: Mutex<Published>,
    /// The version of the file that was read last. Its lock is the turn to ask the store, which callers share.
    turn: tokio::sync::Mutex<Version>,
}

#[derive(Debug)]
struct Published {
    knowledge: Arc<Knowledge>,
    /// When the last question began that the store has answered.
    asked_at: Option<Instant>,
    is_file_usable: bool,
}

/// The response to a request. None if the store is below the level of declarations.
///
/// # Errors
/// If there is no answer, or a refusal.
pub async fn ask<S: Store>(
    store: &S,
    request: EncryptionRequest,
) -> Result<Option<EncryptionResponse>, AskError<S::Error>> {
    match store.ask(request).await.map_err(AskError::Unanswered)? {
        Answer::Encryption { response, .. } => Ok(Some(*response)),
        Answer::Refused(Error::Malformed) => Ok(None),
        Answer::Refused(why) => Err(AskError::Refused(why)),
        _ => Err(AskError::Unexpected),
    }
}

/// All rules of a store.
///
/// # Errors
/// As [`ask`].
pub async fn rules<S: Store>(store: &S) -> Result<Vec<Rule>, AskError<S::Error>> {
    match ask(store, EncryptionRequest::Rules { known: None }).await? {
        Some(EncryptionResponse::Rules { rules, .. }) => Ok(rules),
        None => Ok(Vec::new()),
        Some(_) => Err(AskError::Unexpected),
    }
}

/// The rule and the declaration of a prefix. None if there are none, or if this client may not see them. Nothing says
/// that the declaration is valid.
///
/// # Errors
/// As [`ask`].
pub async fn fetch<S: Store>(store: &S, prefix: &Bytes) -> Result<Option<(Rule, Declaration)>, AskError<S::Error>> {
    match ask(store, EncryptionRequest::Fetch { prefix: prefix.clone() }).await {
        Ok(Some(EncryptionResponse::Declared { rule, declaration })) if declaration.terms.prefix == prefix => {
            Ok(Some((rule, declaration)))
        }
        Ok(Some(EncryptionResponse::Absent)) | Err(AskError::Refused(Error::PermissionDenied)) => Ok(None),
        Ok(_) => Err(AskError::Unexpected),
        Err(why) => Err(why),
    }
}

/// The standing of each of these clients.
///
/// # Errors
/// As [`ask`].
pub async fn standings<S: Store>(
    store: &S,
    clients: BTreeSet<ClientId>,
) -> Result<BTreeMap<ClientId, Standing>, AskError<S::Error>> {
    let mut all = BTreeMap::new();
    for clients in Vec::from_iter(clients).chunks(MAX_READERS) {
        match ask(store, EncryptionRequest::Standings { clients: clients.to_vec() }).await? {
            Some(EncryptionResponse::Standings(standings)) if standings.len() == clients.len() => {
                all.extend(clients.iter().copied().zip(standings));
            }
            _ => return Err(AskError::Unexpected),
        }
    }
    Ok(all)
}

/// The prefixes of those declarations that have a revoked reader, so that a rotation is due.
///
/// # Errors
/// As [`ask`].
pub async fn revoked_among<S: Store>(
    store: &S,
    declarations: &[&Declaration],
) -> Result<Vec<Bytes>, AskError<S::Error>> {
    let readers_of = |declaration: &Declaration| {
        declaration.terms.readers.iter().map(|reader| reader.keys.client).collect::<Vec<ClientId>>()
    };
    let readers: BTreeSet<ClientId> = declarations.iter().copied().flat_map(readers_of).collect();
    let standings = standings(store, readers).await?;
    let is_due = |it: &&Declaration| readers_of(it).iter().any(|reader| standings[reader] == Standing::Revoked);
    Ok(declarations.iter().copied().filter(is_due).map(|declaration| declaration.terms.prefix.clone()).collect())
}

impl Follower {
    /// Reads the keyring of a client, which may get one only later.
    ///
    /// # Errors
    /// As [`KeyringFile::read`].
    pub fn open(folder: &ClientFolder) -> Result<Self, FileError> {
        let file = KeyringFile::in_folder(folder.path());
        let version = file.version();
        let memory = file.read()?;
        Ok(Self { turn: version.into(), ..Self::new(file, Identity::of(folder), memory) })
    }

    /// Begins with this memory, and adds what the file has when it changes.
    pub fn new(file: KeyringFile, identity: Identity, memory: Memory) -> Self {
        let keyring = Keyring::new(&memory, &identity, &[]);
        let knowledge = Arc::new(Knowledge { memory, keyring, ..Knowledge::default() });
        let published = Mutex::new(Published { knowledge, asked_at: None, is_file_usable: true });
        Self { turn: file.version().into(), file, identity, published }
    }

    /// The client.
    pub fn identity(&self) -> &Identity {
        &self.identity
    }

    /// What is known, however old that is. It serves to decrypt. It is another object whenever anything has changed.
    pub fn known(&self) -> Arc<Knowledge> {
        self.published().knowledge.clone()
    }

    /// Whether the file could be read when it last changed.
    pub fn is_file_usable(&self) -> bool {
        self.published().is_file_usable
    }

    /// Knowledge that is recent enough to encrypt with.
    ///
    /// # Errors
    /// If the store has to be asked, and does not tell.
    pub async fn recent<S: Store>(&self, store: &S) -> Result<Arc<Knowledge>, AskError<S::Error>> {
        self.not_older_than(AGE_MAX, store).await
    }

    /// Knowledge of every declaration that was acknowledged before this call.
    ///
    /// # Errors
    /// If the store does not tell.
    pub async fn newest<S: Store>(&self, store: &S) -> Result<Arc<Knowledge>, AskError<S::Error>> {
        self.not_older_than(Duration::ZERO, store).await
    }

    async fn not_older_than<S: Store>(&self, age: Duration, store: &S) -> Result<Arc<Knowledge>, AskError<S::Error>> {
        let called_at = Instant::now();
        let good_enough = || {
            let published = self.published();
            let is_recent = published.asked_at.is_some_and(|asked_at| asked_at + age > called_at);
            is_recent.then(|| published.knowledge.clone())
        };
        if let Some(knowledge) = good_enough() {
            return Ok(knowledge);
        }
        let mut read_version = self.turn.lock().await;
        if let Some(knowledge) = good_enough() {
            return Ok(knowledge);
        }

        // A caller may stop waiting at any point. So nothing is noted before all is known.
        let asked_at = Instant::now();
        let version = self.file.version();
        // Boxed, or every call would need the memory for this future.
        let knowledge = Box::pin(self.learn(store, version != *read_version)).await?;
        *read_version = version;
        let mut published = self.published();
        published.knowledge = knowledge.clone();
        published.asked_at = Some(asked_at);
        Ok(knowledge)
    }

    async fn learn<S: Store>(&self, store: &S, has_file_changed: bool) -> Result<Arc<Knowledge>, AskError<S::Error>> {
        let known = self.known();
        let (version, mut rules) = match ask(store, EncryptionRequest::Rules { known: known.version }).await? {
            Some(EncryptionResponse::Rules { version, rules }) => (Some(version), rules),
            Some(EncryptionResponse::Unchanged) | None if !has_file_changed => return Ok(known),
            Some(EncryptionResponse::Unchanged) | None => (known.version, known.rules.clone()),
            Some(_) => return Err(AskError::Unexpected),
        };
        let mut memory = if has_file_changed { self.merged_with_file(&known.memory) } else { known.memory.clone() };

        let mut offered = Vec::new();
        for rule in &mut rules {
            if memory.wants(rule)
                && let Some((newest, declaration)) = fetch(store, &rule.prefix).await?
            {
                // The prefix may have been declared again since the rules were listed.
                *rule = newest;
                offered.push(declaration);
            }
        }
        if memory.take_all(offered, &self.identity) {
            self.save(memory.clone()).await;
        }
        let keyring = Keyring::new(&memory, &self.identity, &rules);
        Ok(Arc::new(Knowledge { memory, rules, keyring, version }))
    }

    /// What the file has now, with all that this program has known. So no accident with the file takes anything away.
    fn merged_with_file(&self, known: &Memory) -> Memory {
        let merged = self.file.read().and_then(|mut memory| {
            memory.catch_up_with(known).map_err(|error| self.file.malformed(error))?;
            Ok(memory)
        });
        self.published().is_file_usable = merged.is_ok();
        merged.unwrap_or_else(|why| {
            tracing::error!("{why}; this program goes on with what it knows, but will not start again like this");
            known.clone()
        })
    }

    /// A folder that cannot be written works as well, and learns the same again after each start.
    async fn save(&self, memory: Memory) {
        let file = self.file.clone();
        // An error of the task means that the runtime ends.
        if let Ok(Err(why)) = tokio::task::spawn_blocking(move || file.save(&memory)).await {
            tracing::warn!("{why}; after its next start this client will not remember the newest declarations");
        }
    }

    fn published(&self) -> MutexGuard<'_, Published> {
        self.published.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
