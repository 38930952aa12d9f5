# Argo CD settings for Weir. Add them to the ConfigMap argocd-cm:
#
#   kubectl patch configmap argocd-cm --namespace argocd --patch-file argocd-cm.yaml
data:
  # A Rollout is healthy while it releases or waits, or progressing with readyWhen: Promoted.
  # It is degraded when somebody must act: a release was rolled back, or the Rollout cannot work.
  # Argo CD does not refresh a message until the health changes, so each must stay true that long.
  resource.customizations.health.weir.dev_Rollout: &rollout |
    local health = {status = "Healthy", message = "For the current state, run: kubectl describe rolloutclass " .. obj.metadata.name}
    if obj.kind ~= "RolloutClass" then
      local name = (obj.kind == "Rollout" and "" or "wcr/") .. obj.metadata.name
      health.message = "For the current state, run: kubectl weir why " .. name .. " -n " .. obj.metadata.namespace
    end
    local status = obj.status or {}
    if status.observedGeneration ~= obj.metadata.generation then
      if (obj.spec or {}).readyWhen == "Promoted" then
        health.status = "Progressing"
      end
      return health
    end
    for _, condition in ipairs(status.conditions or {}) do
      if condition.type == "Ready" then
        if condition.reason == "ServiceDown" and (status.wait or {}).reason == "Nothing" then
          -- Like a Deployment without pods. Degraded would fail the sync of a fix.
          health.status = "Progressing"
        elseif condition.status == "False" then
          local release = status.release or {}
          local event = "Weir reported " .. condition.reason .. ": " .. condition.message
          if condition.reason == "RolledBack" and release.number and release.message then
            event = "Release " .. release.number .. " was rolled back: " .. release.message
          end
          health = {status = "Degraded", message = event .. "\n" .. health.message}
        elseif condition.status == "Unknown" then
          health.status = "Progressing"
        end
      end
    end
    return health
  resource.customizations.health.weir.dev_CassandraRollout: *rollout
  resource.customizations.health.weir.dev_RolloutClass: *rollout

  # A Deployment that Weir has paused is healthy: its stable version serves, and the Rollout
  # says how the new one is doing. With readyWhen: Promoted, it is progressing until its pods have
  # its template, even before Weir has seen the push. Other Deployments get the health and the message
  # that Argo CD gives them without this script.
  resource.customizations.health.apps_Deployment: |
    local spec, status = obj.spec, obj.status or {}
    local labels = obj.metadata.labels or {}
    local rollout = labels["weir.dev/rollout"]
    local all, updated, available = status.replicas or 0, status.updatedReplicas or 0, status.availableReplicas or 0
    if spec.paused then
      if rollout == nil or rollout == "off" then
        return {status = "Suspended", message = "Deployment is paused"}
      end
      local held = obj.metadata.generation > (status.observedGeneration or 0) or updated < (spec.replicas or 1) or all > updated
      if held and labels["weir.dev/ready-when"] == "Promoted" then
        if (obj.metadata.annotations or {})["weir.dev/paused-by"] == "weir-rollback" then
          return {status = "Degraded", message = "Rollout " .. rollout .. " has rolled the template back"}
        end
        return {status = "Progressing", message = "Waiting for Rollout " .. rollout .. " to promote the template"}
      end
      return {status = "Healthy", message = "Released in steps by Rollout " .. rollout}
    end
    local function waiting(what)
      return {status = "Progressing", message = "Waiting for rollout to finish: " .. what}
    end
    if obj.metadata.generation > (status.observedGeneration or 0) then
      return waiting("observed deployment generation less than desired generation")
    end
    for _, condition in ipairs(status.conditions or {}) do
      if condition.type == "Progressing" and condition.reason == "ProgressDeadlineExceeded" then
        return {status = "Degraded", message = 'Deployment "' .. obj.metadata.name .. '" exceeded its progress deadline'}
      end
    end
    if updated < (spec.replicas or 1) then
      return waiting(updated .. " out of " .. (spec.replicas or 1) .. " new replicas have been updated...")
    elseif all > updated then
      return waiting((all - updated) .. " old replicas are pending termination...")
    elseif available < updated then
      return waiting(available .. " of " .. updated .. " updated replicas are available...")
    end
    return {status = "Healthy"}

  # Argo CD's default diff compares lists as a whole. These expressions leave out the defaults
  # that the API server fills into Weir's own kinds.
  resource.customizations.ignoreDifferences.weir.dev_Rollout: |
    jqPathExpressions:
      - .spec.analysis.templateRefs[]? | select(.kind == "AnalysisTemplate") | .kind
      - .spec.steps[]?.gates.approvals[]? | select(.ask == "AfterOtherGates") | .ask
      - .spec.steps[]?.gates.approvals[]? | select(.changeAuthor == "Allowed") | .changeAuthor
      - .spec.steps[]?.gates.approvals[]? | select(.minApprovals == 1) | .minApprovals
      - .spec.steps[]?.gates.approvals[]? | select(.onTimeout == "Hold") | .onTimeout
      - .spec.steps[]?.matches[]? | (.headers, .cookies, .queryParams) | .[]? | select(.type == "Exact") | .type
      - .spec.steps[]?.mirror | select(.weight == 100) | .weight
  resource.customizations.ignoreDifferences.weir.dev_RolloutClass: |
    jqPathExpressions:
      - .spec.defaults.analysis.templateRefs[]? | select(.kind == "AnalysisTemplate") | .kind
      - .spec | (.policy, .defaults.steps[]?.gates) | .approvals[]? | select(.ask == "AfterOtherGates") | .ask
      - .spec | (.policy, .defaults.steps[]?.gates) | .approvals[]? | select(.changeAuthor == "Allowed") | .changeAuthor
      - .spec | (.policy, .defaults.steps[]?.gates) | .approvals[]? | select(.minApprovals == 1) | .minApprovals
      - .spec | (.policy, .defaults.steps[]?.gates) | .approvals[]? | select(.onTimeout == "Hold") | .onTimeout
  resource.customizations.ignoreDifferences.weir.dev_AnalysisTemplate: &template |
    jqPathExpressions:
      - .spec.metrics[]? | select(.role == "Required") | .role
      - .spec.metrics[]?.condition | select(.failAfter == 3) | .failAfter
      - .spec.metrics[]?.condition | select(.outOf == 5) | .outOf
  resource.customizations.ignoreDifferences.weir.dev_ClusterAnalysisTemplate: *template
