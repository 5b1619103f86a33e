# What the script of a PageSession begins with. Its steps follow, each with a command on standard input.
mkdir -p steps
declare -A pids urls

stop() { # stop SERVER
    [ -n "${pids[$1]:-}" ] || return 0
    kill -TERM "${pids[$1]}" 2>/dev/null
    wait "${pids[$1]}" 2>/dev/null
    unset "pids[$1]" "urls[$1]"
}
stop_at() { # stop_at URL: the server that serves clients there
    local server
    for server in "${!pids[@]}"; do [ "${urls[$server]}" != "$1" ] || stop "$server"; done
}
trap 'for server in "${!pids[@]}"; do stop "$server"; done' EXIT
trap 'exit 143' TERM

serve() { # serve STEP SERVER URLS
    local command
    command=$(cat)
    bash -c "exec env $command" >"steps/$1.errors" 2>&1 &
    pids[$2]=$! urls[$2]=$3
    # A signal that comes before the program runs is lost.
    until [ -s "steps/$1.errors" ] || ! kill -0 "${pids[$2]}" 2>/dev/null; do sleep 0.05; done
    while [[ $command = *Scripts/run* ]] && kill -0 "${pids[$2]}" 2>/dev/null; do
        grep -q 'the tools are ready' "steps/$1.errors" && break
        sleep 0.05
    done
    echo 0 >"steps/$1.status"
}

# Waits until every server answers that it is healthy.
healthy() {
    local server url deadline=$((SECONDS + 30 * PATIENCE))
    for server in "${!pids[@]}"; do
        for url in ${urls[$server]}; do
            until curl -fsm 5 "$url/health" 2>/dev/null | grep -q true; do
                [ $SECONDS -lt $deadline ] && kill -0 "${pids[$server]}" 2>/dev/null || {
                    tail -n 20 steps/*.errors >&2
                    exit 1
                }
                sleep 0.1
            done
        done
    done
}

step() { # step STEP: in this shell, so that variables and folders stay
    local command
    command=$(cat)
    eval "$command" >"steps/$1.output" 2>"steps/$1.errors"
    echo $? >"steps/$1.status"
}
