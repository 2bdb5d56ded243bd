//! The fuzz target `handover_answer`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| synod_fuzz::handover_answer(input));
