#!/usr/bin/env bash
# Compiles our own crates in the woven copy. Cargo keeps what a wrapper compiles apart from what it compiles itself, so
# the copy shares the third-party crates with the tests, and the tests never get a woven crate.
#
# This needs bash, because dash drops variables with a hyphen in their names, such as CARGO_BIN_EXE_synod-server.
exec "$@" --cap-lints allow
