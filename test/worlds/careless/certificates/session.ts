/** One careless operator on three nodes: draws a certificate command, disturbs it, and then resumes or aborts it. */
import type { SimChance } from '../../simulated/chance.js';
import { commandDisturbances } from '../disturbances.js';
import type { ClusterInspector } from '../inspector.js';
import type { CommandResult } from '../session.js';
import type { TestSite } from '../site.js';
import { StateDirCopies } from '../state-copies.js';
import { pickWeighted } from '../values.js';
import {
  abortRotationCommand,
  type CertificateCommand,
  certificateCommands,
  type ExpectedPkiState,
} from './commands.js';
import { gatewayUser } from './connect.js';
import { CertificateOperator, type CheckedOutcome } from './operator.js';

const disturbanceWeights = {
  undisturbed: { weight: 2 },
  'read-only commands': { weight: 1 },
  'killed coordinator': { weight: 5 },
  'member fault': { weight: 1 },
};

export class CertificateSession {
  readonly inspector: ClusterInspector;
  private readonly operator: CertificateOperator;
  private readonly model: ExpectedPkiState = { cas: {}, auth: 'no users' };

  constructor(private readonly site: TestSite) {
    this.operator = new CertificateOperator(site);
    this.inspector = this.operator.inspector;
  }

  async start(): Promise<void> {
    await this.operator.mustBootstrap(3);
    await this.operator.issue(gatewayUser);
  }

  /** Throws if an invariant is violated. */
  async next(chance: SimChance): Promise<CommandResult> {
    const { operator, model } = this;
    const { version } = this.inspector.members[0]!;
    const rows = Object.entries(certificateCommands).map(
      ([name, { weights, draw }]) =>
        [name, { draw, weight: weights[model.previous === undefined ? 0 : 1] }] as const,
    );
    const [name, { draw }] = pickWeighted(chance, Object.fromEntries(rows));
    const draft = { operator, model, chance: chance.stream('command') };
    let command = await draw(draft);
    const { args } = command;
    if (command.mustBeRefused) {
      if (await operator.attempt(confirmed(args))) throw new Error('the command should have been refused');
      return { version, command: name, outcome: 'refused', effect: undefined };
    }

    if (chance.happens(0.2)) await operator.must([...args, '--dry-run']);
    if (chance.happens(0.15) && hasPrompt(args)) await this.disturb('declined prompt', args, chance);
    operator.clients.release(command.denies ?? []);
    const stage = operator.stage;
    const { outcome, effect, changes } = await this.disturb(
      pickWeighted(chance, disturbanceWeights)[0],
      args,
      chance,
    );
    if (!operator.isCompleted(outcome)) {
      if (effect === undefined || effect === 'read') throw new Error('the command failed without a fault');
      const endStage = name === 'rotate' ? 'overlapping' : undefined;
      const isComplete = args.includes('rotate-ca') && changes.length > 0 && operator.stage === endStage;
      // The daily timer may run at any stage. It may fail, but must do no harm.
      if (chance.happens(0.4) && name !== 'stolen') await operator.run(['certs', 'renew', '--due']);
      const aborts = chance.happens(0.4) && name === 'rotate' && operator.stage !== stage;
      this.site.log(`${aborts ? 'aborting' : 'resuming'} at stage ${operator.stage ?? 'none'}`);
      if (aborts) command = abortRotationCommand(draft);
      if (aborts || !isComplete) await operator.must(confirmed(command.args));
    }
    await this.conclude(command, chance);
    const resultKind = operator.isCompleted(outcome) ? 'done' : changes.length > 0 ? 'stopped' : 'refused';
    return { version, command: name, effect, outcome: effect === 'killed' ? effect : resultKind };
  }

  private async conclude(
    { denies: bars = [], complete }: CertificateCommand,
    chance: SimChance,
  ): Promise<void> {
    const { operator, inspector, model } = this;
    const { clients } = operator;
    await complete?.();
    if (operator.stage !== (model.previous && 'overlapping'))
      throw new Error(`the rotation is at stage ${operator.stage}`);
    clients.denied.push(...bars);
    await clients.expectDenied();
    // A crash also loads pending trust, so most commands leave that to the next one.
    if (chance.stream('crash').happens(0.2))
      await clients.whileConnecting(() => inspector.expectCrashTolerance());
    await clients.expectAccepted();
    await clients.expectAuthentication(model.auth === 'on');
    await inspector.expectNoLostWrite();
    await operator.expectHealthy();
  }

  private disturb(name: string, args: readonly string[], chance: SimChance): Promise<CheckedOutcome> {
    const { site, inspector } = this;
    const restarts = args.includes('rotate-ca') || args.includes('revoke');
    site.log(`next command: ${name}`);
    return this.operator.run(args, () =>
      commandDisturbances[name]!.run({
        site,
        args,
        confirmed: confirmed(args),
        progressLines: restarts ? 16 : 6,
        chance: chance.stream(name),
        members: inspector.members.map(({ node }) => node),
        states: new StateDirCopies(site.cluster),
      }),
    );
  }
}

function hasPrompt(args: readonly string[]): boolean {
  return !args.includes('renew');
}

function confirmed(args: readonly string[]): readonly string[] {
  return hasPrompt(args) ? [...args, '--yes'] : args;
}
