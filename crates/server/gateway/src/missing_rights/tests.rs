//! The command that a gateway advises for a right that its key lacks.

use super::*;

#[test]
fn the_advised_command_adds_the_right_and_quotes_the_name() {
    for (name, quoted) in [("my shop", "'my shop'"), ("it's\n", r"$'it\'s\n'")] {
        let command = format!("`synod client grant {quoted} --add --logins`");
        assert!(Need::Logins.explained(name, &Rights::default()).is_some_and(|sentence| sentence.ends_with(&command)));
    }
}
