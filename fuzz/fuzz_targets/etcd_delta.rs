//! The fuzz target `etcd_delta`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| synod_fuzz::etcd_delta(input));
