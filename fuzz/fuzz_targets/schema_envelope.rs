//! The fuzz target `schema_envelope`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| synod_fuzz::schema_envelope(input));
