/**
 * Data stored by earlier releases still opens: a stopped three-node playground, a state export and a snapshot for each format in
 * docs/dev/formats.md.
 */
import { expect, test } from 'vitest';
import { skewedClockEnv, skipWithoutFaketime } from '../support/faketime.js';
import { runFixture, startAgentsOnly } from '../support/format-fixture.js';
import { programPaths } from '../support/programs.js';
import { rcloneBinary } from '../support/s3-server.js';
import { needs } from '../tools/needs.js';

const isRoot = needs('root');
const hasS3 = needs('s3');

/** Serves a fixture's copy of its bucket. */
const serveBucket = `
RCLONE_CONFIG=/dev/null setpriv --pdeathsig KILL "$RCLONE" serve s3 --addr 127.0.0.1:9000 --auth-key fixture,fixture-secret s3 > s3.log 2>&1 &
timeout 60 sh -c 'until grep -qs "Starting s3 server" s3.log; do sleep 0.2; done'`;

const waitUntilHealthy =
  'for attempt in $(seq 60); do coordinator health > /dev/null 2>&1 && break; sleep 1; done';

/** A drain lasts at most seven days, so this moves the stored times to the present. */
const renewDrain = `
sed -i -E "s/20[0-9-]+T[0-9:]+/$(date -u +%FT%T)/g; s/(until[^0-9]+)[0-9-]+T[0-9:]+/\\\\1$(date -ud tomorrow +%FT%T)/" playground/etcd?/agent/drain.json`;

test.runIf(isRoot)(
  'a cluster, state export and snapshot saved by an earlier release (storage format 1) still work',
  () => {
    const stdout = runFixture(
      1,
      '3.4.23',
      `
eval "$(coordinator env)"
echo "keys: $("$ETCDCTL" get key/ --prefix --print-value-only | tr '\\n' ' ')"
coordinator status
coordinator events | grep rejoinDataGone
coordinator snapshot verify snapshot.db
coordinator --state imported state import state.sealed --passphrase-file passphrase
cmp imported/ca/etcd-root-ca.pem playground/coordinator/ca/etcd-root-ca.pem
echo "imported: $(coordinator --state imported status 2>&1 | head -1)"
"$ETCDCTL" put key/5 lost-by-the-restore
coordinator restore snapshot.db --yes --confirm playground
echo "restored: $("$ETCDCTL" get key/ --prefix --print-value-only | tr '\\n' ' ')"
`,
    );
    expect(stdout).toContain('keys: value-1 value-2 value-3 after-repair');
    expect(stdout).toMatch(/Cluster playground .*: 3 of 3 voters healthy/);
    // The first release recorded this event, so it keeps that release's wording.
    expect(stdout).toContain('the WAL that was in the data dir is gone');
    expect(stdout).toContain('restored: value-1 value-2 value-3 after-repair');
    expect(stdout).toMatch(/imported: Cluster playground/);
  },
);

test.runIf(isRoot)(
  'with format 1, commands advise the certificate renewal and the etcd restart that monitoring needs',
  { tags: 'extended' },
  () => {
    const stdout = runFixture(
      1,
      '3.4.23',
      `
    port=$(sed -n 's/^listen: .*:\\([0-9]*\\).*/\\1/p' playground/etcd0/agent.yaml)
    scrape() {
      curl -s -o metrics -w '%{http_code}' --connect-to ::127.0.0.1: --cacert monitoring/ca.pem \\
        --cert monitoring/monitor.pem --key monitoring/monitor-key.pem https://etcd-agent.invalid:$port/metrics
    }
    ${waitUntilHealthy}
    coordinator monitoring export monitoring || test $? = 3
    echo "exported: $(scrape)"
    coordinator certs renew --due
    echo "renewed: $(scrape)"
    coordinator certs revoke monitor/prometheus --yes
    echo "revoked: $(scrape)"
  `,
      { AGENT: programPaths.agent },
      startAgentsOnly,
    );
    expect(stdout).toMatch(/certs renew --due.*^exported: 000$/ms);
    expect(stdout).toMatch(/^renewed: 200$.*restart --pending.*^revoked: 403$/ms);
  },
);

test.runIf(isRoot)(
  'a CA rotation begun by an earlier release (storage format 2) resumes, and a revoked client stays rejected',
  ({ skip }) => {
    skipWithoutFaketime(skip);
    const stdout = runFixture(
      2,
      '3.5.30',
      `
keys() (eval "$(coordinator env)"; "$ETCDCTL" get key/ --prefix --print-value-only | xargs)
accepts() {
  "$ETCDCTL" --endpoints https://127.0.0.1:$2 --cacert "$COORDINATOR_STATE/ca/etcd-root-ca.pem" \\
    --cert $1/client.pem --key $1/client-key.pem --dial-timeout $3 --command-timeout $3 get key/1 >/dev/null 2>&1
}
members() { (for port in 2410 2411 2412; do accepts $1 $port $2 && echo & done; wait) | wc -l; }
clients() { echo "$1: kept $(members kept 30s), revoked $(members revoked 2s)"; }
echo "keys: $(keys)"
coordinator status || test $? = 3
coordinator audit list
coordinator --state imported state import state.sealed --passphrase-file passphrase
diff -r -x ledger.json imported/ca "$COORDINATOR_STATE/ca"
coordinator --state imported status || test $? = 3
clients opened
coordinator certs rotate-ca --yes
clients rotated
coordinator snapshot list | grep snapshot.db
coordinator certs client kept
coordinator certs rotate-ca --finish --yes
test ! -e "$COORDINATOR_STATE/ca/rotation.json"
coordinator status
clients finished
echo "advice: $(coordinator status 2>&1 | grep -c rotate-ca)"
coordinator restore snapshot.db --yes --confirm playground
echo "restored: $(keys)"
`,
      dayAfterFixture(),
    );
    expect(stdout).toContain('keys: value-1 value-2 value-3 after-snapshot\n');
    expect(stdout).toMatch(/\[caRotation\]\n +next: .* certs rotate-ca/);
    expect(stdout).not.toMatch(/cannot (be )?read|unreadable/);
    expect(stdout).not.toMatch(/certificate \w+: revoked/);
    for (const stage of ['opened', 'rotated']) expect(stdout).toContain(`${stage}: kept 3, revoked 0\n`);
    expect(stdout).toContain('finished: kept 3, revoked 0\n');
    expect(stdout).toContain('restored: value-1 value-2 value-3\n');
    expect(stdout).toContain('advice: 0\n');
  },
);

test.runIf(isRoot)(
  'a settings change left unfinished by an earlier release (storage format 3) is recognized',
  { tags: 'extended' },
  () => {
    const stdout = runFixture(
      3,
      '3.5.30',
      `
    coordinator status || true
    coordinator --state imported state import state.sealed --passphrase-file passphrase
    coordinator snapshot verify snapshot.db
    eval "$(coordinator env)"
    echo "keys: $("$ETCDCTL" get key/ --prefix --print-value-only | xargs)"
    coordinator apply -f edited.yaml --yes
    coordinator status
    echo "changed: $(grep -rl --include etcd.conf 'ETCD_MAX_TXN_OPS=.*1024' playground | wc -l)"
  `,
    );
    expect(stdout).toContain('unfinished change: apply');
    expect(stdout).toContain('changed: 3\n');
    expect(stdout).toContain('keys: value-1 value-2 value-3 after-snapshot\n');
  },
);

test.runIf(isRoot)(
  "a CA rotation begun by an earlier release (storage format 4) can be aborted after importing that release's state export",
  { tags: 'extended' },
  ({ skip }) => {
    skipWithoutFaketime(skip);
    const stdout = runFixture(
      4,
      '3.5.30',
      `
    export COORDINATOR_STATE=$PWD/imported
    coordinator state import state.sealed --passphrase-file passphrase
    coordinator certs rotate-ca --abort --yes
    cmp kept/ca.pem imported/ca/etcd-root-ca.pem
    coordinator snapshot verify snapshot.db
    keys() {
      "$ETCDCTL" --endpoints https://127.0.0.1:2410 --cacert $1/ca.pem --cert $1/client.pem --key $1/client-key.pem \\
        --dial-timeout $2 --command-timeout $2 get key/ --prefix --print-value-only 2>/dev/null | xargs
    }
    echo "kept: $(keys kept 30s), revoked: $(keys revoked 2s)."
  `,
      dayAfterFixture(),
    );
    expect(stdout).toContain('kept: value-1 value-2 value-3 after-snapshot, revoked: .');
  },
);

test.runIf(isRoot)(
  'a cluster from an earlier release (storage format 5) with DNS names, a peer address and separate WAL directories still works',
  { tags: 'extended' },
  () => {
    const stdout = runFixture(
      5,
      '3.5.30',
      `
    keys() (eval "$(coordinator env)"; "$ETCDCTL" get key/ --prefix --print-value-only | xargs)
    echo "keys: $(keys)"
    coordinator --state imported state import state.sealed --passphrase-file passphrase
    coordinator --state imported status
    coordinator restore snapshot.db --yes --confirm playground
    echo "restored: $(keys)"
    readlink playground/etcd0/data/member/wal
  `,
    );
    expect(stdout).toContain('keys: value-1 value-2 value-3 after-snapshot\n');
    expect(stdout).toContain('restored: value-1 value-2 value-3\n');
    expect(stdout).toContain('/tmp/etcd-agent-format-5/wal/etcd0/');
  },
);

test.runIf(isRoot)(
  'a cluster adopted by an earlier release (storage format 6) still works with its plaintext port and password login',
  { tags: 'extended' },
  () => {
    const stdout = runFixture(
      6,
      '3.5.30',
      `
    keys() (eval "$(coordinator env)"; "$ETCDCTL" get key/ --prefix --print-value-only | xargs)
    status() { coordinator "$@" status -o json | tr -d ' \\n'; }
    echo "keys: $(keys)"
    coordinator --state imported state import state.sealed --passphrase-file passphrase
    echo "imported: $(status --state imported | grep -o '"adoption":{"stage":"[a-z]*"')"
    sed -E '/^  (clientCertificates|plaintext|adopted):/d; /^    (listenClient|keepCertificates|trust.*Ca):|127.0.0.2/d' playground/cluster.yaml > hardened.yaml
    coordinator apply -f hardened.yaml --yes
    echo "hardened: $(keys) $(status | grep -o '"hardening":[^,]*')"
  `,
    );
    expect(stdout).toContain('keys: value-1 value-2 value-3 after-snapshot\n');
    expect(stdout).toContain('imported: "adoption":{"stage":"taken"\n');
    expect(stdout).toContain('hardened: value-1 value-2 value-3 after-snapshot "hardening":[]\n');
  },
);

test.runIf(isRoot && hasS3)(
  'format 7 opens with its bucket and recovery file, and uploads continue',
  { tags: 'extended' },
  () => {
    const stdout = runFixture(
      7,
      '3.5.30',
      `
    ${serveBucket}
    etcdctl() (eval "$(coordinator env)"; "$ETCDCTL" "$@")
    export COORDINATOR_RECOVERY_FILE=recovery.txt
    coordinator --state imported state import s3:latest --credentials-file s3.ini
    etcdctl del key/2
    coordinator data restore key/ --from s3:20261226T024018Z-rev10-etcd1 --yes
    echo "keys: $(etcdctl get key/ --prefix --print-value-only | xargs)"
    coordinator snapshot upload
    coordinator backup verify
    echo "topology: $(coordinator --state imported topology | grep -c -e emergencyRetention -e credentialsFile)"
  `,
      { RCLONE: rcloneBinary() },
    );
    expect(stdout).toContain('keys: value-1 value-2 value-3 after-snapshot\n');
    expect(stdout).toContain('topology: 2\n');
  },
);

test.runIf(isRoot)(
  'metrics certificates and a webhook from an earlier release (storage format 8) still work, and its agent CA rotation completes',
  { tags: 'extended' },
  () => {
    const stdout = runFixture(
      8,
      '3.5.30',
      `
    setpriv --pdeathsig KILL "$NODE" -e "http.createServer((q, a) => { console.log(q.url); a.end(); }).listen(9000, '127.0.0.1', () => console.log('ready'))" > posted 2>&1 &
    timeout 60 sh -c 'until grep -qs ready posted; do sleep 0.2; done'
    scrape() {
      curl -sS -o metrics -w '%{http_code}' --connect-to ::127.0.0.1: --cacert "$COORDINATOR_STATE/ca/agent-ca.pem" \\
        --cert $1/monitor.pem --key $1/monitor-key.pem https://etcd-agent.invalid:29706/metrics
    }
    echo "keys: $(eval "$(coordinator env)"; "$ETCDCTL" get key/ --prefix --print-value-only | xargs)"
    echo "opened: kept $(scrape kept), revoked $(scrape revoked)"
    coordinator webhook test
    echo "posted to: $(sort -u posted | grep /)"
    coordinator --state imported state import state.sealed --passphrase-file passphrase
    cmp imported/ca/monitors.json "$COORDINATOR_STATE/ca/monitors.json"
    coordinator snapshot verify snapshot.db
    cp -r kept previous
    coordinator monitoring export kept
    coordinator certs rotate-ca --finish --yes
    echo "rotated: kept $(scrape kept), previous $(scrape previous)"
  `,
    );
    expect(stdout).toContain('keys: value-1 value-2 value-3\n');
    expect(stdout).toContain('opened: kept 200, revoked 403\n');
    expect(stdout).toContain('posted to: /fixture\n');
    expect(stdout).toContain('rotated: kept 200, previous 401\n');
  },
);

test.runIf(isRoot)(
  'data in on-disk format 9 opens after a restore, and keeps its snapshot history',
  { tags: 'extended' },
  () => {
    const stdout = runFixture(
      9,
      '3.5.30',
      `
    keys() (eval "$(coordinator env)"; "$ETCDCTL" get key/ --prefix --print-value-only | xargs)
    echo "keys: $(keys)"
    coordinator audit list
    coordinator --state imported state import state.sealed --passphrase-file passphrase
    grep emergencyRetention imported/cluster.yaml
    coordinator snapshot verify snapshot.db
    history=playground/etcd0/agent/snapshot-history.json
    tar -xOzf "$ARCHIVE" --wildcards "*/$history" | cmp - $history
    coordinator restore undo --yes --confirm playground
    echo "undone: $(keys)"
  `,
    );
    expect(stdout).toContain('keys: value-1 value-2 value-3\n');
    expect(stdout).toContain('emergencyRetention: auto');
    expect(stdout).toContain('undone: value-1 value-2 value-3 lost-by-the-restore\n');
  },
);

test.runIf(isRoot && hasS3)(
  'format 10 opens, and its log archive replays to a point in time on the hosts and in the bucket',
  { tags: 'extended' },
  () => {
    const stdout = runFixture(
      10,
      '3.5.30',
      `
    ${serveBucket}
    etcdctl() (eval "$(coordinator env)"; "$ETCDCTL" "$@")
    keys() { etcdctl get key/ --prefix --print-value-only | xargs; }
    export COORDINATOR_RECOVERY_FILE=recovery.txt
    echo "keys: $(keys)"
    coordinator data log key/
    coordinator --state imported state import state.sealed --passphrase-file passphrase
    coordinator --state imported topology
    coordinator snapshot verify snapshot.db
    etcdctl del key/ --prefix
    coordinator data restore key/ --from etcd1:playground-20261227T202222Z-rev10.snapshot.db --until 2026-12-27T20:22:41Z --yes
    echo "from a host: $(keys)"
    etcdctl del key/ --prefix
    coordinator data restore key/ --from s3:20261227T202222Z-rev10-etcd1 --until 17 --yes
    echo "from the bucket: $(keys)"
    coordinator apply -f playground/cluster.yaml --converge --yes
  `,
      { RCLONE: rcloneBinary() },
    );
    expect(stdout).toContain('keys: value-1 value-3 after-snapshot after-delete\n');
    expect(stdout).toMatch(/^2026-12-27T20:22:4\dZ +16 +delete +root +key\/2$/m);
    for (const setting of ['slowThreshold: 5s', 'moveSlowLeader: false', 'continuous: true'])
      expect(stdout).toContain(setting);
    expect(stdout).toContain('from a host: value-1 value-2 value-3 after-snapshot\n');
    expect(stdout).toContain('from the bucket: value-1 value-3 after-snapshot after-delete\n');
  },
);

test.runIf(isRoot)(
  'format 11 opens after a restore that paused Patroni, and the restore can be undone',
  { tags: 'extended' },
  () => {
    const stdout = runFixture(
      11,
      '3.5.30',
      `
    values() (eval "$(coordinator env)"; "$ETCDCTL" get "$1" --prefix --print-value-only | xargs)
    echo "keys: $(values key/)"
    echo "config: $(values /service/pg/config)"
    coordinator audit list -o json
    coordinator --state imported state import state.sealed --passphrase-file passphrase
    grep pausedPatroni imported/bootstrap.json
    coordinator snapshot verify snapshot.db
    coordinator restore undo --yes --confirm playground
    echo "undone: $(values key/)"
  `,
    );
    expect(stdout).toContain('keys: value-1 value-2 value-3\n');
    expect(stdout).toMatch(/^config: .*pause:true/m);
    expect(stdout).toContain('"restoredRevision": "15"');
    expect(stdout).toContain('undone: value-1 value-2 value-3 lost-by-the-restore\n');
  },
);

test.runIf(isRoot)(
  'format 12 opens with its damaged backups and an open dispute, which the operator can settle',
  { tags: 'extended' },
  () => {
    const stdout = runFixture(
      12,
      '3.5.30',
      `
    values() (eval "$(coordinator env)"; "$ETCDCTL" get "$1" --prefix --print-value-only | xargs)
    echo "keys: $(values key/)"
    coordinator explain etcd0 || test $? = 3
    coordinator snapshot list -o json
    coordinator --state imported state import state.sealed --passphrase-file passphrase
    grep configDigests imported/bootstrap.json
    coordinator snapshot verify snapshot.db
    coordinator member move-leader etcd0
    for node in etcd1 etcd2; do coordinator member replace $node --yes; done
    echo "settled: $(values disputed)"
  `,
    );
    expect(stdout).toContain('keys: value-1 value-2 value-3 after-snapshot\n');
    expect(stdout).toContain('to keep the data of etcd0');
    expect(stdout).toContain('"kind": "altered"');
    expect(stdout).toContain('settled: first-second\n');
  },
);

test.runIf(isRoot)(
  'format 13 opens with its shared snapshot directory and a retired node, and its rotation of stolen CAs completes',
  { tags: 'extended' },
  () => {
    const stdout = runFixture(
      13,
      '3.5.30',
      `
    keys() (eval "$(coordinator env)"; "$ETCDCTL" get key/ --prefix --print-value-only | xargs)
    # The playground neither configures nor starts the agent of a node that has left the topology.
    retired=playground/etcd3
    sed -i "s|^etcdBinary:.*|etcdBinary: $ETCD|" $retired/agent.yaml
    setpriv --pdeathsig KILL "$NODE" "$AGENT" run --config $retired/agent.yaml > agent.log 2>&1 &
    agent=$!
    echo "keys: $(keys)"
    coordinator status || test $? = 3
    coordinator --state imported state import state.sealed --passphrase-file passphrase
    cmp imported/ca/rotation.json "$COORDINATOR_STATE/ca/rotation.json"
    coordinator snapshot list
    coordinator snapshot verify snapshot.db
    coordinator certs rotate-ca --yes
    test ! -e "$COORDINATOR_STATE/ca/rotation.json"
    # The quarantined WALs could otherwise stand in for the archive.
    rm -r playground/etcd?/data.quarantine-*
    coordinator restore etcd1:playground-20270103T120730Z-rev27.snapshot.db --until 30 --yes --confirm playground
    echo "restored: $(keys)"
    # The scheduled snapshots may still be overdue, because the fixture is older than their interval.
    coordinator status || test $? = 3
    echo "left behind: $(cat playground/etcd0/data/notes.txt)"
    "$NODE" "$AGENT" status --config $retired/agent.yaml
    kill $agent
    wait $agent
    test ! -e $retired/agent/etcd.log
  `,
      { AGENT: programPaths.agent },
    );
    expect(stdout).toContain('keys: value-1 value-2 value-3 after-restore\n');
    expect(stdout).toContain('CA rotation (etcd, peer, agent), stage issuing');
    expect(stdout).toContain("/previous-backups still has 1 of this node's snapshots");
    expect(stdout).toMatch(/^quarantined data: .* on etcd0/m);
    for (const node of ['etcd0', 'etcd1', 'etcd2'])
      expect(stdout).toMatch(new RegExp(`^${node} .*-31 +before a restore; name ${node}:`, 'm'));
    expect(stdout).not.toContain('the owner is uncertain');
    expect(stdout).toContain('restored: value-1 value-3 after-snapshot\n');
    const finished = stdout.slice(stdout.indexOf('\nrestored: '));
    expect(finished).toContain('3 of 3 voters healthy');
    expect(finished).not.toMatch(/\[(caRotation|changeUnfinished)\]/);
    expect(stdout).toContain('left behind: written by another program\n');
    expect(stdout).toContain('[nodeRetired]');
    expect(stdout).toMatch(/^etcd +inactive$/m);
  },
);

test.runIf(isRoot)(
  'format 14 opens with its past outage, and the member with a rolled-back disk stays stopped until it is replaced',
  { tags: 'extended' },
  () => {
    const stdout = runFixture(
      14,
      '3.5.30',
      `
    keys() (eval "$(coordinator env)"; "$ETCDCTL" get key/ --prefix --print-value-only | xargs)
    for attempt in $(seq 60); do
      coordinator status > status.txt 2>&1 || true
      if grep -q '2 of 3 voters healthy' status.txt && grep -q diskRolledBack status.txt; then break; fi
      sleep 1
    done
    cat status.txt
    echo "keys: $(keys)"
    coordinator events --limit 1000 || test $? = 3
    coordinator --state imported state import state.sealed --passphrase-file passphrase
    cmp imported/ca/etcd-root-ca.pem "$COORDINATOR_STATE/ca/etcd-root-ca.pem"
    coordinator snapshot verify snapshot.db
    coordinator member replace etcd2 --yes
    echo "replaced: $(coordinator status 2>&1 | head -1)"
    coordinator restore snapshot.db --yes --confirm playground
    echo "restored: $(keys)"
  `,
      { AGENT: programPaths.agent },
      startAgentsOnly,
    );
    expect(stdout).toMatch(/^etcd2: .*\[diskRolledBack\]$/m);
    expect(stdout).toContain('keys: value-1 value-2 value-3 after-snapshot\n');
    expect(stdout).toContain('the cluster did not serve for 16 to 23 s');
    expect(stdout).toMatch(/^replaced: .*3 of 3 voters healthy/m);
    expect(stdout).toContain('restored: value-1 value-2 value-3\n');
  },
);

test.runIf(isRoot)(
  "format 15 opens with the agents' copies of the state, and its outdated directory takes a colleague's certificate",
  { tags: 'extended' },
  () => {
    const stdout = runFixture(
      15,
      '3.5.30',
      `
    keys() (eval "$(coordinator env)"; "$ETCDCTL" get key/ --prefix --print-value-only | xargs)
    clients() { coordinator "$@" certs list | grep -Eo '^(first|second|third)' | sort | xargs; }
    ${waitUntilHealthy}
    echo "keys: $(keys)"
    coordinator --state sealed state import state.sealed --passphrase-file passphrase
    echo "exported: $(clients --state sealed)"
    coordinator --state copy state import playground/etcd1/agent/coordinator.state --recovery-file recovery.txt
    echo "copied: $(clients --state copy)"
    coordinator certs client third --out third || echo "outdated: $?"
    coordinator state refresh
    coordinator certs client third --out third
    coordinator --state colleague state refresh
    echo "shared: $(clients --state colleague)"
    coordinator backup verify --recovery-file recovery.txt
    coordinator restore snapshot.db --yes --confirm playground
    echo "restored: $(keys)"
  `,
      { AGENT: programPaths.agent },
      startAgentsOnly,
    );
    expect(stdout).toContain('keys: value-1 value-2 value-3 after-snapshot\n');
    expect(stdout).toContain('exported: first second\n');
    expect(stdout).toContain('copied: first second\n');
    expect(stdout).toContain('outdated: 6\n');
    expect(stdout).toContain('shared: first second third\n');
    expect(stdout).toContain('restored: value-1 value-2 value-3\n');
  },
);

test.runIf(isRoot)('format 16 opens with its drain, past outage, safety snapshot and state history', () => {
  const stdout = runFixture(
    16,
    '3.5.30',
    `
    values() (eval "$(coordinator env)"; "$ETCDCTL" get "$1" --prefix --print-value-only | xargs)
    clients() { coordinator "$@" certs list | grep -Eo '^(first|second|third)' | sort | xargs; }
    agent() { "$NODE" "$AGENT" "$@" --config playground/etcd2/agent.yaml; }
    ${waitUntilHealthy}
    echo "keys: $(values key/)"
    coordinator restart etcd0 --yes || echo "drained: $?"
    agent drain --end
    coordinator monitoring export monitoring
    port=$(sed -n 's/^listen: .*://p' playground/etcd0/agent.yaml)
    curl -sS --connect-to ::127.0.0.1: --cacert monitoring/ca.pem --cert monitoring/monitor.pem \\
      --key monitoring/monitor-key.pem https://etcd-agent.invalid:$port/metrics | grep cluster_outage
    coordinator snapshot list
    coordinator data restore deleted/ --from playground-*.snapshot.db --yes
    echo "undeleted: $(values deleted/)"
    coordinator --state sealed state import state.sealed --passphrase-file passphrase
    echo "exported: $(clients --state sealed)"
    coordinator certs client third --out third
    coordinator --state colleague state refresh || test $? = 3
    coordinator --state colleague state import colleague/newer.state --recovery-file rotated.txt
    echo "shared: $(clients --state colleague)"
    coordinator backup verify --recovery-file rotated.txt
    coordinator restore snapshot.db --yes --confirm playground
    echo "restored: $(values key/)"
  `,
    { AGENT: programPaths.agent },
    `${renewDrain}${startAgentsOnly}`,
  );
  expect(stdout).toContain('keys: value-1 value-2 value-3 after-snapshot\n');
  expect(stdout).toMatch(/etcd2 is drained.*^drained: 6$/ms);
  expect(stdout).toMatch(/^etcd_agent_cluster_outage_end_timestamp_seconds 1799537994/m);
  expect(stdout).toMatch(/^here .*-rev12\.snapshot\.db /m);
  expect(stdout).toContain('undeleted: in-the-safety-snapshot\n');
  expect(stdout).toContain('exported: first second\n');
  expect(stdout).toContain('shared: first second third\n');
  expect(stdout).toContain('restored: value-1 value-2 value-3\n');
});

/** For fixtures 2 and 4. etcd uses the real clock, and its certificates last until 2116. */
function dayAfterFixture() {
  return skewedClockEnv(`${Math.round((Date.parse('2020-01-02T00:00:00Z') - Date.now()) / 1_000)}s`);
}
