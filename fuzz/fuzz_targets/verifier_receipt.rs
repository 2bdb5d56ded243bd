//! The fuzz target `verifier_receipt`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| synod_fuzz::verifier_receipt(input));
