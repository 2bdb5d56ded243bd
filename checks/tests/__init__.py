"""Tests of what the checks decide without a cluster."""
