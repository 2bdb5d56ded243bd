//! Which endpoints are taken. Nothing is connected to.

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
