package topology

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Container returns the container that runs Cassandra, or nil. Tools such as Reaper and exporters have
// Cassandra's name in their images too, but neither that name alone nor its port for other nodes.
func Container(pod *corev1.PodSpec) *corev1.Container {
	hasPort := func(c *corev1.Container, numbers ...int32) bool {
		return slices.ContainsFunc(c.Ports, func(p corev1.ContainerPort) bool { return slices.Contains(numbers, p.ContainerPort) })
	}
	for _, isCassandra := range []func(*corev1.Container) bool{
		func(c *corev1.Container) bool { return c.Name == "cassandra" },
		func(c *corev1.Container) bool { return path.Base(repository(c)) == "cassandra" },
		func(c *corev1.Container) bool {
			return hasPort(c, 7000, 7001) && (hasPort(c, DefaultPort) || strings.Contains(c.Image, "cassandra"))
		},
	} {
		for i := range pod.Containers {
			if c := &pod.Containers[i]; isCassandra(c) && !strings.Contains(c.Image, "scylla") {
				return c
			}
		}
	}
	return nil
}

// repository returns the image of c without its tag and digest.
func repository(c *corev1.Container) string {
	image, _, _ := strings.Cut(c.Image, "@")
	if colon := strings.LastIndexByte(image, ':'); colon > strings.LastIndexByte(image, '/') {
		return image[:colon]
	}
	return image
}

// configMap returns the data of a ConfigMap, or nil.
func (s *search) configMap(ctx context.Context, name string) map[string]string {
	if data, ok := s.configMaps[name]; ok {
		return data
	}
	var m corev1.ConfigMap
	if err := s.Get(ctx, client.ObjectKey{Namespace: s.namespace, Name: name}, &m); err != nil && !apierrors.IsNotFound(err) {
		s.warn("cannot read ConfigMap %s, which may change the datacenter's name, the port, the login or TLS: %v", name, err)
	}
	if s.configMaps == nil {
		s.configMaps = map[string]map[string]string{}
	}
	s.configMaps[name] = m.Data
	return m.Data
}

// environment returns the variables of a container. Those from Secrets are present, but empty.
func (s *search) environment(ctx context.Context, pod *corev1.PodTemplateSpec, c *corev1.Container) map[string]string {
	env := map[string]string{}
	for _, from := range c.EnvFrom {
		if from.ConfigMapRef != nil {
			for name, value := range s.configMap(ctx, from.ConfigMapRef.Name) {
				env[from.Prefix+name] = value
			}
		}
	}
	for _, v := range c.Env {
		value := v.Value
		switch from := v.ValueFrom; {
		case from == nil:
			for name, earlier := range env {
				value = strings.ReplaceAll(value, "$("+name+")", earlier)
			}
		case from.ConfigMapKeyRef != nil:
			value = s.configMap(ctx, from.ConfigMapKeyRef.Name)[from.ConfigMapKeyRef.Key]
		case from.FieldRef != nil:
			field, key, _ := strings.Cut(strings.TrimSuffix(from.FieldRef.FieldPath, "']"), "['")
			value = map[string]string{"metadata.labels": pod.Labels[key], "metadata.annotations": pod.Annotations[key], "metadata.namespace": s.namespace}[field]
		}
		env[v.Name] = value
	}
	return env
}

// files returns the files that a pod gets from ConfigMaps, by their keys.
func (s *search) files(ctx context.Context, pod *corev1.PodSpec) map[string]string {
	files := map[string]string{}
	for _, v := range pod.Volumes {
		if v.ConfigMap != nil {
			maps.Copy(files, s.configMap(ctx, v.ConfigMap.Name))
		}
		if v.Projected == nil {
			continue
		}
		for _, source := range v.Projected.Sources {
			if source.ConfigMap != nil {
				maps.Copy(files, s.configMap(ctx, source.ConfigMap.Name))
			}
		}
	}
	return files
}

// secretsAt returns the Secrets that any container of a pod mounts at or above the given files.
func secretsAt(pod *corev1.PodSpec, files ...string) (names []string) {
	for _, file := range files {
		for _, c := range slices.Concat(pod.Containers, pod.InitContainers) {
			for _, mount := range c.VolumeMounts {
				i := slices.IndexFunc(pod.Volumes, func(v corev1.Volume) bool { return v.Name == mount.Name && v.Secret != nil })
				if i >= 0 && strings.HasPrefix(file+"/", path.Clean(mount.MountPath)+"/") {
					names = append(names, pod.Volumes[i].Secret.SecretName)
				}
			}
		}
	}
	return slices.Compact(names)
}
