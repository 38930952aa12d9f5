package exporters

// IsPlatform reports whether the named metric comes from a runtime or the like, and so says nothing of an app's work.
func IsPlatform(name string) bool { return platformName.MatchString(underscored(name)) }
