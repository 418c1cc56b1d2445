/**
 * Links from a coordinator command to agents. The agent's real handler serves each call in the agent's process. A link
 * closes when that process exits, and a request keeps running if its caller dies.
 */
import { type AgentMethods, agentMethods, type Params, type ResultOf } from '@etcd-agent/protocol';
import type { SimCluster } from './sim-cluster.js';
import type { SimProcess } from './sim-process.js';

export interface SimLink {
  readonly node: string;
  /** The agent's spec generation when the link was opened. */
  readonly generation: number;
  call<M extends keyof AgentMethods>(
    method: M,
    params: Params<AgentMethods, M>,
  ): Promise<ResultOf<AgentMethods, M>>;
}

/** Called when a call is sent and when its response arrives. */
export type OnCall = (what: string) => void;

/** Stopping etcd can take 15 s, and the agent may be busy with its own observation. */
const callMsMax = 60_000;
const helloMsMax = 5_000;

/** Rejects if the agent does not respond. */
export async function dial(
  cluster: SimCluster,
  command: SimProcess,
  from: string,
  node: string,
  onCall: OnCall,
): Promise<SimLink> {
  const { clock, network } = cluster;
  const agent = cluster.host(node).agent?.process;
  const ask = <M extends keyof AgentMethods>(
    method: M,
    params: Params<AgentMethods, M>,
    deadlineMs: number,
  ) =>
    command.answer<ResultOf<AgentMethods, M>>(({ resolve, reject }) => {
      onCall(`${method} to ${node}`);
      let settled = false;
      const settle = (act: () => void) => {
        if (settled) return;
        settled = true;
        late();
        act();
      };
      const fail = (why: string) => settle(() => reject(new Error(`${method} to ${node}: ${why}`)));
      const late = clock.after(deadlineMs, () => fail(`no answer within ${deadlineMs} ms`));
      const back = (act: () => void) =>
        clock.after(network.delayMs(node, from), () => {
          if (network.reach(node, from)) act();
        });
      clock.after(network.delayMs(from, node), () => {
        const host = cluster.host(node);
        if (!network.reach(from, node) || !host.powered) return;
        if (agent === undefined || agent.dead || host.agent?.process !== agent) {
          back(() => fail('no agent is listening'));
          return;
        }
        agent.deliver(() => {
          const forget = agent.atEnd(() => back(() => fail('the agent exited')));
          const checked = agentMethods[method].params.parse(params) as Params<AgentMethods, M>;
          host
            .answer(method, checked)
            .then(
              (value) =>
                back(() =>
                  settle(() => {
                    onCall(`answer of ${method} from ${node}`);
                    resolve(value);
                  }),
                ),
              (error: Error) => back(() => fail(error.message)),
            )
            .finally(forget);
        });
      });
    });
  const { generation } = await ask('agent.hello', { coordinatorVersion: 'simulated' }, helloMsMax);
  return { node, generation, call: (method, params) => ask(method, params, callMsMax) };
}
