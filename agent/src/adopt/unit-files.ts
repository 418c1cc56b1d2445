/** Finds the systemd files that a takeover changes, and keeps a previous unit from starting. */
import { basename, dirname, join } from 'node:path';
import type { Files } from '@etcd-agent/platform';
import { readOptionalText } from '../host/read-optional-text.js';
import type { PreviousLauncher } from './journal.js';
import { managedUnitName } from './system.js';

const managedDropIn = 'zz-etcd-agent.conf';
const managedScript = 'etcd-agent.sh';
const managedSandbox = '00-etcd-agent-sandbox.conf';

/** The agent's main drop-in. While it exists, etcd.service starts only when the agent allows it. */
export function managedDropInPath(units: string): string {
  return join(units, `${managedUnitName}.d`, managedDropIn);
}

export function managedScriptPath(units: string): string {
  return join(units, `${managedUnitName}.d`, managedScript);
}

/** The paths that `ServiceManager.install` writes, in an order that restores the main drop-in and its script last. */
export function managedUnitPaths(units: string): string[] {
  const dropIns = dirname(managedDropInPath(units));
  return [
    dropIns,
    managedScriptPath(units),
    managedDropInPath(units),
    join(dropIns, managedSandbox),
    join(units, managedUnitName),
  ];
}

/** Returns the name of the previous unit if it is not etcd.service. */
export function foreignUnitName(launcher: PreviousLauncher): string | undefined {
  return launcher.kind === 'unit' && launcher.name !== managedUnitName ? launcher.name : undefined;
}

export function blockingDropInPath(units: string, unit: string): string {
  return join(units, `${unit}.d`, 'zz-replaced-by-etcd-agent.conf');
}

/** systemd searches this directory before `units`, so a mask in it also hides a unit file in /etc/systemd/system. */
export function unitMaskPath(units: string, unit: string): string {
  return join(`${units}.control`, unit);
}

/**
 * Masks and disables a unit. A failing condition is not enough, because systemd applies dependencies such as
 * `Conflicts=etcd.service` before it checks conditions. The condition remains in effect if the mask is removed.
 */
export async function blockUnit(files: Files, units: string, unit: string): Promise<void> {
  const path = blockingDropInPath(units, unit);
  if (!(await files.exists(dirname(path)))) await files.makeDirectory(dirname(path), { mode: 0o755 });
  const lines = [
    `# Written by etcd-agent, which now runs this member as ${managedUnitName}. Two processes must not share its data.`,
    '[Unit]',
    'ConditionPathExists=!/',
  ];
  await files.writeAtomic(path, `${lines.join('\n')}\n`, { mode: 0o644 });
  const mask = unitMaskPath(units, unit);
  if (!(await files.exists(dirname(mask)))) await files.makeDirectory(dirname(mask), { mode: 0o755 });
  await files.writeLink(mask, '/dev/null');
  for (const link of await unitLinks(files, units, unit)) await files.remove(link);
}

export async function isMasked(files: Files, units: string, unit: string): Promise<boolean> {
  return (await files.readLink(unitMaskPath(units, unit))) === '/dev/null';
}

/** Returns the symlinks that enable, alias or mask a unit. */
export async function unitLinks(files: Files, units: string, unit: string): Promise<string[]> {
  const links: string[] = [];
  for (const name of await files.list(units)) {
    const path = join(units, name);
    if (/\.(wants|requires)$/.test(name)) {
      if ((await files.readLink(join(path, unit))) !== undefined) links.push(join(path, unit));
      continue;
    }
    const target = await files.readLink(path);
    if (target !== undefined && (name === unit || basename(target) === unit)) links.push(path);
  }
  return links;
}

/** Returns the owner's drop-ins for etcd.service that set etcd options or would override the agent's drop-in. */
export async function conflictingDropIns(files: Files, units: string): Promise<string[]> {
  const directory = dirname(managedDropInPath(units));
  const found: string[] = [];
  for (const name of (await files.exists(directory)) ? await files.list(directory) : []) {
    if (!name.endsWith('.conf') || name === managedDropIn || name === managedSandbox) continue;
    const text = (await readOptionalText(files, join(directory, name))) ?? '';
    if (name > managedDropIn || /^[^#;\n]*\bETCD_/m.test(text)) found.push(join(directory, name));
  }
  return found;
}
