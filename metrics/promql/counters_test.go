package promql

import "testing"

func TestIsCounter(t *testing.T) {
	for name, want := range map[string]bool{
		"jobs_total": true, "http_server_requests_seconds_count": true, "http.server.duration_count": true,
		"process_cpu_seconds_total": false, "sent_bytes_total": false, "net_bytes_sent_total": false, "jvm_compilation_time_ms_total": false,
		"queue_length": false, "pod:jobs:rate_total": false, "istio_requests_total": false,
	} {
		if got := IsCounter(name); got != want {
			t.Errorf("IsCounter(%q) = %t", name, got)
		}
	}
}

func TestIsTrouble(t *testing.T) {
	for text, want := range map[string]bool{
		`dramatiq_message_errors_total`: true, `cache_retries_total`: true, `a{level="WARNING"}`: true, `a{level="err"}`: true,
		`a{status="302"}`: true, `a{code="5xx"}`: true, `a{exception="Boom"}`: true, `a{grpc_code="Internal"}`: true, `a{result="failed_without_retry"}`: true,
		`a{status="304"}`: false, `a{status="200",exception="None",error="none"}`: false, `a{grpc_code="OK"}`: false, `a{code="NOERROR"}`: false,
		`a{rcode="SERVFAIL"}`: true, `a{rcode="REFUSED"}`: true, `a{rcode="NOERROR"}`: false,
		`a{uri="/error"}`: false, `io_dropwizard_requests_total`: false, `deferred_total`: false, `a{result="successful_without_retry"}`: false,
	} {
		series, err := grammar.ParseMetric(text)
		if got := IsTrouble(series.Map()); got != want || err != nil {
			t.Errorf("IsTrouble(%s) = %t, %v", text, got, err)
		}
	}
}

func TestOfOutcomeWithDots(t *testing.T) {
	s, err := ParseSelector(`jobs_total{"error.type"=~"time.*","queue.name"="a"}`)
	if got, others := s.OfOutcome(); err != nil || got.String() != `jobs_total{error_type=~"time.*"}` || len(others) != 1 {
		t.Errorf("got %s, %v and %v", got, others, err)
	}
}
