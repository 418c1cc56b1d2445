// npm run setup [-- --test]: makes this checkout ready to run (with --test: to be tested) and says what there is.
import { cachedEtcds } from './setup/etcd.mjs';
import { runScript } from './setup/failure.mjs';
import { prepare } from './setup/prepare.mjs';
import { optionalTools } from './setup/test-tools.mjs';

await runScript(async () => {
  const forTests = process.argv.includes('--test');
  const { etcd, missing } = await prepare({ forTests });
  console.log(`ready: etcd ${etcd}`);
  if (forTests) {
    const etcds = cachedEtcds().map(({ version }) => `etcd ${version}`);
    const tools = optionalTools.filter(({ isPresent }) => isPresent()).map(({ name }) => name);
    console.log(`for tests: ${[...etcds, ...tools, 'openssl'].join(', ')}`);
  }
  return missing.length > 0 ? 1 : 0;
});
