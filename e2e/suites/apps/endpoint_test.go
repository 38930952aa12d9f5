package apps

import (
	"net/http"
	"regexp"
	"testing"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
	"github.com/weir-dev/weir/e2e/framework/server"
)

// TestBrokenEndpoint breaks one endpoint of ten, which has 1 % of the traffic. Both versions also fail 0.5 % of all requests.
func TestBrokenEndpoint(t *testing.T) {
	const channel, endpoint, rate = "team", "GET /checkout/{number}", 5
	framework.Must(t, chart.Install(t.Context(), environment.Admin, chart.InstallOptions{
		WithoutController: true, Values: map[string]any{"server": map[string]any{"enabled": true, "clusterName": server.Cluster}},
	}))
	chat, err := server.StartBehindProxy(t.Context(), environment, http.NewServeMux())
	framework.Must(t, err)
	framework.Must(t, chat.CreateChatChannel(t.Context(), channel))
	t.Parallel() // The chart is applied before the other tests begin.

	a := fastAPI
	a.Env, a.OtherPaths = map[string]string{"USUAL_ERRORS": "0.005"}, map[string]float64{"/checkout/7?customer=1": 0.45}
	for _, name := range []string{"carts", "coupons", "invoices", "items", "parcels", "prices", "returns", "reviews"} {
		a.OtherPaths["/"+name+"/7?customer=1"] = rate
	}
	s := start(t, environment, a, rate)
	s.MustKubectl(framework.Admin, "", "patch", "wro/"+framework.Name, "--type=merge", "-p", `{"spec": {"notifications": [{"channelRef": {"name": "`+channel+`"}}]}}`)
	s.expectRollback([]string{"FAULT=fail", "FAULT_PATH=/checkout"})

	why := s.Weir(0, framework.Admin, "why", framework.Name)
	for name, text := range map[string]string{"why": why, "the chat": chat.AwaitMessage(t, " back release 1")} {
		if t.Log(text); !regexp.MustCompile(`[Ee]rrors of ` + regexp.QuoteMeta(endpoint) + `:? +100%`).MatchString(text) {
			t.Errorf("%s does not name %s", name, endpoint)
		}
	}
}
