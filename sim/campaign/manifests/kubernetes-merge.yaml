# Merges the results of kubernetes-shards.yaml. Create it after that Job has completed or failed.
apiVersion: batch/v1
kind: Job
metadata:
  name: faultline-merge
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      securityContext: { fsGroup: 10001 }
      containers:
        - name: merge
          image: registry.example/faultline:TAG
          workingDir: /campaigns
          command:
            - sh
            - -c
            - exec faultline merge "$CAMPAIGN" --known known --accepted accepted-causes --out "$CAMPAIGN"
          envFrom: [{ configMapRef: { name: faultline-campaign } }]
          volumeMounts: [{ name: campaigns, mountPath: /campaigns }]
      volumes:
        - name: campaigns
          persistentVolumeClaim: { claimName: faultline-campaigns }
