"""Values of every shape pass through the clients that the guide's generators make for the gateway of a service."""

import json
import os
import pathlib
import shutil
import subprocess
import sys
import urllib.request

from harness.cluster import START_MAX, CannotTry, Folder, free_ports, output, page, wait_for
from harness.manual import Run
from programs.etcd_suites import target

PYTHON_PACKAGES = ("openapi-python-client==0.29.1",)
NODE_PACKAGES = ("openapi-typescript@7.13.0", "openapi-fetch@0.17.0", "typescript@5.9.3")
SEEDS = 500

# Each program fetches samples as typed values, sends them back, and prints the samples that have changed.
PYTHON = """
from generated import Client
from generated.api.default import read
from generated.models import AnswerSame, CallRequest, OrderCompare, OrderCompareFields, OrderSample

client = Client("URL")
for seed in range(SEEDS):
    shape = read.sync(client=client, body=CallRequest(OrderSample(seed))).answer.sample
    back = read.sync(client=client, body=CallRequest(OrderCompare(OrderCompareFields(seed, shape))))
    if getattr(back, "answer", None) != AnswerSame(True):
        print(seed, ascii(shape), back)
"""
TYPESCRIPT = """
import createClient from "openapi-fetch";
import type { components, paths } from "./schema.js";

type Shape = components["schemas"]["Shape"];
const client = createClient<paths>({ baseUrl: "URL" });
for (let seed = 0; seed < SEEDS; seed++) {
  const { data } = await client.POST("/js/v1/read", { body: { operation: { Sample: seed } } });
  if (!data || !("Sample" in data.answer)) throw new Error(`there is no sample ${seed}`);
  const shape = data.answer.Sample;
  const back = await client.POST("/js/v1/read", { body: { operation: { Compare: { seed, shape } } } });
  if (JSON.stringify(back.data?.answer) !== '{"Same":true}') console.log(seed, JSON.stringify([shape, back.error]));
}
// The compiler checks that the generated types admit what the gateway sends.
export const samples: Shape[] = SAMPLES;
"""


def example(run: Run, name: str) -> pathlib.Path:
    """The program of an example of the library."""
    if run.folder:
        return pathlib.Path(run.program(f"examples/{name}"))
    output(["cargo", "build", "--release", "--locked", "--manifest-path", run.root / "Cargo.toml", f"--example={name}"])
    return pathlib.Path(target(run).with_name("release"), "examples", name)


def sample(url: str, seed: int) -> object:
    """A sample as the routes for JavaScript send it."""
    body = json.dumps({"operation": {"Sample": seed}}).encode()
    with urllib.request.urlopen(f"{url}/js/v1/read", body, START_MAX) as response:
        return json.load(response)["answer"]["Sample"]


def through_python(tools: pathlib.Path, url: str) -> str:
    """The samples that Python's client changes."""
    output([sys.executable, "-m", "venv", tools])
    output([tools / "bin/pip", "install", "--quiet", *PYTHON_PACKAGES])
    generate = ["openapi-python-client", "generate", "--meta=none", "--overwrite", "--fail-on-warning"]
    path = f"PATH={tools}/bin:{os.environ['PATH']}"
    description = f"{url}/numbers/openapi.json"
    output(["env", path, *generate, "--url", description, "--output-path", tools / "generated"])
    (tools / "main.py").write_text(PYTHON.replace("URL", url).replace("SEEDS", str(SEEDS)), encoding="utf-8")
    return str(output([tools / "bin/python", tools / "main.py"]))


def through_typescript(tools: pathlib.Path, url: str) -> str:
    """The samples that TypeScript's client changes, or whose types the compiler refuses."""
    output(["npm", "install", "--prefix", tools, "--ignore-scripts", *NODE_PACKAGES])
    programs, samples = tools / "node_modules/.bin", json.dumps([sample(url, seed) for seed in range(SEEDS)], indent=1)
    output([programs / "openapi-typescript", f"{url}/js/openapi.json", "--output", tools / "schema.d.ts"])
    source = TYPESCRIPT.replace("URL", url).replace("SEEDS", str(SEEDS)).replace("SAMPLES", samples)
    (tools / "main.mts").write_text(source, encoding="utf-8")
    compiler = [str(programs / "tsc"), "--strict", "--module", "nodenext", str(tools / "main.mts")]
    compiled = subprocess.run(compiler, capture_output=True, text=True, check=False)
    return compiled.stdout + compiled.stderr if compiled.returncode else str(output(["node", tools / "main.mjs"]))


def generated_clients(run: Run) -> None:
    """Send values of every shape through a service's gateway with generated clients for Python and TypeScript.

    It needs npm, and installs the generators into the build folder. In the end SIGTERM has to stop the gateway."""
    if not shutil.which("npm"):
        raise CannotTry("npm is missing")
    synod, shapes, port = run.program("synod"), example(run, "shapes"), free_ports(20)
    tools, address = target(run).with_name("generators"), f"127.0.0.1:{port + 19}"
    with Folder(run) as folder:
        cluster = f"{folder.path}/cluster"
        terms = ["--protocol", run.protocol, "--service", "shapes/1"]
        output([synod, "genesis", "dev", *terms, "--base-port", port, "--dir", cluster])
        for replica in range(4):
            folder.spawn(f"replica-{replica}", [shapes, "replica", f"{cluster}/replica-{replica}"])
        gateway = folder.spawn("gateway", [shapes, "gateway", f"{cluster}/client", address])
        wait_for(lambda: "true" in (page(address, "/readyz") or ""), START_MAX, "the gateway was not ready")
        for language, through in (("python", through_python), ("typescript", through_typescript)):
            changed = through(tools / language, f"http://{address}").splitlines()
            run.failures += [f"{language}: {line}" for line in changed[:10]]
        run.report["values for each language"] = SEEDS
        gateway.terminate()
        folder.wait_for_end("gateway", START_MAX)
