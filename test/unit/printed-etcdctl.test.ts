/** A bare etcdctl command has no endpoints and no certificate, and may not be on the PATH. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

const root = fileURLToPath(new URL('../../', import.meta.url));
const command =
  /\betcdctl (alarm|auth|compact|defrag|del|endpoint|get|lease|member|move-leader|put|role|snapshot|user|watch)\b/;
const setup = / env\)"/;
/** These words name a command as a cause or a comparison. */
const mention = /(from|like|runs|do not run|as in) ["`]?etcdctl /i;

/** These files describe a cluster that the operator runs without a coordinator. */
const unmanaged = [
  'coordinator/src/base/advice/adoption/unmanaged-no-space.ts',
  'coordinator/src/cli/offline/salvage/salvage-view.ts',
  'coordinator/src/operations/adopt/inspect/plan/finding-catalog.ts',
  'coordinator/src/operations/adopt/take/plan/plan-take.ts',
  'packages/etcd/src/salvage/repair/bucket-lists.ts',
];

function filesIn(directory: string, name: RegExp): string[] {
  return readdirSync(join(root, directory), { recursive: true, encoding: 'utf8' })
    .filter((path) => name.test(path) && !/\.test\.|(^|\/)(testing|testdata|real-etcd)\//.test(path))
    .map((path) => `${directory}/${path}`);
}

test('every etcdctl command in a message comes with eval "$(coordinator env)"', () => {
  const packages = readdirSync(join(root, 'packages')).map((name) => `packages/${name}`);
  const sources = ['agent', 'coordinator', ...packages].flatMap((each) => filesIn(`${each}/src`, /\.tsx?$/));
  const found = sources.flatMap((path) => {
    const code = readFileSync(join(root, path), 'utf8').replace(/\/\*\*[\s\S]*?\*\/|^\s*\/\/.*$/gm, '');
    // A private function continues the advice of the exported one above it.
    return code
      .split(/^export /m)
      .filter((part) => !setup.test(part))
      .flatMap((part) => part.split('\n'))
      .filter((line) => command.test(line) && !mention.test(line))
      .map(() => path);
  });
  expect([...new Set(found)].sort()).toEqual(unmanaged);
});

test('in the manual, eval "$(coordinator env)" precedes every etcdctl command in a code block', () => {
  const bare = ['README.md', 'README.zh-CN.md', ...filesIn('docs', /\.md$/)].filter((path) => {
    const text = readFileSync(join(root, path), 'utf8');
    const first = text.search(/^ *etcdctl [a-z-]+ [^.\n]*$/m);
    const before = text.slice(0, first);
    // Without a coordinator, a page must export the credentials itself.
    return first !== -1 && !setup.test(before) && !before.includes('export ETCDCTL_CACERT=');
  });
  expect(bare).toEqual([]);
});
