# etcd.service runs this script before etcd starts and after it stops. Unit conditions are not enough: they cannot verify
# a WAL, and a start that they skip counts as a success.
#
# The script must work while the agent is broken, so it needs only a POSIX shell, coreutils and grep, and writes files only
# to the run directory. The agent prepends this host's settings (start-scripts.ts).

# How long a start waits for the agent if etcd has already run since the boot. systemd 239 retries a refused start, so
# four waits must fit into the interval of the start limit.
restart_wait_seconds=15
# How long the first start after a boot waits for a working agent, which may first replace the member.
boot_wait_seconds=420
# How often a waiting start repeats the agent's reason, which includes the time left.
report_seconds=15
# A disk can damage a file without changing its status, so the WAL is hashed again after a longer stop.
hash_valid_seconds=60
# With fewer free blocks in the run directory, the agent's reserved space is released.
free_blocks_min=16

override="echo >$verified && systemctl start etcd"
skip="if no other node has newer data, which could be lost, skip the wait: $override"

# Prints the binary, CAs and settings that etcd would start with.
configuration() {
    stat -Lc %d:%i "$binary" && print_trusted_cas | sha256sum && cat "$etcd_conf"
}

# Prints the verdict on the database, or nothing if the agent's program is broken. etcd controls that file, so the
# program reads it as etcd's user. The path is relative, because that user may be locked out of a parent directory.
check_database() (
    cd "$data_dir/member/snap" || exit
    user=${etcd_user:-root}
    set -- unshare --net setpriv --no-new-privs
    "$@" true 2>/dev/null || set --
    # Only the program keeps stderr, because the shell would report the kill there.
    exec 3>&2 2>/dev/null
    set -- /bin/sh -c 'echo $$ && exec "$@" 2>&3 3>&-' sh "$@" env -i
    printf '{"path":"db","runAs":{"uid":%s,"gid":%s}}' "$(id -u "$user" 2>&3)" "$(id -g "$user" 2>&3)" |
        run_database_check timeout -s KILL "$database_check_seconds" "$@" | read_result
)

# Reads a PID and prints that process's result. A complete line ends the process, so that a hang in its exit cannot delay
# the start.
read_result() {
    read -r pid || return
    IFS= read -r line && kill -KILL "$pid"
    printf '%s\n' "$line"
}

agent_runs() {
    systemctl show -p ActiveState -p Job etcd-agent.service | grep -qE '^(ActiveState=activ|Job=[1-9])'
}

agent_is_installed() {
    systemctl show -p LoadState etcd-agent.service | grep -qv not-found
}

agent_reason() {
    reason=${reason:-$(systemctl show --value -p StatusText etcd-agent.service)}
    printf %s "${reason:-not responding}"
}

read_uptime() {
    IFS=. read -r now _ </proc/uptime
}

has_wal() {
    set -- "$wal_dir"/*.wal
    test -e "$1"
}

has_data() {
    has_wal || test -e "$first_start_permit"
}

has_run_since_boot() {
    test -e "$started_with" || test -e "$stop_mark"
}

has_boot_permit() {
    test -s "$boot_permit" && has_wal && test "$ETCD_DATA_DIR" = "$data_dir" || return 1
    test "$(cat "$boot_permit")" = "$(stat -Lc %i "$data_dir") $(stat -Lc %i "$wal_dir")"
}

is_configuration_unchanged() {
    test -n "$started_with" || return 0
    current=$(configuration | grep -v ^ETCD_INITIAL_CLUSTER)
    test "$current" = "$(grep -v ^ETCD_INITIAL_CLUSTER "$started_with")"
}

# Prints a line that changes whenever the WAL does. Fails if the file system's timestamps have only whole seconds.
wal_version() {
    files=$(stat -Lc %d:%i "$data_dir" && stat -Lc '%n %d:%i %z' "$wal_dir"/*.wal 2>/dev/null) || return
    case "$files" in *.000000000' '*) return 1 ;; esac
    printf %s "$files" | sha1sum
}

# Runs a check that hashes the WAL, unless these files have just passed one. The stop mark is written only for a WAL that
# matches the WAL mark, so each check implies the other.
unless_hashed() {
    version=$(wal_version) || version=
    read_uptime
    if test -n "$version" && test -e "$hashed" && read -r hashed_at hashed_version <"$hashed"; then
        test "$version" = "$hashed_version" && test "$now" -le $((hashed_at + hash_valid_seconds)) && return
    fi
    "$@" || return
    echo "$now $version" >"$hashed"
    return 0
}

# Prints the first line of the stop mark. stop-mark.ts defines the format.
fingerprint() (
    dir=$(stat -Lc %d:%i "$data_dir") && cd "$wal_dir" || exit 1
    for newest in *.wal; do true; done
    sum=$(sha1sum <"$newest") || exit 1
    echo "$(cat /proc/sys/kernel/random/boot_id) $dir ${sum%% *} $newest" *.wal
)

# Prints the second line of the stop mark.
written_bytes() {
    for newest in "$wal_dir"/*.wal; do true; done
    echo "$(tr -d '\000' <"$newest" | wc -c) $(tr -d '\000' <"$newest" | sha1sum)"
}

matches_stop_mark() {
    sum=$(fingerprint) && test "$sum" = "$(head -n 1 "$stop_mark")"
}

# Succeeds if the first $2 bytes of file $1 have the SHA-1 $3.
has_checksum() {
    test "$3" = "$(head -c "$2" "$1" | sha1sum | head -c 40)"
}

# Succeeds if the disk is verified, and the WAL still contains the position that the agent last recorded (wal-mark.ts).
matches_wal_mark() (
    test -e "$verified" || exit 1
    { read -r _; read -r _ dir segment at bytes; read -r sum; } <"$verified"
    test -n "$bytes" && cd "$wal_dir" 2>/dev/null || exit 0
    test "$dir" = "$(stat -Lc %d:%i "$data_dir")" || exit 1
    set -- *.wal
    # etcd has purged the segment.
    LC_ALL=C expr "$segment" '<' "$1" >/dev/null && exit 0
    test " $bytes" = "$(od -An -v -tx1 -j "$at" -N 16 "$segment")" || exit 1
    test -z "$sum" || unless_hashed has_checksum "$segment" "$at" "$sum"
)

# Records why a start is waiting or was refused. Each argument is one line.
block() {
    (umask 022 && mkdir -p "${blocked%/*}")
    printf '%s\n' "$@" >"$blocked"
}

# Fails the start. The first argument is the reason, and the others are the next steps.
refuse() {
    block "$@"
    printf 'refusing to start etcd: %s\n' "$1"
    shift
    printf '%s\n' "$@"
    # The start limit would hide this message. systemd 239 keeps the previous exit status, and would retry forever.
    test "$(systemctl show --value -p ExecMainCode etcd.service)" = 0 && systemctl reset-failed etcd.service
    exit 1
}

require_data() {
    has_data && return
    why="there is no write-ahead log in $wal_dir"
    mount='next: check that the data volume is mounted, then: systemctl start etcd'
    if agent_runs; then
        refuse "$why" "etcd-agent: $(agent_reason)" "$mount" 'if the data is lost: etcd-agent status'
    fi
    if agent_is_installed; then
        refuse "$why" "$mount" 'if the data is lost, the agent replaces the member: systemctl start etcd-agent'
    fi
    refuse "$why" "$mount" "if the data is lost, replace the member with etcdctl, update $etcd_conf, then:" \
        "touch $first_start_permit && systemctl start etcd"
}

refuse_unverified() {
    require_data
    why="the agent has not verified $data_dir since the host booted or etcd stopped"
    if test -e "$verified" || test -e "$stop_mark"; then
        why="the data in $data_dir or the etcd configuration has changed since etcd last ran"
    fi
    case "$verdict" in
    refuse | repair) refuse "$why" "etcd-agent: $reason" 'next: etcd-agent status' ;;
    esac
    anyway="if no other node has newer data and this one was not removed or replaced: $override"
    if agent_runs; then
        refuse "$why" "etcd-agent: $(agent_reason)" 'next: etcd-agent status' "$anyway"
    fi
    if agent_is_installed; then
        refuse "$why" 'next: systemctl start etcd-agent; if that fails: etcd-agent status' "$anyway"
    fi
    refuse "$why" 'next: reinstall etcd-agent' "$anyway"
}

# After a requested stop, accepts exactly the WAL that etcd left. If the configuration has changed, a running agent
# decides instead, because it checks the etcd version and reverts foreign changes.
resume_after_stop() {
    test -e "$stop_mark" || return
    # A file without a WAL position is an approval of the current data.
    test -e "$verified" && ! grep -q '[.]wal ' "$verified" && return
    rm -f "$verified"
    test -e "$suspended" && test "$ETCD_DATA_DIR" = "$data_dir" || return
    test "${ETCD_WAL_DIR:-$ETCD_DATA_DIR/member/wal}" -ef "$wal_dir" || return
    is_configuration_unchanged || ! agent_runs || return
    unless_hashed matches_stop_mark && mv "$suspended" "$verified"
}

# Fails if the database has been damaged since the agent last started etcd.
recheck_database() {
    result=$(check_database)
    case "$result" in
    '{"kind":"damaged"'*) return 1 ;;
    *) printf '%s\n' "$result" >"$database_verdict" ;;
    esac
    return 0
}

# An operator's approval has no content, and skips the check.
is_database_check_due() {
    test -e "$database_unchecked" && test ! -e "$ignore_damage" || return
    if test -e "$verified"; then grep -q . "$verified"; else grep -qs . "$suspended"; fi && agent_runs
}

# Keeps the verification of the last run only if the WAL and the database are intact. Otherwise, the agent decides.
recheck_data() {
    database_check=
    if has_wal && is_database_check_due; then
        recheck_database &
        database_check=$!
    fi
    resume_after_stop
    # The agent may replace a member that has no data, and the repair then shares this start.
    has_data || rm -f "$verified"
    test ! -e "$verified" || matches_wal_mark || rm -f "$verified"
    test -n "$database_check" || return
    wait "$database_check" || rm -f "$verified"
    # The agent runs its own check, whose verdict must not be replaced by this one.
    test -e "$verified" || rm -f "$database_verdict"
}

# The agent ends the wait by deleting $blocked. An operator ends it with an approval that has no content.
is_released() {
    test ! -e "$blocked" || { test -e "$verified" && ! grep -q . "$verified"; }
}

# Succeeds if the agent has written a verdict since the last call.
read_verdict() {
    test -e "$verdict_file" || return 1
    previous=$sequence
    { read -r last_verdict sequence; read -r last_reason; } <"$verdict_file"
    test "$sequence" != "$previous"
}

# Waits until the start is released, and fails if the agent refuses it, stays silent after $1, or at $2 (uptimes).
wait_for_agent() {
    read_verdict
    silent_at=$now
    agent_runs && silent_at=$((now + agent_silent_seconds))
    report_at=$now
    until is_released; do
        read_uptime
        if read_verdict; then
            verdict=$last_verdict
            reason=$last_reason
            test "$verdict" = refuse && return 1
            silent_at=$((now + agent_silent_seconds))
            if test "$now" -ge "$report_at"; then
                printf 'etcd-agent: %s\n' "$reason"
                test "$verdict" = wait && has_wal && echo "$skip"
                report_at=$((now + report_seconds))
            fi
        fi
        test "$now" -ge "$1" && test "$now" -ge "$silent_at" && return 1
        test "$now" -ge "$2" && return 1
        sleep 0.1
    done
    return 0
}

# The first start after a boot stays pending, so that units that are ordered after etcd wait for it.
wait_at_boot() {
    test -s "$first_attempt" || echo "$now" >"$first_attempt"
    read -r first <"$first_attempt"
    grace_end=$((first + agent_grace_seconds))
    end=$((first + boot_wait_seconds))
    test "$end" -ge $((now + agent_silent_seconds)) || end=$((now + agent_silent_seconds))
    if has_boot_permit && test "$now" -lt "$grace_end"; then
        echo "if the agent is not working in $((grace_end - now)) s, etcd starts without the verification"
        echo "$skip"
    fi
    wait_for_agent "$grace_end" "$end" && return
    # An agent that cannot delete the permit, for example on a read-only disk, has still left its verdict.
    test "$now" -ge "$silent_at" && test "${last_verdict:-wait}" = wait && has_boot_permit || return 1
    echo "no etcd-agent is working: starting etcd although the disk was not verified"
    echo 'next: etcd-agent status'
    date -u +%Y-%m-%dT%H:%M:%SZ >"$unverified"
    cat /proc/sys/kernel/random/boot_id >"$verified"
}

obtain_verification() {
    # A start without data stays blocked. Without the file, a repair would take it for a running etcd and stop it.
    has_data && rm -f "$blocked"
    recheck_data
    test -e "$verified" && return
    if has_run_since_boot; then
        agent_runs || refuse_unverified
    else
        agent_runs || test -s "$boot_permit" || refuse_unverified
    fi
    # A cancelled start is no longer a request to the agent.
    trap 'rm -f "$blocked"; exit 0' TERM
    block 'the start is waiting for the agent to verify the data directory'
    test -e "$verified" && return
    echo 'waiting for etcd-agent to verify the data directory'
    read_uptime
    if has_run_since_boot; then
        wait_for_agent $((now + restart_wait_seconds)) $((now + restart_wait_seconds))
    else
        wait_at_boot
    fi
    test -e "$verified" || refuse_unverified
}

# Runs as a separate process, because the agent may have restored etcd.conf during the wait.
require_verified() {
    require_data
    test "$ETCD_DATA_DIR" = "$data_dir" || refuse_unverified
    matches_wal_mark || refuse_unverified
    rm -f "$suspended" "$stop_mark" "$blocked" "$hashed"
}

# Every upgrade of Debian's package sets /var/lib/etcd to mode 0700 and assumes that etcd owns it. If root does, as on a
# new file system, etcd is locked out of its data.
reclaim_package_home() {
    home=/var/lib/etcd
    test -n "$etcd_user" && test "$etcd_user" != root && test -d "$home" || return 0
    test "$(stat -Lc %u:%a "$home")" = 0:700 || return 0
    case "$data_dir" in
    "$home"/*) ;;
    *) case "$(realpath -m "$data_dir")" in "$(realpath "$home")"/*) ;; *) return 0 ;; esac ;;
    esac
    echo "user $etcd_user cannot enter $home: changing its owner from root to $etcd_user"
    chown "$etcd_user" "$home"
}

# If the write fails, the previous record is stale and must be removed.
record_start() {
    # Without the agent's package, nothing creates the run directory.
    test -d "${started_with%/*}" || return 0
    { configuration >"$started_with.new" && mv "$started_with.new" "$started_with"; } || rm -f "$started_with"
}

# Runs the checks if a later drop-in has cleared ExecStartPre=. Exit code 255 fails the start instead of skipping it.
run_cleared_checks() {
    systemctl show -p ExecStartPre etcd.service | grep -qF "$0" && return
    trap 'rm -f "$blocked"; exit 1' TERM
    (obtain_verification) && (require_verified) || exit 255
    reclaim_package_home
    test -z "$started_with" || record_start
}

# systemd also runs ExecStop= after etcd has exited, and after an OOM kill, when it has not yet noticed the exit.
is_stop_requested() {
    test -n "$MAINPID" && test "${SERVICE_RESULT:-success}" = success
}

# A copy that replaced the WAL of a running etcd can be recent enough to contain the WAL mark, so the verification ends
# unless etcd has the newest segment open.
before_stop() {
    test -e "$verified" || return 0
    for newest in "$wal_dir"/*.wal; do true; done
    for fd in /proc/"$MAINPID"/fd/*; do
        test "$fd" -ef "$newest" && return
    done
    rm -f "$verified"
}

# Tells the agent how a run ended. exit-log.ts defines the format.
log_exit() {
    { tail -n "$exits_max" "$exit_log"; echo "$(date +%s.%N) $*"; } >"$exit_log.new" 2>/dev/null &&
        mv "$exit_log.new" "$exit_log"
}

kill_on_request() {
    test -e "$kill_request" && read -r pid <"$kill_request" || return 0
    rm -f "$kill_request"
    test "$pid" != "$MAINPID" || kill -KILL "$pid"
}

# The two hashes run concurrently, because a restart waits for them.
write_stop_mark() {
    before=$(wal_version)
    fingerprint >"$stop_mark.new" &
    matches_wal_mark && wait $! && test "$before" = "$(wal_version)" && mv "$stop_mark.new" "$stop_mark"
}

# Adds the second line, which recognizes a WAL that another etcd has appended to. A restart needs it only if it fails.
complete_stop_mark() {
    test -e "$stop_mark" && test "$(wc -l <"$stop_mark")" = 1 && unless_hashed matches_stop_mark || return
    written_bytes >>"$stop_mark"
}

# Keeps the verification only after a crash, and the restart then checks the data. After a requested stop, writes the stop
# mark. The agent ends the verification before its own stops, so they leave no mark. EXIT_CODE is unset if etcd did not run.
after_stop() {
    if test -n "$EXIT_CODE" || test "$SERVICE_RESULT" = oom-kill; then
        log_exit "$SERVICE_RESULT" "$EXIT_CODE" "$EXIT_STATUS"
    fi
    job=$(systemctl list-jobs --no-legend etcd.service)
    if test -n "$EXIT_CODE"; then
        rm -f "$hashed"
        touch "$database_unchecked"
        case "$job" in
        *' stop '* | *' restart '*) test -e "$verified" && write_stop_mark && mv "$verified" "$suspended" ;;
        *) case "$SERVICE_RESULT" in signal | exit-code | core-dump | oom-kill | watchdog) return ;; esac ;;
        esac
    fi
    rm -f "$verified"
    case "$job" in *' restart '*) ;; *) complete_stop_mark ;; esac
    return 0
}

# The marker files need a few blocks, and etcd cannot start without them.
release_reserve() {
    test -e "$reserve" && test "$(stat -fc %a "$reserve")" -lt "$free_blocks_min" && rm -f "$reserve"
}

# The checks can use much memory, so they must not share etcd's protection from the OOM killer.
reset_oom_score() {
    read -r score </proc/self/oom_score_adj && test "$score" -lt 0 && echo 0 >/proc/self/oom_score_adj
}

reset_oom_score 2>/dev/null
release_reserve
verdict='' last_verdict='' reason='' sequence=''
case "$1" in
wait) obtain_verification ;;
check) require_verified ;;
check-data) require_data; reclaim_package_home; rm -f "$blocked" ;;
record) record_start ;;
fallback) run_cleared_checks ;;
stopping) if is_stop_requested; then log_exit stop; before_stop; fi; kill_on_request ;;
stopped) after_stop ;;
*) exit 2 ;;
esac
