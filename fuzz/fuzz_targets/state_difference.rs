//! The fuzz target `state_difference`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| synod_fuzz::state_difference(input));
