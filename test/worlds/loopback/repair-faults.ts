/** Kills processes during a repair, either when its journal reaches a stage or after a seeded random delay. */
import { kill, sleep, type TestNode, waitFor } from '../../support/index.js';
import { readRepairJournal } from './agent-record.js';

export type KillTarget = 'agent' | 'etcd' | 'agent and etcd';

/** Sends SIGKILL to the victim's running processes. */
async function injectFault(node: TestNode, victim: KillTarget): Promise<void> {
  if (victim !== 'agent') for (const pid of node.etcdPids()) kill(pid, 'SIGKILL');
  if (victim === 'etcd') return;
  await node.terminateAgent();
  // Kill etcd again, because the agent may have restarted it just before dying.
  if (victim === 'agent and etcd') for (const pid of node.etcdPids()) kill(pid, 'SIGKILL');
}

export interface InjectedFaults {
  /** The stages at which a fault was injected, in order. */
  readonly at: readonly string[];
}

/**
 * Kills the victim once at each stage that the node's repair journal reaches, and restarts the agent. Returns when the
 * repair finishes, and throws if one stage outlasts `timeoutMs`.
 */
export async function injectFaultAtEveryStage(
  node: TestNode,
  victim: KillTarget,
  timeoutMs: number,
): Promise<InjectedFaults> {
  const at: string[] = [];
  let deadline = performance.now() + timeoutMs;
  await waitFor('a repair to begin', () => readRepairJournal(node) !== undefined, timeoutMs, 1);
  for (;;) {
    const journal = readRepairJournal(node);
    if (journal === undefined) return { at };
    if (performance.now() > deadline)
      throw new Error(
        `the repair is at ${journal.stage} after ${timeoutMs} ms; faults injected at ${at.join(', ')}`,
      );
    if (at.includes(journal.stage)) {
      await sleep(1);
      continue;
    }
    at.push(journal.stage);
    deadline = performance.now() + timeoutMs;
    await injectFault(node, victim);
    if (!node.agentIsRunning) await node.startAgent();
  }
}

/** Kills a random victim up to `times` times, each after a random delay below `withinMs`, until the repair finishes. */
export async function injectFaultsAtRandom(
  node: TestNode,
  chance: () => number,
  { times, withinMs }: { readonly times: number; readonly withinMs: number },
): Promise<InjectedFaults> {
  const victims: readonly KillTarget[] = ['agent', 'etcd', 'agent and etcd'];
  const at: string[] = [];
  await waitFor('a repair to begin', () => readRepairJournal(node) !== undefined, 30_000, 1);
  for (let time = 0; time < times; time += 1) {
    await sleep(chance() * withinMs);
    const stage = readRepairJournal(node)?.stage;
    if (stage === undefined) break;
    const victim = victims[Math.floor(chance() * victims.length)]!;
    at.push(`${victim} at ${stage}`);
    await injectFault(node, victim);
    if (!node.agentIsRunning) await node.startAgent();
  }
  return { at };
}
