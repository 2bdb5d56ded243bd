//! What people can type.

use super::*;

#[test]
fn orders_are_read_and_mistakes_are_explained() {
    let parse = |line: &str| Command::parse(line, 3);
    let value = "two words".to_owned();
    assert_eq!(parse("propagate 2 0 two words"), Ok(Some(Command::Propagate { node: 2, position: 0, value })));
    assert_eq!(parse("exit"), Ok(Some(Command::Exit(None))));
    assert_eq!(parse(" exit 1 "), Ok(Some(Command::Exit(Some(1)))));
    assert_eq!((parse(""), parse("help")), (Ok(None), Ok(Some(Command::Help))));
    for (line, part) in [
        ("propagate 3 0 x", "no node"),
        ("propagate 1 -1 x", "no position"),
        ("propagate 1", "propagate NODE"),
        ("propagate 1 0", "a value has"),
        ("exit all", "no node"),
        ("propgate 1 0 x", "no command"),
    ] {
        assert!(parse(line).is_err_and(|why| why.contains(part)), "{line}");
    }
}
