# Optional buttons for the web page of Argo CD 3.1 or later. Add them to the ConfigMap argocd-cm:
#
#   kubectl patch configmap argocd-cm --namespace argocd --patch-file argocd-actions.yaml
#
# docs/gates/approvals.md lists the rights that they need. On a cluster without MutatingAdmissionPolicy,
# uncomment the four lines that set the approver, and check that they name Argo CD's account.
#
# Argo CD runs an action on the object as it is at the click. All that the page sends back from the menu
# is the names of the form's fields, so the field's name identifies the release that the person saw.
#
# The scripts repeat themselves because they cannot share code, and Argo CD authorizes each one separately.
# Approvals have no owner and no tracking annotation, so they are not part of the Application.
data:
  resource.customizations.actions.weir.dev_Rollout: &actions |
    discovery.lua: |
      local status = obj.status or {}
      local release = status.release or {}
      local revision = release.revision or (status.canary or {}).revision or release.failedRevision or "none"
      local seen = "release " .. (release.number or 0) .. " (revision " .. revision .. ", UID " .. obj.metadata.uid .. ")"
      local stage, isRing = release.stage, obj.kind == "CassandraRollout"

      local function button(name, what, field, enabled)
        return {name = name, displayName = name .. what, params = {{name = field .. seen}}, disabled = not enabled}
      end

      -- Reports whether the spec has a gate of this name for which Weir would not count the approval.
      local function needsPerson(spec, name)
        for _, gate in ipairs(spec.approvals or {}) do
          if gate.name == name and ((gate.minApprovals or 1) > 1 or gate.changeAuthor == "Excluded") then return true end
        end
        for _, field in pairs(spec) do
          if type(field) == "table" and needsPerson(field, name) then return true end
        end
        return false
      end

      local running = stage == "Progressing" or stage == "Promoting" or stage == "Adopting" and release.reversible
      local failed = release.cause == "Failed" or release.cause == "DeadlineExceeded"
      local keepsPods = failed and obj.spec.onFailure == "Hold" and (stage == "RollingBack" or stage == "Aborted")
        and (release.command or {}).action ~= "Abort"
      local ringBusy = isRing and (stage or "Idle") ~= "Idle"
      local number = release.number and " release " .. release.number or ""
      local actions = {
        abort = button("abort", number, "Reason (required) for ", running or keepsPods or ringBusy),
        retry = button("retry", number, "Reason (required) for ", stage == "Aborted" and not status.next or keepsPods or ringBusy),
        pause = button("pause", "", "Type yes for ", not obj.spec.paused),
        resume = button("resume", "", "Type yes for ", obj.spec.paused),
      }
      for _, gate in ipairs(release.gates or {}) do
        if stage == "Progressing" and gate.type == "Approval" and gate.state == "Waiting" then
          local what, field = " gate " .. gate.name .. " of" .. number, "Reason (required) for gate " .. gate.name .. " of "
          actions["approve" .. what] = button("approve", what, field, not needsPerson(obj.spec, gate.name))
          actions["reject" .. what] = button("reject", what, field, true)
        end
      end
      return actions
    definitions:
      - name: approve
        action.lua: |
          local status = obj.status or {}
          local release = status.release or {}
          local revision = release.revision or (status.canary or {}).revision or release.failedRevision or "none"
          local seen = "release " .. (release.number or 0) .. " (revision " .. revision .. ", UID " .. obj.metadata.uid .. ")"
          for _, gate in ipairs(release.gates or {}) do
            local reason = gate.type == "Approval" and gate.state == "Waiting" and actionParams["Reason (required) for gate " .. gate.name .. " of " .. seen]
            if reason then
              return {{operation = "create", resource = {
                apiVersion = obj.apiVersion, kind = "Approval",
                metadata = {generateName = obj.metadata.name .. "-", namespace = obj.metadata.namespace, labels = {["weir.dev/shared-account"] = "argocd"}},
                spec = {
                  action = "Approve", gate = gate.name, reason = reason, release = release.number, revision = revision,
                  targetRef = {kind = obj.kind, name = obj.metadata.name, uid = obj.metadata.uid},
                  -- approver = {username = "system:serviceaccount:argocd:argocd-server"},
                },
              }}}
            end
          end
          error("Nothing was changed: this form is for no waiting gate of " .. seen .. ". Open the menu again.", 0)
      - name: reject
        action.lua: |
          local status = obj.status or {}
          local release = status.release or {}
          local revision = release.revision or (status.canary or {}).revision or release.failedRevision or "none"
          local seen = "release " .. (release.number or 0) .. " (revision " .. revision .. ", UID " .. obj.metadata.uid .. ")"
          for _, gate in ipairs(release.gates or {}) do
            local reason = gate.type == "Approval" and gate.state == "Waiting" and actionParams["Reason (required) for gate " .. gate.name .. " of " .. seen]
            if reason then
              return {{operation = "create", resource = {
                apiVersion = obj.apiVersion, kind = "Approval",
                metadata = {generateName = obj.metadata.name .. "-", namespace = obj.metadata.namespace, labels = {["weir.dev/shared-account"] = "argocd"}},
                spec = {
                  action = "Reject", gate = gate.name, reason = reason, release = release.number, revision = revision,
                  targetRef = {kind = obj.kind, name = obj.metadata.name, uid = obj.metadata.uid},
                  -- approver = {username = "system:serviceaccount:argocd:argocd-server"},
                },
              }}}
            end
          end
          error("Nothing was changed: this form is for no waiting gate of " .. seen .. ". Open the menu again.", 0)
      - name: abort
        action.lua: |
          local status = obj.status or {}
          local release = status.release or {}
          local revision = release.revision or (status.canary or {}).revision or release.failedRevision or "none"
          local seen = "release " .. (release.number or 0) .. " (revision " .. revision .. ", UID " .. obj.metadata.uid .. ")"
          local reason = actionParams["Reason (required) for " .. seen]
          if not reason then error("Nothing was changed: this form is not for the latest " .. seen .. ". Open the menu again.", 0) end
          return {{operation = "create", resource = {
            apiVersion = obj.apiVersion, kind = "Approval",
            metadata = {generateName = obj.metadata.name .. "-", namespace = obj.metadata.namespace, labels = {["weir.dev/shared-account"] = "argocd"}},
            spec = {
              action = "Abort", reason = reason, release = release.number, revision = revision,
              targetRef = {kind = obj.kind, name = obj.metadata.name, uid = obj.metadata.uid},
              -- approver = {username = "system:serviceaccount:argocd:argocd-server"},
            },
          }}}
      - name: retry
        action.lua: |
          local status = obj.status or {}
          local release = status.release or {}
          local revision = release.revision or (status.canary or {}).revision or release.failedRevision or "none"
          local seen = "release " .. (release.number or 0) .. " (revision " .. revision .. ", UID " .. obj.metadata.uid .. ")"
          local reason = actionParams["Reason (required) for " .. seen]
          if not reason then error("Nothing was changed: this form is not for the latest " .. seen .. ". Open the menu again.", 0) end
          return {{operation = "create", resource = {
            apiVersion = obj.apiVersion, kind = "Approval",
            metadata = {generateName = obj.metadata.name .. "-", namespace = obj.metadata.namespace, labels = {["weir.dev/shared-account"] = "argocd"}},
            spec = {
              action = "Retry", reason = reason, release = release.number, revision = revision,
              targetRef = {kind = obj.kind, name = obj.metadata.name, uid = obj.metadata.uid},
              -- approver = {username = "system:serviceaccount:argocd:argocd-server"},
            },
          }}}
      - name: pause
        action.lua: |
          local status = obj.status or {}
          local release = status.release or {}
          local revision = release.revision or (status.canary or {}).revision or release.failedRevision or "none"
          local seen = "release " .. (release.number or 0) .. " (revision " .. revision .. ", UID " .. obj.metadata.uid .. ")"
          local answer = actionParams["Type yes for " .. seen]
          if not answer then error("Nothing was changed: this form is not for the latest " .. seen .. ". Open the menu again.", 0) end
          if answer ~= "yes" then error("Nothing was changed: type yes to confirm.", 0) end
          for _, entry in ipairs(obj.metadata.managedFields or {}) do
            if entry.manager == "argocd-controller" and (entry.fieldsV1["f:spec"] or {})["f:paused"] then
              error("Nothing was changed: Git sets spec.paused, so a sync would undo this. Change or remove the field in Git.", 0)
            end
          end
          obj.spec.paused = true
          return obj
      - name: resume
        action.lua: |
          local status = obj.status or {}
          local release = status.release or {}
          local revision = release.revision or (status.canary or {}).revision or release.failedRevision or "none"
          local seen = "release " .. (release.number or 0) .. " (revision " .. revision .. ", UID " .. obj.metadata.uid .. ")"
          local answer = actionParams["Type yes for " .. seen]
          if not answer then error("Nothing was changed: this form is not for the latest " .. seen .. ". Open the menu again.", 0) end
          if answer ~= "yes" then error("Nothing was changed: type yes to confirm.", 0) end
          for _, entry in ipairs(obj.metadata.managedFields or {}) do
            if entry.manager == "argocd-controller" and (entry.fieldsV1["f:spec"] or {})["f:paused"] then
              error("Nothing was changed: Git sets spec.paused, so a sync would undo this. Change or remove the field in Git.", 0)
            end
          end
          obj.spec.paused = nil
          return obj
  resource.customizations.actions.weir.dev_CassandraRollout: *actions
