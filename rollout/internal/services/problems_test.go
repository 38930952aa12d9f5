package services

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestPeerServiceIsRefused(t *testing.T) {
	problems := SwitchProblems(service(func(s *corev1.Service) { s.Spec.PublishNotReadyAddresses = true }))
	if len(problems) != 1 || !strings.Contains(problems[0].Message, "publishNotReadyAddresses") {
		t.Errorf("got %+v", problems)
	}
}
