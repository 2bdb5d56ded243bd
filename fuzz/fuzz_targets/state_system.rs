//! The fuzz target `state_system`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| synod_fuzz::state_system(input));
