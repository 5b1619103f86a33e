# Three members of kvd:  kubectl apply -f kubernetes.yml
#
# A member's identity is in its volume, and its name and URLs are those of its pod. So a pod that is
# deleted or moved comes back as the same member, with a new IP address. There is no stop hook: nothing
# has to leave the cluster. A pod with an empty volume joins by itself: see the script `start`.
# Clients use http://kvd:2379, or http://kvd.NAMESPACE.svc:2379 from other namespaces.
apiVersion: v1
kind: ConfigMap
metadata:
  name: kvd-start
  labels: {app: kvd}
data:
  start: |
    set -eu
    # A member with a log knows its cluster.
    for log in "$ETCD_DATA_DIR/member/wal" ${ETCD_WAL_DIR:+"$ETCD_WAL_DIR"}; do
        if ls "$log" 2>/dev/null | grep -qE '\.wal$|^REPLACE\.'; then exec kvd; fi
    done
    # The service answers only if the cluster has a quorum.
    if ! members=$(kvctl member list); then
        case $ETCD_INITIAL_CLUSTER_STATE,$ETCD_INITIAL_CLUSTER in
            new*,"$ETCD_NAME"=*) exec kvd ;;
        esac
        echo "$ETCD_NAME has no data, and no cluster to join yet" >&2
        exit 1
    fi
    own=$(echo "$members" | grep -F "://$ETCD_NAME." || true)
    case $own in
        # The member ran before and has lost its votes, so it needs a new id.
        *:2379*) kvctl member remove "$ETCD_NAME"; own= ;;
    esac
    [ -n "$own" ] || kvctl member add "$ETCD_NAME" "$ETCD_INITIAL_ADVERTISE_PEER_URLS" >/dev/null
    ETCD_INITIAL_CLUSTER=$(kvctl member list | grep -oE 'https?://[^ ,]*:2380' |
        sed -E 's|.*://([^.]*)|\1=&|' | paste -sd ,)
    export ETCD_INITIAL_CLUSTER_STATE=existing
    exec kvd
---
apiVersion: v1
kind: Service
metadata:
  name: kvd
  labels: {app: kvd}
spec:
  selector: {app: kvd}
  ports:
    - {name: client, port: 2379}
---
# Gives each pod a name, such as kvd-0.kvd-peers.NAMESPACE.svc.
apiVersion: v1
kind: Service
metadata:
  name: kvd-peers
  labels: {app: kvd}
spec:
  clusterIP: None
  # Members have to find each other before they are ready.
  publishNotReadyAddresses: true
  selector: {app: kvd}
  ports:
    - {name: peer, port: 2380}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: kvd
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: kvd}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kvd
  labels: {app: kvd}
spec:
  serviceName: kvd-peers
  replicas: 3
  # The first start needs a majority, and no member is ready before there is one.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: kvd}
  template:
    metadata:
      # Prometheus's usual job for annotated pods copies these labels. The alerts need a `job` that
      # begins with kvd, and another one for each cluster.
      labels: {app: kvd, job: kvd}
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "2379"
    spec:
      # kvd would take the service's variables, such as KVD_PORT, for settings.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 2379
        runAsGroup: 2379
        fsGroup: 2379
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: kvd}
      containers:
        - name: kvd
          # Built from the Dockerfile of the release.
          image: kvd:0.5.1
          command: [/bin/sh, /etc/kvd/start]
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
          env:
            - name: ETCD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - name: ETCDCTL_ENDPOINTS
              value: http://kvd.$(NAMESPACE).svc:2379
            # With auth on, `start` needs root:PASSWORD to change the members.
            - name: ETCDCTL_USERNAME
              valueFrom:
                secretKeyRef: {name: kvd-root, key: user, optional: true}
            - name: ETCD_DATA_DIR
              value: /var/lib/kvd/data
            - name: ETCD_LISTEN_CLIENT_URLS
              value: http://0.0.0.0:2379
            - name: ETCD_ADVERTISE_CLIENT_URLS
              value: http://$(ETCD_NAME).kvd-peers.$(NAMESPACE).svc:2379
            - name: ETCD_LISTEN_PEER_URLS
              value: http://0.0.0.0:2380
            - name: ETCD_INITIAL_ADVERTISE_PEER_URLS
              value: http://$(ETCD_NAME).kvd-peers.$(NAMESPACE).svc:2380
            # `existing` forbids pods with empty volumes to form a new cluster.
            - name: ETCD_INITIAL_CLUSTER_STATE
              value: new
            # The first three members. It stays the same when the cluster grows.
            - name: ETCD_INITIAL_CLUSTER
              value: kvd-0=http://kvd-0.kvd-peers.$(NAMESPACE).svc:2380,kvd-1=http://kvd-1.kvd-peers.$(NAMESPACE).svc:2380,kvd-2=http://kvd-2.kvd-peers.$(NAMESPACE).svc:2380
          # Members at their memory limit still have to get reads and deletions.
          readinessProbe:
            httpGet: {path: "/health?exclude=NOSPACE", port: client}
            periodSeconds: 5
          # A member answers only after it has loaded its data, which may take 30 minutes.
          startupProbe:
            httpGet: {path: /version, port: client}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 360
          # A member that waits for others is alive.
          livenessProbe:
            httpGet: {path: /version, port: client}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: {cpu: 250m, memory: 256Mi}
            # Twice v3's default quota. kvd refuses growth from 75 % of the limit on.
            limits: {memory: 4Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: data, mountPath: /var/lib/kvd}
            - {name: start, mountPath: /etc/kvd, readOnly: true}
      volumes:
        - name: start
          configMap: {name: kvd-start}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            # 4 times the state plus 256 MiB, for v3's default quota of 2 GiB.
            storage: 9Gi
