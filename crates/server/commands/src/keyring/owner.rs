//! What the commands of an owner share: its knowledge, its readers, and the handing in of declarations.
//!
//! A secret counts only once the store has its declaration, which has a box for the owner, too. So whenever a command
//! is interrupted, the store is the record of how far it has come, and the next command goes on from there.

use super::arguments::Asker;
use super::replicas::{Replicas, no_such_client};
use super::show;
use crate::ceremony::connection::unexpected_answer;
use crate::ceremony::text::{now_ms, quoted, say, unusable};
use crate::failure::{Cause, Failure};
use crate::reporting::warn;
use crate::session::untold;
use std::sync::Arc;
use std::time::Duration;
use synod_etcd::encryption::{
    ClientKeys, Declaration, EncryptionRequest, EncryptionResponse, Fingerprint, Rule, RuleState, Standing, Succession,
};
use synod_etcd::{Error, Level};
use synod_keyring::{AGE_MAX, AskError, Draft, Follower, Identity, KeyringFile, Knowledge, Memory};

/// How much longer a command waits than a client's keyring may be old, because clocks run at different rates.
const MARGIN: Duration = Duration::from_millis(500);

/// Why a client may not declare a prefix.
pub(super) const NEEDS_RIGHT: &str = "an owner needs the right to write all its keys, and must not be suspended";

/// A client that is about to declare prefixes.
pub(super) struct Owner {
    pub(super) replicas: Replicas,
    pub(super) file: KeyringFile,
    pub(super) identity: Identity,
    /// What the folder has had, and what the store has said, when the command began.
    pub(super) known: Arc<Knowledge>,
}

impl Owner {
    /// Connects, and learns what the store has. A folder that has lost its keyring is refused.
    pub(super) async fn connect(asker: &Asker) -> Result<Self, Failure> {
        let memory = KeyringFile::in_folder(&asker.folder.path()?).read()?;
        Self::connect_with(asker, memory).await
    }

    /// The same with this memory of the folder.
    pub(super) async fn connect_with(asker: &Asker, memory: Memory) -> Result<Self, Failure> {
        let replicas = Replicas::connect(asker).await?;
        let file = KeyringFile::in_folder(replicas.folder.path());
        let identity = Identity::of(&replicas.folder);
        // A folder that cannot be written has to fail now, before any share or declaration exists.
        file.change(|_| Ok::<(), Failure>(()))?;
        let follower = Follower::new(file.clone(), identity.clone(), memory);
        let known = follower.newest(&replicas).await.map_err(untold)?;
        if known.version.is_none() {
            let why = format_args!(
                "the store is below level {}, and so cannot know encrypted prefixes yet; run this release on all \
                 replicas, which raise the level by themselves",
                Level::DECLARED_ENCRYPTION
            );
            return Err(Failure::new(Cause::Failed, why));
        }
        Ok(Self { replicas, file, identity, known })
    }

    pub(super) fn keys(&self) -> ClientKeys {
        self.identity.keys()
    }

    /// The store's rule for exactly this prefix.
    pub(super) fn rule(&self, prefix: &[u8]) -> Option<&Rule> {
        self.known.rules.iter().find(|rule| rule.prefix == prefix)
    }

    /// The same, unless the rule has ended.
    pub(super) fn rule_in_force(&self, prefix: &[u8]) -> Option<&Rule> {
        self.rule(prefix).filter(|rule| rule.state != RuleState::Ended)
    }

    /// The declarations of this owner for the prefixes that are named, or else all that it still has.
    pub(super) fn owned(&self, named: &[String]) -> Result<Vec<&Declaration>, Failure> {
        let memory = &self.known.memory;
        let is_own = |declaration: &&Declaration| declaration.owner() == self.keys();
        let dir = self.replicas.folder.path();
        let mut owned = Vec::new();
        for prefix in named {
            let declaration = memory.declaration(prefix.as_bytes()).filter(is_own);
            let why = format!(
                "this client does not own {}; `synod keyring show` lists its prefixes",
                quoted(prefix.as_bytes())
            );
            owned.push(declaration.ok_or_else(|| unusable(dir, why))?);
        }
        if named.is_empty() {
            // After its rule has ended, a prefix may have gone to somebody else.
            let is_lost = |it: &Declaration| {
                let is_foreign =
                    |rule: &Rule| rule.founding != it.terms.succession.founding() && rule.owner != it.owner();
                self.rule_in_force(&it.terms.prefix).is_some_and(is_foreign)
            };
            owned.extend(memory.declarations().filter(is_own).filter(|declaration| !is_lost(declaration)));
        }
        owned.sort_by_key(|declaration| &declaration.terms.prefix);
        owned.dedup();
        if owned.is_empty() {
            let why = "this client owns no encrypted prefix; use the folder in which `synod keyring add` was run, or \
                       adopt a keyring of release 1.1.0 with `synod keyring add --adopt`";
            return Err(unusable(dir, why));
        }
        Ok(owned)
    }

    /// The draft that follows a declaration of this owner, without the readers that are revoked or suspended. `own` is
    /// the succession that the owner has made last.
    pub(super) async fn draft_after(&self, held: &Declaration, own: Option<&Succession>) -> Result<Draft, Failure> {
        let prefix = &held.terms.prefix;
        let spoilt = || {
            let why =
                "its declaration does not give its owner the secrets; run `synod keyring recover` in a new folder";
            Failure::new(Cause::Unverified, format_args!("{}: {why}", quoted(prefix)))
        };
        let mut draft = Draft::following(held, &self.identity).ok_or_else(spoilt)?;
        let rule = self.rule_in_force(prefix);
        if rule.is_none() {
            warn(format_args!("The store has no rule for {} any more, so it is declared again.\n", quoted(prefix)))?;
        }
        // A store that has gone back to an earlier declaration may have shown it to readers.
        if !rule.is_some_and(|rule| rule.state == RuleState::Open && rule.declaration == held.digest()) {
            draft.rotate();
        }
        let may_move =
            |own: &&Succession| own.owner() == self.keys() && (own.extends(&held.terms.succession) || rule.is_none());
        if let Some(own) = own.filter(may_move) {
            draft.move_to(own.clone());
        }

        let readers = draft.readers().clone();
        let clients = readers.iter().map(|keys| keys.client).collect();
        let standings = synod_keyring::standings(&self.replicas, clients).await.map_err(untold)?;
        for reader in &readers {
            if let Some(state) = bad_standing(standings[&reader.client]) {
                say(format_args!("{} is {state}, and so is shut out of {}.", reader.fingerprint(), quoted(prefix)))?;
                draft.shut_out(reader);
            }
        }
        Ok(draft)
    }

    /// The keys of clients that may become readers.
    pub(super) async fn admissible(&self, fingerprints: &[Fingerprint]) -> Result<Vec<ClientKeys>, Failure> {
        let mut readers = Vec::new();
        for fingerprint in fingerprints {
            let keys = self.replicas.find(*fingerprint).await?.ok_or_else(|| no_such_client(*fingerprint))?;
            let standings = synod_keyring::standings(&self.replicas, [keys.client].into()).await.map_err(untold)?;
            let is_replica = self.replicas.folder.cluster().contents().replica_clients().contains(&keys.client);
            let obstacle = if is_replica { Some("that of a replica") } else { bad_standing(standings[&keys.client]) };
            if let Some(state) = obstacle {
                return Err(Failure::new(Cause::Failed, format_args!("the client {fingerprint} is {state}")));
            }
            readers.push(keys);
        }
        Ok(readers)
    }

    /// Hands in these drafts, prints the result, and returns when every client writes by them. One that the store
    /// declines does not hold up the others, because a thief may have chosen it.
    pub(super) async fn declare_all(&self, drafts: Vec<Draft>) -> Result<(), Failure> {
        let mut declared = Vec::new();
        let mut declined = 0;
        for draft in drafts {
            let prefix = draft.prefix().clone();
            match self.declare(draft).await {
                Ok(Ok(declaration)) => declared.push(declaration),
                Ok(Err(why)) => {
                    declined += 1;
                    warn(format_args!("{} stays as it was: {why}.\n", quoted(&prefix)))?;
                }
                Err(why) => return Err(why.and("run the same command again, which goes on where this one has ended")),
            }
        }
        let is_news = |it: &Declaration| {
            let is_same = |rule: &Rule| rule.state == RuleState::Open && rule.accepted == it.terms.accepted;
            !self.rule(&it.terms.prefix).is_some_and(is_same)
        };
        let has_new_secrets = declared.iter().any(is_news);
        if !declared.is_empty() {
            show::print_declarations(&declared.iter().collect::<Vec<_>>(), &self.identity)?;
        }
        if has_new_secrets {
            wait_for_all_clients().await;
        }
        if declined > 0 {
            return Err(Failure::new(Cause::Failed, "the store has not taken every declaration"));
        }
        Ok(())
    }

    /// The declaration that the store has taken, or why it has not.
    async fn declare(&self, draft: Draft) -> Result<Result<Declaration, String>, Failure> {
        let replaces = self.rule(draft.prefix()).map(|rule| rule.declaration);
        let declaration = match draft.sign(&**self.replicas.folder.signer(), now_ms()) {
            Ok(declaration) => declaration,
            Err(why) => return Ok(Err(why.to_string())),
        };
        let request = EncryptionRequest::Declare { declaration: declaration.clone(), replaces };
        match synod_keyring::ask(&self.replicas, request).await {
            Ok(Some(EncryptionResponse::Done)) => {}
            Ok(Some(EncryptionResponse::Declined(why))) => return Ok(Err(why.to_string())),
            Ok(_) => return Err(unexpected_answer()),
            Err(AskError::Refused(Error::PermissionDenied)) => return Ok(Err(NEEDS_RIGHT.to_owned())),
            Err(why) => return Err(untold(why)),
        }
        let note = |memory: &mut Memory| {
            memory.insist_on(declaration.clone());
            Ok::<(), Failure>(())
        };
        self.file.change(note)?;
        Ok(Ok(declaration))
    }
}

/// Returns when no client begins a call with the keyring that it had before.
pub(super) async fn wait_for_all_clients() {
    tokio::time::sleep(AGE_MAX + MARGIN).await;
}

/// What keeps a client from being a reader.
fn bad_standing(standing: Standing) -> Option<&'static str> {
    match standing {
        Standing::Good => None,
        Standing::Suspended => Some("suspended"),
        Standing::Revoked => Some("revoked"),
    }
}
