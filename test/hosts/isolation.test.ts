/**
 * Follows the README and docs/guides/patroni.md: two current Patroni clusters and a third application share one etcd, after
 * one command each. The tests run in order.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ManualPage } from '../support/manual/page.js';
import { needs } from '../tools/needs.js';
import { pollUntil, waitMsMax } from './lab/commands.js';
import { uninstallEtcdAndTools } from './lab/etcd-packages.js';
import type { LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { fiveHostNames } from './lab/paths.js';
import { PatroniHosts } from './lab/patroni-hosts.js';
import { setUpFromGuide } from './lab/patroni-setup.js';
import { type LabMirror, startLabMirror } from './lab/release-mirror.js';
import { prepareOperatorHost, replayShellBlock } from './lab/replay.js';
import { mainPid, waitForNewPid } from './lab/services.js';

const readme = new ManualPage('README.md');

/** Prints the gateway's answer to each request, with the login if one is given and then without it. */
const gatewayScript = `
import base64, http.client, json, ssl, sys
address, directory, key, *login = sys.argv[1:]
tls = ssl.create_default_context(cafile=directory + '/ca.pem')
tls.load_cert_chain(directory + '/client.pem', directory + '/client-key.pem')
def post(path, body, token=None):
    connection = http.client.HTTPSConnection(address, 2379, context=tls)
    connection.request('POST', '/v3/' + path, json.dumps(body), {'authorization': token} if token else {})
    return connection.getresponse().read(500).decode().replace('\\n', ' ')
tokens = [json.loads(post('auth/authenticate', dict(name=login[0], password=login[1])))['token']] if login else []
member = {'peerURLs': ['https://127.0.0.1:1'], 'isLearner': True}
for token in tokens + [None]:
    for path, body in [('kv/range', {'key': base64.b64encode(key.encode()).decode()}), ('maintenance/snapshot', {}), ('cluster/member/add', member)]:
        print(post(path, body, token))
`;

if (needs('etcd 3.6.18'))
  await hostSuite(uninstallEtcdAndTools, defineTests, {
    release: 'bookworm',
    names: fiveHostNames,
    equip: () => ({ layers: ['patroni', 'newestPatroni'], checkout: 'no' }),
  });

function defineTests(lab: Lab): void {
  const [operator, etcd1, etcd2, etcd3, etcd4] = lab.hosts as [LabHost, LabHost, LabHost, LabHost, LabHost];
  const databases = [
    new PatroniHosts('db1', etcd1, etcd3, operator),
    new PatroniHosts('db2', etcd2, etcd4, operator),
  ];
  const prefixes = { db1: '/service/db1/', db2: '/service/db2/', billing: '/billing/' };
  const endpoints = [operator, etcd1, etcd2].map(({ address }) => `https://${address}:2379`).join();
  const run = (line: string) => replayShellBlock(operator, line);
  const etcdctlAs = (name: string) =>
    `/usr/local/lib/etcd-agent/etcd/current/etcdctl --endpoints ${endpoints} --command-timeout 30s --dial-timeout 30s --cacert /root/${name}/ca.pem --cert /root/${name}/client.pem --key /root/${name}/client-key.pem`;
  const billingLog = async () =>
    (await operator.must('cat', '/root/billing.log')).split('\n').filter((line) => /^(OK|Error)/.test(line));
  let mirror: LabMirror;

  async function expectNoFailedWrite(): Promise<void> {
    const before = (await billingLog()).length;
    await Promise.all(databases.map((each) => each.expectUndisturbed()));
    const log = await billingLog();
    expect(log.length).toBeGreaterThan(before);
    expect(log.filter((line) => line !== 'OK')).toEqual([]);
  }

  beforeAll(async () => {
    mirror = await startLabMirror(lab.hosts, ['3.6.18']);
    mirror.trustOn(operator);
    await prepareOperatorHost(lab, operator);
  });
  afterAll(() => mirror?.stop());

  test('three applications run after one command each', async () => {
    for (const command of ['apt-get install', 'coordinator template'])
      await run(mirror.adapt(readme.step(command, { section: 'create-a-cluster' }).text));
    for (const database of databases) await setUpFromGuide(operator, database);
    await run('coordinator certs client billing --prefix /billing/');
    // The put is idempotent, so one that a stopping member has cut off is repeated once, as any client must.
    const put = `${etcdctlAs('billing')} put /billing/last x`;
    await operator.must(
      'systemd-run',
      '--unit=billing',
      'sh',
      '-c',
      `while :; do { ${put} 2>/dev/null || ${put}; } >> /root/billing.log 2>&1; sleep 0.5; done`,
    );
    await expect
      .poll(() => operator.run('grep', '-q', 'OK', '/root/billing.log'), { timeout: waitMsMax })
      .toMatchObject({ code: 0 });
    await expectNoFailedWrite();
    await run('coordinator status');
  });

  test.each(Object.keys(prefixes))(
    "%s is denied the others' keys, a snapshot and a membership change",
    async (name) => {
      const password = (
        await operator.run('sed', '-n', 's/^  password: //p', `/root/${name}.yml`)
      ).stdout.trim();
      const login = password === '' ? [] : [name, password];
      const etcdctl = (args: string) =>
        operator.run('sh', '-c', `${etcdctlAs(name)} ${password && `--user ${login.join(':')}`} ${args}`);
      const memberId = (await etcdctl('member list')).stdout.split(',')[0];
      for (const [owner, prefix] of Object.entries(prefixes)) {
        if (owner === name) {
          expect((await etcdctl(`get --prefix ${prefix}`)).stdout).toContain(prefix);
          continue;
        }
        for (const args of [`get --prefix ${prefix}`, `put ${prefix}leader x`])
          expect((await etcdctl(args)).stderr, args).toContain('permission denied');
        const answers = await operator.must(
          'python3',
          '-c',
          gatewayScript,
          etcd1.address,
          `/root/${name}`,
          `${prefix}leader`,
          ...login,
        );
        const denial = expect.stringMatching(/permission denied|user name not found|CommonName of client/);
        expect(answers.trim().split('\n')).toEqual(Array(password === '' ? 3 : 6).fill(denial));
      }
      expect((await etcdctl(`member remove ${memberId}`)).stderr).toContain('permission denied');
      const snapshot = `${etcdctlAs(name).replace(endpoints, endpoints.split(',')[0]!)} ${password && `--user ${login.join(':')}`} snapshot save /tmp/stolen.db`;
      expect((await operator.run('sh', '-c', snapshot)).stderr).toContain('permission denied');
    },
  );

  test('no write fails during a rolling restart', async () => {
    expect(await run('coordinator restart --yes')).not.toContain('Patroni');
    await expectNoFailedWrite();
  });

  test('no write fails during the repair of a wiped member', async () => {
    const pid = await mainPid(etcd1, 'etcd');
    await etcd1.sh(`mv /var/lib/etcd/default.etcd/member /var/lib/wiped; kill -KILL ${pid}`);
    await waitForNewPid(etcd1, 'etcd', pid, waitMsMax);
    await pollUntil('a healthy cluster', waitMsMax, async () => {
      const { code, stdout } = await operator.run('coordinator', 'status');
      return code === 0 ? { value: true } : { notYet: stdout };
    });
    expect(await run('coordinator events')).toContain('rejoinDataGone');
    await expectNoFailedWrite();
  });

  test('no write fails while a drained host restarts its etcd', async () => {
    await etcd2.sh('etcd-agent drain && systemctl restart etcd && etcd-agent drain --end');
    await expectNoFailedWrite();
  });
}
