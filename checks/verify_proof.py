"""A second verifier of proofs, which follows docs/reference/proof-format.md and shares no code with synod.

Usage: python3 verify_proof.py PROOF DESCRIPTOR [ALLOWED WEAKNESS]... It prints the report as JSON, and ends with 4 if
the proof does not verify. It needs the package blake3. The usual packages for Ed25519 do not follow ZIP-215, so the
curve is in here.
"""

import hashlib
import json
import pathlib
import re
import struct
import sys
import tomllib
from collections.abc import Callable, Collection
from typing import Any

from blake3 import blake3

Json = dict[str, Any]
Point = tuple[int, int, int, int]

P, L = 2**255 - 19, 2**252 + 27742317777372353535851937790883648493
D, NEUTRAL = -121665 * pow(121666, -1, P) % P, (0, 1, 1, 0)
PROTOCOLS = {"pbft": 1, "paxos": 2, "byzantine-paxos": 3, "guarded-paxos": 4, "speculative-pbft": 5, "linear-pbft": 6}
PARAMETERS = ("checkpoint_interval", "window", "pipeline", "batch_bytes", "view_timeout_ms", "status_interval_ms")
ETCD_ENTRY = "key create_revision mod_revision version value lease"
QUOTA = rb"/quota-0*[1-9]\d*[MG]iB"


class RefusedError(Exception):
    """The file does not verify; the argument is the cause."""


def need(holds: object, cause: str = "malformed") -> None:
    if not holds:
        raise RefusedError(cause)


class Reader:
    """Reads the canonical encoding."""

    def __init__(self, data: bytes) -> None:
        self.data, self.at = data, 0

    def take(self, count: int) -> bytes:
        self.at += count
        need(self.at <= len(self.data))
        return self.data[self.at - count : self.at]

    def number(self, size: int, most: int = 2**64) -> int:
        need((number := int.from_bytes(self.take(size), "little")) <= most)
        return number

    def flag(self) -> bool:
        return self.number(1, 1) == 1

    def blob(self) -> bytes:
        return self.take(self.number(4))

    def many(self, item: Callable[[], Any], most: int = 2**32) -> list[Any]:
        return [item() for _ in range(self.number(4, most))]

    def end(self) -> None:
        need(self.at == len(self.data))


def digest(purpose: str, data: bytes) -> bytes:
    return blake3(struct.pack("<Q", len(purpose)) + purpose.encode() + data).digest()


def statement(cluster: bytes, epoch: int, kind: int, encoding: bytes) -> bytes:
    return digest("synod statement v1", cluster + struct.pack("<QBB", epoch, 0, kind) + encoding)


def add(one: Point, other: Point) -> Point:
    """In the extended coordinates of RFC 8032, section 5.1.4."""
    a, b = (one[1] - one[0]) * (other[1] - other[0]), (one[1] + one[0]) * (other[1] + other[0])
    c, d = 2 * D * one[3] * other[3], 2 * one[2] * other[2]
    return (b - a) * (d - c) % P, (d + c) * (b + a) % P, (d - c) * (d + c) % P, (b - a) * (b + a) % P


def times(scalar: int, point: Point) -> Point:
    total = NEUTRAL
    for bit in bin(scalar)[2:]:
        total = add(add(total, total), point if bit == "1" else NEUTRAL)
    return total


def point(encoding: bytes) -> Point | None:
    sign, y = divmod(int.from_bytes(encoding, "little"), 2**255)
    square = (y * y - 1) * pow(D * y * y + 1, -1, P) % P
    x = pow(square, (P + 3) // 8, P)
    x = x if x * x % P == square else x * pow(2, (P - 1) // 4, P) % P
    x = x if x % 2 == sign else -x % P
    return (x, y % P, 1, x * y % P) if x * x % P == square else None


def has_signed(key: bytes, message: bytes, signature: bytes) -> bool:
    base, a, r = point(b"\x58" + b"\x66" * 31), point(key), point(signature[:32])
    s = int.from_bytes(signature[32:], "little")
    # A multiple of 8 with x = 0 is the neutral element, because the only other such point has the order 2.
    if not (base and a and r) or s >= L or int.from_bytes(key, "little") % 2**255 >= P or times(8, a)[0] == 0:
        return False
    k = int.from_bytes(hashlib.sha512(signature[:32] + key + message).digest(), "little") % L
    return times(8, add(times(L - s, base), add(r, times(k, a))))[0] == 0


def encode_rights(rights: Json) -> bytes:
    encoded = b""
    for kind in ("read", "write"):
        prefixes = [prefix.encode() if isinstance(prefix, str) else bytes(prefix) for prefix in rights[kind]]
        encoded += struct.pack("<I", len(prefixes)) + b"".join(struct.pack("<I", len(it)) + it for it in prefixes)
    bits = 2 * rights["users"] + 4 * rights["snapshots"] + 8 * rights.get("logins", False) + 16 * ("budget" in rights)
    encoded += bytes([bits + 32 * ("account" in rights)])
    if "budget" in rights:
        encoded += encode_budget(rights["budget"])
    if "account" in rights:
        account = rights["account"].encode()
        encoded += struct.pack("<I", len(account)) + account
    return encoded


def encode_budget(budget: Json) -> bytes:
    return struct.pack("<QQ", budget["live_bytes"], budget["history_bytes"])


def skip_grant(r: Reader) -> None:
    _, _, _, _, bits = r.blob(), r.take(64), r.many(r.blob, 32), r.many(r.blob, 32), r.number(1, 63)
    r.take(16 if bits & 16 else 0)
    if bits & 32:
        r.blob()


def encode(table: Json) -> bytes:
    """The draft of a descriptor in TOML."""

    def field(name: str, value: int | str) -> bytes:
        if isinstance(value, int):
            return value.to_bytes(2 if name == "operator" else 8, "little")
        is_text = name in ("name", "address", "admin", "service")
        return struct.pack("<I", len(value.encode())) + value.encode() if is_text else bytes.fromhex(value)

    def records(rows: list[Json], names: str) -> bytes:
        return struct.pack("<I", len(rows)) + b"".join(field(name, row[name]) for row in rows for name in names.split())

    parameters = (table["parameters"][name] for name in PARAMETERS)
    draft = struct.pack("<?QHQQQIII", table["dev"], table["epoch"], table["faults"], *parameters)
    draft += records(table.get("operator", []), "name key")
    draft += records(table.get("replica", []), "operator voting_key transport_key address admin")
    draft += records(table.get("client", []), "name key transport_key")
    draft += bytes([PROTOCOLS[table.get("protocol", "pbft")]]) + field("service", table.get("service", ""))
    if not (rules := table.get("governance")):
        return draft + b"\0"
    draft += struct.pack("<BHH", 1, rules["faulty_operators"], rules["threshold"])
    draft += records([{"key": key} for key in rules.get("administrators", [])], "key")
    if terms := rules.get("rules"):
        draft += struct.pack("<BBH", 3, 3, terms["edition"]) if "edition" in terms else b"\3"
        if retention := terms.get("retention"):
            draft += struct.pack("<BQ", 2, retention["seconds"]) + encode_budget(retention["budget"])
        else:
            draft += struct.pack("<?", terms["joint"])
        draft += struct.pack("<?", "registry" in terms)
        if "registry" in terms:
            draft += struct.pack("<I", len(terms["registry"]))
            for client in terms["registry"]:
                draft += records([client], "name key transport_key")[4:] + encode_rights(client["rights"])
    if "succession" in rules:
        return draft + b"\1" + records([rules["succession"]], "cluster predecessor proposed_ms expires_ms last_seq")[4:]
    return draft + (b"\2" + records([rules["origin"]], "seq state")[4:] if "origin" in rules else b"\0")


class Descriptor:
    """What a verifier needs of a draft."""

    def __init__(self, r: Reader) -> None:
        begin, self.dev, self.epoch, faults, _ = r.at, r.flag(), r.number(8), r.number(2), r.take(36)
        self.operators = r.many(lambda: (r.blob(), r.take(32))[1], 10_000)
        self.replicas = r.many(lambda: (r.take(2), r.take(32), r.take(32), r.blob(), r.blob())[1], 10_000)
        r.many(lambda: (r.blob(), r.take(64)), 10_000)
        members, protocol, self.service = r.at, r.number(1), r.blob()
        need(protocol in PROTOCOLS.values())
        format_1 = r.data[begin : r.at if self.service else members + (protocol != 1)]
        self.digest, self.threshold, self.follows = digest("synod descriptor v1", format_1), len(self.operators), b""
        if r.flag():
            _, self.threshold, _, place = r.take(2), r.number(2), r.many(lambda: r.take(32)), r.number(1, 3)
            if place == 3:
                if (deciders := r.number(1, 3)) == 3:
                    need(r.number(2) in (2027, 2028), "malformed")
                    deciders = r.number(1, 2)
                r.take(24 if deciders == 2 else 0)
                if r.flag():
                    r.many(lambda: skip_grant(r))
                place = r.number(1, 2)
            self.follows = r.take((0, 88, 40)[place])[:64]
            self.digest = digest("synod descriptor v2", r.data[begin : r.at])
        self.tolerates_lies = protocol in (1, 3, 5, 6) and faults > 0
        self.weak = faults + 1 if self.tolerates_lies else 1
        self.strong = (len(self.replicas) + self.weak - 1) // 2 + 1


def are_endorsed(keys: list[bytes], message: bytes, endorsements: list[tuple[int, bytes]], needed: int) -> bool:
    positions = [position for position, _ in endorsements]
    is_quorum = len(positions) >= max(needed, 1) and positions == sorted(set(positions)) and positions[-1] < len(keys)
    return is_quorum and all(has_signed(keys[position], message, signature) for position, signature in endorsements)


def link(r: Reader, cluster: bytes, before: Descriptor) -> tuple[Descriptor, bytes]:
    """The next descriptor, and the closing of the one before."""
    after, possessions = Descriptor(r), r.many(lambda: (r.take(32), r.take(64)))
    approvals, closing = r.many(lambda: (r.number(2), r.take(64))), after.digest + r.take(40)
    votes = r.many(lambda: (r.number(2), r.take(64)))
    need(after.epoch == before.epoch + 1 and after.follows == cluster + before.digest, "link")
    need(are_endorsed(before.operators, after.digest, approvals, before.threshold), "link")
    need(are_endorsed(before.replicas, statement(cluster, before.epoch, 4, closing), votes, before.strong), "link")
    need(all(has_signed(key, digest("synod possession v1", key), signature) for key, signature in possessions), "link")
    return after, closing


def voucher(r: Reader, answer: bytes) -> tuple[int, bytes, bytes]:
    """A replica, the count and the root that it must have signed, and its signature."""
    replica, index, count, node = r.number(2), r.number(2), r.number(2, 1024), digest("synod answer v1", answer)
    need(index < count)
    last = count - 1
    while last:
        if index % 2 or index < last:
            node = digest("synod answers v1", r.take(32) + node if index % 2 else node + r.take(32))
        index, last = index // 2, last // 2
    return replica, struct.pack("<H", count) + node, r.take(64)


def receipt(r: Reader, cluster: bytes, signing: Descriptor) -> Json:
    key, _, operations = r.take(48), r.take(2), r.many(r.blob, 1024)
    request, signature = statement(cluster, 0, 1, r.data[: r.at]), r.take(64)
    resolution, answer = Reader(r.blob()), r.take(88)
    vouchers = r.many(lambda: voucher(r, answer), 100)
    r.end()
    signers = [replica for replica, _, _ in vouchers]
    need(operations and len(signers) >= signing.weak and signers == sorted(set(signers)))
    need(signers[-1] < len(signing.replicas))
    need(has_signed(key[:32], request, signature), "signature")
    for replica, root, signature in vouchers:
        need(has_signed(signing.replicas[replica], statement(cluster, signing.epoch, 3, root), signature), "signature")
    need(answer[:48] == key and answer[56:] == digest("synod result v1", resolution.data), "mismatch")
    need(resolution.take(32) == request, "mismatch")
    need(not resolution.flag(), "refused")
    need(len(results := resolution.many(resolution.blob, 1024)) == len(operations), "mismatch")
    resolution.end()
    seq = int.from_bytes(answer[48:56], "little")
    return {"client": key[:32], "seq": seq, "operations": operations, "results": results, "signers": signers}


def entry(r: Reader, order: str = "key value create_revision mod_revision version") -> Json:
    fields = {name: r.blob() if name in ("key", "value") else r.number(8) for name in order.split()}
    return {name: value for name, value in fields.items() if name != "lease"}


def of_key(key: bytes, entries: list[Json], revision: int) -> Json:
    found = {"kind": "value", "entry": entries[0]} if entries else {"kind": "absent", "key": key}
    return {**found, "revision": revision}


def authored(key: bytes, a: Reader) -> Json:
    revision, entries = a.number(8), [entry(a, ETCD_ENTRY)] if a.flag() else []
    if not (a.flag() and entries):
        return of_key(key, entries, revision)
    name, client, _, user = a.blob(), a.take(32), a.take(32), a.blob()
    by = {"client": name if any(client) else None, "client_key": client.hex(), "by_vote": not any(client)}
    return {
        "kind": "authored",
        "entry": entries[0],
        "revision": revision,
        "author": by | {"claimed_user": user or None},
    }


def finding(o: Reader, a: Reader, service: bytes) -> Json:
    """What an operation and its answer say about keys: a claim or a page. Raises if they say nothing."""
    is_etcd = re.fullmatch(rb"etcd(" + QUOTA + rb")?(/level-\d+)?", service)
    need(is_etcd or re.fullmatch(rb"(kv" + QUOTA + rb")?", service))
    tags, key = (o.number(1), a.number(1)), o.blob()
    if tags == (0, 0):
        return {"kind": "put", "key": key, "value": o.blob(), "revision": a.number(8)}
    if tags == (1, 1):
        return of_key(key, [entry(a)] if a.flag() else [], a.number(8))
    if tags == (2, 2):
        return {"kind": "delete", "key": key, "existed": a.flag(), "revision": a.number(8)}
    if tags in ((4, 4), (4, 5)):
        tag, revision = o.number(1, 2), int.from_bytes(a.data[-8:], "little")
        expected = {"absent": True} if tag == 0 else {"value": o.blob()} if tag == 1 else {"mod_revision": o.number(8)}
        swap = {"key": key, "expected": expected, "value": o.blob(), "swapped": tags[1] == 4, "revision": revision}
        return {"kind": "cas", **swap}
    if is_etcd and tags == (49, 202):
        return authored(key, a)
    if tags == (3, 3):
        to, limit, entries, more = o.blob() if o.flag() else None, o.number(4), a.many(lambda: entry(a)), a.flag()
        need(limit == 0 and (entries or not more))
        revision, following = a.number(8), entries[-1]["key"] + b"\0" if more else None
    else:
        end, limit, asked, options, newest = o.blob(), o.number(8), o.number(8), o.take(36), a.number(8)
        need(is_etcd and tags == (16, 16) and limit == 0 and not any(options))
        entries = a.many(lambda: entry(a, ETCD_ENTRY))
        more, _, following = a.flag(), a.number(8), a.blob() if a.flag() else None
        need(not more and (end or following is None))
        to, revision = None if end == b"\0" else end, asked if 0 < asked < 2**63 else newest
        if not end:
            return of_key(key, entries, revision)
    return {"kind": "range", "from": key, "to": to, "entries": entries, "revision": revision, "next": following}


def claim(receipts: list[Json], executing: list[Descriptor]) -> Json:
    try:
        need(all(len(it["operations"]) == 1 for it in receipts) and len({it.epoch for it in executing}) == 1)
        steps = [(Reader(it["operations"][0]), Reader(it["results"][0])) for it in receipts]
        whole, *pages = [finding(*step, executing[0].service) for step in steps]
        for page in pages:
            need(whole["kind"] == page["kind"] == "range" and whole["next"] == page["from"])
            need((whole["to"], whole["revision"]) == (page["to"], page["revision"]))
            whole |= {"entries": whole["entries"] + page["entries"], "next": page["next"]}
        need(whole.pop("next", None) is None)
    except RefusedError:
        digits = [{name: [data.hex() for data in it[name]] for name in ("operations", "results")} for it in receipts]
        heads = [{"client": it["client"].hex(), "seq": it["seq"]} for it in receipts]
        return {"kind": "executed", "requests": [head | rest for head, rest in zip(heads, digits, strict=True)]}
    return whole


def verify(file: bytes, trusted: Json, allowed: Collection[str]) -> Json:
    """The report of a proof. Raises RefusedError if it is not genuine."""
    successors, r = trusted.get("successor", []), Reader(file[14:])
    known = [Descriptor(Reader(encode(table))) for table in (trusted, *successors)]
    need(file[:14] == b"synod proof 1\n", "format")
    need(len(file) <= 64 << 20)
    need((cluster := r.take(32)) == known[0].digest, "cluster")
    chain, ends = known[:1], []
    for epoch in range(r.number(4, 10_000)):
        after, closing = link(r, cluster, chain[-1])
        if epoch < len(successors):
            end = struct.pack("<Q", successors[epoch]["closing"]["seq"])
            need(
                closing == known[epoch + 1].digest + end + bytes.fromhex(successors[epoch]["closing"]["state"]), "fork"
            )
        chain.append(after)
        ends.append(int.from_bytes(closing[32:40], "little"))
    sealed, signing = r.many(r.blob, 4096), chain[-1]
    r.end()
    need(receipts := [receipt(Reader(data), cluster, signing) for data in sealed])
    seq, has_ended = max(it["seq"] for it in receipts), signing.epoch < len(successors)
    need(not has_ended or seq <= successors[signing.epoch]["closing"]["seq"], "ended")
    executing = [chain[sum(end < it["seq"] for end in ends)] for it in receipts]
    rests_on = [*chain[min(len(successors), signing.epoch) :], *executing]
    weaknesses = {
        "single-replica": not all(it.tolerates_lies for it in rests_on),
        "development": any(it.dev for it in rests_on),
        "ended-epoch": has_ended,
    }
    if refused := [name for name, applies in weaknesses.items() if applies and name not in allowed]:
        return {"verified": False, "cause": "weak", "weaknesses": refused}
    return {
        "verified": True,
        "claim": claim(receipts, executing),
        "epoch": signing.epoch,
        "seq": seq,
        "replicas": sorted({replica for it in receipts for replica in it["signers"]}),
        "tolerates_lies": not weaknesses["single-replica"],
        "development": weaknesses["development"],
        "epoch_has_ended": has_ended,
    }


def report(file: bytes, descriptor: str, allowed: Collection[str] = ()) -> str:
    """The report or the cause of the refusal, as JSON."""

    def text(data: bytes) -> str | Json:
        return data.decode() if data.decode(errors="ignore").encode() == data else {"hex": data.hex()}

    try:
        return json.dumps(verify(file, tomllib.loads(descriptor), allowed), default=text)
    except RefusedError as refusal:
        return json.dumps({"verified": False, "cause": str(refusal)})


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    proof_file, descriptor_file = map(pathlib.Path, sys.argv[1:3])
    print(said := report(proof_file.read_bytes(), descriptor_file.read_text("utf-8"), sys.argv[3:]))
    sys.exit(0 if json.loads(said)["verified"] else 4)
