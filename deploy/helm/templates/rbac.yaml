apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ .Release.Name }}
  namespace: {{ .Release.Namespace | quote }}
{{- range $namespace := .Values.namespaces | default (list "") }}
{{- $role := empty $namespace | ternary "ClusterRole" "Role" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $role }}
metadata:
  name: {{ $.Release.Name }}
  {{- with $namespace }}
  namespace: {{ quote . }}
  {{- end }}
rules:
  - { apiGroups: [streambus.io], resources: [streambusclusters], verbs: [get, list, watch] }
  # The patch is for the finalizer.
  - { apiGroups: [streambus.io], resources: [streambustopics], verbs: [list, patch] }
  - { apiGroups: [streambus.io], resources: [streambususers], verbs: [list] }
  - apiGroups: [streambus.io]
    resources: [streambusclusters/status, streambustopics/status, streambususers/status]
    verbs: [patch]
  # On OpenShift, a namespace names the user ids that its pods may have.
  - { apiGroups: [''], resources: [namespaces], verbs: [get] }
  # No broker stops for a pod whose service account is missing.
  - { apiGroups: [''], resources: [serviceaccounts], verbs: [get] }
  - { apiGroups: [''], resources: [services], verbs: [get, list, create, patch, delete] }
  - { apiGroups: [''], resources: [persistentvolumeclaims], verbs: [get, list, patch, delete] }
  - { apiGroups: [''], resources: [pods], verbs: [list, delete] }
  - { apiGroups: [''], resources: [pods/eviction, events], verbs: [create] }
  # The operator deletes none of these, but OpenShift demands that right to change an object's owner.
  - { apiGroups: [''], resources: [secrets], verbs: [get, create, patch, delete] }
  - { apiGroups: [apps], resources: [statefulsets], verbs: [get, list, create, patch, delete] }
  - { apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [get, list, create, patch, delete] }
  - { apiGroups: [networking.k8s.io], resources: [networkpolicies], verbs: [get, list, create, patch, delete] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $role }}Binding
metadata:
  name: {{ $.Release.Name }}
  {{- with $namespace }}
  namespace: {{ quote . }}
  {{- end }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: {{ $role }}, name: {{ $.Release.Name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $.Release.Name }}, namespace: {{ $.Release.Namespace | quote }} }
{{- end }}
