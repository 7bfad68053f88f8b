# Functions that manage the lab's components. Each component is a process with a pid file, a log and a saved
# command line. Scripts that run inside the lab's namespaces source this file. They must set STATE to the
# lab's directory, and RUN to a directory that disappears with the lab (/run/kubelab).

start() { # start NAME COMMAND... runs a component in the background.
  local name=$1
  shift
  printf '%q ' "$@" >"$RUN/$name.command"
  setsid "$@" >>"$STATE/logs/$name.log" 2>&1 </dev/null &
  echo $! >"$RUN/$name.pid"
}

restart() { # restart NAME starts a stopped component with its previous command line.
  local command
  command=$(<"$RUN/$1.command")
  eval "start $1 $command"
}

stop() { # stop NAME [SIGNAL] signals a component and waits until it has exited.
  local pid
  pid=$(<"$RUN/$1.pid")
  kill -s "${2:-TERM}" "$pid" 2>/dev/null || true
  # `tail --pid` polls every 0.1 s and exits with the process. After 15 s, the process is killed.
  timeout 15 tail --pid="$pid" --sleep-interval=0.1 -f /dev/null || { kill -9 "$pid"; echo "$1 did not stop, killed"; }
  rm -f "$RUN/$1.pid"
}

all_alive() {
  local file name
  for file in "$RUN"/*.pid; do
    kill -0 "$(<"$file")" 2>/dev/null && continue
    name=$(basename "$file" .pid)
    echo "$name died:"
    tail -20 "$STATE/logs/$name.log"
    return 1
  done
}

wait_for() { # wait_for SECONDS DESCRIPTION COMMAND... polls until the command succeeds, or exits.
  local end=$((SECONDS + $1)) what=$2
  shift 2
  until "$@" >/dev/null 2>&1; do
    all_alive || exit 1
    [[ $SECONDS -lt $end ]] || { echo "timed out: $what"; exit 1; }
    sleep 0.1
  done
  say "$what"
}

started_ns=$(date +%s%N)
say() {
  local hundredths=$((($(date +%s%N) - started_ns) / 10000000))
  printf '%4d.%02d s  %s\n' $((hundredths / 100)) $((hundredths % 100)) "$*"
}
