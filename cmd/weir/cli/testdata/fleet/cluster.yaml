apiVersion: apps/v1
kind: Deployment
metadata: {name: cart, namespace: shop, uid: d}
spec: {template: {spec: {containers: [{name: app, image: new}]}}}
---
apiVersion: apps/v1
kind: ReplicaSet
metadata: {name: cart-old, namespace: shop, labels: {pod-template-hash: old}, ownerReferences: [{uid: d}]}
spec: {template: {spec: {containers: [{name: app, image: old}]}}}
---
apiVersion: weir.dev/v1alpha1
kind: CassandraRollout
metadata: {name: orders, namespace: bank, uid: u}
status:
  conditions: [{type: Ready, reason: Frozen, message: The message.}]
  waitingFor: Freeze sale to end at 2099-01-01T00:00Z
  datacenter: us-1
  updated: 0/3
  release: {number: 3, revision: new, stage: Progressing}
---
apiVersion: v1
kind: Namespace
metadata: {name: mislabeled, labels: {weir.dev/rollout-class: standrd}}
---
apiVersion: weir.dev/v1alpha1
kind: Approval
metadata: {name: expedite-1, namespace: bank}
spec: {targetRef: {kind: Rollout, name: idle, uid: u}, action: Expedite, release: 7, revision: superseded, reason: INC-41, approver: {username: bob}}
status: {conditions: [{type: Accepted, status: "False"}]}
---
apiVersion: weir.dev/v1alpha1
kind: Approval
metadata: {name: expedite-2, namespace: bank}
spec: {targetRef: {kind: Rollout, name: idle, uid: u}, action: Expedite, release: 7, revision: old, reason: INC-42, approver: {username: bob}}
status: {conditions: [{type: Accepted, status: "True"}]}
