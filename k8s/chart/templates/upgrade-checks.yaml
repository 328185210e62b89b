{{/* Refuses an upgrade that would lose the quorum, drop an address or fail half way, before Helm changes anything. Renders nothing. */}}
{{- with (include "cordboard.live.nodes" . | fromJson).spec }}
{{- $now := int .replicas }}
{{- $wanted := int $.Values.nodes.replicas }}
{{- if lt (add1 $wanted) $now }}
{{- fail (printf "nodes.replicas cannot go from %d to %d: deleting several nodes at once can lose the quorum. Remove one node at a time, as described under \"Scale\" in docs/guides/sres/kubernetes.md." $now $wanted) }}
{{- end }}
{{- range (first .template.spec.containers).args }}
{{- if and (hasPrefix "--cluster=" .) (ne . (printf "--cluster=%s" $.Values.cluster)) }}
{{- fail (printf "the cluster name cannot change from %s to %s: the name is stored on the nodes' disks and in the certificates. To rename a cluster, restore a backup into a new installation." (trimPrefix "--cluster=" .) $.Values.cluster) }}
{{- end }}
{{- end }}
{{- with ($.Values.nodes.secretsKeySecret).name }}
{{- if not (or (hasKey ($.Values.secrets | default dict) .) (include "cordboard.live.secretsKey" $ | fromJson)) }}
{{- fail (printf "the nodes could not start without the Secret %s. Create it as described under \"The secrets key\" in docs/guides/sres/production.md, or set nodes.secretsKeySecret.name to \"\" if the nodes have never had a key." .) }}
{{- end }}
{{- end }}
{{- $claim := (first .volumeClaimTemplates).spec }}
{{- $class := $claim.storageClassName | default "" }}
{{- if ne $class ($.Values.nodes.storage.class | default "") }}
{{- fail (printf "nodes.storage.class cannot change from %q: Kubernetes does not allow that for a StatefulSet. To use another class for new volumes, delete the StatefulSet with --cascade=orphan and upgrade again." $class) }}
{{- end }}
{{- end }}
{{- with (include "cordboard.live.gateways" . | fromJson).spec }}
{{- $now := (first (.volumeClaimTemplates | default (list dict))).spec }}
{{- $wanted := include "cordboard.recording.spoolClaim" $ | fromJson }}
{{- if ne (include "cordboard.recording.claimIdentity" $now) (include "cordboard.recording.claimIdentity" $wanted) }}
{{- fail "the claims of recording.spool.persistence cannot be added, removed or changed: Kubernetes does not allow that for a StatefulSet. Delete the gateways' StatefulSet with --cascade=orphan and upgrade again, as described under \"Call recording spool\" in docs/guides/sres/kubernetes.md." }}
{{- end }}
{{- end }}
{{- if .Values.gateways.loadBalancer.enabled }}
{{- $layout := .Values.gateways.loadBalancer.layout | default "per-port" }}
{{- $single := include "cordboard.live.singleService" . | fromJson }}
{{- $perPort := include "cordboard.live.udpService" . | fromJson }}
{{- $old := get (dict "single" $perPort "per-port" $single "both" dict) $layout }}
{{- $new := ternary $single $perPort (eq $layout "single") }}
{{- if and (dig "status" "loadBalancer" "ingress" "" $old) (not (dig "status" "loadBalancer" "ingress" "" $new)) }}
{{- fail (printf "gateways.loadBalancer.layout=%s would delete the Service %s and release its address before the new load balancer has one. Set the layout to both, move carriers and phones to the new address, and then set it to %s." $layout $old.metadata.name $layout) }}
{{- end }}
{{- end }}
