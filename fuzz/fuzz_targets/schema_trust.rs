//! The fuzz target `schema_trust`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| synod_fuzz::schema_trust(input));
