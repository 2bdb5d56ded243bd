"""Four validators of CometBFT with its example store, tuned for speed on one machine."""

import json
import os
import pathlib
import re

from harness.cluster import Bad, Folder, free_ports, output, page, wait_for
from harness.manual import Run
from programs.etcd_suites import GO, fetch, target

VERSION = "v0.40.1"
SIZE = 4

# What differs from the defaults. No validator pauses between blocks, nothing is throttled, and nothing is indexed.
TUNING = {
    "proxy_app": '"persistent_kvstore"',
    "log_level": '"error"',
    "pex": "false",
    "max_subscription_clients": "4096",
    "flush_throttle_timeout": '"1ms"',
    "max_packet_msg_payload_size": "65536",
    "send_rate": "1024000000",
    "recv_rate": "1024000000",
    "recheck": "false",
    "timeout_commit": '"0s"',
    "skip_timeout_commit": "true",
    "create_empty_blocks": "false",
    "peer_gossip_sleep_duration": '"2ms"',
    "discard_abci_responses": "true",
    "indexer": '"null"',
}


def build_cometbft(run: Run) -> pathlib.Path:
    """Builds the program from its makers' module."""
    module = f"github.com/cometbft/cometbft/cmd/cometbft@{VERSION}"
    fetch("go", "install", module, env={**os.environ, **GO, "GOFLAGS": "", "GOBIN": str(target(run))})
    return target(run) / "cometbft"


class Validators(Folder):
    """The validators. With `is_relayed`, others reach them through the `routes`."""

    def __init__(self, run: Run, is_relayed: bool = False) -> None:
        self.program, self.first = build_cometbft(run), free_ports(4 * SIZE)
        super().__init__(run)
        self.routes = {port: port + 2 * SIZE * is_relayed for port in range(self.first, self.first + 2 * SIZE)}
        self.clients = [f"127.0.0.1:{self.first + node}" for node in range(SIZE)]
        output([self.program, "testnet", "--home", f"{self.path}/home", "--v", SIZE, "--o", self.path])

    def configure(self, node: int, settings: dict[str, str]) -> None:
        """Writes the addresses and these settings into the file of one validator."""
        ids = [output([self.program, "show-node-id", "--home", f"{self.path}/node{it}"]).strip() for it in range(SIZE)]
        peers = ",".join(f"{ids[it]}@127.0.0.1:{self.first + SIZE + it}" for it in range(SIZE) if it != node)
        file = pathlib.Path(self.path, f"node{node}/config/config.toml")
        text = file.read_text(encoding="utf-8")
        text = text.replace("127.0.0.1:26657", f"127.0.0.1:{self.routes[self.first + node]}")
        text = text.replace("0.0.0.0:26656", f"127.0.0.1:{self.routes[self.first + SIZE + node]}")
        for name, value in (settings | {"persistent_peers": f'"{peers}"'}).items():
            text, count = re.subn(rf"(?m)^{name} = .*$", f"{name} = {value}", text)
            if count != 1:
                raise Bad(f"the configuration of CometBFT has {count} settings `{name}`")
        file.write_text(text, encoding="utf-8")

    def start(self, patience_ms: int | None = None) -> None:
        """Starts them, until each has a block. With `patience_ms`, they skip a silent proposer after that time."""
        settings = dict(TUNING)
        if patience_ms:
            settings |= {"timeout_propose": f'"{patience_ms}ms"', "timeout_prevote": '"1ms"'}
            settings |= {"timeout_precommit": '"1ms"'}
        for node in range(SIZE):
            self.configure(node, settings)
            self.spawn(f"node-{node}", [self.program, "start", "--home", f"{self.path}/node{node}"])

        def has_block(address: str) -> bool:
            self.check()
            status = json.loads(page(address, "/status") or "{}").get("result", {}).get("sync_info", {})
            return status.get("catching_up") is False and int(status["latest_block_height"]) > 0

        wait_for(lambda: all(map(has_block, self.clients)), 30, "CometBFT made no block", every=0.2)
