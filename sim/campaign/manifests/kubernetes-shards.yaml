# A million seeds as an Indexed Job, for Kubernetes 1.33 or later.
# Build and push an image from the package's Dockerfile, or from kubernetes.Dockerfile in go-server/ or folder/. Enter its
# name in each `image` field here and in kubernetes-merge.yaml. Copy accepted-causes to the volume, if you have it. Then run:
#
#   kubectl delete job faultline-shards faultline-merge --ignore-not-found
#   kubectl apply -f kubernetes-shards.yaml
#   until kubectl get job faultline-shards -o jsonpath='{.status.conditions[*].type}' | grep -qwE 'Complete|Failed'; do sleep 60; done
#   kubectl apply -f kubernetes-merge.yaml
#   until kubectl get job faultline-merge -o jsonpath='{.status.conditions[*].type}' | grep -qwE 'Complete|Failed'; do sleep 5; done
#   kubectl logs job/faultline-merge
apiVersion: v1
kind: ConfigMap
metadata:
  name: faultline-campaign
data:
  # Give each campaign a new name, so that the merge cannot find results of an earlier one.
  CAMPAIGN: first
  SEEDS: "1000000"
  # Seconds of guided search on each shard, after its seeds; 0 means no search. With a search, the command takes at most a fifth of this plus 75 s longer.
  SEARCH_S: "600"
  # Names or --from FILE. Empty: all built-in scenarios.
  SCENARIOS: ""
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: faultline-campaigns
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests: { storage: 20Gi }
---
apiVersion: batch/v1
kind: Job
metadata:
  name: faultline-shards
spec:
  completionMode: Indexed
  completions: 100
  parallelism: 100
  # A killed shard runs again. A failed shard does not stop the others.
  backoffLimitPerIndex: 2
  podFailurePolicy:
    rules:
      - action: Ignore
        onPodConditions: [{ type: DisruptionTarget, status: "True" }]
      # A failed check would fail again.
      - action: FailIndex
        onExitCodes: { operator: In, values: [1] }
      # Wrong usage affects every shard.
      - action: FailJob
        onExitCodes: { operator: In, values: [2] }
  template:
    spec:
      restartPolicy: Never
      securityContext: { fsGroup: 10001 }
      # Most drivers do not apply fsGroup to a ReadWriteMany volume. Without root, prepare the volume and delete this.
      initContainers:
        - name: own-volume
          image: registry.example/faultline:TAG
          command: [sh, -c, 'chown 10001:10001 /campaigns || echo "user 10001 must be able to write to the volume"']
          securityContext: { runAsUser: 0 }
          volumeMounts: [{ name: campaigns, mountPath: /campaigns }]
      containers:
        - name: shard
          image: registry.example/faultline:TAG
          workingDir: /campaigns
          command:
            - sh
            - -c
            - exec faultline sim $SCENARIOS --seeds "$SEEDS" --search-s "$SEARCH_S" --jobs 2 --known known --accepted accepted-causes --out "$CAMPAIGN/$JOB_COMPLETION_INDEX"
          envFrom: [{ configMapRef: { name: faultline-campaign } }]
          # Must equal `completions`. Kubernetes sets only JOB_COMPLETION_INDEX.
          env: [{ name: JOB_COMPLETIONS, value: "100" }]
          resources:
            requests: { cpu: "2", memory: 2Gi }
          volumeMounts: [{ name: campaigns, mountPath: /campaigns }]
      volumes:
        - name: campaigns
          persistentVolumeClaim: { claimName: faultline-campaigns }
