{{- /*
Helm installs the folder crds once, and never upgrades or deletes it. CRDs cannot move to
templates, because Helm refuses to adopt those that an earlier chart installed. So a hook
applies them. Tools that only render the chart apply the folder themselves, and get no hook.
*/}}
{{- define "weir.crdHook" -}}
name: {{ include "weir.fullname" . }}-crds
labels: {{- include "weir.labels" . | nindent 2 }}
annotations:
  helm.sh/hook: pre-upgrade
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}
{{- /* Values of an older chart have no key crds. */}}
{{- if and .Release.IsUpgrade (dig "upgrade" true (get .Values "crds" | default dict)) }}
{{- $name := printf "%s-crds" (include "weir.fullname" .) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  namespace: {{ .Release.Namespace }}
  {{- include "weir.crdHook" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {{- include "weir.crdHook" . | nindent 2 }}
rules:
  # A server-side apply names its object, so even create can be limited by name.
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    verbs: [get, create, patch]
    resourceNames:
      {{- range $file, $_ := .Files.Glob "crds/*.yaml" }}
      - {{ ($.Files.Get $file | fromYaml).metadata.name }}
      {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {{- include "weir.crdHook" . | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace }}}
{{- if .Values.networkPolicy.enabled }}
---
# The namespace may deny all traffic by default.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  namespace: {{ .Release.Namespace }}
  {{- include "weir.crdHook" . | nindent 2 }}
spec:
  podSelector:
    matchLabels: {batch.kubernetes.io/job-name: {{ $name }}}
  policyTypes: [Ingress, Egress]
  egress: {{- toYaml .Values.networkPolicy.egress | nindent 4 }}
{{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  namespace: {{ .Release.Namespace }}
  {{- include "weir.crdHook" . | nindent 2 }}
    helm.sh/hook-weight: "1"
spec:
  backoffLimit: 2
  # Helm's default timeout. A pod that starts later must not apply CRDs after a failed upgrade.
  activeDeadlineSeconds: 300
  template:
    metadata:
      # The sidecar of a mesh would keep the Job from completing.
      labels: {{- merge (dict "sidecar.istio.io/inject" "false") .Values.podLabels | toYaml | nindent 8 }}
      annotations: {{- merge (dict "linkerd.io/inject" "disabled") .Values.podAnnotations | toYaml | nindent 8 }}
    spec:
      serviceAccountName: {{ $name }}
      restartPolicy: Never
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: apply
          {{- include "weir.image" . | nindent 10 }}
          args: [apply-crds]
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
      {{- pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" | toYaml | nindent 6 }}
      {{- with .Values.affinity.nodeAffinity }}
      affinity:
        nodeAffinity: {{- toYaml . | nindent 10 }}
      {{- end }}
{{- end }}
