/** Tries one CA hierarchy per seed. Each must work for all clients, or be refused with nothing changed. */
import type { EtcdVersion } from '../../../support/index.js';
import { SimChance } from '../../simulated/chance.js';
import { Site } from '../site.js';
import { drawRow } from '../values.js';
import { describeShape, drawShape, unusualTraitOf } from './hierarchy.js';
import { Operator } from './operator.js';
import { routes, type Verdict } from './routes.js';

export interface HierarchyResult {
  readonly description: string;
  readonly route: string;
  readonly kind: 'ordinary' | 'unusual';
  readonly verdict: Verdict | 'failed';
  readonly connections: number;
  readonly failure?: string;
}

function drawTrial(seed: number) {
  const chance = new SimChance(`hierarchy/${seed}`);
  const [route, { run }] = drawRow(chance, routes);
  // A peer CA needs peers, and its rotation has no overlap to abort.
  const size = route !== 'abort' && chance.happens(0.25) ? 3 : 1;
  const role = size > 1 && chance.happens(0.5) ? 'peerCa' : 'etcdCa';
  return { route, run, size, role, shape: drawShape(seed, chance.stream('shape')) } as const;
}

export class HierarchyRunner {
  /** The cluster that the `abort` route reuses. */
  private shared: Operator | undefined;
  private transcript: string[] = [];

  constructor(
    private readonly flags: readonly string[] = [],
    private readonly onLine?: (line: string) => void,
  ) {}

  async run(seed: number, version: EtcdVersion): Promise<HierarchyResult> {
    const { route, run, ...trial } = drawTrial(seed);
    const description = `${route}, ${trial.role}, ${trial.size} x etcd ${version}, ${describeShape(trial.shape)}`;
    const kind = unusualTraitOf(trial.shape) === undefined ? 'ordinary' : 'unusual';
    this.transcript = [];
    const operator = await this.operatorFor(route, version);
    const { site, clients, inspector } = operator;
    clients.connections = 0;
    try {
      const verdict = await run({ operator, ...trial });
      if (kind === 'ordinary' && verdict !== 'works') throw new Error(`an ordinary hierarchy was ${verdict}`);
      await clients.expectAccepted();
      await inspector.expectNoLostWrite();
      return { description, route, kind, verdict, connections: clients.connections };
    } catch (error) {
      if (operator === this.shared) this.shared = undefined;
      const failure = [
        ...this.transcript,
        `seed ${seed} FAILED in ${site.cluster.dir} (${description}): ${(error as Error).message}`,
        [
          `replay: npm run test:careless -- --mode hierarchies --seeds 1 --from ${seed} --etcd ${version}`,
          ...this.flags,
        ].join(' '),
      ].join('\n');
      return { description, route, kind, verdict: 'failed', connections: clients.connections, failure };
    } finally {
      if (operator !== this.shared) await site.close();
    }
  }

  async close(): Promise<void> {
    await this.shared?.site.close();
    this.shared = undefined;
  }

  private async operatorFor(route: string, version: EtcdVersion): Promise<Operator> {
    const log = (line: string) => {
      this.transcript.push(line);
      this.onLine?.(line);
    };
    if (route !== 'abort') return new Operator(await Site.create(version, log));
    if (this.shared?.inspector.members[0]?.version !== version) await this.close();
    this.shared ??= new Operator(await Site.create(version, log));
    return this.shared;
  }
}
