#!/bin/sh
# Replaces the brokers whose pods are older than the StatefulSet, one at a time, and each only while every copy is in sync.
# It can be stopped and started again at any time.
set -eu

usage='usage: roll.sh NAMESPACE TOKEN_FILE, where the file has a token with the role admin'
[ $# -eq 2 ] || { echo "$usage" >&2; exit 2; }
[ -r "$2" ] || { echo "can't read $2; $usage" >&2; exit 2; }
namespace=$1
token_file=$2
kube() { kubectl --namespace "$namespace" "$@"; }

# Runs in a pod, and asks its broker on loopback, so the certificate needs no check. Prints what to wait for, or "calm".
ask_broker='
const token = require("fs").readFileSync(0, "utf8").trim()
const options = { headers: { authorization: "Bearer " + token }, rejectUnauthorized: false }
require("https").get("https://127.0.0.1:9400/v1/cluster", options, async (answer) => {
  const { cluster, detail } = await require("stream/consumers").json(answer)
  if (cluster === undefined) return console.log(answer.statusCode + ": " + detail)
  const { sets, moves, metadataLeader, problems } = cluster
  const isInSync = sets.every(({ leader, copies }) => leader >= 0 && copies.every(({ state }) => state === "in sync"))
  const isCalm = isInSync && metadataLeader >= 0 && moves.length === 0
  console.log(isCalm ? "calm" : (problems[0]?.what ?? "copies are catching up or moving"))
})'

last_reason=
wait_for() {
  [ "$1" = "$last_reason" ] || echo "waiting: $1"
  last_reason=$1
  sleep 1
}

# An eviction respects the disruption budget, so a node that is being drained can't take a second broker meanwhile.
evict() {
  printf '{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":"%s"}}' "$1" |
    kube create --raw "/api/v1/namespaces/$namespace/pods/$1/eviction" --filename - >/dev/null
}

while :; do
  state=$(kube get statefulset streambus --output \
    'jsonpath={.metadata.generation} {.status.observedGeneration} {.spec.replicas} {.status.updateRevision}')
  read -r generation observed replicas revision <<END
$state
END
  [ "$generation" = "$observed" ] || { wait_for 'Kubernetes has not seen the change yet'; continue; }
  : "${revision:?the StatefulSet has no updateRevision}"
  # name,revision,ready,ending
  pods=$(kube get pods --selector app.kubernetes.io/name=streambus,statefulset.kubernetes.io/pod-name --output \
    'jsonpath={range .items[*]}{.metadata.name},{.metadata.labels.controller-revision-hash},{.status.conditions[?(@.type=="Ready")].status},{.metadata.deletionTimestamp}{"\n"}{end}')
  outdated=$(echo "$pods" | grep -v ",$revision," || true)
  unready=$(echo "$pods" | grep -v ',True,$' | cut -d, -f1 | xargs)

  # A pod that isn't ready gets no traffic, so it is safe to replace. That is how a wrong image is corrected.
  broken=$(echo "$outdated" | grep -E ',(False)?,$' | head -n 1 | cut -d, -f1)
  if [ -n "$broken" ] && [ "$broken" = "$unready" ]; then
    echo "replacing $broken, which is not ready"
    kube delete --wait=false pod "$broken" >/dev/null
    continue
  fi

  [ -z "$unready" ] || { wait_for "not ready: $unready"; continue; }
  [ "$(echo "$pods" | grep -c .)" -eq "$replicas" ] || { wait_for "$replicas pods to exist"; continue; }
  next=$(echo "${outdated:-$pods}" | tail -n 1 | cut -d, -f1)
  answer=$(kube exec --stdin "$next" -- node -e "$ask_broker" <"$token_file" 2>/dev/null) || answer="$next doesn't answer"
  case $answer in
    calm) ;;
    40[13]:*) echo "$next refused the token in $token_file (${answer}). Pass one with the role admin." >&2; exit 1 ;;
    *) wait_for "$answer"; continue ;;
  esac

  [ -n "$outdated" ] || { echo "all $replicas brokers are up to date and in sync"; exit 0; }
  if refusal=$(evict "$next" 2>&1); then echo "replacing $next"; else wait_for "$refusal"; fi
done
