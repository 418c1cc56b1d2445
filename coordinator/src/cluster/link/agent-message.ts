/** What agents say in their answers: commands in it are to act on the cluster that they were asked about. */
import { withState } from '../../base/advice/coordinator.js';

/** Fields of answers that hold a sentence of the agent's own. */
const sentences = ['reason', 'why', 'text', 'message'];
/** What an operator gave as the reason of a pause is that person's text. */
const usersOwn = ['pause', 'evidence'];

/** The same answer, with `--state` in the commands that its sentences name. */
export function agentWords<T>(answer: T): T {
  if (Array.isArray(answer)) return answer.map(agentWords) as T;
  if (typeof answer !== 'object' || answer === null) return answer;
  return Object.fromEntries(
    Object.entries(answer).map(([name, value]) => {
      if (usersOwn.includes(name)) return [name, value];
      return [
        name,
        sentences.includes(name) && typeof value === 'string' ? withState(value) : agentWords(value),
      ];
    }),
  ) as T;
}
