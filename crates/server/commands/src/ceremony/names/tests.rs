//! Clients that have had the same name can be told apart.

use super::*;

fn id(number: u8) -> ClientId {
    ClientId::new([number; 32])
}

fn entry(name: &str, number: u8) -> ClientEntry {
    ClientEntry { name: name.to_owned(), key: [number; 32], transport_key: [100 + number; 32] }
}

#[test]
fn no_two_clients_get_the_same_label_and_a_name_of_its_own_stands_alone() {
    let recalled = [(1, "shop"), (4, "till"), (5, "old"), (6, "old"), (7, "gone")];
    let recalled = recalled.map(|(number, name)| (id(number), name.to_owned())).into();
    let mut names = Names { recalled, ..Names::default() };
    names.add([entry("shop", 1), entry("shop", 2), entry("till", 3), entry("", 7), entry("", 0)]);
    let labels: Vec<String> = (0..9).map(|number| names.label(id(number))).collect();
    assert_eq!(labels.iter().collect::<std::collections::BTreeSet<_>>().len(), 9, "{labels:?}");
    assert_eq!([&labels[0], &labels[3], &labels[7]], ["(operators)", "till", "gone"]);
    assert!(labels[1].starts_with("shop(") && labels[4].starts_with("till(key "), "{labels:?}");
    assert_eq!(names.find("till"), Ok(id(3)));
    // These clients have nothing charged to them, but may have deleted keys.
    assert_eq!(names.find("gone"), Ok(id(7)));
    assert_eq!(names.find("04040404"), Ok(id(4)));
    assert_eq!(names.find(&"08".repeat(32)), Ok(id(8)));
    assert!(names.find("old").is_err());
    assert_eq!(names.identify(id(7)), format!("gone, with the key {}", "07".repeat(32)));
}
