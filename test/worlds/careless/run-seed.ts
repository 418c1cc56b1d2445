/** Runs one seed on a new cluster and describes its failure. */
import { type EtcdVersion, etcdVersions } from '../../support/index.js';
import { eventLines } from '../loopback/agent-record.js';
import { SimChance } from '../simulated/chance.js';
import { CertificateSession } from './certificates/session.js';
import { type CommandResult, OperatorSession } from './session.js';
import { TestSite } from './site.js';

export interface SeedOptions {
  readonly seed: number;
  readonly commands: number;
  readonly version: EtcdVersion;
  readonly mode?: 'topology' | 'certificates';
  /** Further flags for the replay command. */
  readonly flags?: readonly string[];
  readonly onLine?: (line: string) => void;
}

export interface SeedResult {
  /** The commands that passed. */
  readonly results: readonly CommandResult[];
  readonly writes: number;
  readonly crashes: number;
  readonly failure: string | undefined;
}

export async function runSeed({
  seed,
  commands,
  version,
  mode = 'topology',
  flags = [],
  onLine,
}: SeedOptions): Promise<SeedResult> {
  const chance = new SimChance(`careless/${seed}`);
  const results: CommandResult[] = [];
  let transcript: string[] = [];
  const site = await TestSite.create(version, (line) => {
    transcript.push(line);
    onLine?.(line);
  });
  const session = mode === 'certificates' ? new CertificateSession(site) : new OperatorSession(site);
  const { inspector } = session;
  let failure: string | undefined;
  try {
    await session.start(version, chance);
    for (let number = 1; number <= commands; number++) {
      // Only the last command keeps its output.
      transcript = transcript.filter((line) => !line.startsWith('  | '));
      site.log(
        `--- seed ${seed}, command ${number}: ${inspector.members.map((each) => `${each.node.name} ${each.version}`).join(', ')}`,
      );
      results.push(await session.next(chance.stream(String(number))));
    }
  } catch (error) {
    failure = [
      ...transcript,
      ...site.hosts.flatMap((node) => [`--- events of ${node.name}`, ...eventLines(node).slice(-8)]),
      `seed ${seed} FAILED in ${site.cluster.dir}: ${(error as Error).message}`,
      [
        `replay: npm run test:careless -- --mode ${mode} --seeds 1 --from ${seed} --commands ${results.length + 1} --etcd ${version}`,
        ...flags,
      ].join(' '),
    ].join('\n');
  } finally {
    await site.close();
  }
  return { results, failure, writes: inspector.acknowledged.length, crashes: inspector.crashes };
}

/** Seeds cycle through the newest available patch release of each minor version. */
export function versionOfSeed(seed: number): EtcdVersion {
  const minor = `3.${4 + (seed % 4)}.`;
  return etcdVersions.findLast((version) => version.startsWith(minor)) ?? etcdVersions.at(-1)!;
}
