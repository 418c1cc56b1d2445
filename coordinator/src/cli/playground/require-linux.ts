import { existsSync } from 'node:fs';
import { Failure } from '../../base/failure.js';

/** The agents supervise etcd through /proc. */
export function requireLinux(): void {
  if (existsSync('/proc/self/stat')) return;
  throw new Failure({
    exit: 'refused',
    what: 'the playground runs agents and etcd on this machine, which requires Linux with /proc',
    next: 'run the playground in a Linux virtual machine or container',
  });
}
