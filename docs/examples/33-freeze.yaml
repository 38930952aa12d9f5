# No release begins over Black Friday in the namespaces with the label tier: product. Versions that
# are pushed meanwhile wait, and begin by themselves at endTime.
apiVersion: weir.dev/v1alpha1
kind: Freeze
metadata:
  name: black-friday
spec:
  startTime: "2027-11-25T18:00:00Z"
  endTime: "2027-11-30T08:00:00Z"
  reason: "Peak sales. Ask in #release-managers."
  namespaceSelector:
    matchLabels: {tier: product}
