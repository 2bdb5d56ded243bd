"""The files of deploy/ under the real systemd, podman and kubelet."""
