"""Clusters under crashes, damaged disks, lying replicas and hostile clients."""
