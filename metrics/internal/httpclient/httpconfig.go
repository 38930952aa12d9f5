package httpclient

import (
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"strings"

	"github.com/prometheus/common/config"
	"github.com/prometheus/sigv4"
	"go.yaml.in/yaml/v2"
)

// ConfigKey is the key of the Secret that holds the HTTP client configuration.
const ConfigKey = "config.yaml"

// clientConfig has the fields with which Prometheus configures a client for remote write.
type clientConfig struct {
	HTTP  config.HTTPClientConfig `yaml:",inline"`
	SigV4 *sigv4.SigV4Config      `yaml:"sigv4"`
}

// parseHTTPConfig reads the HTTP client configuration of Prometheus from the
// bytes of a Secret. Empty means defaults.
//
// It refuses files outside credentialsDir, secret references, which cannot be resolved, and a proxy, which
// would bypass the address check. Errors name fields and lines, never values.
func parseHTTPConfig(raw []byte) (clientConfig, error) {
	parsed := clientConfig{HTTP: config.DefaultHTTPClientConfig}
	c := &parsed.HTTP
	err := yaml.UnmarshalStrict(raw, &parsed)
	if err == nil {
		err = c.Validate()
	}
	if err == nil && parsed.SigV4 != nil && (c.BasicAuth != nil || c.Authorization != nil || c.OAuth2 != nil) {
		err = errors.New("at most one of basic_auth, authorization, oauth2 & sigv4 must be configured")
	}
	if err != nil {
		return clientConfig{}, fmt.Errorf("%s is not a valid HTTP client configuration: %w", ConfigKey, redact(err))
	}
	addReferences := takeFiles(c)
	if field := forbidden(reflect.ValueOf(parsed), ""); field != "" {
		return clientConfig{}, fmt.Errorf("%s: %s is not allowed: %s", ConfigKey, field, alternative(field))
	}
	addReferences()
	return parsed, nil
}

// alternative says what to use instead of a forbidden field.
func alternative(field string) string {
	const inline = "write the value itself into the Secret"
	switch name := field[strings.LastIndex(field, ".")+1:]; {
	case strings.HasSuffix(name, "_file"):
		return inline + ", or name a file in " + credentialsDir
	case strings.Contains(name, "proxy"):
		return "set the chart value proxy.url, or $HTTPS_PROXY for the plugin"
	}
	return inline
}

// externalField matches the names of fields that refer to something outside the Secret.
var externalField = regexp.MustCompile(`^(.*_file|.*_ref|files|proxy_.*|no_proxy)$`)

// forbidden returns the path of the first set field that refers to something outside the Secret, or "".
// It matches YAML names, so that it also rejects fields added by later library versions.
func forbidden(v reflect.Value, path string) string {
	switch v.Kind() {
	case reflect.Pointer:
		return forbidden(v.Elem(), path)
	case reflect.Map:
		for entry := v.MapRange(); entry.Next(); {
			if field := forbidden(entry.Value(), join(path, fmt.Sprint(entry.Key()))); field != "" {
				return field
			}
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			if !field.IsExported() || value.IsZero() {
				continue
			}
			name, options, _ := strings.Cut(field.Tag.Get("yaml"), ",")
			at := join(path, name)
			if options == "inline" {
				at = path
			}
			if externalField.MatchString(name) {
				return at
			}
			if found := forbidden(value, at); found != "" {
				return found
			}
		}
	default: // The caller has already checked the field's name.
	}
	return ""
}

func join(path, name string) string {
	return strings.TrimPrefix(path+"."+name, ".")
}

var (
	yamlLine  = regexp.MustCompile(`line \d+`)
	yamlField = regexp.MustCompile(`field ([a-z0-9_]{1,40}) not found`)
	// rule matches validation errors that contain only plain words and field names.
	rule = regexp.MustCompile(`^[A-Za-z0-9_,& -]+$`)
)

// redact removes values from a decoding error, because they may be secrets.
func redact(err error) error {
	text := err.Error()
	line, field := yamlLine.FindString(text), yamlField.FindStringSubmatch(text)
	switch {
	case line != "" && field != nil:
		return fmt.Errorf("%s: there is no field %s", line, field[1])
	case line != "":
		return errors.New(line)
	case strings.HasPrefix(text, "yaml:"):
		return errors.New("it is not YAML")
	case rule.MatchString(text):
		return err
	}
	return errors.New("one of its values is not valid")
}
