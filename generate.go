// Package weir has the directives that generate deep copies, CRDs and the API reference from the
// types in apis. Run "make generate" after changing those types.
package weir

//go:generate go tool controller-gen object paths=./apis/...
//go:generate go tool controller-gen crd paths=./apis/... output:crd:dir=charts/weir/crds
//go:generate go run .tools/unwrap/main.go charts/weir/crds
//go:generate go run .tools/stricttimes/main.go charts/weir/crds/weir.dev_freezes.yaml
//go:generate go run github.com/elastic/crd-ref-docs@v0.2.0 --log-level=error --max-depth=20 --config=.tools/crd-ref-docs.yaml --source-path=apis/v1alpha1 --renderer=markdown --output-path=docs/reference/api.md
