#!/usr/bin/env bash
# Shows that TestDroverDoesNoHarm finds a violation of each rule of docs/safety.md when the rule's enforcement is removed. For guards that random
# clusters seldom need, another test fails instead. It changes no file: the compiler gets an overlay.
set -euo pipefail
cd "$(dirname "$0")/.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
engine=internal/autoscaler/engine

# without FINDING [FILE FUNCTION RESULT]... makes each method return the result at once, and expects that kind of finding. A number in its
# place is that of a file in test/scenarios, and a name is that of a test of the package autoscaler.
without() {
	local finding=$1 overlay='' copy test='^TestDroverDoesNoHarm$' package=./internal/simulate failure="Test.*: $1.*"
	if [[ $finding =~ ^[0-9]+$ ]]; then
		test=^TestScenarios/^$finding- package=./test/scenarios failure="FAIL: TestScenarios/$finding-.*"
	elif [[ $finding = Test* ]]; then
		test=^$finding$ package=./internal/autoscaler failure="FAIL: $finding"
	fi
	shift
	while [ $# -gt 0 ]; do
		copy=$work/${1//\//_}
		sed -E "s|^(func \([^)]*\) $2\(.*\{)$|\1 return $3|" "$1" > "$copy"
		if cmp -s "$1" "$copy"; then echo "$1 has no method $2" && exit 1; fi
		overlay+="${overlay:+,}\"$PWD/$1\": \"$copy\""
		shift 3
	done
	echo "{\"Replace\": {$overlay}}" > "$work/overlay.json"
	# There is no time-out, as .ci/run gives this script only the idle time of the processors.
	go test -vet=off -timeout 0 -overlay "$work/overlay.json" -run "$test" "$package" > "$work/log" || true
	if ! grep -m 1 -o "$failure" "$work/log"; then
		echo "no finding $finding without its enforcement"
		status=1
	fi
}

status=0
without 1-killed $engine/failures/node_health.go DownFor '!e.RequeueIfBefore(now, start.Add(limit))'
without 1-volume $engine/rollups/kept.go HasLocalVolume false internal/removal/drain/local_volumes.go localVolumeReason '""'
without 2-excess internal/removal/drain/unavailable_budget.go take true
without 546 internal/removal/drain/pauses.go pauseReason '""'         # the successor before further evictions
without 600 internal/removal/drain/common_failure.go risksReadyPods false # the stop for a common cause
without 548 $engine/failures/unused_launches.go slowDown ''                  # the budget for unused nodes
without TestADelayedTerminationNeedsANodeThatIsStillDrained $engine/failures/node_health.go MayEnd true
without 2-budget $engine/brakes_default.go hasUserBudget true
without 3-placeless internal/removal/drain/spread.go hardConstraintRefusal '""'
without 4-evicted internal/removal/drain/width.go refusal '""'
without 5-launches $engine/failures/unhealthy_pools.go Among nil
without 6-closed $engine/brakes_default.go replacementsAtOnce unlimited
without 404 internal/removal/drain/closer.go run ''                 # the closing of a node
without 469 internal/removal/drain/closer_needs.go reserveRoomFor nil    # the reopening of a node
without 437 $engine/failures/unhealthy_pools.go Fail ''                      # the counting of failed launches
without 479 $engine/failures/unhealthy_pools.go Fail ''
without 480 internal/removal/drain/last_ready_pod.go awaitSuccessorOrAcceptDowntime true    # the successor before the last Ready pod
without 585 $engine/failures/backoff.go byZone nil                  # the counting of refusals in a zone
without 586 $engine/failures/scheduling_backoff.go Inherit ''                  # the failed pools of pods whose volumes are bound
without TestNothingIsLaunchedBeforeTheFirstList $engine/lifecycle/handover.go relist now
exit $status
