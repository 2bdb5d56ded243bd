//! Whatever is left of the file of a key, its call is not executed again.
#![allow(clippy::unwrap_used)]

use super::*;

#[tokio::test]
async fn a_file_that_is_cut_off_anywhere_stands_for_an_unknown_outcome_until_it_expires() {
    let folder = tempfile::tempdir().unwrap();
    let (journal, operation) = (Journal::open(folder.path()).unwrap(), Digest([1; 32]));
    let refusal = async { Reply::refusal(StatusCode::SERVICE_UNAVAILABLE, "not now") };
    assert_eq!(journal.once(b"key", operation, refusal).await.status, 503);
    assert_eq!(journal.once(b"key", operation, async { Reply::answer(&1) }).await.body, "1\n");
    let path = fs::read_dir(folder.path()).unwrap().next().unwrap().unwrap().path();
    let whole = fs::read(&path).unwrap();
    for length in 0..=whole.len() {
        fs::write(&path, &whole[..length]).unwrap();
        let reply = journal.once(b"key", operation, async { panic!("it is executed again") }).await;
        assert_eq!(reply.status, if length == whole.len() { 200 } else { 202 });
    }
    journal.0.sweep(SystemTime::now() - KEPT).unwrap();
    assert!(path.exists());
    journal.0.sweep(SystemTime::now() + KEPT).unwrap();
    assert_eq!(journal.once(b"key", operation, async { Reply::answer(&2) }).await.body, "2\n");
}
