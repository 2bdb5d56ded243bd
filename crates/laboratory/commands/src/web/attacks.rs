//! The attacks as the page offers them: in groups, and each with a title that says what the liar does.

use serde_json::{Value, json};
use synod_kernel::Protocol;
use synod_lab::Attack;

/// Each group with the names and the titles of its attacks.
const GROUPS: &[(&str, &[(&str, &str)])] = &[
    (
        "Silence and delay",
        &[
            ("silent", "Says nothing at all"),
            ("mute-after", "Falls silent at some moment"),
            ("selective", "Talks to some replicas only"),
            ("delay", "Sends its messages late"),
            ("pause", "Stands still for a while"),
            ("schedule", "Decides when all messages arrive"),
        ],
    ),
    (
        "Against clients",
        &[
            ("lying-replies", "Sends clients wrong answers"),
            ("censor", "Ignores one client"),
            ("misroute", "Drops or misdirects requests"),
            ("own-keys", "Signs requests of its own"),
            ("late-answers", "Holds early answers back"),
            ("answer-and-hide", "Answers early, then hides the batch"),
        ],
    ),
    (
        "Lies of a primary or leader",
        &[
            ("equivocate", "Proposes two batches for one number"),
            ("two-values", "Proposes two values for one number"),
            ("keep-apart", "Proposes two batches, and keeps the witnesses apart"),
            ("conspire", "Proposes two requests of a lying client"),
            ("late-rival", "Sends a second batch after the decision"),
            ("split-offers", "Offers two batches for one number"),
            ("own-value", "Ignores what the promises report"),
            ("early-commit", "Announces a decision without votes"),
            ("wild-numbers", "Proposes at impossible numbers"),
            ("odd-batches", "Proposes invalid batches"),
            ("odd-rounds", "Offers out of turn"),
            ("leave-gap", "Skips a sequence number"),
        ],
    ),
    (
        "A primary that drags its feet",
        &[
            ("slow-primary", "Is only just fast enough"),
            ("withhold-proposals", "Proposes to a bare quorum"),
            ("withhold-certificates", "Collects votes, and keeps them"),
            ("rare-rounds", "Starts votes rarely"),
            ("late-commits", "Lets commits fall behind"),
            ("starve-backup", "Keeps its proposals from one backup"),
            ("just-in-time", "Uses all the time that backups allow"),
            ("slow-and-mute", "Uses all that time, and answers nobody"),
            ("stutter", "Pauses for a fifth of each second"),
            ("serve-forwarded", "Is prompt only where backups see it"),
            ("busy-work", "Keeps the services busy"),
            ("dilute", "Hides its delays among prompt requests"),
            ("decoy", "Has backups watch the wrong request"),
            ("pad-batches", "Fills the time with large requests"),
            ("invented-clients", "Serves only clients that it has invented"),
            ("lag-in-turn", "Leaves one backup after the other behind"),
        ],
    ),
    (
        "Lies in votes",
        &[
            ("double-commit", "Sends COMMIT for two batches"),
            ("votes-for-all", "Votes for everything"),
            ("twins", "Runs as two copies with one key"),
            ("amnesia", "Forgets its votes"),
            ("discard", "Accepts a value, and forgets it"),
        ],
    ),
    (
        "Against a change of primary or leader",
        &[
            ("suspect-always", "Suspects every primary"),
            ("hoard-suspicions", "Saves up old suspicions"),
            ("ask-for-views", "Asks for new views until it leads"),
            ("shade-reports", "Hides what it has prepared"),
            ("false-acceptances", "Lies about what it has accepted"),
            ("two-new-views", "Begins its view in two ways"),
            ("rewrite-settled", "Replaces batches that are settled"),
            ("hide-votes", "Hides its votes from a new leader"),
            ("invent-votes", "Invents votes for a new leader"),
            ("climb", "Outbids every leader"),
            ("largest-ballot", "Takes the largest ballot"),
        ],
    ),
    (
        "Against replicas that catch up",
        &[
            ("false-checkpoints", "Announces wrong states"),
            ("poison-state", "Sends damaged states"),
            ("false-hints", "Lies about its progress"),
            ("ask-for-help", "Asks for help without end"),
        ],
    ),
    (
        "Forged and repeated messages",
        &[
            ("unfounded", "Sends invalid certificates"),
            ("frame", "Misquotes correct replicas"),
            ("other-kinds", "Passes PREPAREs off as COMMITs"),
            ("nudge", "Changes a number in a message by one"),
            ("swap", "Mixes up the parts of two messages"),
            ("last-numbers", "Uses the largest numbers"),
            ("flood-later-views", "Floods a replica with votes"),
            ("repeat", "Sends everything several times"),
            ("replay", "Sends old messages again"),
        ],
    ),
];

/// The groups that have attacks on a protocol.
pub(crate) fn groups(protocol: Protocol) -> Value {
    let describe = |(name, title): &(&str, &str)| {
        let description = Attack::named(name, protocol).ok()?.description()?;
        Some(json!({ "name": name, "title": title, "tells": description.tells, "withstood": description.withstood }))
    };
    let groups = GROUPS.iter().map(|(title, all)| (title, all.iter().filter_map(describe).collect::<Vec<_>>()));
    groups.filter(|(_, all)| !all.is_empty()).map(|(title, all)| json!({ "title": title, "attacks": all })).collect()
}
