//! `synod keyring remove`: the operators end the store's rule for a prefix.

use super::arguments::Remove;
use crate::ceremony::text::{misuse, quoted, say};
use crate::failure::Failure;
use crate::session::{Mailbox, untold};
use crate::vote::{self, Decision, Outcome};
use synod_etcd::encryption::{EncryptionRequest, RuleState};

pub(super) fn run(Remove { prefix, declaration, by }: &Remove) -> Result<(), Failure> {
    by.run(async {
        let client = vote::connect_to_etcd(by).await?;
        let rules = synod_keyring::rules(&Mailbox::of(&client)).await.map_err(untold)?;
        let Some(rule) = rules.into_iter().find(|rule| rule.prefix == *prefix) else {
            let prefix = quoted(prefix.as_bytes());
            return Err(misuse(format_args!(
                "nobody has declared {prefix}; `synod status --json` lists the encrypted prefixes"
            )));
        };
        let end = EncryptionRequest::End { prefix: rule.prefix.clone() };
        let remove = EncryptionRequest::Remove { prefix: rule.prefix, declaration: rule.declaration };
        let (request, done) = match (rule.state, declaration) {
            (RuleState::Open | RuleState::Restored, false) => {
                (end, "The store takes plain values below this prefix again.")
            }
            (RuleState::Open | RuleState::Restored, true) => {
                return Err(misuse("the rule has to end first, so leave --declaration out"));
            }
            (RuleState::Ended, false) => {
                say("The rule for this prefix has ended already, so no vote is cast.")?;
                return Ok(Decision::new(Outcome::Unchanged));
            }
            (RuleState::Ended, true) => (remove, "The declaration is deleted."),
        };
        vote::execute(&client, by, &[request.into()], done).await
    })
}
