# One operator's replica. docs/operating/deploying.md says how to fill its volume, and what to change here.
#
# Needs Kubernetes 1.32 or later. For earlier releases, see the comment on accessModes.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: synod-replica
spec:
  # Never more. Two processes with the same keys contradict each other, as a Byzantine replica does.
  replicas: 1
  serviceName: synod-replica
  # Kubernetes cannot know whether the cluster can spare this replica, so the operator deletes the pod to update it.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app.kubernetes.io/name: synod-replica}
  template:
    metadata:
      labels: {app.kubernetes.io/name: synod-replica}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 90
      securityContext:
        runAsNonRoot: true
        runAsUser: 7600
        runAsGroup: 7600
        fsGroup: 7600
        # Otherwise each mount gives the key files the mode 660, which synod refuses.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: replica
          image: synod-server
          # A StatefulSet restarts every container that ends. So the container stays, without a replica, if the replica
          # was removed from its cluster (0), or if its command line (64) or its folder (78) cannot be used.
          command: [sh, -c]
          args:
            - |
              trap 'kill $!; wait $!; exit $?' TERM
              synod-server start --dir /var/lib/synod/replica &
              wait $!
              code=$?
              case $code in 0 | 64 | 78) ;; *) exit $code ;; esac
              sleep infinity &
              echo "the replica has ended with exit code $code, and is not restarted until this pod is deleted" >&2
              wait $!
          ports:
            - {name: replica, containerPort: 7600}
            - {name: admin, containerPort: 7601}
          # There is no liveness or startup probe. A replica ends by itself when it is broken, and a probe would restart
          # the container that waits above. Never probe the admin pages for liveness: a newcomer has none while it
          # fetches the state.
          readinessProbe:
            httpGet: {path: /readyz, port: admin}
            periodSeconds: 5
            timeoutSeconds: 3
          # The worst case of four replicas of the edition, and a quarter for the state: see docs/operating/README.md.
          resources:
            requests: {cpu: "2", memory: 5Gi}
            limits: {memory: 5Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: folder, mountPath: /var/lib/synod}
  volumeClaimTemplates:
    # The keys are here too, and not in a Secret, because the replica replaces them when the cluster changes.
    - metadata:
        name: folder
      spec:
        # Before 1.32, Kubernetes does not apply fsGroup to such a volume unless its CSI driver has the fsGroupPolicy
        # File, and the replica then cannot write to the volume. With other drivers, write ReadWriteOnce there.
        accessModes: [ReadWriteOncePod]
        # The defaults of the edition, with one client that writes. The review of your draft gives your own figure.
        resources:
          requests: {storage: 120Gi}
---
# The address at which the other operators' replicas and all clients reach this replica.
apiVersion: v1
kind: Service
metadata:
  name: synod-replica
spec:
  type: LoadBalancer
  # The replica is ready only after the others have reached it.
  publishNotReadyAddresses: true
  # This keeps the addresses of peers, which the replica logs and by which it limits handshakes.
  externalTrafficPolicy: Local
  selector: {app.kubernetes.io/name: synod-replica}
  ports:
    - {name: replica, port: 7600, targetPort: replica}
---
# The admin pages have no authentication, so only the namespace `monitoring` may read them.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: synod-replica
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: synod-replica}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: replica}]
    - ports: [{port: admin}]
      from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: monitoring}
---
# Draining a node waits until the operator has deleted the pod, because another operator's replica may be down.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: synod-replica
spec:
  maxUnavailable: 0
  selector:
    matchLabels: {app.kubernetes.io/name: synod-replica}
