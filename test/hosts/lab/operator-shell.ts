/** Pastes commands into a shell that has `coordinator`, as the package would provide it. */
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type CommandOutput, runCommand } from './commands.js';
import type { LabHost } from './host.js';
import { commandMsMax, type Lab } from './lab.js';
import { checkoutDir, checkoutInHost, labNamespace, nodeInHost, runDir } from './paths.js';

/** Runs on the coordinator's own host, in `runDir`. The PATH has no other program. */
export function pasteOnCoordinatorHost(lab: Lab, script: string): Promise<CommandOutput> {
  const bin = join(runDir, 'operator-bin');
  mkdirSync(bin, { recursive: true });
  const program = `'${process.execPath}' '${checkoutDir}/coordinator/bin/coordinator.js'`;
  writeFileSync(join(bin, 'coordinator'), `#!/bin/sh\nexec ${program} "$@"\n`, { mode: 0o755 });
  const variables = [`PATH=${bin}`, `COORDINATOR_STATE=${lab.stateDir}`];
  const shell = ['env', ...variables, '/bin/sh', '-ec', script];
  return runCommand('ip', ['netns', 'exec', labNamespace, ...shell], {
    cwd: runDir,
    timeoutMs: commandMsMax,
  });
}

/** Runs on a node that has the checkout, with a copy of the state that lacks the etcd archive, as an import does. */
export function pasteOnNode(lab: Lab, host: LabHost, script: string): Promise<CommandOutput> {
  const filter = (path: string) => path !== join(lab.stateDir, 'etcd');
  cpSync(lab.stateDir, host.path('/var/lib/etcd-coordinator'), { recursive: true, filter });
  const coordinator = `coordinator() { ${nodeInHost} ${checkoutInHost}/coordinator/bin/coordinator.js "$@"; }`;
  return host.run('sh', '-ec', `${coordinator}\n${script}`);
}
