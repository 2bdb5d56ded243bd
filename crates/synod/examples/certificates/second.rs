//! The second version of the registry, in which a certificate can be suspended, and anybody can look it up.

use crate::first::{self, First, ISSUERS};
use serde::{Deserialize, Serialize};
use std::time::SystemTime;
use synod::{Caller, Collection, Context, Map, Service, Space, Upgrade};

/// The new variant has the position that `Revoked` had, so these certificates need a collection of their own.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Status {
    Valid,
    Suspended,
    Revoked,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Certificate {
    pub(crate) holder: String,
    pub(crate) status: Status,
    /// Seconds since 1970.
    pub(crate) expires: u64,
    pub(crate) issuer: Caller,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Order {
    Lookup(String),
    Issue {
        serial: String,
        holder: String,
        expires: u64,
    },
    /// The issuer of a certificate changes its status, unless it is revoked.
    Mark {
        serial: String,
        status: Status,
    },
    /// An issuer lets another key issue certificates. That takes no vote of the operators.
    Admit(Caller),
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Answer {
    /// `has_expired` is proof if it is true. The agreed time lags, so a reader also looks at its own clock.
    Found {
        certificate: Certificate,
        has_expired: bool,
    },
    Unknown,
    Done,
    Refused,
}

const CERTIFICATES: Map<String, Certificate> = Map::new("certificates-2");

pub(crate) struct Second;

impl Service for Second {
    const NAME: &'static str = "certificates/2";
    type Operation = Order;
    type Answer = Answer;

    fn collections(&self) -> Vec<Collection> {
        vec![ISSUERS.listed(), CERTIFICATES.listed()]
    }

    fn is_user(&self, space: &Space<'_>, key: Caller) -> bool {
        ISSUERS.contains(space, &key)
    }

    fn apply(&self, space: &mut Space<'_>, context: &Context, order: Order) -> Answer {
        let issuer = context.caller();
        match order {
            Order::Lookup(serial) => return look_up(space, context, &serial),
            _ if !self.is_user(space, issuer) => return Answer::Refused,
            Order::Issue { serial, .. } if CERTIFICATES.contains(space, &serial) => return Answer::Refused,
            Order::Issue { serial, holder, expires } => {
                CERTIFICATES.insert(space, &serial, &Certificate { holder, status: Status::Valid, expires, issuer });
            }
            Order::Mark { serial, status } => match CERTIFICATES.get(space, &serial) {
                Some(own) if own.issuer == issuer && own.status != Status::Revoked => {
                    CERTIFICATES.insert(space, &serial, &Certificate { status, ..own });
                }
                Some(_) | None => return Answer::Refused,
            },
            Order::Admit(key) => ISSUERS.insert(space, &key, &()),
        }
        Answer::Done
    }

    fn may_grow(&self, order: &Order) -> bool {
        !matches!(order, Order::Lookup(_))
    }

    fn upgrade(&self) -> Option<Upgrade> {
        Some(Upgrade::new(First, |space| {
            first::CERTIFICATES.for_each(space, |space, serial, old| CERTIFICATES.insert(space, &serial, &old.into()));
            first::CERTIFICATES.clear(space);
        }))
    }
}

fn look_up(space: &Space<'_>, context: &Context, serial: &str) -> Answer {
    let Some(certificate) = CERTIFICATES.get(space, serial) else { return Answer::Unknown };
    let passed = context.time().and_then(|time| time.duration_since(SystemTime::UNIX_EPOCH).ok());
    Answer::Found { has_expired: passed.is_some_and(|passed| passed.as_secs() >= certificate.expires), certificate }
}

impl From<first::Certificate> for Certificate {
    fn from(first::Certificate { holder, status, expires, issuer }: first::Certificate) -> Self {
        let status = match status {
            first::Status::Valid => Status::Valid,
            first::Status::Revoked => Status::Revoked,
        };
        Self { holder, status, expires, issuer }
    }
}
