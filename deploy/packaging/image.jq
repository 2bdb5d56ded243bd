# The configuration of the container image.
(env.SOURCE_DATE_EPOCH | tonumber | todate) as $created
| {
    $created,
    $architecture,
    os: "linux",
    config: {
        # A number lets Kubernetes verify that the user is not root.
        User: "7600:7600",
        WorkingDir: "/var/lib/synod",
        Env: ["PATH=/usr/local/bin:/bin"],
        # The ports of a replica, of its admin pages, and of a gateway.
        ExposedPorts: {"7600/tcp": {}, "7601/tcp": {}, "2379/tcp": {}},
        Entrypoint: ["synod-server"],
        Cmd: ["start", "--dir", "/var/lib/synod/replica"],
        Labels: {"org.opencontainers.image.version": $version, "org.opencontainers.image.revision": env.COMMIT}
    },
    rootfs: {type: "layers", diff_ids: [$layer]},
    history: [{$created, created_by: "deploy/release"}]
}
