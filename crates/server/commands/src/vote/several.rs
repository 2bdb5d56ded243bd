//! Casts the votes of one decision, which the operator has reviewed as a whole.

use super::{check_clocks, expires_ms};
use crate::ceremony::connection::{self, interrupted, unexpected_answer};
use crate::ceremony::text::say;
use crate::failure::{Cause, Failure};
use crate::progress::ProgressLines;
use crate::reporting::warn;
use crate::snapshot::summary::counted;
use crate::undo;
use std::time::Duration;
use synod_client::Client;
use synod_etcd::history::HistoryAnswer;
use synod_governance::{Action, Denial, SystemAnswer, SystemOperation};

/// Votes for these actions in their order. An undo that is decided ends before the next vote. Returns false if the
/// operator has no room for all its votes.
pub(crate) async fn cast_all(
    client: &Client,
    actions: &[&Action],
    valid_for: Duration,
    timeout: Duration,
) -> Result<bool, Failure> {
    // The review was of this epoch. If another one begins meanwhile, the replicas refuse the remaining votes.
    let epoch = client.cluster().epoch();
    let mut lines = ProgressLines::new();
    let mut decided = 0;
    let mut waiting = 0;
    for action in actions {
        let so_far = format!("{} of {} votes are cast", decided + waiting, actions.len());
        lines.tell(&so_far);
        let fail = |failure| interrupted(failure, format_args!("{so_far}, and you can run the command again"));
        if undo::task_in(action).is_some() {
            undo::await_end(client).await.map_err(fail)?;
        }
        let vote = SystemOperation::Propose { epoch, action: (*action).clone(), expires_ms: expires_ms(valid_for) };
        let results = connection::call(client, vec![vote.encoded()]).await.map_err(fail)?;
        match results.first().and_then(SystemAnswer::parse) {
            Some(SystemAnswer::Pending(_)) => waiting += 1,
            Some(SystemAnswer::Done) => decided += 1,
            Some(SystemAnswer::Executed { results }) => {
                let answer = results.first().and_then(HistoryAnswer::parse).ok_or_else(unexpected_answer)?;
                undo::report(client, answer).await?;
                decided += 1;
            }
            Some(SystemAnswer::Denied(Denial::TooManyBallots)) => {
                warn(format_args!("{so_far}, and you have no room for more. Run this again when others have voted."))?;
                return Ok(false);
            }
            Some(SystemAnswer::Denied(why)) => return Err(fail(Failure::new(Cause::Failed, why))),
            Some(_) | None => return Err(unexpected_answer()),
        }
    }
    if decided > 0 {
        say(format_args!("Your votes have decided {}.", counted(decided, "proposal", "proposals")))?;
    }
    if waiting > 0 {
        check_clocks(client, valid_for, timeout).await?;
        say(format_args!("You have voted for {}.", counted(waiting, "proposal that waits", "proposals that wait")))?;
    }
    Ok(true)
}
