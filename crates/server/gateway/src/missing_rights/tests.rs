//! The command that a gateway advises for a right that its key lacks.

use super::*;

#[test]
fn the_advised_command_keeps_every_right_that_the_key_has() {
    let [all, shop, odd] = [&b""[..], b"/shop/", b"it's\n"].map(bytes::Bytes::from_static);
    let rights = Rights { read: vec![all, shop.clone()], write: vec![shop, odd], snapshots: true, ..Rights::default() };
    let command = r"`synod client grant 'my shop' --logins --write=/shop/ --write=$'it\'s\n' --read='' --snapshots`";
    assert!(Need::Logins.explained("my shop", &rights).is_some_and(|sentence| sentence.ends_with(command)));
}
