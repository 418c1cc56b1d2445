// npm run test:thorough: runs every shard in rotations 0 and 1, which cover both Debian releases, then the version-dependent tests
// on every etcd version, and lints the packages. With arguments, runs only the selected integration tests on every etcd version.
// Exits with code 0 only if everything passed.
import { runInTerminal } from './setup/child.mjs';
import { cachedEtcds } from './setup/etcd.mjs';
import { runScript } from './setup/failure.mjs';
import { prepare } from './setup/prepare.mjs';

const onEachVersion = ['heal-', 'restore', 'recover', 'data-maintenance', 'rotate-ca', 'clients'];

await runScript(async () => {
  await prepare({ forTests: true });
  const given = process.argv.slice(2);
  const failed = [];
  const run = async (name, args, more = {}) => {
    console.log(`\n${name}`);
    if ((await runInTerminal(process.execPath, args, { env: { ...process.env, ...more } })) !== 0)
      failed.push(name);
  };
  if (given.length === 0) {
    await run('package linters', ['scripts/package.mjs', '--lint']);
    for (const rotation of ['0', '1'])
      await run(`rotation ${rotation}`, ['scripts/test-all.mjs', '--rotation', rotation]);
  }
  const files = given.length > 0 ? given : onEachVersion;
  for (const { version } of cachedEtcds())
    await run(`etcd ${version}`, ['scripts/test-all.mjs', '--project', 'integration', ...files], {
      ETCD_AGENT_TEST_ETCD: version,
    });
  console.log(failed.length === 0 ? '\nall runs passed' : `\nfailed runs: ${failed.join(', ')}`);
  return failed.length === 0 ? 0 : 1;
});
