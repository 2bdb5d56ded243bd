"""The second verifier of proofs gives the expected report for every test vector."""

import importlib.util
import json
import pathlib
import unittest

from harness.cluster import leave_out

VECTORS = pathlib.Path(__file__).parents[1] / "vectors"
HAS_BLAKE3 = importlib.util.find_spec("blake3") is not None

if HAS_BLAKE3:
    from verify_proof import report


class Vectors(unittest.TestCase):
    def setUp(self) -> None:
        if not HAS_BLAKE3:
            # The summary of unittest counts skipped tests, but does not say why.
            leave_out("the second verifier of proofs", why := "`pip install blake3` installs what it needs")
            self.skipTest(why)

    def test_each_vector_has_its_verdict_and_its_claim(self) -> None:
        vectors = json.loads((VECTORS / "expected.json").read_text("utf-8"))
        self.assertEqual({it["proof"] for it in vectors}, {path.name for path in VECTORS.glob("*.proof")})
        for vector in vectors:
            with self.subTest(proof=vector["proof"], descriptor=vector["descriptor"]):
                file, descriptor = VECTORS / vector["proof"], VECTORS / vector["descriptor"]
                said = report(file.read_bytes(), descriptor.read_text(), vector.get("allow", ()))
                self.assertEqual(json.loads(said), vector["report"])

    def test_a_proof_that_is_cut_off_is_refused(self) -> None:
        file, descriptor = (VECTORS / "value.proof").read_bytes(), (VECTORS / "kv.toml").read_text()
        for length in range(len(file)):
            self.assertFalse(json.loads(report(file[:length], descriptor))["verified"], length)
