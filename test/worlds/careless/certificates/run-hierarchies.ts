/** Tries one CA hierarchy per seed. Each must work for all clients, or be refused with nothing changed. */
import type { EtcdVersion } from '../../../support/index.js';
import { SimChance } from '../../simulated/chance.js';
import { TestSite } from '../site.js';
import { pickWeighted } from '../values.js';
import { describeHierarchySpec, randomHierarchySpec, unusualTraitOf } from './hierarchy.js';
import { CertificateOperator } from './operator.js';
import { type CaWorkflowResult, caWorkflows } from './workflows.js';

export interface CaHierarchyResult {
  readonly description: string;
  readonly route: string;
  readonly kind: 'ordinary' | 'unusual';
  readonly verdict: CaWorkflowResult | 'failed';
  readonly connections: number;
  readonly failure?: string;
}

function randomTestCase(seed: number) {
  const chance = new SimChance(`hierarchy/${seed}`);
  const [route, { run }] = pickWeighted(chance, caWorkflows);
  // A peer CA needs peers, and its rotation has no overlap to abort.
  const size = route !== 'abort' && chance.happens(0.25) ? 3 : 1;
  const role = size > 1 && chance.happens(0.5) ? 'peerCa' : 'etcdCa';
  return { route, run, size, role, shape: randomHierarchySpec(seed, chance.stream('shape')) } as const;
}

export class CaHierarchyRunner {
  /** The cluster that the `abort` route reuses. */
  private shared: CertificateOperator | undefined;
  private transcript: string[] = [];

  constructor(
    private readonly flags: readonly string[] = [],
    private readonly onLine?: (line: string) => void,
  ) {}

  async run(seed: number, version: EtcdVersion): Promise<CaHierarchyResult> {
    const { route, run, ...testCase } = randomTestCase(seed);
    const description = `${route}, ${testCase.role}, ${testCase.size} x etcd ${version}, ${describeHierarchySpec(testCase.shape)}`;
    const kind = unusualTraitOf(testCase.shape) === undefined ? 'ordinary' : 'unusual';
    this.transcript = [];
    const operator = await this.operatorFor(route, version);
    const { site, clients, inspector } = operator;
    clients.connections = 0;
    try {
      const verdict = await run({ operator, ...testCase });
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

  private async operatorFor(route: string, version: EtcdVersion): Promise<CertificateOperator> {
    const log = (line: string) => {
      this.transcript.push(line);
      this.onLine?.(line);
    };
    if (route !== 'abort') return new CertificateOperator(await TestSite.create(version, log));
    if (this.shared?.inspector.members[0]?.version !== version) await this.close();
    this.shared ??= new CertificateOperator(await TestSite.create(version, log));
    return this.shared;
  }
}
