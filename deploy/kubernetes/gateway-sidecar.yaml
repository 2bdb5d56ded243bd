# A program for etcd with a gateway in its pod. docs/operating/deploying.md says how to make the Secret.
#
# Needs Kubernetes 1.29 or later.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: application
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: application}
  template:
    metadata:
      labels: {app.kubernetes.io/name: application}
    spec:
      automountServiceAccountToken: false
      # A Service named etcd would otherwise set variables ETCD_*, which the gateway takes for its settings.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        # The files of the Secret belong to root and to this group.
        fsGroup: 7600
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        - name: gateway
          # This makes it a sidecar, which starts before the application and ends after it.
          restartPolicy: Always
          image: synod-server
          args:
            - gateway
            - --dir=/var/lib/synod/client
            - --listen=127.0.0.1:2379
            - --listen-metrics-urls=http://0.0.0.0:2381
          ports:
            - {name: gateway-metrics, containerPort: 2381}
          # /livez needs no quorum, because restarting a gateway does not bring replicas back.
          startupProbe:
            httpGet: {path: /livez, port: 2381}
            periodSeconds: 1
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /livez, port: 2381}
            timeoutSeconds: 5
          # Without a quorum the whole pod is not ready. Remove this probe if the application is of use even then.
          readinessProbe:
            httpGet: {path: /readyz, port: 2381}
            timeoutSeconds: 5
          resources:
            requests: {cpu: 100m, memory: 384Mi}
            # The gateway divides this among its parts. Without a limit it would count on all memory of the node.
            limits: {memory: 1Gi}
          securityContext:
            runAsUser: 7600
            runAsGroup: 7600
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: synod-client, mountPath: /var/lib/synod/client, readOnly: true}
      containers:
        # Put your program here. Do not mount the Secret into its container.
        - name: application
          image: application
          env:
            - {name: ETCD_ENDPOINTS, value: "http://127.0.0.1:2379"}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
      volumes:
        - name: synod-client
          secret:
            secretName: synod-client
            # This is 440 in octal. synod refuses a key that every user can read.
            defaultMode: 288
