/** Installs etcd's systemd drop-ins. Also installs a base unit if the distribution does not provide one. */
import { basename, join } from 'node:path';
import { FileError } from '../files/file-error.js';
import type { Files } from '../files/files.js';
import { type EtcdUnit, ServiceError } from '../services/service-manager.js';
import { stopMarkPaths } from '../services/stop-mark.js';
import { reloadTimeoutMs, type Systemctl } from './systemctl.js';
import { type UnitProperties, unitStateProperties } from './systemctl-show.js';
import {
  renderBaseUnit,
  renderDropIn,
  renderUnitScript,
  startScriptName,
  unitFileHeader,
} from './unit-file.js';
import { renderSandbox, sandboxFileName } from './unit-sandbox.js';

export const defaultUnitName = 'etcd.service';
export const defaultUnitDirectory = '/etc/systemd/system';
const dropInFileName = 'zz-etcd-agent.conf';

/** The local unit file of the default unit, and the drop-ins and script that `installUnit` writes for it. */
export const etcdUnitPaths = {
  unit: join(defaultUnitDirectory, defaultUnitName),
  dropIns: [sandboxFileName, dropInFileName, startScriptName].map((file) =>
    join(defaultUnitDirectory, `${defaultUnitName}.d`, file),
  ),
};

export interface UnitInstallTarget {
  /** The unit name, including its suffix. */
  readonly name: string;
  readonly unitDirectory: string;
  readonly files: Files;
  readonly systemctl: Systemctl;
}

/**
 * Writes the unit files and reloads systemd if necessary. Throws a ServiceError on failure. If the unit is masked, the
 * error includes the command to unmask it.
 */
export async function installUnit(
  unit: EtcdUnit,
  { name, unitDirectory, files, systemctl }: UnitInstallTarget,
): Promise<{ changed: boolean }> {
  const shown = await systemctl.show([...unitStateProperties, 'FragmentPath', 'DropInPaths']);
  if (typeof shown === 'string') {
    throw new ServiceError('install', shown, true);
  }
  if (shown.get('LoadState') === 'masked') {
    const next = `${name} is masked; unmask it first: systemctl unmask ${name}`;
    throw new ServiceError('install', next, false);
  }
  const unitPath = join(unitDirectory, name);
  const dropInDirectory = `${unitPath}.d`;
  const isManaged = (await currentText(files, unitPath)).startsWith(unitFileHeader);
  const base = shown.get('LoadState') === 'not-found' || isManaged;
  // Render all files before writing any, so that an invalid path cannot leave a partial installation.
  const scriptPath = join(dropInDirectory, startScriptName);
  const dropInText = renderDropIn(unit, scriptPath);
  const scriptText = renderUnitScript(unit);
  const sandboxText = renderSandbox(unit, await textsBeforeSandbox(files, shown));
  const unitText = renderBaseUnit(unit);
  const unitChanged = base && (await writeIfDifferent(files, unitPath, unitText));
  if (!(await files.exists(dropInDirectory))) {
    await files.makeDirectory(dropInDirectory, { mode: 0o755 });
  }
  const dropInPath = join(dropInDirectory, dropInFileName);
  // Another drop-in, such as that of another release, may have let etcd run without consuming the stop mark.
  const isCurrent =
    (await currentText(files, dropInPath)) === dropInText &&
    (await currentText(files, scriptPath)) === scriptText;
  if (unit.diskVerifiedFile !== undefined && !isCurrent)
    for (const path of Object.values(stopMarkPaths(unit.diskVerifiedFile))) await files.remove(path);
  // The script comes first, because the drop-in cannot start etcd without it.
  const scriptChanged = await writeIfDifferent(files, scriptPath, scriptText);
  const dropInChanged = await writeIfDifferent(files, dropInPath, dropInText);
  const sandboxChanged = await writeIfDifferent(files, join(dropInDirectory, sandboxFileName), sandboxText);
  const changed = unitChanged || dropInChanged || sandboxChanged;
  if (changed || shown.get('NeedDaemonReload') === 'yes') {
    await systemctl.act('install', ['daemon-reload', '--no-ask-password'], reloadTimeoutMs);
  }
  return { changed: changed || scriptChanged };
}

/** An unreadable file counts as empty, because it only selects the OOM score. */
function textsBeforeSandbox(files: Files, shown: UnitProperties): Promise<string[]> {
  const dropIns = (shown.get('DropInPaths') ?? '')
    .split(' ')
    .filter((path) => basename(path) < sandboxFileName);
  const paths = [shown.get('FragmentPath') ?? '', ...dropIns].filter((path) => path !== '');
  return Promise.all(paths.map((path) => files.readText(path).catch(() => '')));
}

async function currentText(files: Files, path: string): Promise<string> {
  try {
    return await files.readText(path);
  } catch (error) {
    if (error instanceof FileError && error.missing) {
      return '';
    }
    throw new ServiceError('install', `${path} cannot be read`, false, error);
  }
}

async function writeIfDifferent(files: Files, path: string, text: string): Promise<boolean> {
  if ((await currentText(files, path)) === text) {
    return false;
  }
  try {
    await files.writeAtomic(path, text, { mode: 0o644 });
  } catch (error) {
    const retryable = error instanceof FileError && error.retryable;
    throw new ServiceError(
      'install',
      error instanceof Error ? error.message : String(error),
      retryable,
      error,
    );
  }
  return true;
}
