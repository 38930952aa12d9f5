package simtest

import (
	"errors"
	"fmt"
	"reflect"
	"sync"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/kube-openapi/pkg/validation/spec"
	"k8s.io/kube-openapi/pkg/validation/strfmt"
	"k8s.io/kube-openapi/pkg/validation/validate"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/internal/bounds"
)

var (
	rolloutSchema = sync.OnceValue(func() *spec.Schema { return bounds.StatusSchema[*spec.Schema]("rollouts") })
	ringSchema    = sync.OnceValue(func() *spec.Schema { return bounds.StatusSchema[*spec.Schema]("cassandrarollouts") })
)

// CheckStatus returns an error unless the CRD accepts a status as it is. It uses the API server's validator,
// which is too slow for every schedule.
func CheckStatus(status *v1alpha1.RolloutStatus) error {
	fitted := &v1alpha1.Rollout{Status: *status}
	bounds.Fit(fitted)
	return checkStatus(rolloutSchema(), status, &fitted.Status)
}

// CheckRingStatus is like [CheckStatus] for a CassandraRollout.
func CheckRingStatus(status *v1alpha1.CassandraRolloutStatus) error {
	fitted := &v1alpha1.CassandraRollout{Status: *status}
	bounds.Fit(fitted)
	return checkStatus(ringSchema(), status, &fitted.Status)
}

func checkStatus(schema *spec.Schema, status, fitted any) error {
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(status)
	if err == nil {
		err = errors.Join(validate.NewSchemaValidator(schema, nil, "status", strfmt.Default).Validate(fields).Errors...)
	}
	if err != nil {
		return fmt.Errorf("the CRD refuses the status: %w", err)
	}
	if !reflect.DeepEqual(status, fitted) { // The validator does not know list types.
		return fmt.Errorf("a list in the status repeats a key:\n%s", cmp.Diff(status, fitted))
	}
	return nil
}
