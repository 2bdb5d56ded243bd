//! The fuzz target `handover_question`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| synod_fuzz::handover_question(input));
