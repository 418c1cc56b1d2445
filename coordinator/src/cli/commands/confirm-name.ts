/**
 * The confirmation before something that cannot simply be done again: the person types the name of the cluster. Scripts pass
 * `--yes --confirm NAME`, which says as much: a `--yes` alone is typed from habit.
 */
import { createInterface, type Interface } from 'node:readline/promises';
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import type { StateLock } from '../../store/state/state-dir.js';
import { answerOn } from '../output/terminal.js';
import { canAsk } from './ask.js';

export interface NameToConfirm {
  /** What is about to happen, in a sentence. */
  readonly question: string;
  /** What has to be typed: the cluster's name. */
  readonly name: string;
  readonly yes: boolean;
  readonly confirm: string | undefined;
  /** Free for others while a person is asked. */
  readonly lock?: StateLock;
}

/**
 * Returns when it is confirmed. Throws Failure: usage without a terminal and without both options, refused for another name,
 * interrupted at Ctrl-C. A `confirm` that is given is compared also where `yes` is not.
 */
export async function confirmName(wanted: NameToConfirm, terminal?: Interface): Promise<void> {
  const { question, name, yes, confirm, lock } = wanted;
  if (confirm !== undefined && confirm !== name) throw another(`--confirm ${confirm}`, name);
  if (yes && confirm !== undefined) return;
  if (yes || (terminal === undefined && !canAsk())) {
    throw new Failure({
      exit: 'usage',
      what: yes
        ? 'this wants the name of the cluster beside --yes'
        : 'this needs a confirmation, and there is no terminal to ask on',
      ...refusals.needsName({ cluster: name }),
    });
  }
  const asked = terminal ?? createInterface({ input: process.stdin, output: process.stderr });
  const answer = () => answerOn(asked, `${question}\nType the name of the cluster (${name}) to go on: `);
  const typed = (await (lock === undefined ? answer() : lock.whileAsking(answer))).trim();
  if (typed !== name) throw another(typed === '' ? 'nothing' : JSON.stringify(typed), name);
}

function another(typed: string, name: string): Failure {
  return new Failure({
    exit: 'refused',
    what: `${typed} is not the name of this cluster (${name}); nothing was changed`,
    ...refusals.otherName(),
  });
}
