package client

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
)

// maxKeyFile is the size of the largest key file that synod reads.
const maxKeyFile = 128 << 10

// ErrExposed is the cause of a [*FileError] if other users of the machine can read or change a key file.
var ErrExposed = errors.New("other users of this machine can reach this secret key")

func readKey(path string) (ed25519.PrivateKey, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	if isExposed(info) {
		return nil, fmt.Errorf("%w (mode %03o); run `chmod 600` on it, and replace the key if anybody may have read it",
			ErrExposed, info.Mode().Perm())
	}
	text, err := io.ReadAll(io.LimitReader(file, maxKeyFile+1))
	if err != nil {
		return nil, err
	}
	if len(text) > maxKeyFile {
		return nil, errors.New("it is too long for a key file")
	}
	var digits []byte
	for line := range strings.Lines(strings.TrimPrefix(string(text), "\ufeff")) {
		switch line = strings.TrimSpace(line); {
		case line == "needs keyring.toml":
			return nil, errors.New("this client encrypts values, which the client in Go cannot do; use a gateway")
		case !strings.HasPrefix(line, "#"):
			digits = append(digits, line...)
		}
	}
	seed := make([]byte, ed25519.SeedSize)
	if err := parseHexadecimal(seed, digits); err != nil {
		return nil, fmt.Errorf("it is not a key file: %w", err)
	}
	return ed25519.NewKeyFromSeed(seed), nil
}

// exposes tells whether these permissions reach others than the owner. The group may read a file of root, because
// administrators and Kubernetes give a key to a service in this way.
func exposes(mode fs.FileMode, owner uint32) bool {
	const root = 0
	if owner == root {
		return mode.Perm()&^0o740 != 0
	}
	return mode.Perm()&^0o700 != 0
}
