//! Jobs do not hide each other's metrics.
#![allow(clippy::unwrap_used)]

use super::*;

fn gauge(name: &'static str) -> [Gauge; 1] {
    [Gauge { name, help: "A time", value: 7 }]
}

#[test]
fn two_jobs_of_one_kind_have_different_series() {
    let folder = tempfile::tempdir().unwrap();
    for (name, label) in [("nightly", "nightly"), ("a\"b\\c\nd", r#"a\"b\\c\nd"#)] {
        let path = folder.path().join(name);
        write(&path, &gauge("synod_backup")).unwrap();
        let sample = format!("synod_backup{{file=\"{}/{label}\"}} 7", folder.path().display());
        assert_eq!(fs::read_to_string(path).unwrap().lines().last().unwrap(), sample);
    }
}

#[test]
fn a_job_does_not_take_the_file_of_another_kind_of_job() {
    let file = tempfile::NamedTempFile::new().unwrap();
    initialize(file.path(), &gauge("synod_backup")).unwrap();
    assert!(initialize(file.path(), &gauge("synod_witness")).is_err());
    assert!(write(file.path(), &gauge("synod_witness")).is_err());
}
