package v1alpha1

// ReleaseChange describes what a release changes. It is recorded when the release begins
// and is for information only.
type ReleaseChange struct {
	// change lists the images that differ from the stable version, such as "web 1.4.2 to
	// 1.5.0". It is empty if the images are the same.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	Change string `json:"change,omitempty"`
	// otherChanges names what else differs, without values, such as "variable MODE of web" or
	// "a restart".
	// +optional
	// +kubebuilder:validation:MaxLength=512
	OtherChanges string `json:"otherChanges,omitempty"`
	// sharedConfig names the ConfigMaps and Secrets that both versions use, if a checksum annotation
	// suggests that their content has changed. A rollback does not restore them.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	SharedConfig string `json:"sharedConfig,omitempty"`
	// changeRef is the value of the workload's weir.dev/change-ref annotation, such as a
	// commit hash.
	// +optional
	// +kubebuilder:validation:MaxLength=256
	ChangeRef string `json:"changeRef,omitempty"`
	// images are those of the first container whose image changes, if any.
	// +optional
	Images Images `json:"images,omitzero"`
}

// Images are the images of one container in two versions.
type Images struct {
	// stable is the image of the stable version.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	Stable string `json:"stable,omitempty"`
	// canary is the image of the new version.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	Canary string `json:"canary,omitempty"`
}
