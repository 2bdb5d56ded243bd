package client

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"

	"github.com/BurntSushi/toml"
)

// maxFile is the size of the largest descriptor.toml that synod reads.
const maxFile = 16 << 20

// A descriptorFile keeps the links that a client learns, so that its next start neither needs nor trusts the replicas
// of earlier epochs.
type descriptorFile struct {
	path  string
	mutex sync.Mutex
	tried uint64 // The newest epoch that this client has tried to store.
}

// update asks for the newest chain only when its turn has come, so that many links share one write. A failure is only
// logged, because the client works without the file.
func (f *descriptorFile) update(newest func() *chain) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	known := newest()
	if known.Epoch <= f.tried {
		return
	}
	f.tried = known.Epoch
	if err := storeLinks(f.path, known); err != nil {
		slog.Warn("synod's client cannot store a new epoch; replace the file with that of a running replica",
			"file", f.path, "epoch", known.Epoch, "error", err)
	}
}

// storeLinks adds the links that the file lacks. It reads the file anew, because others may have replaced it.
func storeLinks(path string, known *chain) error {
	folder, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer folder.Close()
	awaitTurn(folder)
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	stored, err := parseChain(string(text))
	switch {
	case err != nil:
		return fmt.Errorf("the file is no longer valid: %w", err)
	case stored.cluster != known.cluster:
		return errors.New("the file now describes another cluster")
	case stored.Epoch >= known.Epoch:
		return nil
	}
	if text, err = appendLinks(text, known.links[stored.Epoch:]); err != nil {
		return err
	}
	if err := replaceFile(path, text); err != nil {
		return err
	}
	if runtime.GOOS == "windows" {
		return nil // Windows cannot synchronize a folder.
	}
	return folder.Sync()
}

// appendLinks verifies its own result, because a file that cannot be read would keep the client from starting.
func appendLinks(text []byte, links []*link) ([]byte, error) {
	longer := bytes.NewBuffer(append(text, '\n'))
	writer := toml.NewEncoder(longer)
	writer.Indent = ""
	if err := writer.Encode(table{"successor": listOf(links, (*link).table)}); err != nil {
		return nil, err
	}
	if longer.Len() > maxFile {
		return nil, fmt.Errorf("the file would have more than %d bytes", maxFile)
	}
	if _, err := parseChain(longer.String()); err != nil {
		return nil, fmt.Errorf("the file would not be valid with the new links: %w", err)
	}
	return longer.Bytes(), nil
}

// replaceFile makes the content durable before it gets its name, so that a reader or a crash never meets a part of it.
func replaceFile(path string, content []byte) error {
	file, err := os.CreateTemp(filepath.Dir(path), strings.TrimSuffix(filepath.Base(path), ".toml")+".*.unfinished")
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	if err = errors.Join(err, file.Chmod(0o644), file.Sync(), file.Close()); err == nil {
		err = os.Rename(file.Name(), path)
	}
	if err != nil {
		os.Remove(file.Name())
	}
	return err
}
