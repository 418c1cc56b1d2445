/** Prometheus and Alertmanager in the operator's network namespace, with the exported rules and the default timers. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { prometheusBinary, prometheusHome } from '../../worlds/prometheus/binaries.js';
import { cleanEnvironment, mustRun } from './commands.js';
import type { Lab } from './lab.js';
import { labNamespace, runDir } from './paths.js';
import type { WebhookReceiver } from './webhook.js';

const prometheusAddress = '127.0.0.1:9090';
const alertmanagerAddress = '127.0.0.1:9093';

export interface Alerting {
  /** Returns the samples as promtool prints them, one to a line. */
  query(expression: string): Promise<string>;
  stop(): Promise<void>;
  readonly isRunning: boolean;
}

/** Alertmanager posts its pages to `receiver`. */
export async function startAlerting(lab: Lab, { settings }: WebhookReceiver): Promise<Alerting> {
  const home = join(runDir, 'monitoring');
  await lab.expect(0, 'monitoring', 'export', home);
  const alerting = { alertmanagers: [{ static_configs: [{ targets: [alertmanagerAddress] }] }] };
  appendFileSync(join(home, 'prometheus.yml'), `alerting: ${JSON.stringify(alerting)}\n`);
  const webhook = {
    url: readFileSync(settings.urlFile, 'utf8').trim(),
    http_config: { tls_config: { ca_file: settings.caFile } },
  };
  const route = { receiver: 'test', group_by: ['...'] };
  writeFileSync(
    join(home, 'alertmanager.yml'),
    JSON.stringify({ route, receivers: [{ name: 'test', webhook_configs: [webhook] }] }),
  );
  const start = (name: 'prometheus' | 'prometheus-alertmanager', ...flags: string[]): ChildProcess => {
    const log = openSync(join(home, `${name}.log`), 'a');
    // Debian's Alertmanager reads its templates from /usr/share.
    const script = 'mount --bind "$0/usr/share" /usr/share && exec setpriv --pdeathsig KILL "$@"';
    const words = [
      'netns',
      'exec',
      labNamespace,
      'unshare',
      '--mount',
      'sh',
      '-c',
      script,
      prometheusHome,
      prometheusBinary(name),
    ];
    return spawn('ip', [...words, ...flags], {
      cwd: home,
      env: cleanEnvironment,
      stdio: ['ignore', log, log],
    });
  };
  const servers = [
    start(
      'prometheus',
      '--config.file=prometheus.yml',
      '--storage.tsdb.path=samples',
      `--web.listen-address=${prometheusAddress}`,
    ),
    start(
      'prometheus-alertmanager',
      '--config.file=alertmanager.yml',
      '--storage.path=alerts',
      `--web.listen-address=${alertmanagerAddress}`,
      '--cluster.listen-address=',
    ),
  ];
  const running = () =>
    servers.filter(({ exitCode, signalCode }) => exitCode === null && signalCode === null);
  const promtool = ['netns', 'exec', labNamespace, prometheusBinary('promtool')];
  return {
    query: async (expression) =>
      (
        await mustRun('ip', [...promtool, 'query', 'instant', `http://${prometheusAddress}`, expression])
      ).trim(),
    get isRunning() {
      return running().length === servers.length;
    },
    async stop() {
      await Promise.all(running().map((server) => server.kill('SIGKILL') && once(server, 'exit')));
    },
  };
}
