/** Node.js needs libatomic, which minimal hosts lack. The packages must run with their own copy. */
import { expect } from 'vitest';
import type { LabHost } from './host.js';

/** Leaves out the directories of our packages. */
const findCopies =
  "find /usr/lib* /usr/local/lib* /lib*/ -name 'etcd-*' -prune -o -name 'libatomic.so*' -print";

/** An image may include the library. */
export async function removeLibatomic(host: LabHost): Promise<void> {
  await host.sh(`for file in $(${findCopies}); do rm -f "$file"; done`);
}

export async function expectNoLibatomic(host: LabHost): Promise<void> {
  expect(await host.sh(findCopies), `the system's libatomic on ${host.name}`).toBe('');
}
