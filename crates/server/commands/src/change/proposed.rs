//! A change that is proposed, as its file has it.

use super::plan::Plan;
use super::propose::VALID_BATCHES;
use super::{USUAL_VALIDITY, await_date, exchanged_key};
use crate::ceremony::card::Card;
use crate::ceremony::folders::{self, Role};
use crate::ceremony::signed;
use crate::ceremony::text::{now_ms, unusable};
use crate::failure::Failure;
use std::path::{Path, PathBuf};
use synod_folders::ClusterFile;
use synod_kernel::change::{Chain, Successor};
use synod_kernel::descriptor::Succession;
use synod_kernel::{Digest, Seq};

/// A successor, the chain that it follows, and the cards that prove its new keys.
#[derive(Clone)]
pub(crate) struct Proposed {
    pub(crate) chain: Chain,
    pub(crate) successor: Successor,
    pub(crate) cards: Vec<Card>,
}

impl Proposed {
    /// Reads the file of a change, and verifies its chain and its cards.
    pub(crate) fn read(path: &Path) -> Result<Self, Failure> {
        let file = ClusterFile::read(path)?;
        let why = "this is a descriptor or a draft, and no change; make one with `synod change propose`";
        let successor = file.proposal().cloned().ok_or_else(|| unusable(path, why))?;
        Ok(Self { chain: file.chain(path)?, successor, cards: Card::attached_to(&file, path)? })
    }

    /// The file of this change, made from that of the cluster's descriptor.
    pub(crate) fn to_file(&self, descriptor: ClusterFile) -> ClusterFile {
        let cards = Card::attachments(self.cards.iter());
        descriptor.with_chain(&self.chain).with_proposal(self.successor.clone()).with_cards(cards)
    }

    /// Refuses a successor that is none, or that would stop the cluster.
    pub(crate) fn plan(&self) -> Result<Plan<'_>, String> {
        Plan::new(&self.chain, &self.successor, &self.cards)
    }

    /// The same change with other dates.
    pub(crate) fn dated(&self, succession: Succession) -> Self {
        let mut dated = self.clone();
        if let Some(governance) = &mut dated.successor.draft.descriptor.governance {
            governance.succession = Some(succession);
        }
        dated
    }

    /// Stands for the whole change and for its predecessor, but not for its dates.
    pub(crate) fn content(&self) -> Digest {
        let undated = |dates| self.dated(Succession { proposed_ms: 0, expires_ms: 0, last_seq: Seq::new(0), ..dates });
        self.succession().map_or(Digest::ZERO, |dates| undated(dates).successor.draft.digest())
    }

    fn succession(&self) -> Option<Succession> {
        self.successor.draft.descriptor.succession().copied()
    }

    /// Whether the change can be made now, and is valid for the usual time. Nobody has to read such dates.
    pub(crate) fn has_usual_dates(&self, now_ms: u64) -> bool {
        let validity_ms = self.succession().map(|dates| u128::from(dates.expires_ms.saturating_sub(dates.proposed_ms)));
        validity_ms == Some(USUAL_VALIDITY.as_millis()) && self.plan().is_ok_and(|plan| plan.check_time(now_ms).is_ok())
    }

    /// Whether the last batch in which the change is valid is near that of a change which is proposed now.
    pub(crate) fn lasts_about_as_long_as(&self, fresh: &Succession) -> bool {
        self.succession().is_some_and(|own| own.last_seq.get().abs_diff(fresh.last_seq.get()) < VALID_BATCHES / 2)
    }

    /// Refuses a change that the operator with the folder `dir` must not approve. `file` names it in an error.
    pub(super) fn check(&self, file: &Path, dir: &Path, excused: &[String]) -> Result<(), Failure> {
        let plan = self.plan().map_err(|why| unusable(file, why))?;
        plan.check_time(now_ms()).map_err(|why| unusable(file, why))?;
        let (operator, _) = folders::operator(&Role::Operator.folder(dir)?, self.chain.current().contents())?;
        if let Some(what) = exchanged_key(dir, operator, &self.successor.draft.descriptor, &self.cards)? {
            let why =
                format!("it replaces {what} by one that is not in your folder; do not approve it, and tell the others");
            return Err(unusable(file, why));
        }
        plan.check_signatures(excused).map_err(|why| unusable(file, why))
    }

    /// Checks the change and writes the approval beside `file`. Returns its path. The operator has seen the plan.
    pub(crate) fn approve(&self, file: &Path, dir: &Path, excused: &[String]) -> Result<PathBuf, Failure> {
        let folder = Role::Operator.folder(dir)?;
        let newest = Self { chain: folders::longer_chain(&folder, &self.chain)?, ..self.clone() };
        newest.check(file, dir, excused)?;
        await_date(&newest.plan().map_err(|why| unusable(file, why))?)?;
        folders::store_chain(&folder, &newest.chain)?;
        folders::finish_rotation(&folder, &newest.chain)?;
        let (operator, key) = folders::operator(&folder, newest.chain.current().contents())?;
        let path = signed::beside(file, operator, "approval");
        signed::write(&path, operator, &key, &self.successor.draft.digest()).map(|()| path)
    }
}
