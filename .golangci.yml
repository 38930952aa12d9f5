# Every exception states its reason. The depguard section enforces the architecture's import rules.
version: "2"
run:
  build-tags: [e2e]
  allow-parallel-runners: true
linters:
  default: none
  enable:
    - bodyclose        # a leaked response body leaks a connection
    - copyloopvar
    - depguard         # the import rule
    - errcheck         # most outages start with an unhandled error
    - errorlint        # wrapped errors are compared with errors.Is and errors.As
    - exhaustive       # a switch over a closed enum names every value
    - forbidigo        # no clock, no randomness in the pure packages
    - funlen
    - gochecknoglobals # a pure package has no state
    - gocyclo
    - gosec
    - govet
    - ineffassign
    - interfacebloat
    - misspell
    - nolintlint       # an exception has a reason
    - revive           # exported names are documented
    - staticcheck
    - unconvert
    - unparam
    - unused
    - usestdlibvars
    - wrapcheck        # an error says what was attempted
  settings:
    # Long enough to keep one release stage in one function.
    funlen: {lines: 80, statements: 60, ignore-comments: true}
    gocyclo: {min-complexity: 31}
    interfacebloat: {max: 8}
    exhaustive: {default-signifies-exhaustive: true}
    wrapcheck:
      extra-ignore-sigs: [cmp.Or] # It returns one of its arguments.
      ignore-package-globs: # Their errors say what was attempted.
        - github.com/weir-dev/weir/metrics/safe
        - github.com/weir-dev/weir/metrics/internal/*
        - github.com/weir-dev/weir/metrics/tally
        - github.com/weir-dev/weir/rollout/fence
        - github.com/weir-dev/weir/rollout/internal/optional
        - github.com/weir-dev/weir/rollout/internal/services
        - github.com/weir-dev/weir/rollout/internal/statefulset
        - github.com/weir-dev/weir/rollout/round
        - github.com/weir-dev/weir/rollout/workload/template
    nolintlint: {require-explanation: true, require-specific: true}
    revive:
      rules:
        - {name: exported, arguments: [disableStutteringCheck]}
        - {name: file-length-limit, arguments: [{max: 500}]}
        - {name: package-comments}
        - {name: unused-parameter}
        - {name: indent-error-flow}
        - {name: context-as-argument}
        - {name: error-naming}
        - {name: var-naming, arguments: [[], [], [{skip-package-name-checks: true}]]}
    gosec:
      excludes:
        - G104 # covered by errcheck
        - G115 # the API limits the counts that are converted
        - G304 # the CLI opens user-supplied paths by design
    forbidigo:
      analyze-types: true
      forbid:
        - {pattern: '^time\.(Now|Since|Until|After|Sleep|NewTimer|NewTicker|Tick)$', msg: "a pure package gets the time as an argument"}
        - {pattern: '\.Now(Micro)?$', pkg: '^k8s\.io/apimachinery/pkg/apis/meta/v1$', msg: "a pure package gets the time as an argument"}
        - {pattern: '^metrics\.\w*Source$', msg: "a check gets evidence from the feed"}
        - {pattern: '^context\.(Background|TODO)$', msg: "a context comes from the caller"}
        - {pattern: '^http\.(DefaultClient|DefaultTransport|Get|Post|Head|PostForm)$', msg: "outbound requests go through cmd/weir/egress"}
    depguard:
      # Import rules. `.tools/import-rule.sh` checks that each rule catches a violation.
      # A name without a final $ is a prefix. A trailing slash matches only subpackages.
      rules:
        apis:
          list-mode: strict
          files: ["${base-path}/apis/**", "!$test"]
          allow: [$gostd, k8s.io/api/, k8s.io/apimachinery/, github.com/weir-dev/weir/apis/]
        pure:
          list-mode: strict
          files: ["${base-path}/rollout/decide/**", "${base-path}/rollout/gate/**", "${base-path}/rollout/internal/conditions/**", "${base-path}/rollout/internal/predecessor/**", "${base-path}/rollout/internal/image/**", "${base-path}/rollout/words/**", "${base-path}/apis/plaintext/**", "${base-path}/metrics/judge/**", "${base-path}/metrics/internal/numeric/**", "!$test"]
          allow:
            - bytes$
            - cmp$
            - encoding/
            - errors$
            - fmt$
            - hash/
            - iter$
            - maps$
            - math$
            - math/bits$
            - path$
            - slices$
            - sort$
            - strconv$
            - strings$
            - time$
            - unicode
            - github.com/weir-dev/weir/apis/
            - github.com/weir-dev/weir/metrics/internal/numeric$
            - github.com/weir-dev/weir/metrics/judge$
            - github.com/weir-dev/weir/rollout/gate$
            - github.com/weir-dev/weir/rollout/internal/conditions$
            - github.com/weir-dev/weir/rollout/internal/predecessor$
            - github.com/weir-dev/weir/rollout/internal/image$
            - github.com/weir-dev/weir/rollout/words$
            - gonum.org/v1/gonum/
            - k8s.io/apimachinery/pkg/api/resource$
            - k8s.io/apimachinery/pkg/apis/meta/v1$
            - k8s.io/apimachinery/pkg/types$
            - k8s.io/apimachinery/pkg/util/intstr$
          deny: # already excluded by the allow list; listed to give a reason
            - {pkg: context, desc: a pure package neither waits nor is canceled}
            - {pkg: log, desc: a pure package returns messages instead of logging}
            - {pkg: math/rand, desc: equal input gives equal output}
            - {pkg: net, desc: a pure package does not use the network}
            - {pkg: os, desc: a pure package reads nothing}
            - {pkg: reflect, desc: equality of API types is defined where they are}
            - {pkg: sync, desc: a pure package has no state}
        decisions: # of the pure packages, only those below metrics/judge may import it
          list-mode: lax
          files: ["${base-path}/rollout/decide/**", "${base-path}/rollout/gate/**", "${base-path}/rollout/internal/conditions/**", "${base-path}/rollout/internal/predecessor/**", "${base-path}/rollout/words/**", "!$test"]
          deny:
            - {pkg: github.com/weir-dev/weir/metrics/judge, desc: decisions take a verdict as input}
        class: # pure, but it needs label selectors and a cache of time zones
          list-mode: strict
          files: ["${base-path}/rollout/class/**", "!$test"]
          allow:
            - cmp$
            - fmt$
            - slices$
            - strings$
            - sync$
            - time
            - github.com/weir-dev/weir/apis/
            - github.com/weir-dev/weir/rollout/gate$
            - github.com/weir-dev/weir/rollout/internal/conditions$
            - github.com/weir-dev/weir/rollout/internal/predecessor$
            - k8s.io/apimachinery/
        vocabulary:
          list-mode: strict
          files: ["${base-path}/providers/*.go", "${base-path}/metrics/*.go", "!$test"]
          allow: [$gostd, github.com/weir-dev/weir/apis/]
        providers:
          list-mode: lax
          files: ["${base-path}/providers/**", "!${base-path}/providers/ingress/served/**", "!${base-path}/providers/istio/served/**", "!${base-path}/providers/linkerd/served/**", "!$test"]
          allow: [github.com/weir-dev/weir/providers$, github.com/weir-dev/weir/providers/split$, github.com/weir-dev/weir/providers/ownership$, github.com/weir-dev/weir/providers/policy$, github.com/weir-dev/weir/providers/internal/testseed$, github.com/weir-dev/weir/metrics/safe$]
          deny:
            - {pkg: github.com/weir-dev/weir/rollout, desc: a provider knows nothing of releases}
            - {pkg: github.com/weir-dev/weir/metrics, desc: a provider knows nothing of analysis}
            - {pkg: github.com/weir-dev/weir/providers/, desc: a provider knows nothing of other providers}
            - {pkg: github.com/weir-dev/weir/cmd, desc: nothing imports cmd}
        ingress-served: # checks Ingress controllers; the provider uses it through an interface
          list-mode: lax
          files: ["${base-path}/providers/ingress/served/**", "!$test"]
          allow: [github.com/weir-dev/weir/providers/ingress$, github.com/weir-dev/weir/metrics/safe$]
          deny:
            - {pkg: github.com/weir-dev/weir/rollout, desc: a provider knows nothing of releases}
            - {pkg: github.com/weir-dev/weir/metrics, desc: a provider knows nothing of analysis}
            - {pkg: github.com/weir-dev/weir/providers, desc: a client imports only its own provider}
            - {pkg: github.com/weir-dev/weir/cmd, desc: nothing imports cmd}
        istio-served: # a control plane client; the provider uses it through an interface
          list-mode: lax
          files: ["${base-path}/providers/istio/served/**", "!$test"]
          allow: [github.com/weir-dev/weir/providers/istio$, github.com/weir-dev/weir/providers/internal/outage$, github.com/weir-dev/weir/metrics/safe$]
          deny:
            - {pkg: github.com/weir-dev/weir/rollout, desc: a provider knows nothing of releases}
            - {pkg: github.com/weir-dev/weir/metrics, desc: a provider knows nothing of analysis}
            - {pkg: github.com/weir-dev/weir/providers, desc: a client imports only its own provider}
            - {pkg: github.com/weir-dev/weir/cmd, desc: nothing imports cmd}
        linkerd-served: # a control plane client; the provider uses it through an interface
          list-mode: lax
          files: ["${base-path}/providers/linkerd/served/**", "!$test"]
          allow: [github.com/weir-dev/weir/providers/linkerd$, github.com/weir-dev/weir/providers/internal/outage$, github.com/weir-dev/weir/metrics/safe$]
          deny:
            - {pkg: github.com/weir-dev/weir/rollout, desc: a provider knows nothing of releases}
            - {pkg: github.com/weir-dev/weir/metrics, desc: a provider knows nothing of analysis}
            - {pkg: github.com/weir-dev/weir/providers, desc: a client imports only its own provider}
            - {pkg: github.com/weir-dev/weir/cmd, desc: nothing imports cmd}
        metrics:
          list-mode: lax
          files: ["${base-path}/metrics/**", "!$test"]
          deny:
            - {pkg: github.com/weir-dev/weir/providers, desc: metrics know nothing of routes}
            - {pkg: github.com/weir-dev/weir/cmd, desc: nothing imports cmd}
        metrics-and-their-tests:
          list-mode: lax
          files: ["${base-path}/metrics/**"]
          deny:
            - {pkg: github.com/weir-dev/weir/rollout, desc: metrics know nothing of releases}
        sources:
          list-mode: lax
          files: ["${base-path}/metrics/prometheus/**", "${base-path}/metrics/datadog/**", "${base-path}/metrics/httpjson/**", "${base-path}/metrics/telemetry/**", "!$test"]
          deny:
            - {pkg: github.com/weir-dev/weir/metrics/evaluate, desc: a source reads and does not judge}
            - {pkg: github.com/weir-dev/weir/metrics/judge, desc: a source reads and does not judge}
            - {pkg: github.com/weir-dev/weir/metrics/tally, desc: a source reads and does not count}
        evaluate:
          list-mode: lax
          files: ["${base-path}/metrics/evaluate/**", "${base-path}/metrics/tally/**", "${base-path}/metrics/internal/{feed,diagnose}/**", "!$test"]
          deny:
            - {pkg: github.com/weir-dev/weir/metrics/prometheus, desc: sources are known as an interface}
        checks: # all of package evaluate but its entry points
          list-mode: lax
          files: ["${base-path}/metrics/evaluate/**", "!${base-path}/metrics/evaluate/{evaluator,preflight,share,pods,deprecated}.go", "!$test"]
          deny:
            - {pkg: context, desc: a check judges evidence and does not read}
            - {pkg: sync, desc: a check has no state}
        rollout:
          list-mode: lax
          files: ["${base-path}/rollout/**", "!${base-path}/rollout/internal/simtest/**", "!$test"]
          allow: [github.com/weir-dev/weir/providers/ownership$, github.com/weir-dev/weir/providers/policy$]
          deny:
            - {pkg: github.com/weir-dev/weir/rollout/internal/simtest, desc: the simulation is for tests}
            - {pkg: github.com/weir-dev/weir/providers/, desc: the reconciler uses providers through an interface}
            - {pkg: github.com/weir-dev/weir/metrics/prometheus, desc: the reconciler uses sources through an interface}
            - {pkg: github.com/weir-dev/weir/rollout/sim, desc: the simulation is for tests}
            - {pkg: github.com/weir-dev/weir/rollout/faults, desc: the simulation is for tests}
            - {pkg: github.com/weir-dev/weir/cmd, desc: nothing imports cmd}
        cmd:
          list-mode: lax
          files: ["${base-path}/cmd/**", "!$test"]
          deny:
            - {pkg: github.com/weir-dev/weir/rollout/sim, desc: the simulation is for tests}
            - {pkg: github.com/weir-dev/weir/rollout/faults, desc: the simulation is for tests}
            - {pkg: github.com/weir-dev/weir/providers/conformance, desc: the conformance suite is for tests}
        render:
          list-mode: lax
          files: ["${base-path}/cmd/weir/internal/render/**", "!$test"]
          deny:
            - {pkg: k8s.io/client-go, desc: a layout reads nothing from the cluster}
            - {pkg: sigs.k8s.io/controller-runtime, desc: a layout reads nothing from the cluster}
            - {pkg: github.com/weir-dev/weir/cmd/weir/cli, desc: a layout knows nothing of commands}
        views:
          list-mode: lax
          files: ["${base-path}/rollout/explain/**", "${base-path}/cmd/weir/internal/render/**", "${base-path}/cmd/weir/dashboard/*.go", "!$test"]
          deny:
            - {pkg: regexp, desc: a view takes typed values from the status and parses no message}
        e2e:
          list-mode: lax
          # The Cassandra suite imports the controller to shorten intervals that have no flag.
          files: ["${base-path}/e2e/**", "!${base-path}/e2e/suites/cassandra/**"]
          deny:
            - {pkg: github.com/weir-dev/weir/cmd, desc: end-to-end tests run the built binary}
        tests:
          list-mode: lax
          files: ["$test"]
          deny:
            - {pkg: github.com/stretchr/testify, desc: compare with go-cmp and say why}
            - {pkg: github.com/onsi/gomega, desc: compare with go-cmp and say why}
            - {pkg: github.com/onsi/ginkgo, desc: plain Go tests}
  exclusions:
    generated: strict
    rules:
      - {path: _test\.go, linters: [funlen, gocyclo, gosec, bodyclose, unparam], text: ""}
      # The demo and the benchmarks print to the terminal.
      - {path: e2e/cmd/(demo|bench|judge)/, linters: [errcheck], text: fmt.Fprint}
      # Errors in these packages must name the object, query or request.
      - {path-except: ^(metrics|providers|rollout|e2e/sandbox/(gateway|internal|load|outbound|shop))/, linters: [wrapcheck], text: ""}
      # The errors of a source describe the query.
      - {path: ^metrics/internal/feed/, linters: [wrapcheck], text: ""}
      # Packages conformance and faults are shared test code.
      - {path: _test\.go$|^providers/conformance/|^rollout/faults/, linters: [wrapcheck], text: ""}
      - {path: ^rollout/faults/, linters: [gosec], text: ""}
      - {path-except: (rollout/(class|decide|gate|words)|metrics/judge)/, linters: [gochecknoglobals], text: ""}
      - {path: _test\.go$, linters: [gochecknoglobals], text: ""}
      # The clock is forbidden only in pure packages. Only the controller's own code must use the
      # guarded HTTP client.
      - {path-except: (rollout/(class|decide|gate|words)|metrics/judge)/, linters: [forbidigo], text: "a pure package"}
      - {path-except: metrics/evaluate/, linters: [forbidigo], text: "a check gets"}
      - {path: metrics/evaluate/(evaluator|preflight|share|pods|deprecated|.*_test)\.go, linters: [forbidigo], text: "a check gets"}
      - {path: (^|/)(cmd/weir/egress|e2e)/|_test\.go, linters: [forbidigo], text: "outbound requests"}
      - {path: (^|/)(cmd/weir/main\.go|e2e/)|_test\.go, linters: [forbidigo], text: "a context comes"}
formatters:
  enable: [gofmt, goimports]
  settings:
    goimports: {local-prefixes: [github.com/weir-dev/weir]}
