//! What every protocol has in common in how it treats clients.

/// Whether a client sent its request to this replica itself, and is to be answered from here.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Asked {
    /// Another replica forwarded it, or it came in a batch.
    Elsewhere,
    /// The client has sent it to this replica.
    Here,
}

/// The rules about clients: each protocol has rules of these names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rule {
    AcceptRequest,
    RepeatReply,
    DeferReply,
    IgnoreSettled,
    IgnoreFlood,
    IgnoreDifferentBody,
}

/// Names the rules of a protocol that are those about clients.
macro_rules! client_rules {
    ($rule:ident) => {
        impl From<crate::clients::Rule> for $rule {
            fn from(rule: crate::clients::Rule) -> Self {
                match rule {
                    crate::clients::Rule::AcceptRequest => Self::AcceptRequest,
                    crate::clients::Rule::RepeatReply => Self::RepeatReply,
                    crate::clients::Rule::DeferReply => Self::DeferReply,
                    crate::clients::Rule::IgnoreSettled => Self::IgnoreSettled,
                    crate::clients::Rule::IgnoreFlood => Self::IgnoreFlood,
                    crate::clients::Rule::IgnoreDifferentBody => Self::IgnoreDifferentBody,
                }
            }
        }
    };
}
pub(crate) use client_rules;
