//! The dates of a certificate that is trusted itself.
#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn a_trusted_certificate_is_accepted_only_between_its_dates() {
    let verifier = Verifier::new(include_str!("../../../tests/tls/self-signed.pem")).unwrap();
    let in_year = |year: u64| {
        let now = UnixTime::since_unix_epoch(Duration::from_secs((year - 1970) * 365 * 24 * 3600));
        verifier.verify_server_cert(&verifier.trusted[0], &[], &"127.0.0.1".try_into().unwrap(), &[], now).map(drop)
    };
    assert_eq!(in_year(2019), Err(CertificateError::NotValidYet.into()));
    assert_eq!(in_year(2030), Ok(()));
    assert_eq!(in_year(2127), Err(CertificateError::Expired.into()));
}
