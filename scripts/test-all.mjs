// npm run test:all [-- vitest arguments]: every test that `npm test` leaves: booted hosts, real etcds of each version, long simulations and
// new random ones. Arguments choose among all tests, and then nothing else is run. Exit code 0 only when all passed.
import { runInTerminal } from './setup/child.mjs';
import { runScript } from './setup/failure.mjs';
import { prepare } from './setup/prepare.mjs';
import { runChosen } from './setup/run-chosen.mjs';
import { runWhole } from './setup/run-whole.mjs';

process.env.ETCD_AGENT_TEST_COMMAND = 'npm run test:all';

await runScript(async () => {
  const chosen = process.argv.slice(2);
  if (chosen.length === 0 || chosen.some((word) => word.includes('kube'))) {
    await prepare();
    await runInTerminal(process.execPath, ['test/dist/worlds/kubernetes/install.js']);
  }
  if (chosen.length === 0 || chosen.some((word) => word.includes('glibc'))) {
    await prepare();
    await runInTerminal(process.execPath, ['test/dist/worlds/userland/install.js']);
  }
  if (chosen.length === 0 || chosen.some((word) => word.includes('migrate'))) {
    await prepare();
    await runInTerminal(process.execPath, ['test/dist/worlds/legacy/install.js']);
  }
  if (chosen.length === 0 || chosen.some((word) => /s3|offsite|backup|remote|total-loss/.test(word))) {
    await prepare();
    await runInTerminal(process.execPath, ['test/dist/worlds/s3/install.js']);
  }
  if (chosen.length === 0 || chosen.some((word) => word.includes('page'))) {
    await prepare();
    await runInTerminal(process.execPath, ['test/dist/worlds/browser/install.js']);
  }
  if (chosen.length === 0 || chosen.some((word) => word.includes('prometheus'))) {
    await prepare();
    await runInTerminal(process.execPath, ['test/dist/worlds/prometheus/install.js']);
  }
  if (chosen.length > 0) return runChosen(chosen);
  return runWhole({
    run: 'all',
    says: 'What npm test leaves: almost an hour on two idle cores.',
    // `timed` compares what etcd does by the second: beside no other etcd.
    waiting: [['hosts', 'integration-waiting'], 'integration', 'timed'],
  });
});
