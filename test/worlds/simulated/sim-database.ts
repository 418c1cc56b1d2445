/** The database file of a simulated host. The tool dies with its agent, and the staging directory moves with the data. */
import type { Clock } from '@etcd-agent/platform';
import type { AgentHost } from './agent-core.js';
import type { EtcdDisk } from './etcd-disk.js';
import { defragmentDbSpace } from './etcd-space.js';
import type { SimDisk } from './sim-disk.js';
import type { SimProcess } from './sim-process.js';

export type OfflineDefragStep = 'stage' | 'copyBegins' | 'copyEnds';

interface Parts {
  readonly disk: SimDisk;
  readonly process: SimProcess;
  readonly clock: Clock;
  readonly defragmentMs: () => number;
  readonly checkMs: () => number;
  readonly onStep: (step: OfflineDefragStep) => void;
}

const staged = new WeakSet<EtcdDisk>();

export function simDatabase({
  disk,
  process,
  clock,
  defragmentMs,
  checkMs,
  onStep,
}: Parts): AgentHost['database'] {
  const withData = <T>(dataDir: string, act: (data: EtcdDisk) => T): Promise<T> =>
    process.createPromise<T>(({ resolve, reject }) => {
      const data = disk.member(dataDir);
      if (data === undefined) reject(new Error(`${dataDir} has no database`));
      else resolve(act(data));
    });
  return {
    // The model has no pages.
    async check() {
      if (checkMs() > 0) await clock.sleep(checkMs());
      return { kind: 'sound', warnings: [] };
    },
    checkRunning: async () => ({ kind: 'sound', warnings: [] }),
    findTool: (_host, dataDir) => withData(dataDir, () => 'etcdutl'),
    stage(dataDir) {
      onStep('stage');
      return withData(dataDir, (data) => void staged.add(data));
    },
    isStaged: (dataDir) => withData(dataDir, (data) => staged.has(data)),
    unstage: (dataDir) => withData(dataDir, (data) => void staged.delete(data)).catch(() => {}),
    async defragment(_host, _tool, dataDir, { timeoutMs, signal }) {
      const original = await withData(dataDir, (data) => data);
      onStep('copyBegins');
      const ms = defragmentMs();
      await clock.sleep(Math.min(ms, timeoutMs), signal).finally(() => onStep('copyEnds'));
      if (ms > timeoutMs) throw new Error('etcdutl timed out');
      return async () => {
        if ((await withData(dataDir, (data) => data)) !== original) throw new Error('the database changed');
        defragmentDbSpace(original.applied.space);
      };
    },
    discardCopy: async () => {},
    beforeOnline: async () => {},
    afterOnline: async () => {},
  };
}
