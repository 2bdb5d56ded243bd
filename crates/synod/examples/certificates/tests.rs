//! The registry keeps its certificates in an upgrade, and goes by the agreed time.

use super::*;
use second::Answer;
use std::time::Duration;
use synod::testing::Single;

#[test]
fn a_revoked_certificate_stays_revoked_in_the_upgrade_and_expires() -> Result<(), Failure> {
    let issuer = User::new(ISSUER_SECRET);
    let mut registry = Single::starting_with(First, &first_state(&issuer)?);
    let issue = || first::Order::Issue { serial: "1".into(), holder: "shop.example".into(), expires: IN_2040 };
    assert_eq!(registry.call_as(&User::new([2; 32]), issue()), Err(Failure::NoUser));
    assert!(!registry.call("gateway", issue())?);
    assert!(registry.call_as(&issuer, issue())?);
    assert!(registry.call_as(&issuer, first::Order::Revoke("1".into()))?);

    let mut registry = registry.upgrade(Second);
    for is_late in [false, true] {
        let Answer::Found { certificate, has_expired } = registry.call("ann", Order::Lookup("1".into()))? else {
            panic!("the certificate is lost")
        };
        assert_eq!((certificate.status, has_expired), (Status::Revoked, is_late));
        registry.pass(Duration::from_hours(14 * 365 * 24));
    }
    Ok(())
}
