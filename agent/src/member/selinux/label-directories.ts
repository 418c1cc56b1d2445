/**
 * Labels etcd's directories before each start. Once is not enough: a repair or a restore replaces the data directory,
 * and the new directory inherits the label of its parent.
 */
import { dirname, join } from 'node:path';
import {
  describeProgramResult,
  type EtcdUnit,
  runProgram,
  type ServiceManager,
  type TransientUnits,
  transientUnits,
} from '@etcd-agent/platform';
import { pathSchema, type SelinuxLabel, selinuxFileContextPattern } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { type CommandRunner, readSelinuxLabel, type SelinuxPathRole, selinuxMode } from './labels.js';

type Host = Pick<AgentHost, 'files' | 'log' | 'paths'>;

const relabelMsMax = 30_000;
/** semanage rebuilds the whole policy, which takes from seconds to minutes. */
const semanageMsMax = 900_000;

/** Returns a service manager that labels the directories of the installed unit before it starts etcd. */
export function withSelinuxLabels<T extends ServiceManager>(
  services: T,
  host: Host,
  tools: { readonly run: CommandRunner; readonly transient: TransientUnits } = {
    run: runProgram,
    transient: transientUnits(),
  },
): T {
  let unit: EtcdUnit | undefined;
  /** semanage locks the policy store, so rules are added one at a time. */
  let rules = Promise.resolve();
  const queued = new Set<string>();

  return {
    ...services,
    install(next) {
      unit = next;
      return services.install(next);
    },
    async start() {
      // A labeling failure does not prevent the start, which may still succeed. `coordinator check` reports the labels.
      for (const [role, path] of unit === undefined ? [] : directoriesOf(unit))
        await label(role, path).catch((error: unknown) =>
          host.log.warn({ err: error, path }, 'cannot set the SELinux label'),
        );
      await services.start();
    },
  };

  async function label(role: SelinuxPathRole, given: string): Promise<void> {
    if ((await selinuxMode(host.files)) === undefined) return;
    const found = await readSelinuxLabel(role, given, tools.run);
    if (found.actual === null) return;
    // chcon takes effect immediately, so that etcd does not have to wait for the persistent rule.
    const [program, ...args] = found.needed === undefined ? ['restorecon'] : ['chcon', '-t', found.needed];
    const result = await tools.run(program, [...args, '-R', found.path], { timeoutMs: relabelMsMax });
    if (found.needed !== undefined && !queued.has(found.path)) {
      queued.add(found.path);
      rules = rules.then(() => addRule(found)).finally(() => queued.delete(found.path));
    }
    if (result.kind !== 'exited' || result.code !== 0)
      throw new Error(describeProgramResult(program, result));
  }

  /** Adds a rule that survives a relabel. Never rejects. If the rule is not added, the next start tries again. */
  async function addRule({ path, needed }: SelinuxLabel): Promise<void> {
    // The target of a symlink can contain characters that systemd would expand.
    if (!pathSchema.safeParse(path).success) return;
    const name = 'etcd-agent-semanage';
    await tools.transient.waitForEnd(name);
    const result = await tools.transient.run({
      name,
      argv: [
        '/usr/bin/env',
        'semanage',
        'fcontext',
        '-a',
        '-t',
        needed!,
        selinuxFileContextPattern(path, 'tree'),
      ],
      timeoutMs: semanageMsMax,
      outputFile: join(host.paths.runDir, 'semanage.log'),
    });
    if (result.kind === 'succeeded')
      host.log.info({ path, type: needed }, 'added an SELinux file context rule');
    else
      host.log.warn(
        { path, why: result.why, output: result.tail },
        'cannot add an SELinux file context rule',
      );
  }
}

/** Parents come first, so that a nested directory keeps its own label. */
function directoriesOf({ dataDir, walDisks = [], environmentFile }: EtcdUnit): [SelinuxPathRole, string][] {
  const all: [SelinuxPathRole, string][] = [
    ['config', dirname(environmentFile)],
    ['data', dataDir],
  ];
  for (const path of walDisks) all.push(['data', path]);
  return all.sort(([, a], [, b]) => a.length - b.length);
}
