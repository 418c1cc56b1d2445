// npm run demo: sets up what is missing, then shows the product at work on this machine.
import { join } from 'node:path';
import { bundle } from './setup/bundle.mjs';
import { runInTerminal } from './setup/child.mjs';
import { runScript } from './setup/failure.mjs';
import { root } from './setup/paths.mjs';
import { prepare } from './setup/prepare.mjs';

await runScript(async () => {
  // The demo needs neither a type check nor dist/.
  const { etcd } = await prepare({ compile: bundle });
  return runDemo(etcd);
});

/** The demo itself, as one child on our terminal; its exit code is ours, as are its arguments. ETCD_BIN names the etcd to use. */
function runDemo(etcd) {
  const coordinator = join(root, 'node_modules', '.bin', 'coordinator');
  return runInTerminal(coordinator, ['playground', 'demo', ...process.argv.slice(2)], {
    env: { ...process.env, ETCD_BIN: etcd },
  });
}
