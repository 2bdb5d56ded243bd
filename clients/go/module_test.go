package client

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

const (
	teamPath   = "git.example.com/team/"
	clientPath = teamPath + "synod-client.git"
)

// A team has its own settings of Go and git, and a git host that is a folder.
type team struct {
	t           *testing.T
	folder      string
	environment []string
}

func newTeam(t *testing.T) *team {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("git is not installed")
	}
	setting := func(name string) string {
		return strings.TrimSpace(string(must(exec.Command("go", "env", name).Output())))
	}
	internet := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t.Errorf("a command has tried to reach %s", r.Host)
		w.WriteHeader(http.StatusForbidden)
	}))
	t.Cleanup(internet.Close)
	// The dependencies come from the cache. On some processors, building the client does not put all of them there.
	must(exec.Command("go", "mod", "download").Output())
	folder := t.TempDir()
	m := &team{t, folder, []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + folder, "SOURCE=" + must(filepath.Abs("../..")),
		"http_proxy=" + internet.URL, "https_proxy=" + internet.URL,
		"GOPROXY=file://" + setting("GOMODCACHE") + "/cache/download", "GOSUMDB=off", "GOTOOLCHAIN=local",
		"GOCACHE=" + setting("GOCACHE"), "CGO_ENABLED=" + setting("CGO_ENABLED"),
		"GOFLAGS=-modcacherw -buildvcs=false", "GIT_CONFIG_NOSYSTEM=1",
		"GIT_SSH_VARIANT=simple", `GIT_SSH_COMMAND=sh "$HOME/ssh"`,
	}}
	m.write("ssh", `cd "$HOME/host" && exec sh -c "$2"`)
	m.write(".gitconfig", "[user]\nname = Ann\nemail = ann@example.com\n")
	m.run(".", "go telemetry off")
	return m
}

func (m *team) write(name, content string) {
	path := filepath.Join(m.folder, name)
	check(m.t, os.MkdirAll(filepath.Dir(path), 0o700))
	check(m.t, os.WriteFile(path, []byte(content), 0o600))
}

func (m *team) try(folder, script string) (string, error) {
	script = strings.ReplaceAll(script, "PATH/TO/synod", `"$SOURCE"`)
	command := exec.CommandContext(within(m.t, 5*time.Minute), "sh", "-ec", script)
	command.Dir, command.Env = filepath.Join(m.folder, folder), m.environment
	output, err := command.CombinedOutput()
	return strings.TrimSpace(string(output)), err
}

func (m *team) run(folder, script string) string {
	m.t.Helper()
	output, err := m.try(folder, script)
	if err != nil {
		m.t.Fatalf("%s\n%v\n%s", script, err, output)
	}
	return output
}

// commandsUnder returns the blocks of commands under a heading of the README.
func commandsUnder(t *testing.T, heading string, count int) []string {
	_, section, _ := strings.Cut(textOf("README.md"), "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1)
	expect(t, "blocks under "+heading, len(blocks), count)
	return listOf(blocks, func(match []string) string { return match[1] })
}

func programWith(path, value string) string {
	return `package main; import "` + path + `"; func main() { println(` + value + `.Error()) }`
}

func TestInstallingFromAFolder(t *testing.T) {
	m := newTeam(t)
	m.write("program/main.go", programWith("synod/client", "client.ErrClosed"))
	m.run("program", "go mod init program\n"+commandsUnder(t, "From a folder", 1)[0])
	expect(t, "output", m.run("program", "go run ."), ErrClosed)
}

func TestInstallingFromAGitHostThroughALibrary(t *testing.T) {
	m, blocks := newTeam(t), commandsUnder(t, "From your git host", 3)
	publish, configure, fetch := blocks[0], blocks[1], blocks[2]
	m.run(".", "git init --bare host/team/synod-client.git; git init --bare host/team/ledger.git")
	m.run(".", publish+configure)

	m.write("ledger/ledger.go", `package ledger; import "`+clientPath+`"; var Closed = client.ErrClosed`)
	m.run("ledger", "go mod init "+teamPath+"ledger.git\n"+fetch+`go build .
		git init; git add .; git commit -m Ledger; git tag v0.1.0
		git push git@git.example.com:team/ledger.git HEAD v0.1.0`)

	m.run(".", "rm -rf ledger synod-client; go clean -modcache")
	m.write("program/main.go", programWith(teamPath+"ledger.git", "ledger.Closed"))
	m.run("program", "go mod init program; go mod tidy")
	expect(t, "output", m.run("program", "go run ."), ErrClosed)
	expect(t, "version", m.run("program", "go list -m "+clientPath), clientPath+" v1.0.0")

	// An upgrade has to remove the files that the client no longer has.
	m.run(".", `git clone host/team/synod-client.git old; cd old
		echo broken >gone.go; git add .; git commit -m Old; git push`)
	m.run(".", strings.ReplaceAll(publish, "v1.0.0", "v1.0.1"))
	m.run("program", strings.ReplaceAll(fetch, "v1.0.0", "v1.0.1")+"go vet . "+clientPath+"/cmd/synod-call")
	expect(t, "version", m.run("program", "go list -m "+clientPath), clientPath+" v1.0.1")
}

func TestInstallingFromASubfolderOfARepository(t *testing.T) {
	const path = teamPath + "tools.git/synod"
	m := newTeam(t)
	m.run(".", commandsUnder(t, "From your git host", 3)[1]+`git init host/team/tools.git; cd host/team/tools.git
		sh PATH/TO/synod/clients/go/export.sh `+path+` synod
		git add .; git commit -m Client; git tag synod/v1.0.0`)
	m.run(".", "go mod download "+path+"@v1.0.0")
}

func TestAnExportRefusesBadPathsAndForeignFolders(t *testing.T) {
	m := newTeam(t)
	m.write("other/go.mod", "module example.com/other\n")
	m.write("other/main.go", "package main\n")
	for arguments, want := range map[string]string{
		clientPath:                       "usage",
		"synod/client new":               "no module path",
		"https://" + clientPath + " new": "no module path",
		"'example.com/a|b' new":          "no module path",
		clientPath + " other":            "neither empty nor",
		"example.com/other other":        "neither empty nor",
	} {
		output, err := m.try(".", "sh PATH/TO/synod/clients/go/export.sh "+arguments)
		if err == nil || !strings.Contains(output, want) {
			t.Errorf("%s: got %v and %q, want %q", arguments, err, output, want)
		}
	}
	expect(t, "files", m.run(".", "test ! -e new; ls other"), "go.mod\nmain.go")
}
