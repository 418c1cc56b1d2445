// npm run bench -- NAME [arguments]: sets up what is missing, then runs bench/NAME.mjs or test/bench/NAME.ts on this terminal.
// npm run bench [-- --json]: runs all of them, one after the other and shortly, and prints one table.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { shortRuns } from '../bench/all/short-runs.mjs';
import { capture, runInTerminal } from './setup/child.mjs';
import { Failure, runScript } from './setup/failure.mjs';
import { root } from './setup/paths.mjs';
import { prepare } from './setup/prepare.mjs';

const namesIn = (folder, suffix) =>
  readdirSync(join(root, folder))
    .filter((file) => file.endsWith(suffix))
    .map((file) => file.slice(0, -suffix.length));
const scripts = namesIn('bench', '.mjs');
const names = [...new Set([...scripts, ...namesIn('test/bench', '.ts')])].sort();
const programOf = (name) =>
  join(root, scripts.includes(name) ? `bench/${name}.mjs` : `test/dist/bench/${name}.js`);

await runScript(async () => {
  const [name, ...args] = process.argv.slice(2);
  const isAll = name === undefined || name === '--json';
  if (!isAll && !names.includes(name)) throw unknownBenchmark(name);
  const { etcd } = await prepare();
  const env = { ...process.env, ETCD_BIN: etcd };
  if (isAll) return runAll(env, name === '--json');
  return runInTerminal(process.execPath, [programOf(name), ...args], { env });
});

/** Returns 1 where one of them has failed; the others are told all the same. */
async function runAll(env, asJson) {
  const rows = [];
  const failed = [];
  for (const name of names) {
    process.stderr.write(`${name} …\n`);
    const short = shortRuns[name] ?? { args: [] };
    const program = programOf(name);
    const args = short.rows === undefined ? short.args : [...short.args, '-o', 'json'];
    const { code, stdout, output } = await capture(process.execPath, [program, ...args], { env });
    if (code !== 0) failed.push(`${name} ended with ${code}: ${output.trim().split('\n').at(-1)}`);
    else if (short.rows === undefined) process.stderr.write(stdout);
    else rows.push(...short.rows(JSON.parse(stdout)));
  }
  process.stdout.write(asJson ? `${JSON.stringify({ rows, failed }, null, 2)}\n` : tableOf(rows));
  for (const line of failed) process.stderr.write(`${line}\n`);
  return failed.length > 0 ? 1 : 0;
}

function tableOf(rows) {
  const head = { what: 'WHAT', median: 'MEDIAN', floor: 'FLOOR', ratio: 'RATIO', target: 'TARGET' };
  const lines = [head, ...rows].map(({ what, median, floor, ratio, target = '' }) =>
    [
      what.padEnd(44),
      median.padStart(9),
      floor.padStart(9),
      (typeof ratio === 'number' ? ratio.toFixed(2) : (ratio ?? '')).padStart(6),
      target,
    ].join('  '),
  );
  return `${lines.map((line) => line.trimEnd()).join('\n')}\n`;
}

function unknownBenchmark(name) {
  return new Failure({
    what: `there is no benchmark "${name}"`,
    where: 'bench/',
    next: `npm run bench -- NAME, where NAME is one of: ${names.join(', ')}; without a name all of them run, shortly`,
  });
}
