package testring

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// Cut drops all messages between two sets of nodes until Heal is called. It identifies nodes by Unix
// group, so it survives restarts that change their addresses.
func (r *Ring) Cut(ctx context.Context, a, b []Node) error {
	// A packet shows only its sender's group. So the client's packets mark the connection, and the first
	// reply from the other side flags it for dropping. Marks outlive rules, so each cut uses new marks.
	r.cuts++
	dropMark := 3 * r.cuts
	rules := []string{fmt.Sprintf("ct mark %d drop", dropMark)}
	for i, way := range [][2][]Node{{a, b}, {b, a}} {
		mark := dropMark + 1 + i
		rules = append(rules,
			fmt.Sprintf("meta skgid {%s} tcp dport 7000 ct mark set %d", groups(way[0]), mark),
			fmt.Sprintf("meta skgid {%s} tcp sport 7000 ct mark %d ct mark set %d drop", groups(way[1]), mark, dropMark))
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
