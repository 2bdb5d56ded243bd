//! The methods of a service have defaults, so the compiler does not notice one that is not passed on.

use super::*;

/// Differs from the defaults in what becomes part of the replicated state.
struct Particular;

impl StateMachine for Particular {
    fn apply(&self, _: &mut Space<'_>, _: &Context, _: &Bytes) -> Bytes {
        Bytes::new()
    }

    fn after_panic(&self) -> Option<Bytes> {
        Some(Bytes::from_static(b"panicked"))
    }

    fn setting_of(&self, operation: &Bytes) -> Option<Bytes> {
        Some(operation.clone())
    }
}

#[test]
fn the_service_itself_names_the_setting_of_an_operation_and_the_result_of_a_panic() {
    let machine = Machine(Arc::new(Particular));
    let operation = Bytes::from_static(b"quota");
    assert_eq!(machine.setting_of(&operation), Some(operation));
    assert_eq!(machine.after_panic(), Particular.after_panic());
}
