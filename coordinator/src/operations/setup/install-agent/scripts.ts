/**
 * POSIX shell scripts that are piped to `sh -s` on the hosts. Nothing is interpolated into them; host-specific values
 * are passed as validated arguments (see remote-shell.ts). Each script defines a single function and calls it on the
 * last line, so a partially transferred script does nothing.
 */

/** Inspects the host without changing it, and prints `probe KEY VALUE` lines for plan/probe.ts to parse. */
export const probeHostScript = `probe_host() {
  PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin LC_ALL=C
  export PATH LC_ALL
  has() { command -v "$1" >/dev/null 2>&1; }
  say() { printf 'probe %s %s\\n' "$1" "$(printf %s "$2" | tr '\\n\\r' '  ')"; }
  say begin 1
  if [ -r /etc/os-release ]; then
    say os.id "$(. /etc/os-release; printf %s "$ID")"
    say os.like "$(. /etc/os-release; printf %s "$ID_LIKE")"
    say os.name "$(. /etc/os-release; printf %s "$PRETTY_NAME")"
  fi
  say machine "$(uname -m)"
  say libc "$(getconf GNU_LIBC_VERSION 2>/dev/null)"
  if [ -d /run/systemd/system ]; then say init systemd; fi
  has systemctl && say systemd "$(systemctl --version | head -n 1)"
  for program in dpkg apt-get rpm dnf yum; do
    if has "$program"; then say program "$program"; fi
  done
  has dpkg-query && say deb "$(dpkg-query -W -f '\${Version} \${Status}' etcd-agent 2>/dev/null)"
  if has rpm && found=$(rpm -q --qf '%{VERSION}-%{RELEASE}\\n' etcd-agent 2>/dev/null); then say rpm "$found"; fi
  if has systemctl; then
    say unit.active "$(systemctl is-active etcd-agent.service 2>/dev/null)"
    say unit.enabled "$(systemctl is-enabled etcd-agent.service 2>/dev/null)"
    say etcd.active "$(systemctl is-active etcd.service 2>/dev/null)"
  fi
  if grep -qsxE 'etcd(-v?[0-9][0-9.]*)?' /proc/[0-9]*/comm; then say etcd.running 1; fi
  if [ ! -e /usr/bin/etcd ] && [ ! -e /usr/local/lib/etcd-agent ] && [ ! -e /etc/etcd-agent ]; then say etcd.missing 1; fi
  say user "$(id -un)"
  as_root=none
  if [ "$(id -u)" = 0 ]; then as_root=
  elif ! has sudo; then say root no
  elif refusal=$(sudo -n true 2>&1); then as_root='sudo -n'
  else say root "no $refusal"
  fi
  case $as_root in '') say root root ;; sudo*) say root sudo ;; esac
  if has etcd-agent && [ "$as_root" != none ]; then
    if status=$($as_root etcd-agent status -o json 2>/dev/null); then say status "$status"
    else say status.failed "exited with an error: $($as_root etcd-agent status -o json 2>&1 >/dev/null | tail -n 3)"
    fi
  fi
  say end 1
}
probe_host </dev/null
`;

/**
 * Looks for etcd data, and for disks that may hide it because they are not mounted. Prints `storage KEY VALUE` lines.
 * Runs as root. Arguments: the data directory, and optionally the WAL directory.
 */
export const probeStorageScript = `probe_storage() {
  for path in "$@" /var/lib/etcd-agent; do
    directory=$(readlink -m "$path") || exit 1
    while [ "$directory" != / ]; do
      unit=$(systemd-escape --path --suffix=mount "$directory") || exit 1
      if ! findmnt --mountpoint "$directory" >/dev/null &&
        { findmnt --fstab --mountpoint "$directory" || systemctl cat -- "$unit"; } >/dev/null 2>&1; then
        printf 'storage unmounted %s\\n' "$directory"
      fi
      directory=$(dirname "$directory")
    done
    if [ -L "$path" ] && [ ! -e "$path" ]; then printf 'storage unmounted %s\\n' "$(readlink -m "$path")"; fi
  done
  if [ -e "$1/member" ] || [ -L "$1/member" ]; then printf 'storage data %s\\n' "$1"; fi
  printf 'storage end 1\\n'
}
probe_storage "$@" </dev/null
`;

/**
 * Creates a private upload directory and prints its path. The argument is a tag for the directory name; older
 * directories with the same tag are removed first.
 */
export const createUploadDirScript = `create_upload_dir() {
  umask 077
  find /var/tmp -maxdepth 1 -type d -user "$(id -u)" -name "etcd-agent-install.$1.*" -exec rm -rf {} +
  directory=$(mktemp -d "/var/tmp/etcd-agent-install.$1.XXXXXXXXXX") || exit 1
  printf 'directory %s\\n' "$directory"
}
create_upload_dir "$@" </dev/null
`;

/** Removes a directory created by `createUploadDirScript`. The argument is the directory's path. */
export const removeUploadDirScript = `remove_upload_dir() {
  case $1 in /var/tmp/etcd-agent-install.*) rm -rf -- "$1" ;; esac
}
remove_upload_dir "$@" </dev/null
`;

/**
 * Verifies and installs the uploaded package, then removes the upload directory. Runs as root. Package manager output
 * goes to a file, so that a dropped connection does not abort the installation.
 * Arguments: apt|dnf|yum, directory, deb|rpm, SHA-256, version.
 */
export const installScript = `install_package() {
  by=$1 directory=$2 kind=$3 sha256=$4
  version=$(printf %s "$5" | sed 's/%7e/~/g; s/%5e/^/g')
  LC_ALL=C DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
  export LC_ALL DEBIAN_FRONTEND NEEDRESTART_SUSPEND
  file=$directory/etcd-agent.$kind log=$directory/log
  trap : HUP PIPE
  trap 'rm -rf -- "$directory"' EXIT
  by_apt() {
    apt-get -q -y --no-install-recommends -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold \\
      -o DPkg::Lock::Timeout=120 install "$file"
  }
  # Try without repositories first, so that offline hosts work. If both attempts fail, the first shows which
  # dependency is missing and the second shows why it could not be downloaded.
  by_rpm() {
    "$1" -q -y --disablerepo='*' "$2" "$file" >"$directory/without" 2>&1 && return
    "$1" -q -y "$2" "$file" >"$directory/with" 2>&1 && return
    printf '%s without repositories:\\n' "$1"; tail -n 4 "$directory/without"
    printf '%s with the repositories of this host:\\n' "$1"; tail -n 4 "$directory/with"
    return 1
  }
  found=$(sha256sum "$file" | cut -d ' ' -f 1)
  if [ "$found" != "$sha256" ]; then
    printf 'checksum mismatch: the uploaded file has SHA-256 %s\\n' "$found"
    exit 1
  fi
  if [ "$kind" = deb ]; then inside="$(dpkg-deb -f "$file" Package) $(dpkg-deb -f "$file" Version)"
  else inside=$(rpm -qp --qf '%{NAME} %{VERSION}-%{RELEASE}' "$file" 2>/dev/null)
  fi
  if [ "$inside" != "etcd-agent $version" ]; then
    printf 'the package does not match its file name: it contains %s\\n' "$inside"
    exit 1
  fi
  case $by in
    # After a power failure, apt refuses to run until dpkg has finished the interrupted operation.
    apt) by_apt || { grep -q 'dpkg was interrupted' "$log" &&
      dpkg --force-confdef --force-confold --configure -a; by_apt; } ;;
    dnf) by_rpm dnf install ;;
    yum) by_rpm yum localinstall ;;
  esac >"$log" 2>&1
  result=$?
  if [ "$result" -ne 0 ]; then tail -n 15 "$log"; fi
  exit "$result"
}
install_package "$@" </dev/null
`;

/** Installs the latest agent package from the host's repositories. Runs as root. Argument: apt|dnf|yum. */
export const installFromRepositoryScript = `install_newest() {
  LC_ALL=C DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
  export LC_ALL DEBIAN_FRONTEND NEEDRESTART_SUSPEND
  log=$(mktemp) || exit 1
  trap : HUP PIPE
  trap 'rm -f -- "$log"' EXIT
  if rpm -q etcd-agent >/dev/null 2>&1; then verb=upgrade; else verb=install; fi
  case $by in
    # Continue if the update fails, because the unreachable repository may be unrelated.
    apt) apt-get -q update; apt-get -q -y --no-install-recommends -o Dpkg::Options::=--force-confdef \\
      -o Dpkg::Options::=--force-confold -o DPkg::Lock::Timeout=120 install etcd-agent ;;
    # Cached metadata can be two days old, so refresh it. Fall back to the cache if that fails.
    dnf) dnf -q -y --refresh "$verb" etcd-agent || dnf -q -y "$verb" etcd-agent ;;
    yum) yum -q clean expire-cache; yum -q -y "$verb" etcd-agent ;;
  esac >"$log" 2>&1
  result=$?
  if [ "$result" -ne 0 ]; then tail -n 15 "$log"; fi
  exit "$result"
}
by=$1
install_newest </dev/null
`;

/** Enables and starts the agent service. Runs as root and takes no arguments. */
export const enableAgentScript = `enable() {
  systemctl enable --now etcd-agent.service 2>&1
}
enable </dev/null
`;

/** Collects diagnostics for an unreachable agent. Runs as root and takes no arguments. */
export const diagnoseScript = `diagnose() {
  PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin LC_ALL=C
  export PATH LC_ALL
  printf 'unit %s\\n' "$(systemctl is-active etcd-agent.service 2>/dev/null)"
  if [ "$(firewall-cmd --state 2>/dev/null)" = running ]; then printf 'firewall firewalld\\n'
  elif ufw status 2>/dev/null | grep -q '^Status: active'; then printf 'firewall ufw\\n'
  elif nft list ruleset 2>/dev/null | grep -q 'hook input'; then printf 'firewall nftables\\n'
  elif iptables -S INPUT 2>/dev/null | grep -Eq 'DROP|REJECT'; then printf 'firewall iptables\\n'
  fi
  journalctl -u etcd-agent.service -n 3 -o cat --no-pager 2>/dev/null | cut -c 1-300 | sed 's/^/log /'
}
diagnose </dev/null
`;
