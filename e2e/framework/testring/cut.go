package testring

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// Cut drops all messages between two sets of nodes until Heal is called. It lasts when they
// restart with other addresses, because it knows them by their Unix groups.
func (r *Ring) Cut(ctx context.Context, a, b []Node) error {
	// A packet shows only the group of its sender. So the caller's packets mark the connection,
	// and the first answer from the other side condemns it. Marks outlive rules: use new ones.
	r.cuts++
	condemned := 3 * r.cuts
	rules := []string{fmt.Sprintf("ct mark %d drop", condemned)}
	for i, way := range [][2][]Node{{a, b}, {b, a}} {
		mark := condemned + 1 + i
		rules = append(rules,
			fmt.Sprintf("meta skgid {%s} tcp dport 7000 ct mark set %d", groups(way[0]), mark),
			fmt.Sprintf("meta skgid {%s} tcp sport 7000 ct mark %d ct mark set %d drop", groups(way[1]), mark, condemned))
	}
	return r.filter(ctx, rules...)
}

func groups(nodes []Node) string {
	var all []string
	for _, n := range nodes {
		all = append(all, n.Env("GROUP"))
	}
	return strings.Join(slices.Compact(all), ",")
}

// CutController drops all packets from ControllerGroup to some networks until Heal is called.
func (r *Ring) CutController(ctx context.Context, networks ...string) error {
	return r.filter(ctx, fmt.Sprintf("meta skgid %d ip daddr {%s} drop", ControllerGroup, strings.Join(networks, ",")))
}

// Heal ends all cuts.
func (r *Ring) Heal(ctx context.Context) error { return r.nft(ctx, "flush table inet cut") }

func (r *Ring) filter(ctx context.Context, rules ...string) error {
	script := "add table inet cut; add chain inet cut out { type filter hook output priority 0; }"
	for _, rule := range rules {
		script += "; add rule inet cut out " + rule
	}
	return r.nft(ctx, script)
}

func (r *Ring) nft(ctx context.Context, script string) error {
	_, err := r.Run(ctx, "exec", "--", "nft", script)
	return err
}
