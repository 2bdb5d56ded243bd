#!/usr/bin/env bash
# Compiles our own crates in the woven copy. Cargo keeps what a wrapper compiles apart from what it compiles itself, so
# the copy shares the third-party crates with the tests, and the tests never get a woven crate.
#
# Of each program with tests only a few short ones run, so optimising it would take longer than it saves. Optimised
# crates have no debug assertions, and keep it that way.
#
# This needs bash, because dash drops variables with a hyphen in their names, such as CARGO_BIN_EXE_synod-server.
case " $* " in
*" opt-level="*" --test "*) exec "$@" --cap-lints allow -C opt-level=0 -C debug-assertions=off -C codegen-units=16 ;;
*) exec "$@" --cap-lints allow ;;
esac
