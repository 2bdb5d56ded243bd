//! No body exhausts the stack of the gateway.

use super::*;
use serde::Deserialize;

#[test]
fn a_type_that_recurs_without_brackets_is_bounded() {
    #[derive(Serialize, Deserialize)]
    struct Numeral(Option<Box<Numeral>>);

    assert!(read::<Numeral>(b"null", Integers::Safe).is_ok());
    assert!(read::<Numeral>(b"1", Integers::Safe).is_err_and(|reply| reply.status == StatusCode::BAD_REQUEST));
}
