"""Other people's programs as clients: those of etcd, Kubernetes, Patroni and generated clients."""
