//! Which columns are left out of a table, and how a short row goes on.

use super::*;

fn rows(rows: &[&[&str]]) -> Vec<Vec<String>> {
    rows.iter().map(|row| row.iter().map(|cell| (*cell).to_owned()).collect()).collect()
}

#[test]
fn columns_go_by_their_importance_and_stay_in_order() {
    let rows = rows(&[&["ID", "NAME", "NOTES", "AGE"], &["1", "Ada", "first of all", "36"]]);
    let all = table(&rows, &[0, 3, 1, 2], None);
    assert_eq!(
        all,
        Table { text: "ID  NAME  NOTES         AGE\n1   Ada   first of all  36\n".to_owned(), left_out: 0 }
    );
    assert_eq!(table(&rows, &[0, 3, 1, 2], Some(27)), all);
    let narrow = table(&rows, &[0, 3, 1, 2], Some(26));
    assert_eq!(narrow, Table { text: "ID  NAME  AGE\n1   Ada   36\n".to_owned(), left_out: 1 });
    assert_eq!(table(&rows, &[0, 3, 1, 2], Some(8)).text, "ID  AGE\n1   36\n");
}

#[test]
fn a_row_that_ends_early_goes_on_below() {
    let rows = rows(&[&["ID", "NAME", "AGE", "TOWN"], &["1", "nobody knows where this one has gone"]]);
    let told = table(&rows, &[0, 1, 2, 3], Some(20)).text;
    assert_eq!(told, "ID  NAME  AGE  TOWN\n1   nobody knows\n    where this one\n    has gone\n");
}
