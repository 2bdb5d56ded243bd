//! Which endpoints and files are taken. Nothing is connected to.
#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn a_password_leaves_this_machine_in_the_clear_only_if_the_endpoint_says_so() {
    let is_taken =
        |name: &str, login| endpoint(&Access { endpoint: name.to_owned(), login, ..Access::default() }).is_ok();
    let root = || Some(Login { user: "root".to_owned(), password: "secret".to_owned() });
    for name in ["etcd.example:2379", "192.0.2.1:2379", "localhost.example:2379"] {
        assert!(!is_taken(name, root()), "{name}");
        assert!(is_taken(name, None), "{name}");
        assert!(is_taken(&format!("http://{name}"), root()), "{name}");
    }
    for name in ["localhost:2379", "127.0.0.1:2379", "[::1]:2379"] {
        assert!(is_taken(name, root()), "{name}");
    }
}

#[test]
fn a_file_of_certificates_that_is_too_long_is_refused_and_not_cut_off() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let mut bytes = b"-----BEGIN CERTIFICATE-----".to_vec();
    for (length, is_taken) in [(PEM_BYTES_MAX, true), (PEM_BYTES_MAX + 1, false)] {
        bytes.resize(usize::try_from(length).unwrap(), b'\n');
        std::fs::write(&file, &bytes).unwrap();
        assert_eq!(read_pem(file.path(), "CERTIFICATE").is_ok(), is_taken);
    }
}
