/** An operator who knows nothing about the fault, and follows only the first action of the first problem in `status`. */
import { describeOutcome } from '../../support/programs.js';
import { sleep } from '../../support/wait.js';
import type { Action, CoordinatorHost, Problem, View } from './coordinator-host.js';

/** Work on a host, which the operator does only if a task asks for it. */
export interface Repair {
  /** The task must name each of these hosts. */
  readonly hosts: readonly string[];
  /** The text of the task must match. */
  readonly task: RegExp | string;
  /** The task precedes the choice of an alternative. */
  readonly isPreparation?: true;
  /** `paste` runs a line on the coordinator's host, and answers its prompts. */
  perform(action: Action, paste: (line: string) => Promise<string>): unknown;
}

export interface Goal {
  /** For messages, such as "writes are back". */
  readonly name: string;
  /** `action` is what the operator would do next. */
  isReached(status: View, action: Action | undefined): Promise<boolean> | boolean;
  readonly repairs?: readonly Repair[];
  /** Matches the condition of the alternative that applies. The last match counts, because it is the most specific. */
  readonly alternative?: RegExp | undefined;
  /** Completes a command before it is pasted, for example with a file name. */
  readonly fillIn: (command: string) => string;
  /** The operator cannot reach the hosts, and waits instead of failing on a task. */
  readonly postponesTasks?: boolean;
  /** With two faults, the agents can change the first problem between `status` and its command, which is then refused. */
  readonly expectsOvertakenAdvice?: boolean;
}

export interface FollowedAction {
  readonly action: Action;
  /** Everything that the operator has read: the problem, the action and the output of its command. */
  readonly printed: string;
}

/** Matches the condition of the alternative for a host that never returns. */
export const hostIsLost = /\blost\b/;

const actionsMax = 3;
const pollMs = 2_000;
/** Timeout for a stuck test. Without quorum, an agent waits a minute for a dead host before it starts etcd. */
const waitMsMax = 240_000;
/** Agents need a few rounds to notice the effect of an action, and retry a failed start after up to a minute. */
const repeatMsMax = 75_000;

class RefusedCommand extends Error {}

export class ActionFollower {
  /** The text of every action that `status` has printed. */
  readonly advice = new Set<string>();
  private lastLogged = '';

  constructor(
    private readonly host: CoordinatorHost,
    private readonly clusterName: string,
    private readonly log: (line: string) => void,
  ) {}

  /** Runs `status`, and logs its first problem if that has changed. */
  async status(): Promise<View> {
    const status = await this.host.view('status');
    for (const { action, alternatives } of status.problems)
      for (const { text } of [action, ...alternatives]) this.advice.add(text);
    const [first, ...others] = status.problems;
    const text = `exit ${status.exit}, ${status.verdict}: ${first ? describeProblem(first) : 'no problem'}`;
    const gist = `${status.exit} ${first?.nodes} ${withoutNumbers(text)}`;
    if (gist !== this.lastLogged)
      this.log([text, ...others.map(({ id, nodes }) => `also: ${id} ${nodes}`)].join('\n  '));
    this.lastLogged = gist;
    return status;
  }

  /** Throws if a command is refused, a task does not fit the fault, or three actions are not enough. */
  async reach(goal: Goal): Promise<FollowedAction[]> {
    const followed: FollowedAction[] = [];
    const repairs = new Set(goal.repairs);
    let actedAtMs = performance.now();
    for (; performance.now() - actedAtMs < waitMsMax; await sleep(pollMs)) {
      const status = await this.status();
      const [problem] = status.problems;
      const isPrepared = [...repairs].every(({ isPreparation }) => !isPreparation);
      const action = problem && chooseAction(problem, isPrepared ? goal.alternative : undefined);
      if (await goal.isReached(status, action)) return followed;
      if (problem === undefined || action === undefined || action.kind === 'none') continue;

      const repair = [...repairs].find((each) => asksFor(action, each));
      const isUnknownTask = action.kind === 'task' && repair === undefined;
      if (isUnknownTask && goal.postponesTasks) continue;
      const isRepeated = action.kind === 'command' && action.command === followed.at(-1)?.action.command;
      if (isUnknownTask || isRepeated) {
        if (performance.now() - actedAtMs < repeatMsMax) continue;
        throw new Error(
          `${isRepeated ? 'the advice loops' : 'the task does not fit the fault'}: ${action.text}`,
        );
      }
      if (followed.length === actionsMax)
        throw new Error(`${actionsMax} actions were not enough until ${goal.name}`);

      this.log(`follows: ${action.text}`);
      let output = '';
      if (repair === undefined) {
        const printed = await this.runAdvice(goal, problem, goal.fillIn(action.command!));
        if (printed === undefined) continue;
        output = printed;
      } else {
        repairs.delete(repair);
        await repair.perform(action, (line) => this.paste(line));
      }
      followed.push({
        action,
        printed: [problem.cause, problem.consequence, action.text, output].join('\n'),
      });
      actedAtMs = performance.now();
    }
    throw new Error(`neither the agents nor the first action achieved that ${goal.name}`);
  }

  /** Returns undefined if the command was refused because the agents have changed the situation since `status`. */
  private async runAdvice(goal: Goal, problem: Problem, command: string): Promise<string | undefined> {
    try {
      return await this.paste(command);
    } catch (error) {
      if (!goal.expectsOvertakenAdvice || !(error instanceof RefusedCommand)) throw error;
      const [first] = (await this.status()).problems;
      if (first?.id === problem.id || first?.action.text === problem.action.text) throw error;
      this.log(`refused, because the situation has changed: ${command}`);
      return undefined;
    }
  }

  private async paste(command: string): Promise<string> {
    const outcome = await this.host.paste(withAnswers(command, this.clusterName));
    // Without a terminal, the second prompt of a restore prints the option that answers it.
    const consent = /next: .*( --move-aside \w+)/.exec(outcome.stderr)?.[1];
    if (consent !== undefined && !command.includes(consent))
      return outcome.stderr + (await this.paste(command + consent));
    // A command that has done its work exits 3 if the cluster is still degraded.
    const hasSucceeded = outcome.code === 0 || (outcome.code === 3 && !/^error:/m.test(outcome.stderr));
    if (hasSucceeded) return outcome.stdout + outcome.stderr;
    const message = `the advised command failed: ${command} ${describeOutcome(outcome)}`;
    throw outcome.code === 6 ? new RefusedCommand(message) : new Error(message);
  }
}

function chooseAction({ action, alternatives }: Problem, applies: RegExp | undefined): Action {
  return alternatives.findLast(({ condition }) => applies?.test(condition ?? '')) ?? action;
}

function asksFor({ kind, hosts, text }: Action, repair: Repair): boolean {
  const namesThing = typeof repair.task === 'string' ? text.includes(repair.task) : repair.task.test(text);
  return (
    kind === 'task' &&
    namesThing &&
    repair.hosts.every((host) => (hosts.length > 0 ? hosts : text).includes(host))
  );
}

const asksForName = /^(restore|recover)\b(?!.*--resume)/;
const asksForConsent =
  /^(apply|bootstrap|restart|upgrade|compact|defrag|quota set|member (remove|replace)|certs rotate-ca|node accept-disk)\b/;

/** Adds the options that answer the prompts of each `coordinator` command in a shell line. */
function withAnswers(line: string, clusterName: string): string {
  return line.replace(/\bcoordinator (?:--state \S+ )?([^&|;>#)]+)/g, (command, args: string) => {
    if (asksForName.test(args)) return `${command} --yes --confirm ${clusterName} `;
    return asksForConsent.test(args) ? `${command} --yes ` : command;
  });
}

function describeProblem({ id, nodes, cause, action, alternatives }: Problem): string {
  const lines = [`[${id}] ${nodes}: ${cause}`, `${action.kind}: ${action.text}`];
  return [...lines, ...alternatives.map(({ text }) => `or: ${text}`)].join('\n  ');
}

function withoutNumbers(text: string): string {
  return text.replace(/[\d.]+/g, '');
}
