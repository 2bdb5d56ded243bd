//! What an operator is shown of an action, and what is checked, before a vote for it is cast.
//!
//! A command casts no vote for what holds already, and takes back the votes of its operator that the new one
//! contradicts. Otherwise such a vote would wait, and a faulty operator could complete it when its voter wants
//! something else.

use super::effect::Effect;
use super::rivals;
use super::start::Start;
use super::words::{self, Open};
use super::{Decision, Outcome, Voter, is_voter, names_in, own_position, read_agenda};
use crate::ceremony::connection::{self, order};
use crate::ceremony::names::Names;
use crate::ceremony::text::{next, say};
use crate::failure::{Cause, Failure};
use crate::reporting::warn;
use synod_client::Client;
use synod_governance::{Action, Denial, Item, Proposal, Registration};
use synod_kernel::rulebook::{Overtaking, Rulebook};
use synod_kernel::{Digest, Encode};

/// Why a vote is taken back.
const CONTRADICTS: &str = "because that proposal decides the same matter otherwise";

/// An action, and the cluster as a command has found it.
pub(super) struct Review<'a> {
    client: &'a Client,
    action: &'a Action,
    /// Empty without joint governance.
    agenda: Vec<Item>,
    /// Empty unless the action concerns a client.
    served: Vec<Registration>,
    effect: Option<Effect>,
    start: Start,
}

impl<'a> Review<'a> {
    pub(super) async fn read(client: &'a Client, action: &'a Action) -> Result<Self, Failure> {
        let cluster = client.cluster();
        let descriptor = cluster.contents();
        let agenda = if descriptor.is_joint() { agenda_of_voter(client).await? } else { Vec::new() };
        let concerns_client = !matches!(action, Action::Execute { .. } | Action::Renew { .. });
        let served = if concerns_client { connection::clients(client).await? } else { Vec::new() };
        let effect = Effect::of(action, &served, descriptor);
        let start = Start::read(client, action, &served, &agenda).await?;
        Ok(Self { client, action, agenda, served, effect, start })
    }

    /// Stands for the epoch, the action, and the state from which the action starts.
    pub(super) fn digest(&self) -> Digest {
        let cluster = self.client.cluster().digest();
        Digest::of_parts("synod reviewed action v1", &[&cluster.0[..], &self.action.to_bytes(), &self.start.state])
    }

    /// Whether the action would change nothing.
    pub(super) fn is_needless(&self) -> bool {
        self.start.is_goal
    }

    /// Shows what the action does to a client.
    pub(super) fn show_effect(&self) -> Result<(), Failure> {
        let Some(effect) = &self.effect else { return Ok(()) };
        effect.show(&self.served, &self.client.cluster())?;
        let is_its = |item: &Item| match (item, self.action) {
            (Item::Suspended { client, .. }, Action::Grant { client: granted, .. }) => {
                client.key == *granted.as_bytes()
            }
            _ => false,
        };
        if self.agenda.iter().any(is_its) {
            say("This client is suspended, and stays so. It has these rights once a vote resumes it.\n\n")?;
        }
        Ok(())
    }

    /// Goes on only if the action takes nothing from a client, or if a person confirms that it should.
    pub(super) fn confirm_losses(&self, by: &Voter) -> Result<(), Failure> {
        self.effect.as_ref().map_or(Ok(()), |effect| effect.confirm_losses(&by.administrator.reporting))
    }

    /// Fails if the action would do something else by now. A person may take hours to answer a question.
    pub(super) async fn check_unchanged(&self) -> Result<(), Failure> {
        if Review::read(self.client, self.action).await?.start.state == self.start.state {
            return Ok(());
        }
        let why = "you have not voted, because another decision has meanwhile changed what the proposal would do; run \
                   the command again";
        Err(Failure::new(Cause::Failed, why))
    }

    /// Ends a command whose action would change nothing.
    pub(super) async fn leave_unchanged(&self, by: &Voter) -> Result<Decision, Failure> {
        say("This holds already, so there is nothing to do, and no vote is cast.")?;
        if by.dry_run {
            self.name_own_rivals()?;
        } else {
            self.withdraw_own_rivals().await?;
        }
        self.warn_of_other_rivals()?;
        Ok(self.report(Decision::new(Outcome::Unchanged)))
    }

    /// Ends a command that proposes, under `--dry-run`.
    pub(super) async fn show_plan(&self) -> Result<Decision, Failure> {
        let cluster = self.client.cluster();
        let descriptor = cluster.contents();
        let names = self.names().await;
        let waiting = self.proposals().find(|proposal| proposal.action == *self.action);
        let proposal = waiting.map(|proposal| Open::new(descriptor, proposal, &names));
        let phrase = words::action(descriptor, self.action, &names, "the proposer").unwrap_or_default();
        match &proposal {
            Some(open) => say(format_args!("This command would vote for a proposal that waits.\n{}", open.to_text()))?,
            None if descriptor.votes_needed() > 1 && descriptor.is_joint() => {
                say(format_args!("This command would propose to:\n  {phrase}"))?;
            }
            None => say(format_args!("This command would at once:\n  {phrase}"))?,
        }
        self.name_own_rivals()?;
        say("Nothing was done. To go ahead, run this command without --dry-run.")?;
        Ok(self.report(Decision { proposal, ..Decision::new(Outcome::Reviewed) }))
    }

    /// Names this operator's votes that a vote for the action would take back.
    pub(super) fn name_own_rivals(&self) -> Result<(), Failure> {
        for rival in self.own_rivals() {
            warn(format_args!("Your vote for proposal {} would be withdrawn, {CONTRADICTS}.", rival.number))?;
        }
        Ok(())
    }

    /// Takes back this operator's votes for the proposals that contradict the action.
    pub(super) async fn withdraw_own_rivals(&self) -> Result<(), Failure> {
        for rival in self.own_rivals() {
            let withdrawn = super::withdraw(self.client, rival).await;
            withdrawn.map_err(|why| why.and(format_args!("that concerns your vote for proposal {}", rival.number)))?;
            warn(format_args!("Your vote for proposal {} is withdrawn, {CONTRADICTS}.", rival.number))?;
        }
        Ok(())
    }

    /// Says what has become of the proposals that contradict the action, which has just been carried out.
    pub(super) fn tell_of_overtaken(&self) -> Result<(), Failure> {
        match Rulebook::of(self.client.cluster().contents()).overtaking {
            Overtaking::Ends => {}
            Overtaking::Legacy => return self.warn_of_other_rivals(),
        }
        for rival in self.rivals() {
            say(format_args!("Proposal {} has ended, because it decides the same matter otherwise.", rival.number))?;
        }
        Ok(())
    }

    /// Names the votes of other operators with which the action could be undone, now that it holds.
    fn warn_of_other_rivals(&self) -> Result<(), Failure> {
        let cluster = self.client.cluster();
        let own = own_position(self.client);
        for rival in self.rivals() {
            let others = rival.ballots.iter().filter(|ballot| Some(ballot.operator) != own);
            let voters: Vec<_> = others.map(|ballot| words::voter(cluster.contents(), ballot.operator)).collect();
            if voters.is_empty() {
                continue;
            }
            warn(format_args!(
                "Proposal {} decides the same matter otherwise, and could UNDO what is decided now. It still has the \
                 vote of {}.",
                rival.number,
                voters.join(" and ")
            ))?;
            next(
                "To take that vote back, its operator runs:",
                format_args!("vote {} --withdraw --dir FOLDER", rival.number),
            )?;
            say("\n")?;
        }
        Ok(())
    }

    /// Adds to a decision what it was about.
    pub(super) fn report(&self, decision: Decision) -> Decision {
        let effect = self.effect.as_ref().map(Effect::to_json);
        Decision { effect, digest: Some(hex::encode(self.digest().0)), ..decision }.about(self.action)
    }

    async fn names(&self) -> Names {
        let mut names = names_in(self.client, &self.agenda).await;
        names.add(self.served.iter().map(Registration::entry));
        names
    }

    fn proposals(&self) -> impl Iterator<Item = &Proposal> {
        self.agenda.iter().filter_map(|item| match item {
            Item::Proposal { proposal, .. } => Some(proposal),
            Item::Suspended { .. } | Item::Spent(_) => None,
        })
    }

    fn own_rivals(&self) -> impl Iterator<Item = &Proposal> {
        let own = own_position(self.client);
        self.rivals().filter(move |rival| own.is_some_and(|own| rival.has_ballot_of(own)))
    }

    fn rivals(&self) -> impl Iterator<Item = &Proposal> {
        self.proposals().filter(|proposal| rivals::are_rivals([&proposal.action, self.action]))
    }
}

/// The replicas are asked first, so that an operator who was removed is told that, and not that it lacks a right.
async fn agenda_of_voter(client: &Client) -> Result<Vec<Item>, Failure> {
    let items = read_agenda(async |question| order(client, &question).await).await?;
    if is_voter(client, client.cluster().contents()) {
        return Ok(items);
    }
    Err(Failure::new(Cause::Failed, Denial::NotAllowed))
}
