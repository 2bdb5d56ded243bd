//! `synod keyring remove`: the operators end the store's rule for a prefix.

use super::arguments::Remove;
use crate::ceremony::text::{misuse, quoted};
use crate::failure::{Cause, Failure};
use crate::reporting::warn;
use crate::session::{Mailbox, untold};
use crate::vote::{self, Voter};
use synod_etcd::encryption::{EncryptionRequest, RuleState};
use synod_terminal::question;

pub(super) fn run(Remove { prefix, by }: &Remove) -> Result<(), Failure> {
    by.run(async {
        let client = vote::connect_to_etcd(by).await?;
        let rules = synod_keyring::rules(&Mailbox::of(&client)).await.map_err(untold)?;
        let Some(rule) = rules.into_iter().find(|rule| rule.prefix == *prefix) else {
            let prefix = quoted(prefix.as_bytes());
            return Err(misuse(format_args!(
                "nobody has declared {prefix}; `synod status --json` lists the encrypted prefixes"
            )));
        };
        let done = match rule.state {
            RuleState::Open | RuleState::Restored => "The store takes plain values below this prefix again.",
            RuleState::Ended => {
                confirm_deletion(by)?;
                "The declaration is deleted."
            }
        };
        vote::execute(&client, by, &[EncryptionRequest::End { prefix: rule.prefix }.into()], done).await
    })
}

/// An operator may only have come late to the removal that the others have carried out.
fn confirm_deletion(by: &Voter) -> Result<(), Failure> {
    warn(
        "The rule for this prefix has ended already. A second removal DELETES ITS DECLARATION, without which the \
         shares open no value.",
    )?;
    if by.dry_run || by.wants_json() {
        return Ok(());
    }
    match question::ask_on_terminal("Delete the declaration?")? {
        Some(true) | None => Ok(()),
        Some(false) => Err(Failure::new(Cause::Failed, "nothing was done")),
    }
}
