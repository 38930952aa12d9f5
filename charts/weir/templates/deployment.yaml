apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "weir.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "weir.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels: {{- include "weir.selectorLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "weir.selectorLabels" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        kubectl.kubernetes.io/default-container: controller
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ include "weir.serviceAccountName" . }}
      automountServiceAccountToken: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      # Spread the replicas, so that a node or zone failure affects at most one if possible.
      topologySpreadConstraints:
        {{- range $key := list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
        - maxSkew: 1
          topologyKey: {{ $key }}
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "weir.selectorLabels" $ | nindent 14 }}
          matchLabelKeys: [pod-template-hash]
        {{- end }}
      containers:
        - name: controller
          {{- include "weir.image" . | nindent 10 }}
          args:
            - controller
            - --hold={{ include "weir.holdMode" . }}
            - --metrics-bind-address=:8080
            - --health-probe-bind-address=:8081
            - --log-level={{ .Values.logLevel }}
            {{- with .Values.watchNamespaces }}
            - --namespace={{ join "," . }}
            {{- end }}
            {{- with get .Values "approvalRetention" }}
            - --approval-retention={{ . }}
            {{- end }}
            {{- if eq (toString (get .Values "readyWhen")) "Promoted" }}
            - --ready-when=Promoted
            {{- end }}
            {{- if not (include "weir.statefulSets" .) }}
            - --statefulsets=false
            {{- end }}
            {{- if include "weir.jobGates" . }}
            - --job-gates
            {{- end }}
            {{- if not (include "weir.readsConfig" .) }}
            - --versioned-config-maps=false
            {{- end }}
            {{- if and (hasKey .Values.linkerd "policy") (ne .Values.linkerd.policy "linkerd-policy.linkerd.svc:8090") }}
            - --linkerd-policy={{ .Values.linkerd.policy }}
            {{- end }}
            {{- with .Values.linkerd.destination }}
            - --linkerd-destination={{ . }}
            {{- end }}
            {{- with .Values.istio.istiod }}
            - --istiod={{ . }}
            {{- end }}
            {{- if hasSuffix ":15012" .Values.istio.istiod }}
            - --istiod-ca=/var/run/weir/istio/root-cert.pem
            - --istiod-token=/var/run/weir/istio/token
            {{- end }}
            {{- if .Values.alb }}
            - --alb
            {{- end }}
            {{- if .Values.ingress }}
            - --ingress-stable-bind-address=:8082
            - --ingress-canary-bind-address=:8083
            {{- range include "weir.ingressAddresses" . | fromJsonArray }}
            - --ingress={{ .class }}={{ .url }}
            {{- end }}
            {{- end }}
            {{- with include "weir.outboundArgs" .Values }}
            {{- trim . | nindent 12 }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ . | quote }}
            {{- end }}
          env:
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            {{- if dig "limits" "memory" "" .Values.resources }}
            # Make the garbage collector work harder before the pod is OOM-killed.
            - name: GOMEMLIMIT
              valueFrom: {resourceFieldRef: {resource: limits.memory}}
            {{- end }}
            {{- with get .Values "extraEnv" }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: metrics, containerPort: 8080, protocol: TCP}
            - {name: health, containerPort: 8081, protocol: TCP}
            {{- if .Values.ingress }}
            - {name: check-stable, containerPort: 8082, protocol: TCP}
            - {name: check-canary, containerPort: 8083, protocol: TCP}
            {{- end }}
          livenessProbe:
            httpGet: {path: /healthz, port: health}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: health}
            periodSeconds: 5
            timeoutSeconds: 5
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          {{- $istio := hasSuffix ":15012" .Values.istio.istiod }}
          {{- if or $istio (include "weir.volumeMounts" .Values) }}
          volumeMounts:
            {{- with include "weir.volumeMounts" .Values }}
            {{- trim . | nindent 12 }}
            {{- end }}
            {{- if $istio }}
            - {name: istio, mountPath: /var/run/weir/istio, readOnly: true}
            {{- end }}
          {{- end }}
        {{- with get .Values "extraContainers" }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- if or $istio (include "weir.volumes" .Values) }}
      volumes:
        {{- with include "weir.volumes" .Values }}
        {{- trim . | nindent 8 }}
        {{- end }}
        {{- if $istio }}
        - name: istio
          projected:
            sources:
              - serviceAccountToken: {path: token, audience: istio-ca, expirationSeconds: 3600}
              # istiod creates this ConfigMap in every namespace. Only releases through a
              # VirtualService need it.
              - configMap:
                  name: istio-ca-root-cert
                  optional: true
                  items: [{key: root-cert.pem, path: root-cert.pem}]
        {{- end }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
