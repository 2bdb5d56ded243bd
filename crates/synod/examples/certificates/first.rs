//! The first version of the registry, in which a certificate is valid or revoked.

use serde::{Deserialize, Serialize};
use synod::{Caller, Collection, Context, Map, Service, Space};

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Status {
    Valid,
    Revoked,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Certificate {
    pub(crate) holder: String,
    pub(crate) status: Status,
    /// Seconds since 1970.
    pub(crate) expires: u64,
    pub(crate) issuer: Caller,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Order {
    Issue { serial: String, holder: String, expires: u64 },
    Revoke(String),
}

/// The keys that may issue certificates. The first state has one.
pub(crate) const ISSUERS: Map<Caller, ()> = Map::new("issuers");
pub(crate) const CERTIFICATES: Map<String, Certificate> = Map::new("certificates");

pub(crate) struct First;

impl Service for First {
    const NAME: &'static str = "certificates/1";
    type Operation = Order;
    /// Whether the order was carried out.
    type Answer = bool;

    fn collections(&self) -> Vec<Collection> {
        vec![ISSUERS.listed(), CERTIFICATES.listed()]
    }

    fn is_user(&self, space: &Space<'_>, key: Caller) -> bool {
        ISSUERS.contains(space, &key)
    }

    fn apply(&self, space: &mut Space<'_>, context: &Context, order: Order) -> bool {
        let issuer = context.caller();
        match order {
            Order::Issue { serial, holder, expires } => {
                if !self.is_user(space, issuer) || CERTIFICATES.contains(space, &serial) {
                    return false;
                }
                CERTIFICATES.insert(space, &serial, &Certificate { holder, status: Status::Valid, expires, issuer });
            }
            Order::Revoke(serial) => {
                let Some(own) = CERTIFICATES.get(space, &serial).filter(|it| it.issuer == issuer) else { return false };
                CERTIFICATES.insert(space, &serial, &Certificate { status: Status::Revoked, ..own });
            }
        }
        true
    }
}
