package client

import (
	"bytes"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/BurntSushi/toml"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func textOf(path string) string { return string(must(os.ReadFile(path))) }

// textAt returns the file that synod has written for a cluster with two changes, up to this epoch.
func textAt(epoch int) string {
	const header = "[[successor]]"
	return strings.Join(strings.Split(textOf(proofs+"kv-epoch-2.toml"), header)[:epoch+1], header)
}

func chainAt(epoch int) *chain { return must(parseChain(textAt(epoch))) }

func descriptorWith(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "descriptor.toml")
	check(t, os.WriteFile(path, []byte(text), 0o644))
	return path
}

func expectSameTables(t *testing.T, got, want string) {
	t.Helper()
	var gotTables, wantTables map[string]any
	must(toml.Decode(got, &gotTables))
	must(toml.Decode(want, &wantTables))
	if !reflect.DeepEqual(gotTables, wantTables) {
		t.Fatalf("got\n%s\nwant\n%s", got, want)
	}
}

// expectVerdictOfSynod has the program, if there is one, load a descriptor in order to verify a valid proof.
func expectVerdictOfSynod(t *testing.T, path, proof string, valid bool) {
	t.Helper()
	if program := os.Getenv("SYNOD"); program != "" {
		verify := exec.Command(program, "proof", "verify", "--descriptor", path, proofs+proof+".proof")
		if output, err := verify.CombinedOutput(); (err == nil) != valid {
			t.Errorf("synod has another verdict: %v\n%s", err, output)
		}
	}
}

func TestLinksAreStoredAsSynodStoresThem(t *testing.T) {
	for _, before := range []string{textAt(0), textAt(1), textAt(0) + "# This line has no end."} {
		path := descriptorWith(t, before)
		check(t, storeLinks(path, chainAt(2)))
		expectSameTables(t, textOf(path), textAt(2))
		expect(t, "the earlier text stays", strings.HasPrefix(textOf(path), before), true)
		expect(t, "files", len(must(os.ReadDir(filepath.Dir(path)))), 1)
		expect(t, "permissions", must(os.Stat(path)).Mode(), os.FileMode(0o644))
	}
}

func TestEveryFormatOfASuccessorHasTheTablesOfSynod(t *testing.T) {
	for _, name := range []string{"format-4", "format-5", "format-6"} {
		text := textOf(proofs + name + ".toml")
		var first signedDescriptor
		must(toml.Decode(text, &first))
		expectSameTables(t, string(must(toml.Marshal(first.table()))), text)

		d := decoder{rest: must(os.ReadFile(proofs + name + ".proof"))[50:]}
		next, path := must(must(parseChain(text)).follow(d.link())), descriptorWith(t, text)
		check(t, storeLinks(path, next))
		expect(t, name, must(parseChain(textOf(path))).digest(), next.digest())
		expectVerdictOfSynod(t, path, name, true)
	}
}

func TestUnusualRegistriesSurviveTheFile(t *testing.T) {
	unusual := registration{Rights: rights{Read: []prefix{"\xff\x00", "", "\x00\x1b\x7f\"\\\n", "é"}}}
	for _, registry := range [][]registration{nil, {unusual}} {
		var read signedDescriptor
		written := chainAt(1).links[0].signedDescriptor
		written.Protocol, written.Governance.Rules = "paxos", &rules{Registry: &registry}
		check(t, toml.Unmarshal(must(toml.Marshal(written.table())), &read))
		expect(t, "digest", read.digest(), written.digest())
	}
}

func TestAFileThatTheLinksDoNotExtendStays(t *testing.T) {
	for name, test := range map[string]struct {
		text  string
		fails bool
	}{
		"as new":             {textAt(1), false},
		"newer":              {textAt(2), false},
		"of another cluster": {textOf(proofs + "paxos.toml"), true},
		"damaged":            {textAt(0)[:500], true},
		"with a closed list": {"successor = []\n" + textAt(0), true},
		"full":               {textAt(0) + "#" + strings.Repeat("x", maxFile-len(textAt(0))-1), true},
	} {
		path := descriptorWith(t, test.text)
		err := storeLinks(path, chainAt(1))
		expect(t, name, []bool{err != nil, textOf(path) == test.text}, []bool{test.fails, true})
	}
}

func TestOpenVerifiesStoredLinks(t *testing.T) {
	path := descriptorWith(t, textAt(0))
	check(t, storeLinks(path, chainAt(2)))
	forged := descriptorWith(t, strings.Replace(textOf(path), "\nseq = 10", "\nseq = 11", 1))
	if _, err := Open(filepath.Dir(forged)); err == nil || !strings.Contains(err.Error(), "a vote is not valid") {
		t.Fatal(err)
	}
}

// No signature covers the possessions. If the verdicts differed, one liar could have one client store a file that the
// other client refuses.
func TestPossessionsGetTheVerdictOfSynod(t *testing.T) {
	genuine := chainAt(1).links[0].Possessions
	for name, test := range map[string]struct {
		possessions []possession
		valid       bool
	}{
		"one is missing":           {genuine[1:], false},
		"there are too many":       {slices.Repeat(genuine, 100), false},
		"a key's last one is bad":  {slices.Concat(genuine, []possession{{Key: genuine[0].Key}}), false},
		"a superfluous one is bad": {slices.Concat(genuine, []possession{{}}), true},
	} {
		l := chainAt(1).links[0]
		l.Possessions = test.possessions
		if _, err := chainAt(0).follow(l); (err == nil) != test.valid {
			t.Errorf("%s: got %v", name, err)
		}
		text := textAt(0) + string(must(toml.Marshal(table{"successor": []table{l.table()}})))
		expectVerdictOfSynod(t, descriptorWith(t, text), "epoch-1", test.valid)
	}
}

func TestAFolderThatCannotBeWrittenCostsOneWarning(t *testing.T) {
	for name, spoil := range map[string]func(string) error{
		"read-only": func(folder string) error { return os.Chmod(folder, 0o500) },
		"removed":   os.RemoveAll,
	} {
		t.Run(name, func(t *testing.T) {
			file := descriptorFile{path: descriptorWith(t, textAt(0))}
			folder := filepath.Dir(file.path)
			check(t, spoil(folder))
			defer os.Chmod(folder, 0o700)
			if os.Mkdir(filepath.Join(folder, "probe"), 0o700) == nil {
				t.Skip("permissions do not bind this user")
			}
			var logged bytes.Buffer
			defer log.SetOutput(log.Writer())
			log.SetOutput(&logged)
			for range 2 {
				file.update(func() *chain { return chainAt(2) })
			}
			expect(t, "warnings", strings.Count(logged.String(), "WARN"), 1)
		})
	}
}

// The test runs itself as two writers. Each stores its chain whenever it reads a byte, and then writes a byte.
func TestOfTwoProcessesTheNewerChainStays(t *testing.T) {
	token := []byte{0}
	if path := os.Getenv("WRITER_PATH"); path != "" {
		known := chainAt(must(strconv.Atoi(os.Getenv("WRITER_EPOCH"))))
		for _, err := os.Stdin.Read(token); err == nil; _, err = os.Stdin.Read(token) {
			check(t, storeLinks(path, known))
			os.Stdout.Write(token)
		}
		return
	}
	path := descriptorWith(t, "")
	var starts, waits []func([]byte) (int, error)
	for _, epoch := range []string{"2", "1"} {
		writer := exec.Command(must(os.Executable()), "-test.run=^"+t.Name()+"$")
		writer.Env = append(os.Environ(), "WRITER_PATH="+path, "WRITER_EPOCH="+epoch)
		input, output := must(writer.StdinPipe()), must(writer.StdoutPipe())
		check(t, writer.Start())
		defer writer.Wait()
		defer input.Close()
		starts, waits = append(starts, input.Write), append(waits, output.Read)
	}
	for range 100 {
		check(t, os.WriteFile(path, []byte(textAt(0)), 0o644))
		for _, step := range slices.Concat(starts, waits) {
			must(step(token))
			expect(t, "what a writer says", token[0], 0)
		}
		expect(t, "the stored epoch", must(parseChain(textOf(path))).Epoch, 2)
	}
}
