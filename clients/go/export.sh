#!/bin/sh
# Copies the client into a folder under another module path, because Go fetches a module from where its path points.
# The tests stay behind, since they need synod's other files.
set -eu

refuse() {
    echo "$1" >&2
    exit 1
}

[ $# -eq 2 ] && [ -n "$2" ] || refuse "usage: export.sh MODULE_PATH FOLDER"
module=$1 target=$2 source=$(dirname "$0")
mark="// This is a copy of synod's client in Go. Its export.sh replaces all Go files here."

printf '%s\n' "$module" | grep -Eqx '[a-z0-9-]+(\.[a-z0-9-]+)+(/[A-Za-z0-9_][A-Za-z0-9._~-]*)+' ||
    refuse "$module is no module path that Go can fetch; give one like git.example.com/team/synod-client.git"
mkdir -p "$target"
[ -z "$(ls "$target")" ] || grep -Fqsx "$mark" "$target/go.mod" ||
    refuse "$target is neither empty nor an earlier export; give a new folder"

{
    echo "$mark"
    sed "s|^module synod/client|module $module|" "$source/go.mod"
} >"$target/go.mod"
cp "$source/go.sum" "$source/../../LICENSE" "$target"
for package in . cmd/synod-call; do
    mkdir -p "$target/$package"
    rm -f "$target/$package"/*.go
    for file in "$source/$package"/*.go; do
        case $file in
        *_test.go) ;;
        *) sed "s|\"synod/client\"|\"$module\"|" "$file" >"$target/$package/${file##*/}" ;;
        esac
    done
done
