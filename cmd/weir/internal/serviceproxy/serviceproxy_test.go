package serviceproxy

import "testing"

func TestParse(t *testing.T) {
	for address, want := range map[string]Service{
		"http://prometheus.monitoring:9090":                       {"monitoring", "prometheus:9090", ""},
		"http://prometheus.monitoring.svc.cluster.local/prom":     {"monitoring", "prometheus:80", "/prom"},
		"https://thanos.monitoring.svc":                           {"monitoring", "https:thanos:443", ""},
		"http://prometheus:9090":                                  {},
		"http://10.0.0.2:9090":                                    {},
		"https://prometheus.example.com":                          {},
		"http://[2001:db8::1]:9090":                               {},
		"http://Prometheus%2F..%2Fsecrets.monitoring.svc:9090/a/": {},
	} {
		got, err := Parse(address)
		if got != want || (err == nil) != (want != Service{}) {
			t.Errorf("%s is %+v (%v), want %+v", address, got, err, want)
		}
	}
}
