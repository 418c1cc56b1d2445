/** The etcd user and password that the coordinator and the agents use unless certificates identify clients. */
import { type Login, parseLogin } from '@etcd-agent/etcd';
import { refusalAdvice } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import type { StateDir } from '../state/state-dir.js';

/** Contains `name:password`, the format of ETCDCTL_USER. */
export const loginFile = ['admin', 'etcd-login'] as const;

export async function readLogin(state: StateDir): Promise<Login | undefined> {
  const text = await state.text(...loginFile);
  const login = parseLogin(text);
  if (text === undefined || login !== undefined) return login;
  throw new Failure({
    exit: 'identity',
    what: 'the stored etcd login is not in the format name:password',
    where: [state.file(...loginFile)],
    ...refusalAdvice.stateFileUnusable(),
  });
}
