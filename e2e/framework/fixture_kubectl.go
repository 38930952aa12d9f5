package framework

// ApplyYAML applies manifests in the fixture's namespace as the administrator.
func (f *Fixture) ApplyYAML(manifests string) {
	f.T.Helper()
	f.MustKubectl(Admin, manifests, "apply", "-f", "-")
}
