/** Runs real Ansible against this machine. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { repoRoot, runProgram } from './programs.js';

const environment = join(repoRoot, '.cache', 'ansible');
export const ansiblePlaybook = join(environment, 'bin', 'ansible-playbook');
/** pip selects the newest release that supports the machine's Python: 2.22 for Python 3.15, and 2.19 for Debian 12's. */
const requirement = 'ansible-core>=2.19,<2.23';

export async function installAnsible(): Promise<void> {
  const env = process.env as Record<string, string>;
  await must('python3', ['-m', 'venv', environment], env);
  await must(join(environment, 'bin', 'pip'), ['install', '--quiet', requirement], env);
}

/** Runs the tasks and returns how many of them changed something. Ansible's own files are written to `dir`. */
export function runAnsible(dir: string, tasks: readonly object[]): Promise<number> {
  const playbook = join(dir, 'playbook.json');
  writeFileSync(playbook, JSON.stringify([{ hosts: 'all', gather_facts: false, tasks }]));
  return runPlaybook(dir, [playbook]);
}

/** Like `runAnsible`, for the arguments of `ansible-playbook`. Throws with the output if the playbook fails. */
export async function runPlaybook(
  dir: string,
  args: readonly string[],
  env: Record<string, string> = {},
): Promise<number> {
  const python = `ansible_python_interpreter=${join(environment, 'bin', 'python')}`;
  const output = await must(ansiblePlaybook, ['-i', 'localhost,', '-c', 'local', '-e', python, ...args], {
    ...env,
    LC_ALL: 'C.UTF-8',
    ANSIBLE_HOME: join(dir, 'ansible'),
    ANSIBLE_REMOTE_TEMP: join(dir, 'ansible', 'tmp'),
  });
  return Number(/\bchanged=(\d+)/.exec(output)?.[1]);
}

async function must(file: string, args: readonly string[], env: Record<string, string>): Promise<string> {
  const { code, stdout, stderr } = await runProgram(file, args, { env, timeoutMs: 300_000 });
  if (code !== 0) throw new Error(`${file} exited with code ${code}:\n${stdout}${stderr}`);
  return stdout;
}
