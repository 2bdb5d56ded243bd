//! Certificate revocation lists (CRLs), with etcd's rule: a client is refused if it shows a certificate whose serial
//! number is listed. The file is the operator's, so neither the issuer, the signature nor the dates of a list count.

use super::{Refusal, TlsError, decode_pem, error, read};
use rustls::CertificateError;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, CertificateRevocationListDer};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::task::spawn_blocking;
use tokio::time::Instant;
use x509_cert::Certificate;
use x509_cert::crl::CertificateList;
use x509_cert::der::Decode;
use x509_cert::serial_number::SerialNumber;

/// How often an open connection is checked again, and how old the list may be.
pub(super) const CHECK_AGAIN: Duration = Duration::from_secs(30);

/// The list that all open connections are compared with, and when it was read.
#[derive(Debug, Default)]
pub(super) struct RecentList(Mutex<Option<(Instant, Arc<[SerialNumber]>)>>);

impl RecentList {
    /// Refuses a chain of which the list has a certificate. A file that cannot be read refuses none.
    pub(super) async fn check(&self, file: &Path, chain: &[CertificateDer<'_>]) -> Result<(), Refusal> {
        compare(&self.get(file).await, chain)
    }

    async fn get(&self, file: &Path) -> Arc<[SerialNumber]> {
        let mut recent = self.0.lock().await;
        if let Some((read_at, list)) = &*recent
            && read_at.elapsed() < CHECK_AGAIN
        {
            return list.clone();
        }
        let file = file.to_owned();
        let list = spawn_blocking(move || read_list(&file).unwrap_or_default()).await.unwrap_or_default();
        recent.insert((Instant::now(), list.into())).1.clone()
    }
}

/// Refuses a client that shows a revoked certificate, and any client if that cannot be told.
pub(super) fn check(file: &Path, chain: &[CertificateDer<'_>]) -> Result<(), Refusal> {
    compare(&read_list(file).map_err(Refusal::BrokenList)?, chain)
}

fn compare(revoked: &[SerialNumber], chain: &[CertificateDer<'_>]) -> Result<(), Refusal> {
    for certificate in chain {
        let certificate =
            Certificate::from_der(certificate).map_err(|_| Refusal::Certificate(CertificateError::BadEncoding))?;
        let serial = certificate.tbs_certificate().serial_number();
        if revoked.contains(serial) {
            return Err(Refusal::Revoked(serial.to_string()));
        }
    }
    Ok(())
}

/// The serial numbers in a file with one list in DER, or any number of them in PEM.
pub(super) fn read_list(file: &Path) -> Result<Vec<SerialNumber>, TlsError> {
    let bytes = read(file)?;
    // A list in DER is no text.
    let text = decode_pem(&bytes).unwrap_or_default();
    let lists: Result<Vec<_>, _> = CertificateRevocationListDer::pem_slice_iter(text.as_bytes()).collect();
    let lists = lists.map_err(|why| error(file, format_args!("no CRL in PEM: {why}")))?;
    let lists = if lists.is_empty() { vec![bytes.into()] } else { lists };
    let mut serials = Vec::new();
    for list in lists {
        let list: CertificateList = CertificateList::from_der(&list)
            .map_err(|why| error(file, format_args!("no CRL of version 2, in DER or PEM: {why}")))?;
        serials.extend(list.tbs_cert_list.revoked_certificates.into_iter().flatten().map(|entry| entry.serial_number));
    }
    Ok(serials)
}
