// npm run test:hosts -- [--seed S] [--rounds N] [vitest arguments]: sets up what is missing, makes the lab, which is kept, and
// runs the tests on booted hosts, several files at a time, each with a lab of its own. `--seed` and `--rounds` are of the random
// rounds. It needs root and Debian 12. Exit code 0 only when all tests passed.
// With ETCD_AGENT_TEST_ROOTFS=FILE, it installs only what the smoke job needs, and that job does not need Debian.
import { runtimeOrOwn } from '../packaging/runtime.mjs';
import { aptSources } from './setup/debian-mirror.mjs';
import { maintainedSuite } from './setup/etcd.mjs';
import { Failure, runScript } from './setup/failure.mjs';
import { prepare } from './setup/prepare.mjs';
import { conclude, runVitest } from './setup/vitest.mjs';

process.env.ETCD_AGENT_TEST_COMMAND = 'npm run test:hosts --';

await runScript(async () => {
  const { seed, rounds, others } = options(process.argv.slice(2));
  if (rounds !== undefined && !/^[1-9]\d{0,4}$/.test(rounds))
    throw new Failure({
      what: `--rounds ${rounds} is not a number above 0`,
      where: 'npm run test:hosts',
      next: 'npm run test:hosts -- --rounds 100 --seed 7 rounds',
    });
  const hasImage = process.env.ETCD_AGENT_TEST_ROOTFS !== undefined;
  const { etcd } = await prepare({ forTests: true, ...(hasImage && { etcds: [staticEtcd()] }) });
  // The tests build the packages without this machine's npm settings, so they could not download the runtime.
  await runtimeOrOwn();
  const code = await runVitest('hosts', ['--project', 'hosts', ...others], {
    ...process.env,
    ETCD_BIN: etcd,
    ...(seed === undefined ? {} : { ETCD_AGENT_TEST_SEED: seed }),
    ...(rounds === undefined ? {} : { ETCD_AGENT_TEST_ROUNDS: rounds }),
  });
  // A machine that cannot run hosts must fail, but one that lacks an unused etcd version must not.
  return conclude(['hosts'], [code], { isStrict: true, isFiltered: others.length > 0 });
});

/** An etcd that runs with any glibc. Debian's packages do not; other systems download an official release. */
function staticEtcd() {
  return aptSources()?.debianUri === undefined ? maintainedSuite : 'go-3.6';
}

/** Ours, and what is vitest's. */
function options([word, ...rest]) {
  if (word === undefined) return { others: [] };
  const own = /^--(seed|rounds)(?:=(.*))?$/.exec(word);
  if (own === null) {
    const { others, ...found } = options(rest);
    return { ...found, others: [word, ...others] };
  }
  const [, name, value = rest.shift() ?? ''] = own;
  return { [name]: value, ...options(rest) };
}
