/** Adopts a cluster whose unit is not etcd.service and whose WAL has its own disk, including a node that fails. */

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { pollUntilMatches } from './lab/commands.js';
import type { LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { runDir } from './lab/paths.js';
import { adoptOptions, inspectAndInit, installAgents, withoutAgent } from './layouts/agents.js';
import { hostConfigFootprint } from './layouts/footprint.js';
import { kubesprayLayout } from './layouts/kubespray.js';
import { endpointsHealthy, type UnmanagedCluster } from './layouts/layout.js';
import { memberProcesses } from './layouts/scenario.js';
import { WriterProcess } from './layouts/writer.js';

const forcingDropIn = '/etc/systemd/system/etcd3.service.d/rescue.conf';

await hostSuite(withoutAgent, adoptOtherUnit);

function adoptOtherUnit(lab: Lab): void {
  // Kubespray numbers its members from 1.
  const [first, second] = lab.hosts as [LabHost, LabHost];
  let cluster: UnmanagedCluster;
  let writer: WriterProcess;
  let original: string[];
  afterAll(() => writer?.close());

  async function coordinator(code: number, ...args: string[]) {
    const output = await lab.coordinator([...args, '-o', 'json'], { cwd: runDir });
    // The failure summary shows the first lines of this message, and the failed guards from stdout.
    expect(output.code, `coordinator ${args.join(' ')}\n${output.stderr}${output.stdout}`).toBe(code);
    return { ...output, json: () => JSON.parse(output.stdout) };
  }
  const adopt = (code: number, ...args: string[]) =>
    coordinator(code, 'adopt', ...args, '--yes', ...adoptOptions(cluster.admin));
  const units = (host: LabHost, script: string) =>
    host.must('sh', '-ec', `cd /etc/systemd/system; ${script}; systemctl daemon-reload`);
  const files = async () => (await hostConfigFootprint(lab, cluster)).filter((line) => !/ \w+=/.test(line));

  test('a cluster to adopt is set up with its members running as etcd3.service and the WAL on a separate mount', async () => {
    cluster = { ...(await kubesprayLayout(lab)), dataDirs: ['/var/lib/etcd', '/mnt/wal'] };
    const convert = `systemctl disable --now etcd; mv etcd.service etcd3.service
      sed -i '/^.Unit.$/a Conflicts=etcd.service' etcd3.service
      mkdir /mnt/wal; mount -t tmpfs wal /mnt/wal; mv /var/lib/etcd-wal /mnt/wal/etcd
      sed -i s,/var/lib/etcd-wal,/mnt/wal/etcd, /etc/etcd.env; systemctl enable etcd3; systemctl start --no-block etcd3`;
    await lab.onAll((host) => units(host, convert));
    await endpointsHealthy(lab, cluster.admin);
    await inspectAndInit(lab, cluster.admin);
    await installAgents(lab);
    writer = new WriterProcess(cluster.application);
  });

  test('a host that is not adopted may not go down until its etcd has stopped', async () => {
    const drain = (user = 'root') => second.run('runuser', '-u', user, '--', 'etcd-agent', 'drain');
    expect(await drain()).toMatchObject({ code: 6, stderr: expect.stringContaining('does not manage it') });
    expect((await drain('nobody')).stderr).toContain('sudo etcd-agent drain');
    await second.must('systemctl', 'stop', 'etcd3');
    expect(await drain()).toMatchObject({ code: 0, stdout: expect.stringContaining('no etcd member') });
    await second.must('systemctl', 'start', 'etcd3');
    await endpointsHealthy(lab, cluster.admin);
  });

  test('adoption is refused if a drop-in that systemd has not loaded yet enables force-new-cluster', async () => {
    await second.must('mkdir', '/etc/systemd/system/etcd3.service.d');
    second.write(forcingDropIn, '[Service]\nEnvironment=ETCD_FORCE_NEW_CLUSTER=true\n');
    expect((await adopt(6, 'take', 'etcd1')).stderr).toContain('force-new-cluster');
    await units(second, 'rm -r etcd3.service.d');
  });

  test('adoption is refused if another running service requires the old etcd unit and would stop with it', async () => {
    await units(
      second,
      `printf '[Unit]\\nRequires=etcd3.service\\n[Service]\\nExecStart=/bin/sleep 999\\n' >app.service; systemctl start app`,
    );
    expect((await adopt(6, 'take', 'etcd1')).stderr).toContain('app.service');
    await units(second, 'systemctl stop app; rm app.service');
  });

  test("if etcd fails to start under the agent during adoption, the node's files and the coordinator's state are rolled back", async () => {
    await units(
      first,
      `mkdir etcd.service.d; printf '[Service]\\nInaccessiblePaths=/mnt/wal\\n' >etcd.service.d/broken.conf`,
    );
    const before = await files();
    const topology = readFileSync(join(lab.stateDir, 'cluster.yaml'), 'utf8');
    await adopt(1, 'take', 'etcd1');
    expect(await files()).toEqual(before);
    expect(readFileSync(join(lab.stateDir, 'cluster.yaml'), 'utf8')).toBe(topology);
    expect(existsSync(join(lab.stateDir, 'bootstrap.json'))).toBe(false);
    await units(first, 'rm -r etcd.service.d');
    original = await files();
  });

  test('a partly adopted cluster raises no false alarms and allows snapshots, but refuses restarts and resets', async () => {
    await adopt(0, 'take', 'etcd1');
    expect((await coordinator(3, 'status')).json()).toMatchObject({
      adoption: { stage: 'taking', taken: ['etcd1'] },
      members: [{ health: 'healthy' }, { health: 'notTaken' }, { health: 'notTaken' }],
      advice: [],
      tlsFailures: [],
    });
    await coordinator(0, 'snapshot', 'save');
    await coordinator(6, 'bootstrap', '--reset', '--yes');
    await coordinator(6, 'restart', '--yes');
    await coordinator(6, 'adopt', 'finish', '--yes');
    await adopt(0, 'take');
    const { events } = (await coordinator(0, 'events')).json() as {
      events: { kind: string; rule: string }[];
    };
    expect(
      events.filter(({ kind, rule }) => kind === 'failed' || /^(hostSilent|quorumLost)/.test(rule)),
    ).toEqual([]);
  });

  test('after a rolling restart, the adopt undo command restores the original files of all nodes, even from an outdated state export', async () => {
    const passphrase = ['--passphrase-file', join(runDir, 'passphrase')];
    writeFileSync(passphrase[1]!, 'correct horse battery staple');
    await coordinator(0, 'state', 'export', 'state.sealed', ...passphrase);
    await coordinator(0, 'restart', '--yes');
    expect((await adopt(6, 'undo', 'etcd3')).stderr).toContain('remove BindsTo=etcd.service');
    await lab.onAll((host) => host.must('systemctl', 'stop', 'lab-bound'));
    await adopt(0, 'undo', 'etcd3');
    await second.must('sh', '-c', 'echo ETCD_FORCE_NEW_CLUSTER=true >>/etc/etcd.env');
    expect((await adopt(6, 'undo')).stderr).toContain('remove force-new-cluster from /etc/etcd.env');
    await second.must('sed', '-i', '$d', '/etc/etcd.env');
    rmSync(lab.stateDir, { recursive: true });
    await coordinator(0, 'state', 'import', 'state.sealed', ...passphrase);
    await adopt(0, 'undo');
    expect(await files()).toEqual(original);
    expect((await second.run('etcd-agent', 'drain')).code).toBe(6);
    await adopt(0, 'take');
  });

  test('after the adoption is finished, the old unit is masked', async () => {
    await coordinator(0, 'adopt', 'finish', '--yes');
    for (const verb of ['enable', 'restart'])
      expect((await first.run('systemctl', verb, 'etcd3')).stderr).toContain('masked');
    expect(await memberProcesses(first)).toEqual([expect.stringMatching(/^etcd /)]);
    await coordinator(0, 'state', 'refresh');
    await writer.verify();
  });

  test('a replaced member keeps its WAL on the separate disk', async () => {
    await coordinator(0, 'bootstrap', '--yes');
    await coordinator(0, 'member', 'replace', 'etcd2', '--yes');
    expect(await second.must('readlink', '/var/lib/etcd/member/wal')).toMatch(/^\/mnt\/wal\/etcd-wal-/);
    await writer.verify();
  });

  test('without any edit of the topology, the adopted cluster takes snapshots and archives its writes', async () => {
    const listed = async () => (await lab.coordinator(['snapshot', 'list', '-o', 'json'])).stdout;
    await pollUntilMatches(/\.snapshot\.db/, listed);
    const archived = () => second.must('find', '/var/lib/etcd-agent/snapshots', '-type', 'f');
    await pollUntilMatches(/-rev\d+-\d+\.log/, archived);
  });
}
