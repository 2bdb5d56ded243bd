//! Guesses at one password leave other users their logins.
#![allow(clippy::unwrap_used)]

use super::*;
use tokio::task::JoinSet;
use tonic::Code;

#[tokio::test]
async fn a_login_passes_the_guesses_at_another_user_which_are_bounded() {
    let passwords = Arc::new(Passwords { turns: Arc::new(Semaphore::new(0)), width: 1, queues: Mutex::default() });
    let [root, ann] = ["root", "ann"].map(|password| Bytes::from(bcrypt::hash(password, 4).unwrap()));
    let mut guesses = JoinSet::new();
    for _ in 0..=WAITING_MAX {
        let (passwords, root) = (passwords.clone(), root.clone());
        guesses.spawn(async move { passwords.is_right("guess".to_owned(), root).await });
    }
    assert_eq!(guesses.join_next().await.unwrap().unwrap().unwrap_err().code(), Code::ResourceExhausted);
    passwords.turns.add_permits(1);
    assert!(passwords.is_right("ann".to_owned(), ann).await.unwrap());
    assert!(std::iter::from_fn(|| guesses.try_join_next()).count() < 10);
}

#[tokio::test]
async fn a_password_has_up_to_72_bytes_and_each_of_them_counts() {
    let (passwords, longest) = (Passwords::default(), "x".repeat(72));
    let hash = passwords.hash(longest.clone()).await.unwrap();
    for (given, is_right) in [(longest.clone(), true), ("x".repeat(71), false), ("x".repeat(73), false)] {
        assert_eq!(passwords.is_right(given, hash.clone()).await.unwrap(), is_right);
    }
    assert_eq!(passwords.hash(longest + "x").await.unwrap_err().message(), "synod: a password has at most 72 bytes");
}
