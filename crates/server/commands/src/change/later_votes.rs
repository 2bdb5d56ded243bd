//! Keeps a change from undoing what was decided about a client after the change was proposed.
//!
//! A change that names the clients that stay also lists their rights, and may be applied weeks later. If these are not
//! the present ones, the operators have approved a plan that is no longer true. Before the edition 2028, the switch
//! would also give the clients those rights back.

use super::registry;
use crate::ceremony::text::{label, say};
use crate::ceremony::{retention, review};
use crate::failure::{Cause, Failure};
use crate::reporting::warn;
use std::collections::BTreeMap;
use synod_governance::{Registration, Rights};
use synod_kernel::descriptor::Descriptor;

/// Clients whose rights are shown, at most.
const SHOWN_MAX: usize = 10;

/// Refuses a change that would give a client other rights than a vote has. `served` is none if the client that applies
/// the change may not list the others.
pub(super) fn check([before, after]: [&Descriptor; 2], served: Option<&[Registration]>) -> Result<(), Failure> {
    let Some(served) = served else {
        if registry::takes_votes(before) {
            let why = "this change fixes the rights of the clients, and only an operator can check that it undoes no \
                       later vote; give an operator's folder as --dir";
            return Err(Failure::new(Cause::Configuration, why));
        }
        return warn(
            "This change fixes the rights of the clients, and would undo any decision about them since it was \
             proposed. That was NOT CHECKED, because it takes an administrator's folder as --dir.",
        );
    };
    let granted: BTreeMap<_, _> = after.grants().iter().map(|grant| (grant.client.key, &grant.rights)).collect();
    let mut overruled = Vec::new();
    for client in served {
        let Some(fixed) = granted.get(client.client.as_bytes()) else { continue };
        let mut present = registry::carried_over(client.rights.clone(), after);
        // A change that begins a retention gives this right on purpose.
        present.logins |= before.retention().is_none() && fixed.logins;
        if present != **fixed {
            overruled.push((client, *fixed));
        }
    }
    if overruled.is_empty() {
        return Ok(());
    }
    // Otherwise an administrator that decides alone could hold off its own removal for ever.
    if !registry::takes_votes(before) {
        let clients: Vec<_> = overruled.into_iter().map(|(client, _)| client.clone()).collect();
        let sentence = "These clients have got other rights since the change was proposed. The switch UNDOES that:";
        return retention::tell_of(sentence, &clients);
    }
    for (client, fixed) in overruled.iter().take(SHOWN_MAX) {
        say(comparison(client, fixed))?;
    }
    let why = format_args!(
        "a vote has changed the rights of {} since this change was proposed, so the switch was not ordered; propose \
         the change again",
        label(&overruled[0].0.name)
    );
    Err(Failure::new(Cause::Failed, why))
}

fn comparison(client: &Registration, fixed: &Rights) -> String {
    let present = review::allowed(&Rights { administer: false, ..client.rights.clone() });
    format!("\nNow {} may:\n{present}The change says that it may:\n{}", label(&client.name), review::allowed(fixed))
}
