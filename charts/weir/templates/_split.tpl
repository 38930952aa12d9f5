{{/*
A split policy and its binding. While Weir splits a route, the policy reapplies Weir's changes to
every write by another client: weights, canary backends, mirrors and routing rules. A GitOps tool
that reapplies its manifest therefore neither undoes the split nor sees drift. All other edits go
through, even in the same rules. The policy needs Kubernetes 1.35. Without it, the controller
restores its changes when it notices that they are gone.

Annotations that only Weir writes describe the split. The policy reads them from the old object, so
a replace cannot bypass it by dropping them. It matches only routes with the label weir.dev/split.
Setting that label to "off" disables the policy, for use when Weir is down.

The annotation is a list, joined by ";", of: owner, stable Service, canary
Service, weight in parts per 10,000, rules (names joined by ",", or *).

The policy computes the same weights as the controller. If a rule has no canary entries, its weights
are multiplied by the first of 1, 100, 1000 and 10000 that splits them without a remainder, up to a
weight of one million. Each entry for the user's Service then becomes a stable and a canary entry.
If a rule already has canary entries, as after an edit of the live object, each pair's total weight
is split again.

For a gateway that rounds small weights, the annotation weir.dev/split-total limits the sum of a
rule's weights. Between 0% and 100%, the largest multiple of each factor within that limit then
takes the factor's place.

Mirrors and routing rules are copied unchanged from the old object. A mirror belongs to Weir if it
targets a canary Service. A rule belongs to Weir if it is named weir-INDEX-OWNER, where INDEX
identifies a user rule and may end in a letter for the purpose. The weights in Weir's rules are not
checked.

A mirror or rule is restored only if the user rule at its index still has the same name, matches and
entries, ignoring weights. Otherwise it could catch the wrong requests or send them to the wrong
backend, so it is dropped and the controller recreates it. It is also dropped if the route would
exceed the API's size limits. Other edits, such as a new timeout, do not matter: the controller
copies them into its own rule.

The argument is a dict with root and these keys, which must agree with the route's provider:
  name          the policy name
  rule          the resourceRule
  lists         the spec fields that hold rules; empty if the spec itself is the only rule
  entries       the rule field that holds the backend entries
  implied       CEL: the default entries of a rule without any, or ''
  servicePath   the path of the Service name within an entry
  drop          a path to remove from the canary's entry, or ''
  service       CEL: the Service of entry b, or '' for any other backend
  weight        CEL: the weight of entry b in the list bs
  number        CEL: the encoding of weight w, or '' for a plain number
  maxEntries    the API's limit on entries or mirrors per rule, or 0
  routingRules  describes Weir's rules and mirrors in the first list; empty if unsupported:
    matches         the rule field that holds the request matches
    firstWins       true if the first matching rule wins
    maxRules        the API's limit on rules, or 0
    maxMatches      the API's limit on matches across all rules, or 0
    mirrors         the rule field that holds the mirrors
    mirror          CEL: the backends of mirror m, as a list of entries
    mirrorConflict  a rule field that the API forbids together with mirrors, or ''
*/}}
{{- define "weir.splitPolicy" -}}
{{- $isWeirRule := ".?name.orValue('').matches('^weir-[0-9]{1,9}[csrd]?-.')" }}
{{- $mutating := include "weir.mutatingAPIVersion" .root }}
{{- /* Only v1beta1 can mean 1.34. Without a cluster, KubeVersion is whatever Helm was built with. */}}
{{- if and $mutating (or (hasSuffix "/v1" $mutating) (semverCompare ">=1.35.0-0" .root.Capabilities.KubeVersion.Version)) }}
apiVersion: {{ $mutating }}
kind: MutatingAdmissionPolicy
metadata:
  name: {{ .name }}
  labels: {{- include "weir.labels" .root | nindent 4 }}
spec:
  # The controller can restore lost weights, but an unwritable route would be an outage.
  failurePolicy: Ignore
  reinvocationPolicy: IfNeeded
  matchConstraints:
    objectSelector:
      matchExpressions: [{key: weir.dev/split, operator: Exists}]
    # A rule for a kind that the cluster does not know never matches anything.
    resourceRules:
      - {{- toYaml .rule | nindent 8 }}
        operations: [UPDATE]
  # For a few seconds after it starts, an API server rejects custom resource writes that match a
  # mutating policy, regardless of failurePolicy. Exempt Weir, so that it can always decrease a
  # weight. This condition cannot prevent a reinvocation, because the user never changes.
  matchConditions:
    - name: not-weir
      expression: request.userInfo.username != {{ include "weir.celUsername" .root }}
  # Each mutation sees the result of the previous one, and variables are evaluated again.
  variables:
    - name: old
      expression: oldObject.metadata.?annotations.orValue({})
    - name: active
      expression: >-
        'weir.dev/split' in variables.old
        && ![object, oldObject].exists(o, o.metadata.?labels['weir.dev/split'].orValue('') == 'off')
    # A list of [owner, stable, canary, weight, rules].
    - name: splits
      expression: >-
        variables.active ? variables.old['weir.dev/split'].split(';').map(s, s.split(' ')).filter(s, s.size() == 5) : []
    {{- if .lists }}
    # The fields that hold rules, each as [name, rules].
    - name: lists
      expression: >-
        variables.active ? ['{{ join "', '" .lists }}'].map(l, [dyn(l), dyn(object.?spec[l].orValue([]))]) : []
    - name: rules
      expression: "variables.lists.map(l, l[1]).flatten()"
    {{- else }}
    - name: rules
      expression: "variables.active ? [object.?spec.orValue({})] : []"
    {{- end }}
    - name: indexes
      expression: lists.range(variables.rules.size())
    # The next variables have one element per rule. paths holds the JSON pointer to its entries.
    - name: paths
      expression: >-
        {{- if .lists }}
        variables.lists.map(l, lists.range(l[1].size()).map(i,
        '/spec/' + l[0] + '/' + string(i) + '/{{ .entries }}/')).flatten()
        {{- else }}
        variables.rules.map(r, '/spec/{{ .entries }}/')
        {{- end }}
    - name: entries
      expression: >-
        {{- if .implied }}
        variables.rules.map(r, r.?{{ .entries }}.orValue([]).size() > 0 ? r.{{ .entries }} : dyn({{ .implied }}))
        {{- else }}
        variables.rules.map(r, r.?{{ .entries }}.orValue([]))
        {{- end }}
    # The splits that apply to the rule. Weir's own rules have none.
    - name: ruleSplits
      expression: >-
        variables.rules.map(r, r{{ $isWeirRule }} ? [] :
        variables.splits.filter(s, s[4] == '*' || r.?name.orValue('*') in s[4].split(',')))
    # The Service of each entry.
    - name: services
      expression: >-
        variables.entries.map(bs, bs.map(b, {{ .service }}))
    - name: weights
      expression: >-
        variables.entries.map(bs, bs.map(b, {{ .weight }}))
    # The canary weight for each entry, or -1 if the entry is not split.
    - name: shares
      expression: >-
        variables.indexes.map(i, variables.services[i].map(b,
        (variables.ruleSplits[i].filter(s, s[1] == b).map(s, int(s[3])) + [-1])[0]))
    # True if the rule already has canary entries.
    - name: hasCanary
      expression: variables.indexes.map(i, variables.services[i].exists(b, variables.ruleSplits[i].exists(s, s[2] == b)))
    # True if the rule needs canary entries and they fit within the API's limit.
    - name: needsCanary
      expression: >-
        variables.indexes.map(i, !variables.hasCanary[i] && variables.shares[i].exists(c, c >= 0)
        {{- with .maxEntries }}
        && variables.shares[i].size() + variables.shares[i].filter(c, c >= 0).size() <= {{ . }}
        {{- end }})
    # The sum that the rule's weights approach, or 0 if they stay small.
    - name: totals
      expression: >-
        variables.shares.map(cs, 'weir.dev/split-total' in variables.old && cs.exists(c, c > 0 && c < 10000)
        ? int(variables.old['weir.dev/split-total']) : 0)
    # The largest allowed multiplier of the rule's weights, and then the chosen multiplier.
    - name: limits
      expression: >-
        variables.indexes.map(i, [variables.totals[i] > 0 ? variables.totals[i] / [(variables.weights[i] + [0]).sum(), 1].max()
        : 1000000 / (variables.weights[i] + [1]).max(), 1].max())
    - name: factors
      expression: >-
        variables.indexes.map(i, ([1, 100, 1000, 10000].map(f, f <= variables.limits[i],
        variables.totals[i] > 0 ? variables.limits[i] / f * f : f).filter(f,
        lists.range(variables.shares[i].size()).all(j,
        variables.shares[i][j] < 0 || variables.weights[i][j] * f * variables.shares[i][j] % 10000 == 0))
        + [variables.limits[i]])[0])
    {{- with .routingRules }}
    {{- $field := printf "'%s'" (first $.lists) }}
    # The rule lists of the new and old object, and the indexes of the user's rules in each.
    - name: newRules
      expression: "variables.active ? object.?spec[{{ $field }}].orValue([]) : []"
    - name: oldRules
      expression: "variables.active ? oldObject.?spec[{{ $field }}].orValue([]) : []"
    - name: userIndexes
      expression: lists.range(variables.newRules.size()).filter(i, !variables.newRules[i]{{ $isWeirRule }})
    - name: oldUserIndexes
      expression: lists.range(variables.oldRules.size()).filter(i, !variables.oldRules[i]{{ $isWeirRule }})
    - name: canaries
      expression: variables.splits.map(s, s[2])
    # For each old user rule, true if its name, matches and backends are unchanged.
    - name: unchanged
      expression: >-
        lists.range(variables.oldUserIndexes.size()).map(n, n < variables.userIndexes.size()
        && [[variables.oldRules[variables.oldUserIndexes[n]], variables.newRules[variables.userIndexes[n]]]].exists(p,
        ['name', '{{ .matches }}'].all(k, p[0][?k].orValue('') == p[1][?k].orValue(''))
        && [p.map(r, r.?{{ $.entries }}.orValue([]).filter(b, !(({{ $.service }}) in variables.canaries)))].exists(e,
        e[0].size() == e[1].size() && lists.range(e[0].size()).all(j,
        e[0][j].all(k, k == 'weight' || k in e[1][j] && e[0][j][k] == e[1][j][k])
        && e[1][j].all(k, k == 'weight' || k in e[0][j])))))
    # The Services that each of the user's rules mirrors to:
    - name: mirrored
      expression: >-
        variables.userIndexes.map(i, variables.newRules[i].?{{ .mirrors }}.orValue([]).map(m, ({{ .mirror }}).map(b, {{ $.service }})).flatten())
    # Weir's dropped rules to restore, as [old index, position of its user rule among user rules].
    - name: lost
      expression: >-
        [variables.newRules.map(r, r.?name.orValue(''))].map(names,
        lists.range(variables.oldRules.size()).filter(i, variables.oldRules[i]{{ $isWeirRule }} && !(variables.oldRules[i].name in names)))[0]
        .map(i, [i, int(variables.oldRules[i].name.find('[0-9]+'))])
        .filter(l, l[1] < variables.oldUserIndexes.size() && variables.unchanged[l[1]]
        && variables.ruleSplits[variables.userIndexes[l[1]]].exists(s, s[0] == variables.oldRules[l[0]].name.split('-', 3)[2]))
    # The dropped rules that directly preceded their user rule, and then the remaining ones.
    - name: before
      expression: >-
        variables.lost.filter(l, l[0] < variables.oldUserIndexes[l[1]] && (l[1] == 0 || l[0] > variables.oldUserIndexes[l[1] - 1]))
    - name: after
      expression: {{ if .firstWins }}"[]" # A rule after the user's would never match.{{ else }}variables.lost.filter(l, !(l in variables.before)){{ end }}
    {{- end }}
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          !variables.active ? [] :
          (has(object.metadata.annotations) ? [] : [JSONPatch{op: 'add', path: '/metadata/annotations', value: {}}])
          + ['weir.dev/seq', 'weir.dev/split', 'weir.dev/split-original', 'weir.dev/split-total'].filter(k, k in variables.old).map(k,
          JSONPatch{op: 'add', path: '/metadata/annotations/' + jsonpatch.escapeKey(k), value: variables.old[k]})
          + (has(object.metadata.labels) ? [] : [JSONPatch{op: 'add', path: '/metadata/labels', value: {}}])
          + [JSONPatch{op: 'add', path: '/metadata/labels/weir.dev~1split', value: 'active'}]
    {{- if .implied }}
    # Write out implied entries, so that the next mutations can patch them.
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          variables.indexes.filter(i, variables.needsCanary[i] && variables.rules[i].?{{ .entries }}.orValue([]).size() == 0).map(i,
          (has(object.spec) ? [] : [JSONPatch{op: 'add', path: '/spec', value: {}}])
          + [JSONPatch{op: 'add', path: '/spec/{{ .entries }}', value: variables.entries[i]}]).flatten()
    {{- end }}
    # Split rules that have no canary entries. Each entry is changed to the canary, copied to the
    # end of the list and changed back, so that the copy keeps all its other fields. This must
    # precede the next mutation, which leaves these weights unchanged.
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          variables.indexes.filter(i, variables.needsCanary[i]).map(i,
          lists.range(variables.weights[i].size()).map(j,
          [variables.paths[i] + string(j)].map(at,
          [variables.weights[i][j] * variables.factors[i]].map(total,
          variables.shares[i][j] < 0 ? [JSONPatch{op: 'add', path: at + '/weight', value: {{ include "weir.splitNumber" (list . "total") }}}] :
          [variables.entries[i][j].{{ .servicePath }}].map(name,
          [variables.ruleSplits[i].filter(s, s[1] == variables.services[i][j])[0]].map(s,
          [(total * variables.shares[i][j] + 4999) / 10000].map(part, [
          JSONPatch{op: 'replace', path: at + '/{{ .servicePath | replace "." "/" }}', value: name.replace(s[1], s[2], 1)},
          JSONPatch{op: 'add', path: at + '/weight', value: {{ include "weir.splitNumber" (list . "part") }}}
          ]
          {{- with .drop }} + (has(variables.entries[i][j].{{ . }}) ? [
          JSONPatch{op: 'remove', path: at + '/{{ . | replace "." "/" }}'}] : [])
          {{- end }} + [
          JSONPatch{op: 'copy', from: at, path: variables.paths[i] + '-'},
          JSONPatch{op: 'replace', path: at + '/{{ .servicePath | replace "." "/" }}', value: name},
          JSONPatch{op: 'add', path: at + '/weight', value: {{ include "weir.splitNumber" (list . "total - part") }}}
          ]
          {{- with .drop }} + (has(variables.entries[i][j].{{ . }}) ? [
          JSONPatch{op: 'add', path: at + '/{{ . | replace "." "/" }}', value: variables.entries[i][j].{{ . }}}] : [])
          {{- end }}
          )[0])[0])[0])[0])[0]).flatten()).flatten()
    # Reweight rules that have canary entries, pairing stable and canary entries in order.
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          variables.indexes.filter(i, variables.hasCanary[i]).map(i, variables.ruleSplits[i].map(s,
          [lists.range(variables.services[i].size()).filter(j, variables.services[i][j] == s[1])].map(stable,
          [lists.range(variables.services[i].size()).filter(j, variables.services[i][j] == s[2])].map(canary,
          stable.size() != canary.size() ? [] :
          lists.range(stable.size()).map(k,
          [variables.weights[i][stable[k]] + variables.weights[i][canary[k]]].map(total,
          [(total * int(s[3]) + 4999) / 10000].map(part, [
          JSONPatch{op: 'add', path: variables.paths[i] + string(stable[k]) + '/weight', value: {{ include "weir.splitNumber" (list . "total - part") }}},
          JSONPatch{op: 'add', path: variables.paths[i] + string(canary[k]) + '/weight', value: {{ include "weir.splitNumber" (list . "part") }}}
          ])[0])[0]).flatten())[0])[0]).flatten()).flatten()
    {{- with .routingRules }}
    {{- $list := printf "/spec/%s/" (first $.lists) }}
    # Restore dropped mirrors, unless the user's rule still mirrors to that Service.
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          lists.range(variables.oldUserIndexes.size()).filter(n, variables.oldRules[variables.oldUserIndexes[n]].?{{ .mirrors }}.orValue([]).exists(m,
          ({{ .mirror }}).exists(b, ({{ $.service }}) in variables.canaries)) && variables.unchanged[n])
          .map(n, [variables.oldRules[variables.oldUserIndexes[n]].{{ .mirrors }}.filter(m, ({{ .mirror }}).map(b, {{ $.service }})
          .exists(c, c in variables.canaries && !(c in variables.mirrored[n])))].map(lost,
          [variables.newRules[variables.userIndexes[n]]].map(r,
          lost.size() == 0
          {{- with .mirrorConflict }} || has(r.{{ . }}){{ end }}
          {{- with $.maxEntries }} || r.?{{ $.routingRules.mirrors }}.orValue([]).size() + lost.size() > {{ . }}{{ end }} ? [] :
          (has(r.{{ .mirrors }}) ? [] : [JSONPatch{op: 'add', path: '{{ $list }}' + string(variables.userIndexes[n]) + '/{{ .mirrors }}', value: []}])
          + lost.map(m, JSONPatch{op: 'add', path: '{{ $list }}' + string(variables.userIndexes[n]) + '/{{ .mirrors }}/-', value: m}))[0])[0]).flatten()
    # Restore dropped rules in their old order, either before their user rule or at the end. Each
    # insertion shifts the later indexes by one.
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          {{- with .maxRules }}
          variables.newRules.size() + variables.lost.size() > {{ . }} ? [] :
          {{- end }}
          {{- with .maxMatches }}
          (variables.newRules + variables.lost.map(l, variables.oldRules[l[0]])).map(r, r.?{{ $.routingRules.matches }}.orValue([]).size()).sum() > {{ . }} ? [] :
          {{- end }}
          lists.range(variables.before.size()).map(k, JSONPatch{op: 'add',
          path: '{{ $list }}' + string(variables.userIndexes[variables.before[k][1]] + k), value: variables.oldRules[variables.before[k][0]]})
          + variables.after.map(l, JSONPatch{op: 'add', path: '{{ $list }}-', value: variables.oldRules[l[0]]})
    {{- end }}
---
{{ include "weir.binding" (dict "root" .root "apiVersion" $mutating "kind" "MutatingAdmissionPolicyBinding" "name" .name) }}
{{- end }}
{{- end -}}

{{/*
CEL: a weight in the route kind's encoding. The argument is a list of the policy's dict and the
weight expression.
*/}}
{{- define "weir.splitNumber" -}}
{{- with (first .).number }}[{{ last $ }}].map(w, {{ . }})[0]{{ else }}{{ last . }}{{ end }}
{{- end -}}
